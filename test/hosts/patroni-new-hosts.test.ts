/**
 * Replaces all three etcd hosts under two database clusters, with only the printed steps, and then cuts the power of each
 * primary. db1 runs Debian 12's Patroni, which discovers members. db2 runs the newest release with `use_proxies`, which
 * does not. The tests run in order.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { dependentUnitNames } from './lab/dependents.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { allHostNames, type HostName } from './lab/paths.js';
import { PatroniHosts } from './lab/patroni-hosts.js';
import { setUpFromGuide, withoutAuthentication } from './lab/patroni-setup.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';

const installGuide = new ManualPage('docs/guides/install.md');

if (needs('etcd 3.6.18'))
  await hostSuite(uninstallEtcdAndTools, defineTests, {
    release: 'bookworm',
    names: allHostNames,
    equip: (name) => ({
      layers: name === 'etcd2' || name === 'etcd4' ? ['patroni', 'newestPatroni'] : ['patroni'],
      checkout: 'no',
    }),
  });

function defineTests(lab: Lab): void {
  const hostsOf = (...names: HostName[]) => names.map((name) => lab.host(name));
  const operator = lab.host('etcd0');
  const newHosts = hostsOf('etcd3', 'etcd4', 'etcd5');
  const db1 = new PatroniHosts('db1', lab.host('etcd1'), lab.host('etcd3'), operator);
  const db2 = new PatroniHosts('db2', lab.host('etcd2'), lab.host('etcd4'), operator);
  const databases = [db1, db2];
  let mirror: LabMirror;
  let printedSteps: string[];

  // A running unit that requires etcd would be another reason to refuse a removal.
  beforeEach(async () => {
    for (const host of lab.hosts) {
      await host.must('systemctl', 'stop', ...dependentUnitNames);
      host.expectsDependents = false;
    }
  });

  const run = (line: string, exitCode = 0) => replayShellBlock(operator, line, exitCode);
  const expectUndisturbed = () => Promise.all(databases.map((each) => each.expectUndisturbed()));
  const memberNames = async () =>
    (await operator.must('coordinator', 'member', 'list')).match(/\betcd\d\b/g)!.toSorted();
  const namesOf = (hosts: readonly LabHost[]) => hosts.map(({ name }) => name);

  /** Runs one printed step where it says. */
  async function follow(step: string): Promise<void> {
    if (step.startsWith('# ')) return;
    if (/^(coordinator|sleep) /.test(step)) return void (await run(step));
    const named = databases.filter(({ scope }) => step.includes(scope));
    expect(named, step).not.toEqual([]);
    for (const database of named) {
      if (step.startsWith('patronictl')) {
        const output = await database.shell(step);
        if (step.startsWith('patronictl list'))
          for (const word of ['Leader', ...namesOf(database.hosts)]) expect(output).toContain(word);
        continue;
      }
      const [, setting, command] = /^on every host of .*: set "(hosts: .*)" in .*, then: (.*)/.exec(step)!;
      await database.editConfig(`s/^  hosts: .*/  ${setting}/`);
      for (const host of database.hosts) await host.sh(command!);
    }
  }

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18']);
    mirror.trustOn(operator);
    await prepareOperatorHost(lab, operator);
  });
  afterAll(() => mirror?.stop());

  test('two database clusters run on three etcd hosts', async () => {
    for (const { text } of installGuide.steps('install-and-create-a-cluster'))
      await run(withoutAuthentication(mirror.adapt(text)));
    await setUpFromGuide(operator, db1);
    await setUpFromGuide(operator, db2, "sed -i 's/^etcd3:/&\\n  use_proxies: true/' db2.yml");
    await expectUndisturbed();
  });

  test('a new client port for every member is refused', async () => {
    await run("sed 's/^etcd:$/&\\n  clientPort: 2479/' cluster.yaml > port.yaml");
    const refusal = await run('coordinator apply -f port.yaml --yes', 6);
    expect(refusal).toMatch(/nothing was changed[\s\S]*\/service\/db1\/[\s\S]*--disconnect-clients/);
  });

  test('a file with only new hosts adds them, keeps the old members, and exits with 3', async () => {
    for (const [at, { name, address }] of newHosts.entries())
      await run(`sed -i '/name: etcd${at},/c\\  - { name: ${name}, address: ${address} }' cluster.yaml`);
    const command = 'coordinator apply -f cluster.yaml --remove etcd0 etcd1 etcd2';
    const output = await run(command, 3);
    printedSteps = /^ *next: +([\s\S]*?)\n *or: /m
      .exec(output)![1]!
      .split('\n')
      .map((line) => line.trim());
    expect(await memberNames()).toEqual(namesOf(lab.hosts));
  });

  test('a reload of Patroni does not allow their removal', async () => {
    for (const { hosts } of databases) for (const host of hosts) await host.sh('systemctl reload patroni');
    expect(await run(printedSteps.at(-1)!, 6)).toContain('nothing was changed');
  });

  test('the printed steps remove the old members, and do not disturb PostgreSQL', async () => {
    for (const step of printedSteps) await follow(step);
    expect(await memberNames()).toEqual(namesOf(newHosts));
    await expectUndisturbed();
  });

  test.each(databases)(
    "if the host of $scope's primary loses power, the replica takes over, and the host returns as a replica",
    async (database) => {
      const { primary, replica } = database;
      const committed = database.committedIds();
      await database.waitForRows(replica, committed);
      await primary.powerCut();
      await database.waitForLog(replica, /promoted self to leader/);
      const before = database.committedIds().length;
      await expect.poll(() => database.committedIds().length, { timeout: 60_000 }).toBeGreaterThan(before);
      await database.waitForRows(replica, committed);
      await primary.boot();
      await database.waitForLog(primary, new RegExp(`Lock owner: ${replica.name};|following a leader`));
    },
  );
}
