/** Real agents of earlier releases, with the current coordinator and alongside current agents. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  expectBootstrapped,
  expectExit,
  freePorts,
  programPaths,
  runProgram,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { startProgram } from '../support/programs.js';
import { type ReleasedPrograms, releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import {
  continuousBackupYaml,
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
} from '../worlds/history/archived-cluster.js';

let cluster: TestCluster;
let release: ReleasedPrograms;

/** etcd0 and etcd1 run the agent of `commit`; etcd2 runs the current one. */
function withAgentsOf(commit: string, tests: () => void): void {
  describe.runIf(needs(`release ${commit}`))(
    `a cluster in which two of three agents run the older release ${commit}`,
    () => {
      beforeAll(async () => {
        release = await releasedPrograms(commit);
        cluster = await testCluster({ version: '3.5.30', healing: '{ watch: 1s, hold: 1s }' });
        for (const node of cluster.nodes.slice(0, 2)) node.agentProgram = release.agent;
        await cluster.prepare();
        await expectBootstrapped(cluster, await cluster.bootstrap());
        expectExit(await cluster.etcdctl(['put', 'key', 'value']), 0);
        return () => cluster.close();
      });
      tests();
    },
  );
}

withAgentsOf('4f304201', () => {
  const confirmed = ['--yes', '--confirm', 'test'];
  const restore = (...args: string[]) => cluster.must(['restore', ...args], { timeoutMs: 240_000 });
  const value = async () => (await valuesWithPrefix(cluster, 'key')).join();

  test.each([
    ['undone', ['undo', ...confirmed], 'later'],
    ['resumed', ['--resume'], 'saved'],
  ])("a restore that the older release's coordinator began can be %s", async (verb, args, expected) => {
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

  test('a replay on an older or a current agent is restored on all of them', async () => {
    expectExit(await apply((text) => text + continuousBackupYaml), 0);
    for (const node of ['etcd0', 'etcd2']) {
      await waitForRecoveryWindows(cluster);
      const revision = await putKey(cluster, 'key', node);
      const windows = await waitForRecoveryWindows(cluster, await putKey(cluster, 'key', 'later'));
      const { snapshot } = windows.find(({ where, current }) => where === node && current)!;
      await restore(snapshot, '--until', String(revision), ...confirmed);
      expect(await value()).toBe(node);
    }
  });

  test(
    "the older release's coordinator can still read the state directory and query the current agent",
    expectOlderCoordinatorReads,
  );
});

withAgentsOf('9e698696', () => {
  test('a drain waits for the older agents, and names the upgrade', async () => {
    const { code, stderr } = await cluster.node('etcd2').agentCommand(['drain', '--wait', '15s']);
    expect(stderr).toContain('is too old to respect a drain; nothing is reserved');
    expect(stderr).toContain('next: coordinator install --package FILE etcd');
    expect(code).toBe(6);
  });
});

for (const commit of ['9e698696', 'dca79950', '1c4d302b', '289817c6', '49b20a35'])
  withAgentsOf(commit, () => {
    test('a settings change restarts the members of older and current agents', async () => {
      const pids = cluster.etcdPids();
      expectExit(await apply(withSetting), 0);
      for (const node of cluster.nodes) expect(node.confValue('ETCD_SNAPSHOT_COUNT')).toBe('5000');
      expect(restartedSince(pids)).toEqual(['etcd0', 'etcd1', 'etcd2']);
    });

    test.each(['etcd1', 'etcd2'])('the wiped member %s is repaired', expectWipedMemberRepaired);

    test(
      "the older release's coordinator can still read the state directory and query the current agent",
      expectOlderCoordinatorReads,
    );
  });

withAgentsOf('15b0a96f', () => {
  const large = 'x'.repeat(1024 ** 2);
  const put = async (key: string) =>
    runProgram(cluster.binaries.etcdctl, ['put', key, '--command-timeout=30s'], {
      env: await cluster.etcdctlVariables(),
      stdin: large,
    });

  test('with older agents, the setting emergencyRetention: auto is refused before anything changes', async () => {
    const before = [cluster.record(), storedTopology()];
    const outcome = await apply((text) => `${text}maintenance: { emergencyRetention: auto }\n`);
    expectExit(outcome, 6, 'requires a newer etcd-agent on etcd0, etcd1');
    expect([cluster.record(), storedTopology()]).toEqual(before);
  });

  test('defrag works offline on the current agent, and online with a warning on the older ones', async () => {
    for (let key = 0; key < 17; key++) expectExit(await put(`/live/${key}`), 0);
    const { stdout, stderr } = await cluster.must(['-o', 'json', 'defrag', '--force']);
    const methods = JSON.parse(stdout).members.map(
      ({ node, method }: Record<string, string>) => `${node} ${method}`,
    );
    expect(methods.sort()).toEqual(['etcd0 online', 'etcd1 online', 'etcd2 offline']);
    expect(stdout + stderr).toContain('its agent is too old');
  });

  test('older and current agents clear a NOSPACE alarm together', async () => {
    const withQuota = (text: string) => text.replace('etcd: {', 'etcd: { quotaBackendBytes: 48MiB,');
    expectExit(await apply((text) => `${withQuota(text)}maintenance: { emergencyRetention: 1 }\n`), 0);
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    const isFull = async () => (await put('/live/0')).stderr.includes('space exceeded');
    await waitFor('NOSPACE', isFull, 120_000);
    await cluster.must(['heal', 'resume']);
    await waitFor('a write', async () => (await put('/live/0')).code === 0, 180_000, 1_000);
  });

  test(
    "the older release's coordinator can still read the state directory and query the current agent",
    expectOlderCoordinatorReads,
  );
});

withAgentsOf('9bfa68d', () => {
  test('status shows the version of each agent', async () => {
    const current = /\d+\.\d+\.\d+/.exec((await runProgram(programPaths.agent, ['--version'])).stdout)![0];
    expect(current).not.toBe('0.1.0');
    expect((await status()).agents.map(({ version }) => version)).toEqual(['0.1.0', '0.1.0', current]);
    expect((await cluster.must(['status'])).stdout).toMatch(/^etcd0 +\S+ +0\.1\.0 +yes/m);
  });

  test('a settings change proceeds, with a warning that older agents cannot test the settings in advance', async () => {
    const pids = cluster.etcdPids();
    expectExit(await apply(withSetting), 0, /not tested in advance/);
    for (const node of cluster.nodes) expect(node.confValue('ETCD_SNAPSHOT_COUNT')).toBe('5000');
    expect(restartedSince(pids)).toEqual(['etcd0', 'etcd1', 'etcd2']);
  });

  test('setting cipher suites is refused before anything changes, because it requires newer agents', async () => {
    const before = [cluster.record(), storedTopology()];
    const withSuites = (text: string) =>
      text.replace('etcd: {', 'etcd: { options: { cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 },');
    expectExit(await apply(withSuites, '--no-restart'), 6, 'requires a newer etcd-agent on etcd0, etcd1');
    expect([cluster.record(), storedTopology()]).toEqual(before);
  });

  test('with older agents, monitoring export is refused before it creates its directory', async () => {
    const dir = join(cluster.stateDir, '..', 'monitoring');
    expectExit(await cluster.coordinator(['monitoring', 'export', dir]), 6, 'etcd0, etcd1');
    expect(existsSync(dir)).toBe(false);
  });

  test('ports change on an older and on a current agent', async () => {
    const moved = [cluster.node('etcd0'), cluster.node('etcd2')];
    const { edit, ports } = await otherPorts(moved);
    // Such an agent cannot identify its own connections, so a brief second one counts as an application's.
    expectExit(await apply(edit, '--disconnect-clients'), 0);
    for (const [at, node] of moved.entries()) Object.assign(node.ports, ports[at]);
    expect((await status()).members).toMatchObject(
      cluster.nodes.map(({ peerURL, clientURL }) => ({
        peerURLs: [peerURL],
        clientURLs: [clientURL],
        health: 'healthy',
      })),
    );
  });

  test.each(['etcd1', 'etcd2'])('the wiped member %s is repaired', expectWipedMemberRepaired);

  test('certificates are renewed, and the CAs are rotated', async () => {
    expectExit(await cluster.coordinator(['certs', 'renew']), 0, /not tested with etcd/);
    await cluster.must(['certs', 'rotate-ca', '--yes'], { timeoutMs: 300_000 });
    await cluster.must(['certs', 'rotate-ca', '--finish', '--yes']);
    for (const node of cluster.nodes) expectExit(await cluster.etcdctl(['get', 'key'], [node]), 0);
  });

  test(
    "the older release's coordinator can still read the state directory and query the current agent",
    expectOlderCoordinatorReads,
  );
});

withAgentsOf('27d9949', () => {
  test('with older agents, a port change and an etcd upgrade are refused before anything changes', async () => {
    const snapshot = () => [cluster.record(), cluster.etcdPids(), storedTopology()];
    const before = snapshot();
    const { edit } = await otherPorts(cluster.nodes);
    const refusal = ['requires a newer etcd-agent on etcd0, etcd1', 'nothing was changed'];
    for (const more of [['--dry-run'], []]) {
      expectExit(await apply(edit, ...more), 6, ...refusal);
      expectExit(await cluster.coordinator(['upgrade', '--yes', ...more]), 6, ...refusal);
    }
    expect(snapshot()).toEqual(before);
  });

  test('restart --pending restarts the members whose agent cannot report a pending restart', async () => {
    const pids = cluster.etcdPids();
    const applied = await apply(withSetting, '--no-restart');
    expectExit(applied, 0, 'restart --pending');
    expect(restartedSince(pids)).toEqual([]);
    expectExit(await runSuggestedCommand(applied, '--yes'), 0);
    expect(restartedSince(pids)).toEqual(['etcd0', 'etcd1', 'etcd2']);
    // Only the advice to upgrade the older agents and to back up the state remains.
    const advice = (await cluster.must(['status'])).stdout.match(/next:.*/g);
    expect(advice).toEqual([
      expect.stringContaining('install --package'),
      expect.stringContaining('backup init'),
    ]);
  });
});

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

async function expectOlderCoordinatorReads(): Promise<void> {
  const older = (...args: string[]) =>
    runProgram(release.coordinator, ['--state', cluster.stateDir, ...args]);
  await waitFor('a healthy cluster', async () => (await older('status')).code === 0, 60_000, 500);
  for (const args of [['heal', 'status'], ['events']]) expectExit(await older(...args), 0);
}

function storedTopology(): string {
  return readFileSync(join(cluster.stateDir, 'cluster.yaml'), 'utf8');
}

function apply(edit: (text: string) => string, ...more: string[]) {
  cluster.writeTopology(edit(storedTopology()));
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--yes', ...more]);
}

function withSetting(text: string): string {
  return text.replace('etcd: {', 'etcd: { snapshotCount: 5000,');
}

async function otherPorts(nodes: readonly TestNode[]) {
  const free = await freePorts(nodes.length * 2);
  const ports = nodes.map((_, at) => ({ client: free[at * 2]!, peer: free[at * 2 + 1]! }));
  const keys = ({ client, peer }: (typeof ports)[number]) => `clientPort: ${client}, peerPort: ${peer}`;
  const edit = (text: string) =>
    nodes.reduce((edited, node, at) => edited.replace(keys(node.ports), keys(ports[at]!)), text);
  return { ports, edit };
}

function restartedSince(pids: ReturnType<TestCluster['etcdPids']>): string[] {
  return cluster.nodes.filter((node) => node.etcdPid() !== pids[node.name]).map(({ name }) => name);
}

async function status() {
  return JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout) as {
    agents: { version: string }[];
    members: { name: string; id: string; role: string; health: string }[];
  };
}
