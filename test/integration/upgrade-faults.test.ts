/** Mistakes and member faults in the middle of an upgrade. The tests of each cluster build on each other. */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  type EtcdVersion,
  etcdArchive,
  etcdBinaries,
  etcdVersions,
  expectExit,
  runProgram,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { hasRelease, releasedPrograms } from '../support/releases.js';
import { changeMembers } from '../worlds/loopback/etcd-access.js';
import { wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

let world: HealingWorld;
let topology: string;

const has = (...versions: EtcdVersion[]) => versions.every((version) => etcdVersions.includes(version));
const run = (...words: string[]) => world.cluster.coordinator(words, { timeoutMs: 180_000 });
const upgrade = (...words: string[]) => run('upgrade', '--snapshot', world.cluster.dir, ...words);
const versions = () => Promise.all(world.nodes.map(async (node) => (await world.status(node))?.version));
const node = (at: number) => world.nodes[at]!;

describe.runIf(has('3.4.23', '3.5.37'))('from etcd 3.4 to 3.5', () => {
  beforeAll(() => start('3.4.23'));

  test('authentication blocks the upgrade, in a dry run too, until it is disabled', async () => {
    await applyVersion('3.5.37');
    expectExit(await run('auth', 'enable', '--yes'), 0);
    for (const flag of ['--dry-run', '--yes'])
      expectExit(await upgrade(flag), 6, 'nothing was changed', /next: .* auth disable/);
    expectExit(await run('auth', 'disable', '--yes'), 0);
    const plan = await upgrade('--dry-run');
    expectExit(plan, 0, 'etcdctl auth status');
    expect(plan.stdout).toContain('IRREVERSIBLE');
    expectExit(
      await run('upgrade', '--dry-run', '--snapshot', `${world.cluster.dir}/missing/x.db`),
      2,
      'no such directory',
    );
  });

  test('with only one member upgraded, auth status crashes no member, auth enable is refused, and status advises finishing the upgrade', async () => {
    await upgradeOnly(node(0));
    // Commands ask the first follower, which has to be the canary.
    await world.makeLeader(node(2));
    const pids = world.cluster.etcdPids();
    expectExit(await run('auth', 'status'), 0);
    expectExit(await run('auth', 'enable', '--yes'), 6, 'etcd 3.4 and 3.5');
    const status = await run('status');
    expectExit(status, 0, /next: .* upgrade/);
    expect(status.stdout).toContain('an upgrade is unfinished');
    expect(world.cluster.etcdPids()).toEqual(pids);
  });

  test('the upgrade completes even if etcdctl auth status has crashed the members that still run 3.4', async () => {
    await world.round(async () => {
      const env = { ...(await world.cluster.etcdctlVariables()), ETCDCTL_ENDPOINTS: node(0).clientURL };
      await runProgram(etcdBinaries('3.5.37').etcdctl, ['auth', 'status'], { env });
      await waitFor('both old members to crash', async () => !(await versions()).includes('3.4.23'));
      expect((await run('status')).stderr.match(/^next: .*/m)?.[0]).toMatch(/ upgrade/);
      expectExit(await upgrade('--yes'), 0);
    });
    expect(await versions()).toEqual(['3.5.37', '3.5.37', '3.5.37']);
  });
});

describe.runIf(has('3.5.16', '3.5.37', '3.6.18'))('from etcd 3.5 to 3.6 and back', () => {
  beforeAll(() => start('3.5.16', 'options: { ETCD_EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED: true },'));

  test("a wrong member list stored in a member's database blocks the upgrade, even before a restarted agent has reported it", async () => {
    await applyVersion('3.6.18');
    await world.round(() => wipe(node(2), 'killed'), { repaired: [node(2)] });
    await node(0).terminateAgent();
    await node(0).startAgent();
    expectExit(await upgrade('--dry-run'), 6, /etcd0: the member list .* is wrong/, '3.5.32');
  });

  test('upgrading to the advised 3.5 patch release corrects the stored member lists and unblocks the upgrade to 3.6', async () => {
    await applyVersion('3.5.37');
    expectExit(await upgrade('--yes'), 0);
    await applyVersion('3.6.18');
    await waitFor(
      'the corrected member lists',
      async () => (await upgrade('--dry-run')).code === 0,
      90_000,
      1_000,
    );
  });

  test('an option that 3.6 renames gets its new name in etcd.conf only on members that are already upgraded', async () => {
    await upgradeOnly(node(0));
    expect(await versions()).toEqual(['3.6.18', '3.5.37', '3.5.37']);
    expect(world.nodes.map((each) => each.read('etc', 'etcd.conf')!.includes('EXPERIMENTAL'))).toEqual([
      false,
      true,
      true,
    ]);
  });

  test('if the last member on 3.5 is removed mid-upgrade, it rejoins running 3.6', async () => {
    await upgradeOnly(node(1));
    const id = await world.memberId(node(2));
    await world.round(() => changeMembers(world.cluster, node(0), 'remove', id), { repaired: [node(2)] });
    expect(await versions()).toEqual(['3.6.18', '3.6.18', '3.6.18']);
  });

  test('a member that is wiped during a downgrade rejoins, and the downgrade finishes', async () => {
    await applyVersion('3.5.37');
    await upgradeOnly(node(0));
    await world.round(() => wipe(node(1), 'killed'), { repaired: [node(1)] });
    expectExit(await upgrade('--yes'), 0);
    expect(await versions()).toEqual(['3.5.37', '3.5.37', '3.5.37']);
  });
});

describe.runIf(has('3.5.37', '3.6.18') && hasRelease('9bfa68d'))(
  'with the agent of the previous release',
  () => {
    beforeAll(async () => start('3.5.37', '', (await releasedPrograms('9bfa68d')).agent));

    test('the upgrade to 3.6 checks the stored member list in a snapshot instead of asking the agent, and proceeds', async () => {
      await applyVersion('3.6.18');
      expectExit(await upgrade('--yes'), 0);
      expect(await versions()).toEqual(['3.6.18']);
    });
  },
);

/** With `olderAgent`, the cluster is a single node that runs this agent program. */
async function start(version: EtcdVersion, settings = '', olderAgent?: string): Promise<() => Promise<void>> {
  world = await HealingWorld.start({
    version,
    nodes: olderAgent === undefined ? 3 : 1,
    arrange(cluster) {
      if (olderAgent !== undefined) cluster.nodes[0]!.agentProgram = olderAgent;
      for (const each of cluster.nodes) each.configure({ etcdBinary: 'auto' });
      topology = readFileSync(cluster.topologyFile, 'utf8').replace('etcd: {', `etcd: { ${settings}`);
      cluster.writeTopology(topologyWith(cluster.dir, version));
    },
  });
  return () => world.close();
}

/** Each archive is packed once: another one would have another checksum, and be uploaded again. */
const sources = new Map<string, string>();

function topologyWith(directory: string, version: EtcdVersion): string {
  const key = `${directory} ${version}`;
  if (!sources.has(key))
    sources.set(key, JSON.stringify({ from: 'file', ...etcdArchive(directory, version) }));
  return topology.replace('etcd: {', `etcd: { install: ${sources.get(key)},`);
}

async function applyVersion(version: EtcdVersion): Promise<void> {
  const { cluster } = world;
  cluster.writeTopology(topologyWith(cluster.dir, version));
  await cluster.must(['apply', '-f', cluster.topologyFile]);
}

/** Kills `upgrade` while it watches this canary. */
async function upgradeOnly({ name }: TestNode): Promise<void> {
  const { cluster } = world;
  const running = cluster.startCoordinator(['upgrade', '--yes', '--canary', name, '--snapshot', cluster.dir]);
  let hasExited = false;
  const exited = running.ended.finally(() => {
    hasExited = true;
  });
  const done = `Restart ${name}: done`;
  await waitFor('the canary', () => hasExited || running.stderr().includes(done), 120_000);
  running.kill('SIGKILL');
  expect((await exited).stderr).toContain(done);
}
