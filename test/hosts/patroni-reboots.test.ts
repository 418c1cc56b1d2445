/**
 * Reboots the three etcd hosts in turn, each as soon as the previous one answers SSH, while Patroni runs a primary and a
 * replica on two other hosts. Patroni has its default timeouts and no `failsafe_mode`. The tests run in order.
 */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { HostsWorld } from '../worlds/hosts/hosts-world.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, initCoordinatorWith, startAgents } from './lab/operator.js';
import { checkoutDir, fiveHostNames, hostNames, runDir } from './lab/paths.js';
import { PatroniHosts } from './lab/patroni-hosts.js';
import { rebootInTurn, rebootOrder } from './lab/reboot-round.js';
import { replayShellBlock } from './lab/replay.js';
import { enableSshd } from './lab/ssh.js';

/** Long enough that Patroni demotes its primary if a member waits for the host that is off. */
const offMs = 20_000;
const waitForMissingHost = /still waiting for|no agent is responding|rollback is not ruled out/;

await hostSuite(() => {}, defineTests, {
  release: 'bookworm',
  names: fiveHostNames,
  equip: (name) => (hostNames.includes(name) ? agentFromPackage : { layers: ['patroni'], checkout: 'no' }),
});

function defineTests(lab: Lab): void {
  const members = hostNames.map((name) => lab.host(name));
  const database = new PatroniHosts('db1', lab.host('etcd3'), lab.host('etcd4'), lab.host('etcd4'));
  let world: HostsWorld;
  afterAll(() => world?.close());

  test('Patroni runs a primary and a replica on hosts without etcd', async () => {
    // These are the annotated template's timings, which make an election slower than the default ones.
    await initCoordinatorWith(lab, members, {
      etcd: { heartbeatInterval: '500ms', electionTimeout: '2.5s' },
    });
    await startAgents(lab, members);
    await lab.expect(0, 'bootstrap', '--yes');
    await Promise.all(members.map(enableSshd));
    world = new HostsWorld(lab, members);
    await world.waitUntilHealthy();
    const out = join(runDir, 'db1');
    const { stdout } = await lab.expect(0, 'certs', 'client', 'db1', '--for', 'patroni', '--out', out);
    for (const host of database.hosts) {
      cpSync(out, host.path('/root/db1'), { recursive: true });
      host.write('/root/db1.yml', stdout);
      await replayShellBlock(host, patroniSetup(host));
      await database.waitForLog(host, /INFO: no action/);
    }
    expect(await database.shell('patronictl show-config')).toContain('failsafe_mode: false');
    await database.waitForLog(database.replica, /started streaming WAL/);
    await database.startWrites();
    await database.expectUndisturbed();
  });

  test.each([
    { round: 0, position: 'first' },
    { round: 1, position: 'second' },
    { round: 2, position: 'last' },
  ])(
    'if the leader reboots $position, no agent waits for a missing host and the primary is not demoted',
    async ({ round }) => {
      const hosts = rebootOrder(round, members, await world.leader());
      const startedMs = Date.now();
      await world.round(() => rebootInTurn(hosts, offMs));
      const events = eventsSince(lab, startedMs).map(({ at, node, message }) => `${at} ${node}: ${message}`);
      expect.soft(events.filter((line) => waitForMissingHost.test(line))).toEqual([]);
      const log = await database.primary.must('journalctl', '--unit=patroni', '--output=short-iso');
      expect(log.split('\n').filter((line) => /demot/i.test(line))).toEqual([]);
      await database.expectUndisturbed();
    },
  );
}

/** Returns the guide's commands for a database host, without `failsafe_mode`, which would hide an etcd outage. */
function patroniSetup({ address }: LabHost): string {
  const guide = readFileSync(join(checkoutDir, 'docs/guides/patroni.md'), 'utf8');
  const commands = /^address=[\s\S]*?(?=^```$)/m.exec(guide)?.[0] ?? '';
  return commands
    .replace('10.0.0.2', address)
    .replace('10.0.0.0', address.replace(/\d+$/, '0'))
    .replace('failsafe_mode: true', 'failsafe_mode: false');
}
