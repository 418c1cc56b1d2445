/** The archived log in a real S3 server, from enabling it to disabling it. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { mergeRanges, parseSegmentName, type SegmentName, segmentName } from '@etcd-agent/etcd';
import { listSnapshots, readSnapshotDescription, snapshotObjectKeys } from '@etcd-agent/offsite';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import { expectExit, type ProgramOutcome, sleep, type TestCluster, waitFor } from '../support/index.js';
import { ageBinary } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';
import {
  archiveSegmentPaths,
  currentRecoveryTime,
  listRecoveryWindows,
  waitForTestReplays,
  waitMs,
  workerPid,
} from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';

let world: BucketWorld;
let cluster: TestCluster;
/** Two consecutive writes in different segments, and a time between them. */
let marks: { readonly first: number; readonly time: string; readonly second: number };

const until = <T>(what: string, poll: () => T | false | Promise<T | false>) =>
  waitFor<T>(what, poll, waitMs, 1_000);
const withKey = (...args: string[]) =>
  cluster.coordinator([...args, '--recovery-file', world.recoveryFile], { timeoutMs: waitMs });
const verify = (target: string | number) =>
  withKey('snapshot', 'verify', 's3:latest', '--until', String(target), '-o', 'json');
const snapshots = () => listSnapshots(world.bucket, cluster.name);
const uploadSnapshot = () =>
  until('a snapshot upload', async () => (await cluster.coordinator(['snapshot', 'upload'])).code === 0);
const put = async (name: string): Promise<number> =>
  JSON.parse(await etcdctl('put', `/app/${name}`, name, '-w', 'json')).header.revision;

function etcdctl(...args: string[]): Promise<string> {
  return until<string>(`etcdctl ${args[0]}`, async () => {
    const { code, stdout } = await cluster.etcdctl(args);
    return code === 0 && stdout;
  });
}

function apply(continuous: boolean): Promise<ProgramOutcome> {
  world.writeTopology(continuous);
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
}

function revisionOf(verified: ProgramOutcome): number {
  expectExit(verified, 0);
  return Number(JSON.parse(verified.stdout).content.revision);
}

/** Replaces an object until the end of the test. */
async function replace(
  key: string,
  change: (bytes: Buffer) => Uint8Array | undefined,
  newKey = key,
): Promise<void> {
  const { bucket } = world;
  const bytes = await bucket.get(key, 2 ** 24);
  onTestFinished(() => bucket.delete(newKey).then(() => bucket.put(key, bytes)));
  await bucket.delete(key);
  const changed = change(bytes);
  if (changed !== undefined) await bucket.put(newKey, changed);
}

/** Several agents may have uploaded the same write. */
const segmentsOfSecond = async () =>
  (await world.segments()).filter(({ revision }) => revision === marks.second);
const flipLastBit = (bytes: Buffer) => bytes.with(-1, bytes.at(-1)! ^ 1);

describe.runIf(needs('s3'))('the log in S3', () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 2 });
    cluster = world.cluster;
    await world.bootstrap({ continuous: false });
    return world.close;
  });
  afterEach(() => {
    world.front.fault = 'none';
  });

  test('snapshots.continuous is refused until log/ is writable', async () => {
    world.front.fault = ({ url }) => (url!.includes('/log/') ? 'denied' : 'none');
    expectExit(await apply(true), 6, '/log/');
    world.front.fault = 'none';
    expectExit(await apply(true), 0);
    await waitForTestReplays(cluster);
  });

  test('segments arrive encrypted, snapshot list shows their range, and an idle cluster uploads nothing', async () => {
    const first = await world.waitForUpload(await put('first'));
    marks = {
      first,
      time: await currentRecoveryTime(cluster),
      second: await world.waitForUpload(await put('second')),
    };
    const { key, last } = (await world.segments()).at(-1)!;
    const input = await world.bucket.get(key, 2 ** 24);
    const local = cluster.nodes
      .flatMap(archiveSegmentPaths)
      .find((path) => path.includes(basename(key, '.age')))!;
    expect(execFileSync(ageBinary(), ['-d', '-i', world.recoveryFile], { input })).toEqual(
      readFileSync(local),
    );
    const idleSinceMs = Date.now();
    const uploads = world.uploadCount();
    expect((await listRecoveryWindows(cluster)).filter(({ where }) => where === 's3')).toMatchObject([
      { current: true, until: { revision: String(marks.second) } },
    ]);
    await sleep(Math.max(0, idleSinceMs + 10_000 - Date.now()));
    expect((await world.segments()).at(-1)!.last).toBe(last);
    // On a busy machine, each peer may still upload its own copy of the last segment.
    expect(world.uploadCount() - uploads).toBeLessThanOrEqual(2);
  });

  test('if the uploading agent is killed, another one continues without a gap', async () => {
    await cluster.node('etcd0').terminateAgent();
    await world.waitForUpload(await put('handover'));
    expect(mergeRanges(await world.segments())).toHaveLength(1);
    await cluster.startAgents();
  });

  test.each(['hang', 'unavailable'] as const)(
    'a failing bucket (%s) blocks neither a repair nor the local archive, and receives the backlog afterward',
    async (fault) => {
      const node = cluster.node('etcd0');
      world.front.fault = fault;
      const before = world.front.requests.length;
      await put(fault);
      await until('an upload attempt', () => world.front.requests.length > before);
      await node.killEtcd();
      await until(
        'the repair',
        async () =>
          node.etcdPid() !== undefined && (await cluster.etcdctl(['get', 'key'], [node])).code === 0,
      );
      const revision = await put(fault);
      const hasWrite = (path: string) => parseSegmentName(basename(path), '.log')!.revision >= revision;
      await until('the local archives', () =>
        cluster.nodes.every((each) => archiveSegmentPaths(each).some(hasWrite)),
      );
      expect((await world.segments()).at(-1)!.revision).toBeLessThan(revision);
      world.front.fault = 'none';
      await world.waitForUpload(revision);
      expect(mergeRanges(await world.segments())).toHaveLength(1);
    },
  );

  test("snapshot verify replays to a time and to the end, and leaves the agents' snapshots as they were", async () => {
    const stored = () =>
      cluster.nodes.map(({ stateDir }) =>
        readdirSync(join(stateDir, 'snapshots')).filter((name) => name.endsWith('.db')),
      );
    const before = stored();
    const last = await put('last');
    // The documented policy lets only the coordinator's credentials read the log.
    world.front.fault = ({ method, url, headers }) =>
      method === 'GET' && url!.includes('/log/') && headers.authorization!.includes(world.agentKeyId)
        ? 'denied'
        : 'none';
    expect(revisionOf(await verify(marks.time))).toBe(marks.first);
    await world.waitForUpload(last);
    expect(revisionOf(await verify('end'))).toBe(last);
    expect(stored()).toEqual(before);
  });

  test('a missing segment is reported as a gap, and the suggested revision works', async () => {
    for (const { key } of await segmentsOfSecond()) await replace(key, () => undefined);
    expectExit(await verify('1s'), 6, 'after the end of the unbroken log', `--until ${marks.first} `);
    const refused = await verify('end');
    expectExit(refused, 6, 'the log has a gap');
    expect(revisionOf(await runSuggestedCommand(refused))).toBe(marks.first);
  });

  const damages: [string, (bytes: Buffer) => Uint8Array, Partial<SegmentName>][] = [
    ['truncated', (bytes) => bytes.subarray(0, -20), {}],
    ['altered', flipLastBit, {}],
    ['renamed to other entries', (bytes) => bytes, { after: 0 }],
    ['renamed to another revision', (bytes) => bytes, { revision: 999 }],
  ];

  test.each(damages)(
    'a segment that was %s is named, with the last revision before it',
    async (damage, change, name) => {
      for (const { key, ...own } of await segmentsOfSecond())
        await replace(key, change, `${dirname(key)}/${segmentName({ ...own, ...name })}.age`);
      const failed = await verify('end');
      expectExit(failed, 1, /cannot read the log segment s3:\S+\.age/, `--until ${marks.first} `);
      // The advice is the same in every case.
      if (damage === 'altered') expect(revisionOf(await runSuggestedCommand(failed))).toBe(marks.first);
    },
  );

  test('if the snapshot is damaged, the suggested command replays from the previous one', async () => {
    await replace(
      snapshotObjectKeys(world.bucket.destination, cluster.name, (await snapshots())[0]!.name).data,
      flipLastBit,
    );
    const failed = await verify(marks.second);
    expectExit(failed, 1, 'previous snapshot');
    expect(revisionOf(await runSuggestedCommand(failed))).toBe(marks.second);
  });

  test('a replay across a key rotation asks for both recovery files, and works with them', async () => {
    const rotated = join(cluster.dir, 'rotated.txt');
    await cluster.must(['backup', 'init', '--rotate', '--recovery-file', rotated]);
    const revision = await world.waitForUpload(await put('rotated'));
    const failed = await verify(revision);
    appendFileSync(world.recoveryFile, readFileSync(rotated));
    expectExit(failed, 1, 'cat OLD NEW');
    expect(revisionOf(await verify(revision))).toBe(revision);
  });

  test('pruning deletes exactly the segments that precede the snapshots within s3.keep', async () => {
    await uploadSnapshot();
    await world.waitForUpload(await put('kept'));
    const before = await world.segments();
    await uploadSnapshot();
    const kept = await snapshots();
    expect(kept).toHaveLength(2);
    const { logIndex } = await readSnapshotDescription(world.bucket, cluster.name, kept[1]!.name);
    const remaining = (await world.segments()).map(({ key }) => key);
    expect(before.filter(({ key }) => remaining.includes(key))).toEqual(
      before.filter(({ last }) => last > logIndex!),
    );
    expectExit(await verify(marks.second), 6, 'before the recovery window');
  });

  test('after archiving is disabled, --until end refuses a log that is older than the newest snapshot', async () => {
    await world.waitForUpload(await put('archived'));
    expectExit(await apply(false), 0);
    await until('the archive workers to exit', () =>
      cluster.nodes.every((node) => workerPid(node, 'archive') === undefined),
    );
    await put('unarchived');
    await uploadSnapshot();
    expectExit(await verify('end'), 6, 'is newer', 'without --until');
  });
});
