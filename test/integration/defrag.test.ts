/** Offline defragmentation against real etcd. A wrapper around etcd's tool lets the tests hold it or make it fail. */
import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { connectEtcd, type EtcdAdmin } from '@etcd-agent/etcd';
import type { AgentEvent } from '@etcd-agent/protocol';
import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import {
  defaultEtcdVersion,
  type EtcdVersion,
  etcdVersions,
  expectExit,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { kill } from '../support/process-table.js';
import type { TestNode } from '../support/test-node.js';
import { isRecordedAsServing } from '../worlds/loopback/agent-record.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { skipUnlessPermitted, slowDisk } from '../worlds/loopback/slowness.js';
import { StreamClient } from '../worlds/loopback/stream-client.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

const waitMs = 120_000;
const mebibyte = 1024 ** 2;
const liveKeys = 17;

interface Result {
  readonly node: string;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly method: string;
  readonly warnings: string[];
}

let cluster: TestCluster;
let admins: EtcdAdmin[] = [];

const flag = (name: 'hold' | 'held' | 'fail') => join(cluster.dir, name);
const databaseOf = (node: TestNode) => join(node.dataDir, 'member', 'snap', 'db');
const eventsOf = (node: TestNode) =>
  node
    .read('agent', 'events.jsonl')!
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as AgentEvent);
const json = async (...args: string[]) => JSON.parse((await cluster.must(['-o', 'json', ...args])).stdout);
const defrag = async (...nodes: string[]) => (await json('defrag', ...nodes)).members as Result[];

async function start(version: EtcdVersion): Promise<void> {
  cluster = await testCluster({ version, healing: '{ watch: 1s }' });
  const { etcd, etcdctl, etcdutl = etcdctl } = cluster.binaries;
  const bin = join(cluster.dir, 'bin');
  mkdirSync(bin);
  copyFileSync(etcd, join(bin, 'etcd'));
  const wrapper = `#!/bin/sh
if [ "$1" = defrag ]; then
  if [ -e ${flag('fail')} ]; then echo 'no space left on device' >&2; exit 1; fi
  while [ -e ${flag('hold')} ]; do touch ${flag('held')}; sleep 0.1; done
fi
exec ${etcdutl} "$@"
`;
  writeFileSync(join(bin, basename(etcdutl)), wrapper, { mode: 0o755 });
  for (const node of cluster.nodes) node.configure({ etcdBinary: join(bin, 'etcd') });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  const credentials = await etcdCredentials(cluster);
  admins = await Promise.all(
    cluster.nodes.map(({ clientURL }) =>
      connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: 20_000 }),
    ),
  );
  for (let key = 0; key < liveKeys; key++) await admins[0]!.put(`/live/${key}`, 'x'.repeat(mebibyte));
}

async function close(): Promise<void> {
  for (const admin of admins) admin.close();
  await cluster?.close();
}

async function fragment(): Promise<void> {
  for (let round = 0; round < 8; round++) await admins[0]!.put('/live/0', 'x'.repeat(mebibyte));
  expectExit(await cluster.etcdctl(['compact', '--physical', (await admins[0]!.status()).revision]), 0);
}

/** Waits until every member serves the last live key and no staging directory is left. */
async function expectIntact(): Promise<void> {
  for (const [at, node] of cluster.nodes.entries()) {
    const read = () => admins[at]!.get(`/live/${liveKeys - 1}`).catch(() => undefined);
    expect((await waitFor(`${node.name} to serve`, read, waitMs, 200)).kind).toBe('found');
    const isClean = () => readdirSync(join(node.dataDir, 'member')).sort().join() === 'snap,wal';
    await waitFor(`the cleanup on ${node.name}`, isClean, waitMs);
  }
}

async function withClientLoad<T>(act: () => Promise<T>): Promise<T> {
  const writer = await BackgroundWriter.start(cluster, '/client/');
  const streams = await StreamClient.start(cluster, writer, { leases: 6 });
  try {
    const result = await act();
    expect((await streams.stop()).problems).toEqual([]);
    return result;
  } finally {
    await streams.close();
    await writer.stop();
  }
}

/** Starts `defrag NODE`, and returns while the tool is running. */
async function pauseDefrag(node: TestNode) {
  rmSync(flag('held'), { force: true });
  writeFileSync(flag('hold'), '');
  const command = cluster.startCoordinator(['defrag', node.name]);
  await waitFor('the tool to start', () => existsSync(flag('held')), waitMs);
  expect(node.etcdPids()).toEqual([]);
  return { command, release: () => rmSync(flag('hold')) };
}

function setUnusualPermissions(path: string): { mode: number; uid: number; gid: number } {
  chmodSync(path, 0o640);
  if (process.getuid?.() === 0) chownSync(path, 12_345, 54_321);
  const { mode, uid, gid } = statSync(path);
  return { mode, uid, gid };
}

async function expectOfflineDefrag(): Promise<void> {
  await fragment();
  const database = databaseOf(cluster.node('etcd0'));
  const permissions = setUnusualPermissions(database);
  const plan = await json('defrag', '--dry-run');
  expect(plan).toMatchObject({ methods: { etcd0: 'offline', etcd1: 'offline' }, warnings: [] });

  const results = await withClientLoad(defrag);
  expect(results.map(({ method }) => method)).toEqual(['offline', 'offline', 'offline']);
  for (const { beforeBytes, afterBytes } of results) expect(afterBytes).toBeLessThan(beforeBytes);
  // The file is preallocated, so its length would overstate the live data by up to 16 MiB.
  for (const { afterBytes } of results) expect(afterBytes).toBeLessThan((liveKeys + 6) * mebibyte);
  expect(statSync(database)).toMatchObject(permissions);
  await expectIntact();
  const events = cluster.nodes.flatMap(eventsOf);
  expect(events.filter(({ rule, kind }) => rule === 'startEtcd' || kind === 'failed')).toEqual([]);
}

const manualDefragTitle =
  "another program's long defragmentation finishes, and status lists it as the cause of an outage";

async function expectManualDefragListed({ skip }: TestContext): Promise<void> {
  skipUnlessPermitted('slowDisk', skip);
  const node = cluster.node('etcd2');
  const haveEnded = () => cluster.nodes.every(isRecordedAsServing);
  await waitFor('the end of the earlier outages', haveEnded, waitMs, 500);
  const pids = cluster.etcdPids();
  // Slow page writes stand in for a large database.
  const clearFault = await slowDisk(node, 1_000, 'pwrite64');
  await admins[2]!.defragment(waitMs).finally(clearFault);
  await waitFor('the end of the outage', haveEnded, waitMs, 500);
  const { outages } = JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout);
  expect(outages).toContainEqual(expect.objectContaining({ cause: 'defrag', members: [node.name] }));
  expect(cluster.etcdPids()).toEqual(pids);
}

describe(`etcd ${etcdVersions[0]}`, { tags: 'extended' }, () => {
  beforeAll(() => start(etcdVersions[0]!));
  afterAll(close);

  test('defrag works offline with etcdctl', expectOfflineDefrag);

  test(manualDefragTitle, expectManualDefragListed);
});

describe(`etcd ${defaultEtcdVersion}`, () => {
  beforeAll(() => start(defaultEtcdVersion));
  afterAll(close);

  test(
    'defrag keeps leases, watches, the file owner and the file mode',
    { tags: 'extended' },
    expectOfflineDefrag,
  );

  test('automatic defragmentation is offline and keeps leases, watches, the file owner and the file mode', async () => {
    const topology = cluster.topologyText(undefined, '{ watch: 1s }');
    const apply = (text: string) => {
      cluster.writeTopology(text);
      return cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
    };
    const automatic = (node: TestNode) =>
      eventsOf(node).find(({ evidence }) => evidence?.tookMs !== undefined);
    await fragment();
    const database = databaseOf(cluster.node('etcd0'));
    const permissions = setUnusualPermissions(database);
    await withClientLoad(async () => {
      await apply(`${topology}maintenance: { minReclaimableBytes: 4MiB, minReclaimablePercent: 10 }\n`);
      await waitFor('three defragmentations', () => cluster.nodes.every(automatic), waitMs, 200);
    });
    await apply(topology);
    for (const node of cluster.nodes) expect(automatic(node)?.evidence?.method).toBe('offline');
    expect(statSync(database)).toMatchObject(permissions);
    await expectIntact();
  });

  test('a member stopped for offline defragmentation restarts if the coordinator or the agent dies, even while healing is paused', async () => {
    const node = cluster.node('etcd1');
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    const first = await pauseDefrag(node);
    process.kill(first.command.pid!, 'SIGKILL');
    await first.command.ended;
    expect((await cluster.coordinator(['explain', node.name])).stdout).toContain('database is defragmented');
    const status = await cluster.coordinator(['status']);
    expect(status.stdout + status.stderr).not.toMatch(/manually|recover\b/);
    first.release();
    await expectIntact();

    const second = await pauseDefrag(node);
    await node.terminateAgent('SIGTERM');
    expect(node.etcdPids()).toHaveLength(1);
    expect((await second.command.ended).code).not.toBe(0);
    second.release();
    await node.startAgent();
    await expectIntact();

    const third = await pauseDefrag(node);
    const { ino } = statSync(databaseOf(node));
    await node.terminateAgent('SIGKILL');
    await node.startAgent();
    await expectIntact();
    third.release();
    await third.command.ended;
    await cluster.must(['heal', 'resume']);
    expect(statSync(databaseOf(node)).ino).toBe(ino);
  });

  test('if a second member hangs during an offline defragmentation, the defragmentation is cancelled to restore quorum', async () => {
    const { command, release } = await pauseDefrag(cluster.node('etcd1'));
    const pid = cluster.node('etcd2').etcdPid()!;
    kill(pid, 'SIGSTOP');
    expectExit(await command.ended, 1, 'lost their quorum');
    release();
    const write = () =>
      admins[1]!.put('/after', '').then(
        () => true,
        () => false,
      );
    await waitFor('a write while the second member hangs', write, waitMs, 200);
    kill(pid, 'SIGCONT');
    await expectIntact();
  });

  test(manualDefragTitle, { tags: 'extended' }, expectManualDefragListed);

  test('if offline defragmentation fails, the member is restarted, and the next defrag runs online', {
    tags: 'extended',
  }, async () => {
    writeFileSync(flag('fail'), '');
    expectExit(await cluster.coordinator(['defrag', 'etcd2']), 1, 'no space left on device');
    rmSync(flag('fail'));
    await expectIntact();
    const leftover = `${databaseOf(cluster.node('etcd2'))}.tmp`;
    writeFileSync(leftover, 'leftover');
    expect(await defrag('etcd2', '--allow-downtime')).toMatchObject([
      { method: 'online', warnings: [expect.stringContaining('the last offline attempt failed')] },
    ]);
    expect(existsSync(leftover)).toBe(false);
    expect(eventsOf(cluster.node('etcd2')).map(({ message }) => message)).toContainEqual(
      expect.stringContaining('clients of this member pause'),
    );
  });

  test('a member with settings that await a restart is defragmented online, so that it is not restarted', {
    tags: 'extended',
  }, async () => {
    cluster.writeTopology(
      cluster.topologyText(undefined, '{ watch: 1s }').replace('etcd: { ', 'etcd: { snapshotCount: 5000, '),
    );
    await cluster.must(['apply', '-f', cluster.topologyFile, '--yes', '--no-restart']);
    const pids = cluster.etcdPids();
    expectExit(
      await cluster.coordinator(['defrag', 'etcd0', '--yes']),
      6,
      'pending changes',
      '--allow-downtime',
    );
    expect(await defrag('etcd0', '--allow-downtime')).toMatchObject([
      { method: 'online', warnings: [expect.stringContaining('pending changes')] },
    ]);
    expect(cluster.etcdPids()).toEqual(pids);
  });

  test('if one agent is stopped, defrag is refused, and --force defragments every member online', {
    tags: 'extended',
  }, async () => {
    await cluster.node('etcd2').terminateAgent();
    expectExit(await cluster.coordinator(['defrag', '--yes']), 6, 'nothing was changed');
    const plan = await cluster.must(['defrag', '--force', '--dry-run']);
    expect(plan.stderr).toMatch(/clients of etcd0 pause .* the agent on etcd2 is not responding/);
    expect((await defrag('--force')).map(({ method }) => method)).toEqual(['online', 'online', 'online']);
  });
});
