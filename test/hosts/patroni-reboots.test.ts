/**
 * Reboots the three etcd hosts in turn, each as soon as the previous one answers SSH, while Patroni runs a primary and a
 * replica on two other hosts. Patroni has its default timeouts and no `failsafe_mode`. The tests run in order.
 */
import { afterAll, expect, test } from 'vitest';
import { HostsWorld } from '../worlds/hosts/hosts-world.js';
import { agentFromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, initCoordinatorWith, startAgents } from './lab/operator.js';
import { fiveHostNames, hostNames } from './lab/paths.js';
import { PatroniHosts } from './lab/patroni-hosts.js';
import { setUpWithoutFailsafe } from './lab/patroni-setup.js';
import { rebootInTurn, rebootOrder } from './lab/reboot-round.js';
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
    await setUpWithoutFailsafe(lab, database);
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
