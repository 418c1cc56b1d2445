/** The archived log in a real S3 server, from enabling it to the loss of every host. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { mergeRanges, parseSegmentName, type SegmentName, segmentName } from '@etcd-agent/etcd';
import { listSnapshots, readDescription, snapshotKeys } from '@etcd-agent/offsite';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { pasteNext } from '../support/advice.js';
import { expectExit, type Outcome, sleep, type TestCluster, waitFor } from '../support/index.js';
import { ageProgram, s3Missing, s3NotRun } from '../support/s3-server.js';
import { sampledTime, segmentsOf, waitMs, windowsOf, workerPid } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';

let world: BucketWorld;
let cluster: TestCluster;
/** Two consecutive writes in different segments, and a time between them. */
let marks: { readonly first: number; readonly time: string; readonly second: number };
let lastBeforeLoss: number;

const confirmed = ['--yes', '--confirm', 'test'];
const until = <T>(what: string, poll: () => T | false | Promise<T | false>) =>
  waitFor<T>(what, poll, waitMs, 1_000);
const withKey = (...args: string[]) =>
  cluster.coordinator([...args, '--recovery-file', world.recoveryFile], { timeoutMs: waitMs });
const verify = (target: string | number) =>
  withKey('snapshot', 'verify', 's3:latest', '--until', String(target), '-o', 'json');
const snapshots = () => listSnapshots(world.bucket, cluster.name);
const uploadSnapshot = () =>
  until('a snapshot upload', async () => (await cluster.coordinator(['snapshot', 'upload'])).code === 0);
const values = async () =>
  (await etcdctl('get', '--prefix', '/app/', '--print-value-only')).split('\n').filter(Boolean);
const put = async (name: string): Promise<number> =>
  JSON.parse(await etcdctl('put', `/app/${name}`, name, '-w', 'json')).header.revision;

function etcdctl(...args: string[]): Promise<string> {
  return until<string>(`etcdctl ${args[0]}`, async () => {
    const { code, stdout } = await cluster.etcdctl(args);
    return code === 0 && stdout;
  });
}

function apply(continuous: boolean): Promise<Outcome> {
  world.writeTopology(continuous);
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--yes']);
}

async function uploaded(revision: number): Promise<number> {
  await until(`revision ${revision} in the bucket`, async () =>
    (await world.segments()).some((each) => each.revision >= revision),
  );
  return revision;
}

function revisionOf(verified: Outcome): number {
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

describe.skipIf(s3Missing)(s3Missing ? s3NotRun('the log in S3') : 'the log in S3', () => {
  beforeAll(async () => {
    world = await bucketWorld();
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
    const count = (text: string, pattern: RegExp) => text.match(pattern)?.length ?? 0;
    const hasSettled = async () =>
      count((await cluster.coordinator(['events', '-o', 'json'])).stdout, /a test replay of/g) >= 3;
    await waitFor('a base snapshot on every node', hasSettled, waitMs, 5_000);
  });

  test('segments arrive encrypted, snapshot list shows their range, and an idle cluster uploads nothing', async () => {
    const first = await uploaded(await put('first'));
    marks = { first, time: await sampledTime(cluster), second: await uploaded(await put('second')) };
    const { key, last } = (await world.segments()).at(-1)!;
    const input = await world.bucket.get(key, 2 ** 24);
    const local = cluster.nodes.flatMap(segmentsOf).find((path) => path.includes(basename(key, '.age')))!;
    expect(execFileSync(ageProgram(), ['-d', '-i', world.recoveryFile], { input })).toEqual(
      readFileSync(local),
    );
    const [idleSinceMs, uploads] = [Date.now(), world.uploadCount()];
    expect((await windowsOf(cluster)).filter(({ where }) => where === 's3')).toMatchObject([
      { current: true, until: { revision: String(marks.second) } },
    ]);
    await sleep(Math.max(0, idleSinceMs + 10_000 - Date.now()));
    expect((await world.segments()).at(-1)!.last).toBe(last);
    // On a busy machine, each peer may still upload its own copy of the last segment.
    expect(world.uploadCount() - uploads).toBeLessThanOrEqual(2);
  });

  test('if the uploading agent is killed, another one continues without a gap', async () => {
    await cluster.node('etcd0').terminateAgent();
    await uploaded(await put('handover'));
    expect(mergeRanges(await world.segments())).toHaveLength(1);
    await cluster.startAgents();
  });

  test('a bucket that hangs or is down blocks neither a repair nor the local archive, and receives the backlog afterward', async () => {
    const node = cluster.node('etcd0');
    let revision = 0;
    for (const fault of ['hang', 'unavailable'] as const) {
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
      revision = await put(fault);
      const hasWrite = (path: string) => parseSegmentName(basename(path), '.log')!.revision >= revision;
      await until('the local archives', () => cluster.nodes.every((each) => segmentsOf(each).some(hasWrite)));
    }
    expect((await world.segments()).at(-1)!.revision).toBeLessThan(revision);
    world.front.fault = 'none';
    await uploaded(revision);
    expect(mergeRanges(await world.segments())).toHaveLength(1);
  });

  test("snapshot verify replays to a time, a revision and the end, and leaves the agents' snapshots as they were", async () => {
    const stored = () =>
      cluster.nodes.map(({ stateDir }) =>
        readdirSync(join(stateDir, 'snapshots')).filter((name) => name.endsWith('.db')),
      );
    const [before, last] = [stored(), await put('last')];
    // The documented policy lets only the coordinator's credentials read the log.
    world.front.fault = ({ method, url, headers }) =>
      method === 'GET' && url!.includes('/log/') && headers.authorization!.includes(world.agentKeyId)
        ? 'denied'
        : 'none';
    expect(revisionOf(await verify(marks.time))).toBe(marks.first);
    expect(revisionOf(await verify(marks.second))).toBe(marks.second);
    await uploaded(last);
    expect(revisionOf(await verify('end'))).toBe(last);
    expect(stored()).toEqual(before);
  });

  test('a missing segment is reported as a gap, and the suggested revision works', async () => {
    for (const { key } of await segmentsOfSecond()) await replace(key, () => undefined);
    expectExit(await verify('1s'), 6, 'after the end of the unbroken log', `--until ${marks.first} `);
    const refused = await verify('end');
    expectExit(refused, 6, 'the log has a gap');
    expect(revisionOf(await pasteNext(refused))).toBe(marks.first);
  });

  test.each<[string, (bytes: Buffer) => Uint8Array, Partial<SegmentName>]>([
    ['truncated', (bytes) => bytes.subarray(0, -20), {}],
    ['altered', flipLastBit, {}],
    ['renamed to other entries', (bytes) => bytes, { after: 0 }],
    ['renamed to another revision', (bytes) => bytes, { revision: 999 }],
  ])('a segment that was %s is named, with the last revision before it', async (damage, change, name) => {
    for (const { key, ...own } of await segmentsOfSecond())
      await replace(key, change, `${dirname(key)}/${segmentName({ ...own, ...name })}.age`);
    const failed = await verify('end');
    expectExit(failed, 1, /cannot read the log segment s3:\S+\.age/, `--until ${marks.first} `);
    // The advice is the same in every case.
    if (damage === 'altered') expect(revisionOf(await pasteNext(failed))).toBe(marks.first);
  });

  test('if the snapshot is damaged, the suggested command replays from the previous one', async () => {
    await replace(
      snapshotKeys(world.bucket.destination, cluster.name, (await snapshots())[0]!.name).data,
      flipLastBit,
    );
    const failed = await verify(marks.second);
    expectExit(failed, 1, 'previous snapshot');
    expect(revisionOf(await pasteNext(failed))).toBe(marks.second);
  });

  test('a replay across a key rotation asks for both recovery files, and works with them', async () => {
    const rotated = join(cluster.dir, 'rotated.txt');
    await cluster.must(['backup', 'init', '--rotate', '--recovery-file', rotated]);
    expectExit(await apply(true), 0);
    const revision = await uploaded(await put('rotated'));
    const failed = await verify(revision);
    appendFileSync(world.recoveryFile, readFileSync(rotated));
    expectExit(failed, 1, 'cat OLD NEW');
    expect(revisionOf(await verify(revision))).toBe(revision);
  });

  test('pruning deletes exactly the segments that precede the snapshots within s3.keep', async () => {
    await uploadSnapshot();
    await uploaded(await put('kept'));
    const before = await world.segments();
    await uploadSnapshot();
    const kept = await snapshots();
    expect(kept).toHaveLength(2);
    const { logIndex } = await readDescription(world.bucket, cluster.name, kept[1]!.name);
    const remaining = (await world.segments()).map(({ key }) => key);
    expect(before.filter(({ key }) => remaining.includes(key))).toEqual(
      before.filter(({ last }) => last > logIndex!),
    );
    expectExit(await verify(marks.second), 6, 'before the recovery window');
  });

  test('after the loss of every host, restore --until end returns the writes made after the last snapshot', async () => {
    lastBeforeLoss = await uploaded(await put('unsaved'));
    expect((await snapshots())[0]!.revision).toBeLessThan(lastBeforeLoss);
    const before = await values();
    await cluster.killEverything();
    for (const node of cluster.nodes) {
      rmSync(node.dir, { recursive: true, maxRetries: 5 });
      mkdirSync(node.dir);
      node.configure({});
    }
    await cluster.must(['rebuild', ...confirmed]);
    await cluster.installTokens();
    await cluster.startAgents();
    expectExit(await cluster.bootstrap(), 0, '--until end');
    expectExit(await withKey('restore', '--until', 'end', ...confirmed), 0);
    expect(await values()).toEqual(before);
  });

  test('the abandoned history is used only if its snapshot is named, as the refusal suggests', async () => {
    await etcdctl('del', '/app/unsaved');
    const refused = await withKey(
      'data',
      'restore',
      '/app/',
      '--from',
      's3:latest',
      '--until',
      String(lastBeforeLoss),
    );
    expectExit(refused, 6, /--from s3:2\S+ --until .* before a restore/);
    expectExit(await pasteNext(refused, '--yes'), 0);
    expect(await values()).toContain('unsaved');
  });

  test('after archiving is disabled, --until end refuses a log that is older than the newest snapshot', async () => {
    await uploadSnapshot();
    await uploaded(await put('rebuilt'));
    expectExit(await apply(false), 0);
    await until('the archive workers to exit', () =>
      cluster.nodes.every((node) => workerPid(node, 'archive') === undefined),
    );
    await put('unarchived');
    await uploadSnapshot();
    expectExit(await verify('end'), 6, 'is newer', 'without --until');
  });
});
