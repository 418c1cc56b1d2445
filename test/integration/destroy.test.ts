/** `coordinator destroy` with real agents, etcd and S3. test/hosts/start-over.test.ts covers systemd and reboots. */
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { clusterForTest, expectExit, fingerprintDirectory, type TestCluster } from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { startProgram } from '../support/programs.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import { waitForTestReplays } from '../worlds/history/archived-cluster.js';
import { bucketWorld } from '../worlds/history/bucket-world.js';
import { powerOff } from '../worlds/loopback/faults.js';

const destroyArgs = ['destroy', '--yes', '--confirm', 'test'];

async function destroy(cluster: TestCluster, exitCode = 0, stateDir = cluster.stateDir) {
  const outcome = await cluster.coordinator([...destroyArgs, '-o', 'json'], { stateDir });
  expectExit(outcome, exitCode);
  const document = JSON.parse(outcome.stdout);
  const statuses = document.nodes.map(({ status }: { status: string }) => status);
  return { ...document, statuses, stderr: outcome.stderr };
}

/** Does what systemd does after an un-enrolled agent has exited. */
async function restartAgents(nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) {
    await waitFor(`the agent of ${node.name} to exit`, () => !node.agentIsRunning, 60_000);
    await node.startAgent();
  }
}

async function runningCluster(options = {}): Promise<TestCluster> {
  const cluster = await clusterForTest({ onTestFinished }, options);
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  expectExit(await cluster.etcdctl(['put', '/old', 'value']), 0);
  return cluster;
}

async function createAgain(cluster: TestCluster, count = cluster.nodes.length): Promise<void> {
  await cluster.prepare(count);
  expectExit(await cluster.bootstrap(), 0);
  expect((await cluster.etcdctl(['get', '/old'], cluster.nodes.slice(0, count))).stdout).toBe('');
}

test('the refusals of a single member name destroy, which needs the cluster name', async () => {
  const cluster = await runningCluster({ nodes: 1 });
  expectExit(await cluster.coordinator(['member', 'remove', 'etcd0', '--yes']), 6, / destroy\b/);
  expectExit(await cluster.coordinator(['bootstrap', '--reset', '--yes']), 6, / destroy\b/);
  expectExit(await cluster.coordinator(['destroy', '--yes']), 2, '--confirm test');
  expectExit(await cluster.coordinator(['destroy', '--yes', '--confirm', 'other']), 6);
  const before = [fingerprintDirectory(cluster.stateDir), cluster.etcdPids()];
  expect((await cluster.must(['destroy', '--dry-run'])).stdout).toContain('stop and disable etcd on etcd0');
  expect([fingerprintDirectory(cluster.stateDir), cluster.etcdPids()]).toEqual(before);
});

test('without a quorum, a missed host cannot disturb the new cluster, and is destroyed later', async () => {
  const cluster = await runningCluster();
  const [first, second, missed] = cluster.nodes as [TestNode, TestNode, TestNode];
  await powerOff(missed);
  await cluster.coordinator(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  await powerOff(second);
  await second.startAgent();
  const result = await destroy(cluster, 3);
  expect(result.statuses).toEqual(['destroyed', 'destroyed', 'missed']);
  expect(result.stderr).toContain('etcd on etcd2 may still serve');
  expect(result.stderr).toContain(`--state ${result.state} destroy`);
  expect(cluster.nodes.flatMap((node) => node.etcdPids())).toEqual([]);

  await restartAgents([first, second]);
  missed.timers = 'someUnaskedMsMax=1';
  await missed.startAgent();
  await waitFor('the missed member to start', () => missed.etcdPid() !== undefined, 60_000);
  await createAgain(cluster, 2);
  await cluster.must(['status']);
  const pids = [first, second].map((node) => node.etcdPid());
  const finished = await destroy(cluster, 0, result.state);
  expect([finished.statuses, finished.state]).toEqual([Array(3).fill('destroyed'), result.state]);
  expect([missed.etcdPids(), [first, second].map((node) => node.etcdPid())]).toEqual([[], pids]);
  const walFile = 'member/wal/0000000000000000-0000000000000000.wal';
  const hasWrite = ({ moved }: { moved: { data: string } }) =>
    readFileSync(join(moved.data, walFile)).includes('/old');
  expect(finished.nodes.filter(hasWrite).length).toBeGreaterThanOrEqual(2);
  await cluster.must(['status']);
});

test('an interrupted destroy blocks apply, is resumed with the same result, and leaves other files in place', async () => {
  const cluster = await runningCluster({ nodes: 1 });
  writeFileSync(join(cluster.stateDir, 'notes.txt'), '');
  const { state, nodes } = await destroy(cluster);
  await restartAgents(cluster.nodes);
  const names = readdirSync(state);
  const record = join(cluster.stateDir, 'destruction.json');
  const moveBack = (some: readonly string[]) => {
    for (const name of some) renameSync(join(state, name), join(cluster.stateDir, name));
  };
  const expectResumed = async () => {
    const apply = ['apply', '-f', cluster.topologyFile, '--yes'];
    expectExit(await cluster.coordinator(apply), 6, / destroy\b/);
    expect(await destroy(cluster)).toMatchObject({ state, nodes });
    expect(readdirSync(state)).toEqual(names);
  };

  // During the move of the state directory.
  moveBack(['destruction.json', 'nodes']);
  await expectResumed();
  // Before the response to the un-enrolment was recorded.
  moveBack(names);
  writeFileSync(record, readFileSync(record, 'utf8').replace('"destroyed"', '"missed"'));
  expectExit(await cluster.coordinator(['restart', '--yes']), 6, 'the destruction of test is unfinished');
  await expectResumed();
  expectExit(
    await cluster.coordinator(['status']),
    2,
    'its cluster was destroyed',
    `--state ${state} destroy`,
  );
  expect(readdirSync(cluster.stateDir).filter((name) => !/^(lock\.|destroyed-)/.test(name))).toEqual([
    'notes.txt',
  ]);
  await createAgain(cluster);
});

test('a connected client and a running Patroni are listed, and need --disconnect-clients', async () => {
  const cluster = await runningCluster({ nodes: 1 });
  const lease = (await cluster.etcdctl(['lease', 'grant', '600'])).stdout.split(' ')[1];
  const registration = '{"api_url":"","conn_url":""}';
  expectExit(await cluster.etcdctl(['put', '/service/db/members/pg1', registration, `--lease=${lease}`]), 0);
  const client = startProgram(cluster.binaries.etcdctl, ['watch', '/old'], {
    env: await cluster.etcdctlVariables(),
  });
  onTestFinished(() => client.kill('SIGKILL'));
  await expect
    .poll(async () => (await cluster.must(['destroy', '--disconnect-clients', '--dry-run'])).stdout, {
      timeout: 60_000,
    })
    .toMatch(
      /^warning: 127.0.0.1 is connected to etcd0.*\nwarning: Patroni is running in \/service\/db\/\nDestroy/,
    );
  expectExit(
    await cluster.coordinator(destroyArgs),
    6,
    'is connected to etcd0',
    'Patroni is running',
    /or: .*--disconnect-clients/,
  );
  expectExit(await cluster.etcdctl(['get', '/old']), 0);
  expectExit(await cluster.coordinator([...destroyArgs, '--disconnect-clients']), 0);
});

test('an unfinished adoption is refused', async () => {
  const cluster = await runningCluster({ nodes: 1 });
  const adoption = { stage: 'taking', taken: [], endpoints: [] };
  writeFileSync(join(cluster.stateDir, 'bootstrap.json'), JSON.stringify({ ...cluster.record(), adoption }));
  expectExit(await cluster.coordinator(destroyArgs), 6, 'adopt undo');
  expectExit(await cluster.etcdctl(['get', '/old']), 0);
});

test('after an unfinished first apply, only the enrolled hosts are changed', async () => {
  const cluster = await clusterForTest({ onTestFinished });
  await cluster.prepare();
  const bare = cluster.node('etcd2');
  await bare.terminateAgent();
  expect((await cluster.bootstrap()).code).not.toBe(0);
  await cluster.coordinator(['check']);
  const { statuses } = await destroy(cluster);
  expect(statuses).toEqual(['destroyed', 'destroyed', 'untouched']);
  await restartAgents(cluster.nodes);
  await createAgain(cluster);
});

test('a host of another cluster is left alone', async () => {
  const cluster = await runningCluster({ nodes: 1 });
  const previous = `${cluster.stateDir}-copy`;
  cpSync(cluster.stateDir, previous, { recursive: true });
  await destroy(cluster);
  await restartAgents(cluster.nodes);
  await createAgain(cluster);
  const pids = cluster.etcdPids();
  expect((await destroy(cluster, 3, previous)).statuses).toEqual(['missed']);
  expect(cluster.etcdPids()).toEqual(pids);
  await cluster.must(['status']);
});

describe.runIf(needs('s3')).each(['the default', 'a shared'])(
  'with a bucket and %s snapshot directory',
  (kind) => {
    test('a new cluster with the same name neither takes over nor prunes the backups, and rebuild restores them', async () => {
      const world = await bucketWorld();
      onTestFinished(async () => void (await world.close()));
      const { cluster, recoveryFile } = world;
      const dir = kind === 'a shared' ? join(cluster.dir, 'shared') : undefined;
      await world.bootstrap({ continuous: true, ...(dir && { dir }) });
      await waitForTestReplays(cluster);
      await world.waitForBase();
      await world.putAndUpload('old');
      const recovery = readFileSync(recoveryFile, 'utf8');
      const result = await destroy(cluster);
      expect([existsSync(recoveryFile), readFileSync(result.recoveryFile, 'utf8')]).toEqual([
        false,
        recovery,
      ]);
      expect(result.stderr).toContain('another snapshots.s3.prefix');
      await restartAgents(cluster.nodes);

      const kept = (
        dir ? [dir] : result.nodes.map(({ moved }: { moved: { snapshots: string } }) => moved.snapshots)
      ).flatMap((directory: string) =>
        readdirSync(directory, { recursive: true, encoding: 'utf8' })
          .filter((name) => /\.(snapshot\.db|log)$/.test(name))
          .map((name) => join(directory, name)),
      );
      expect(kept.length).toBeGreaterThan(3);
      const oldPrefix = world.settings.prefix;
      const objects = async () => (await world.bucket.list(`${oldPrefix}/test/`)).map(({ key }) => key);
      const before = await objects();
      const apply = ['apply', '-f', cluster.topologyFile, '--recovery-file', recoveryFile, '--yes'];
      expectExit(
        await cluster.coordinator(apply),
        6,
        'Set a different snapshots.s3.prefix',
        'nothing was changed',
      );

      world.settings.prefix = `${oldPrefix}/second`;
      await world.bootstrap({ continuous: true, ...(dir && { dir }) });
      await waitForTestReplays(cluster);
      await cluster.must(['snapshot', 'prune', '--keep', '1', '--yes']);
      expect([kept.filter((path: string) => !existsSync(path)), await objects()]).toEqual([[], before]);

      await destroy(cluster);
      await restartAgents(cluster.nodes);
      expect(result.stderr).toContain(
        `rebuild --recovery-file ${result.recoveryFile} --credentials-file FILE`,
      );
      const rebuild = [
        'rebuild',
        '--recovery-file',
        result.recoveryFile,
        '--credentials-file',
        world.settings.stateCredentialsFile,
      ];
      const hosts = cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]);
      await cluster.must([...rebuild, ...hosts, '--until', 'end', '--yes', '--confirm', 'test'], {
        env: mockSsh(cluster),
        timeoutMs: 400_000,
      });
      expect((await cluster.etcdctl(['get', '/key'])).stdout).toContain('old');
    });
  },
);
