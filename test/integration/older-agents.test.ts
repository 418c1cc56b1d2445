/** Real programs of earlier releases, with the current coordinator and alongside current agents. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  expectBootstrapped,
  expectExit,
  programPaths,
  runProgram,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { startProgram } from '../support/programs.js';
import {
  oldestRelease,
  previousRelease,
  type ReleasedPrograms,
  releasedPrograms,
} from '../support/releases.js';
import { needs } from '../tools/needs.js';
import {
  continuousBackupYaml,
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
} from '../worlds/history/archived-cluster.js';

const confirmed = ['--yes', '--confirm', 'test'];
const healing = '{ watch: 1s, hold: 1s }';

let cluster: TestCluster;
let release: ReleasedPrograms;

describe.runIf(needs(`release ${previousRelease}`))(
  'a cluster in which two of three agents run 0.6.0',
  () => {
    beforeAll(async () => {
      release = await releasedPrograms(previousRelease);
      cluster = await testCluster({ version: '3.5.30', healing });
      for (const node of cluster.nodes.slice(0, 2)) node.agentProgram = release.agent;
      await cluster.prepare();
      await expectBootstrapped(cluster, await cluster.bootstrap());
      await putKey(cluster, 'key', 'value');
      return () => cluster.close();
    });
    const restore = (...args: string[]) => cluster.must(['restore', ...args], { timeoutMs: 240_000 });

    test('a settings change restarts every member', async () => {
      const pids = cluster.etcdPids();
      expectExit(await apply((text) => text.replace('etcd: {', 'etcd: { snapshotCount: 5000,')), 0);
      for (const node of cluster.nodes) {
        expect(node.confValue('ETCD_SNAPSHOT_COUNT')).toBe('5000');
        expect(node.etcdPid()).not.toBe(pids[node.name]);
      }
    });

    test.each(['etcd1', 'etcd2'])('the wiped member %s is repaired', expectWipedMemberRepaired);

    test.each(['etcd0', 'etcd2'])('%s can be drained', async (name) => {
      expectExit(await cluster.node(name).agentCommand(['drain', '--wait', '60s']), 0);
      expect((await status()).drain).toMatchObject({ node: name });
      expectExit(await cluster.node(name).agentCommand(['drain', '--end']), 0);
    });

    test('certificates are renewed, and the CAs are rotated', async () => {
      await cluster.must(['certs', 'renew']);
      await cluster.must(['certs', 'rotate-ca', '--yes'], { timeoutMs: 300_000 });
      await cluster.must(['certs', 'rotate-ca', '--finish', '--yes'], { timeoutMs: 300_000 });
      for (const node of cluster.nodes) expectExit(await cluster.etcdctl(['get', 'key'], [node]), 0);
    });

    test.each([
      ['undone', ['undo', ...confirmed], 'later'],
      ['resumed', ['--resume'], 'saved'],
    ])('a restore that the coordinator of 0.6.0 began can be %s', async (verb, args, expected) => {
      const file = join(cluster.dir, `${verb}.db`);
      await putKey(cluster, 'key', 'saved');
      await cluster.must(['snapshot', 'save', file]);
      await putKey(cluster, 'key', 'later');
      const running = startProgram(release.coordinator, [
        '--state',
        cluster.stateDir,
        'restore',
        file,
        ...confirmed,
      ]);
      running.onLine((line) => {
        if (line.startsWith('Stop etcd')) running.kill('SIGKILL');
      });
      expect((await running.ended).signal).toBe('SIGKILL');
      await restore(...args);
      expect(await value()).toBe(expected);
    });

    test("each coordinator restores a replay on the other release's agent", async () => {
      expectExit(await apply((text) => text + continuousBackupYaml), 0);
      for (const node of ['etcd0', 'etcd2']) {
        await waitForRecoveryWindows(cluster);
        const revision = await putKey(cluster, 'key', node);
        const windows = await waitForRecoveryWindows(cluster, await putKey(cluster, 'key', 'later'));
        const { snapshot } = windows.find(({ where, current }) => where === node && current)!;
        const args = [snapshot, '--until', String(revision), ...confirmed];
        expectExit(await (node === 'etcd0' ? restore(...args) : releasedCoordinator('restore', ...args)), 0);
        expect(await value()).toBe(node);
      }
    });

    test('an export that 0.6.0 encrypted with an undecoded passphrase file opens with that file', async () => {
      const passphrase = join(cluster.dir, 'passphrase');
      const file = join(cluster.dir, 'undecoded.state');
      writeFileSync(passphrase, '\ufeffa long enough passphrase\r\n', 'utf16le');
      expectExit(await releasedCoordinator('state', 'export', file, '--passphrase-file', passphrase), 0);
      const args = ['--state', join(cluster.dir, 'imported'), 'state', 'import', file];
      expectExit(await runProgram(programPaths.coordinator, [...args, '--passphrase-file', passphrase]), 0);
    });

    test('the coordinator of 0.6.0 reads the state directory, and queries and changes the current agent', async () => {
      await waitFor(
        'a healthy cluster',
        async () => (await releasedCoordinator('status')).code === 0,
        60_000,
        500,
      );
      const commands = [
        'heal status',
        'events',
        'snapshot list',
        'check',
        'certs renew',
        'restart etcd2 --yes',
      ];
      for (const command of commands) expectExit(await releasedCoordinator(...command.split(' ')), 0);
    });
  },
);

describe.runIf(needs(`release ${oldestRelease}`))('a cluster in which two of three agents run 0.1.0', () => {
  beforeAll(async () => {
    release = await releasedPrograms(oldestRelease);
    cluster = await testCluster({ version: '3.5.30', healing });
    expectExit(await releasedCoordinator('init', '-f', cluster.topologyFile), 0);
    for (const node of cluster.nodes) {
      node.agentProgram = release.agent;
      await node.installJoinToken((await releasedCoordinator('token', node.name)).stdout.trim());
    }
    await cluster.startAgents();
    expectExit(await releasedCoordinator('bootstrap', '--yes'), 0);
    await putKey(cluster, 'key', 'value');
    await upgradeAgent(cluster.node('etcd2'));
    return () => cluster.close();
  });
  const advice = 'install etcd0 etcd1 --package etcd-agent_*.deb';

  test('status names them with their upgrade command, and reports healthy members', async () => {
    const { code, stdout } = await cluster.coordinator(['status']);
    for (const text of ['3 of 3 voters healthy', '0.1.0', advice]) expect(stdout).toContain(text);
    expect(code).toBe(3);
  });

  test.each([
    'restart --yes',
    'member remove etcd2 --yes',
    'member replace etcd0 --yes',
    'defrag --yes',
    'bootstrap --yes',
    'restore latest --yes --confirm test',
    'recover --yes --confirm test',
    'destroy --yes --confirm test',
    'snapshot list',
  ])('%s is refused with that command, and changes nothing', async (command) => {
    const state = () => [cluster.record(), cluster.etcdPids()];
    const before = state();
    expectExit(
      await cluster.coordinator(command.split(' ')),
      6,
      'is too old',
      /install etcd0[\w ]* --package/,
    );
    expect(state()).toEqual(before);
  });

  test('a snapshot and a support bundle can still be saved', async () => {
    await cluster.must(['snapshot', 'save', join(cluster.dir, 'old.db')]);
    const bundle = await cluster.coordinator(['support-bundle', join(cluster.dir, 'bundle.tar.gz')]);
    expectExit(bundle, 0, 'etcd0 is not included');
  });

  test('state refresh advises their upgrade instead of a replacement', async () => {
    const refresh = await cluster.coordinator(['state', 'refresh']);
    expectExit(refresh, 5, 'install etcd0 etcd1 --package');
    expect(refresh.stderr).not.toMatch(/replace|rebuild/);
  });

  test('a renewal and a revocation reach the current agent, and name the upgrade for the others', async () => {
    await cluster.must(['certs', 'client', 'app', '--out', join(cluster.dir, 'app')]);
    for (const command of ['certs renew', 'certs revoke app --yes'])
      expectExit(await cluster.coordinator(command.split(' ')), 3, 'install etcd0 --package');
  });

  test('a node with an old agent can be removed, and dropped from the topology', async () => {
    await upgradeAgent(cluster.node('etcd1'));
    const { code, stderr } = await cluster.coordinator(['member', 'remove', 'etcd0', '--yes']);
    // With two members left, the restart after the revocation stays pending.
    expect(code, stderr).toBe(3);
    expect((await status()).members.map(({ name }) => name).sort()).toEqual(['etcd1', 'etcd2']);
    const without = await apply((text) => text.replace(/.*name: etcd0.*\n/, ''), '--no-restart');
    expect(without.stdout + without.stderr).toContain('etcd0 was not notified of its removal');
    expect(readFileSync(join(cluster.stateDir, 'cluster.yaml'), 'utf8')).not.toContain('etcd0');
  });
});

function releasedCoordinator(...args: string[]) {
  return runProgram(release.coordinator, ['--state', cluster.stateDir, ...args], { timeoutMs: 240_000 });
}

async function upgradeAgent(node: TestNode): Promise<void> {
  await node.terminateAgent('SIGTERM');
  node.agentProgram = programPaths.agent;
  await node.startAgent();
}

async function expectWipedMemberRepaired(wipedNode: string): Promise<void> {
  const node = cluster.node(wipedNode);
  const member = async () => (await status()).members.find((each) => each.name === wipedNode);
  const { id } = (await member())!;
  node.pauseAgent();
  await node.killEtcd();
  rmSync(node.dataDir, { recursive: true });
  node.resumeAgent();
  const isRepaired = async () => {
    const now = await member();
    return now?.id !== id && now?.role === 'voter' && now.health === 'healthy';
  };
  await waitFor(`the repair of ${wipedNode}`, isRepaired, 180_000, 4_000);
  expect((await cluster.etcdctl(['get', 'key', '--print-value-only'], [node])).stdout).toBe('value\n');
}

async function value(): Promise<string> {
  return (await valuesWithPrefix(cluster, 'key')).join();
}

function apply(edit: (text: string) => string, ...options: string[]) {
  cluster.writeTopology(edit(readFileSync(join(cluster.stateDir, 'cluster.yaml'), 'utf8')));
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes', ...options]);
}

async function status() {
  return JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout) as {
    drain: { node: string } | null;
    members: { name: string; id: string; role: string; health: string }[];
  };
}
