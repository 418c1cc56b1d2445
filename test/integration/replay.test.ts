/**
 * Replays the log of a disturbed cluster to random revisions, and compares each result with what the cluster had.
 * ETCD_AGENT_TEST_TARGETS sets the number of revisions.
 */
import { statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { silentContext } from '@etcd-agent/coordinator';
import { connectEtcd, readBackend } from '@etcd-agent/etcd';
import { linuxFiles, streamFile } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import {
  BareEtcd,
  bareTlsFiles,
  clusterForTest,
  expectExit,
  kill,
  repoRoot,
  rotatingEtcdVersion,
  runProgram,
  seededRandom,
  sleep,
  type TestCluster,
  waitFor,
} from '../support/index.js';
import {
  archiveSegmentPaths,
  bootstrapWithArchiving,
  waitForRecoveryWindows,
  waitMs,
  workerPid,
} from '../worlds/history/archived-cluster.js';
import { base64, EtcdGatewayClient, sendMixedTraffic } from '../worlds/history/gateway.js';
import { type EtcdCredentials, etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

const version = rotatingEtcdVersion('3.7.5', '3.4.23', '3.6.18', '3.5.37');
const requestedTargets = process.env.ETCD_AGENT_TEST_TARGETS;
const { withPointInTimeSnapshot } = await import(
  join(repoRoot, 'coordinator/dist/operations/backup/history/point-in-time.js')
);
const { openCluster } = await import(join(repoRoot, 'coordinator/dist/cluster/record/open-cluster.js'));

/** Repeats a request that an election or a repair has interrupted. */
async function eventually<T>(act: () => Promise<T>): Promise<T> {
  for (const untilMs = Date.now() + waitMs; ; await sleep(200)) {
    try {
      return await act();
    } catch (error) {
      if (Date.now() > untilMs) throw error;
    }
  }
}

async function stateAt(endpoint: string, credentials: EtcdCredentials, revision: string) {
  const gateway = new EtcdGatewayClient(endpoint, credentials);
  const admin = await connectEtcd({ endpoint, ...credentials, deadlineMs: 30_000 });
  try {
    return { ...(await gateway.state(revision)), ...(await admin.hashKV(revision)) };
  } finally {
    gateway.close();
    admin.close();
  }
}

/** Restores the replayed snapshot with etcd's own tool, and reads it through a plain etcd. */
async function replayedState(cluster: TestCluster, revision: string) {
  const dir = join(cluster.dir, `replayed-${revision}`);
  const file = join(dir, 'snapshot.db');
  const tls = await bareTlsFiles(dir);
  const context = silentContext(cluster.stateDir);
  // A warning would mean that a host's replay failed and another one was used.
  const terminal = { ...context.terminal, show: (warning: string) => expect.fail(warning) };
  const until = { kind: 'revision', typed: revision, revision: Number(revision) };
  await withPointInTimeSnapshot(
    { ...context, terminal },
    await openCluster(cluster.stateDir),
    { until },
    ({ path }: { path: string }) => writeFile(file, streamFile(path)),
  );
  expect((await readBackend((offset, length) => linuxFiles.readRange(file, offset, length))).revision).toBe(
    revision,
  );
  const etcd = await BareEtcd.create('default', dir, version, tls);
  const { etcdutl, etcdctl } = cluster.binaries;
  expectExit(
    await runProgram(etcdutl ?? etcdctl, ['snapshot', 'restore', file, '--data-dir', etcd.dataDir]),
    0,
  );
  etcd.start([{ name: etcd.name, peerURLs: [etcd.peerURL] }], 'new');
  return eventually(() => stateAt(etcd.clientURL, tls, revision)).finally(() => etcd.wipe());
}

test(`etcd ${version}: a replay matches every key, user, role and hash despite elections, NOSPACE, a wiped member and killed archivers`, async (context) => {
  const cluster = await clusterForTest(context, { version });
  await bootstrapWithArchiving(cluster, 'snapshotCount: 1000,');
  const credentials = await etcdCredentials(cluster);
  const gateways = cluster.nodes.map(({ clientURL }) => new EtcdGatewayClient(clientURL, credentials));
  const gateway = gateways[0]!;
  const wiped = cluster.node('etcd2');
  const put = async (): Promise<string> =>
    (await eventually(() => gateway.call('kv/put', { key: base64('/marker') }))).header.revision;
  // A new member receives a snapshot instead of the log only if it is more than 5,000 entries behind.
  for (let batch = 0; batch < 88; batch++) await Promise.all(Array.from({ length: 64 }, put));

  const random = seededRandom(Date.now());
  const stop = new AbortController();
  context.onTestFinished(() => stop.abort());
  const traffic = gateways.map((each) => sendMixedTraffic(each, random, stop.signal));
  const alarm = (action: string) =>
    eventually(() =>
      gateway.call('maintenance/alarm', {
        action,
        alarm: 'NOSPACE',
        memberID: BigInt(`0x${cluster.record()!.members[0]!.memberId}`).toString(),
      }),
    );
  const auth = async (...requests: [string, object][]) => {
    for (const [path, body] of requests) await gateway.call(`auth/${path}`, body).catch(() => {});
  };
  const disturbances = [
    (name: string) =>
      auth(
        ...[name, `${name}-gone`].flatMap((each): [string, object][] => [
          ['user/add', { name: each, password: 'secret' }],
          ['role/add', { name: each }],
          ['role/grant', { name, perm: { permType: 'WRITE', key: base64(each) } }],
          ['user/grant', { user: name, role: each }],
        ]),
        ['role/revoke', { role: name, key: base64(name) }],
        ['user/revoke', { name, role: name }],
        ['user/delete', { name: `${name}-gone` }],
        ['role/delete', { role: `${name}-gone` }],
      ),
    () => eventually(() => cluster.must(['member', 'move-leader'])),
    () => eventually(async () => gateway.call('kv/compaction', { revision: await put(), physical: true })),
    () =>
      alarm('ACTIVATE')
        .then(() => sleep(1_000))
        .then(() => alarm('DEACTIVATE')),
    async () => {
      for (const node of cluster.nodes)
        kill(await waitFor('an archive worker', () => workerPid(node, 'archive'), waitMs), 'SIGKILL');
    },
    () =>
      cluster
        .node('etcd1')
        .terminateAgent()
        .then(() => sleep(1_000))
        .then(() => cluster.startAgents()),
    () =>
      wipeDataDir(wiped, 'killed').then(() =>
        eventually(() => gateways[2]!.call('kv/range', { key: 'AA==' })),
      ),
  ];
  const expected: Awaited<ReturnType<typeof stateAt>>[] = [];
  for (let round = 0; round < Number(requestedTargets ?? disturbances.length); round++) {
    await disturbances[round < disturbances.length ? round : round % 5]!(`user${round}`);
    await sleep(random() * 1_000);
    expected.push(
      await eventually(async () => stateAt(cluster.nodes[0]!.clientURL, credentials, await put())),
    );
  }
  stop.abort();
  await Promise.all(traffic);
  const windows = await waitForRecoveryWindows(cluster, Number(await put()));
  for (const each of gateways) each.close();

  // Only the wiped member's archive has a gap, after which its agent took another snapshot.
  expect(windows.map(({ where }) => where)).toEqual(['etcd0', 'etcd1', 'etcd2', 'etcd2']);
  expect((await cluster.must(['events', '-o', 'json'])).stdout).toContain('archive has a gap');
  expect(new Set(archiveSegmentPaths(wiped).map((path) => statSync(path).mode & 0o777))).toEqual(
    new Set([0o600]),
  );
  expect(expected[0]).toMatchObject({ users: [['user0', undefined]] });
  for (const state of expected) expect(await replayedState(cluster, state.revision)).toEqual(state);
}, 1_800_000);
