/** Damaged snapshots and log segments, with one real member and a real S3 server. The tests run in order. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listSnapshots } from '@etcd-agent/offsite';
import type { SnapshotDefect, StoredSnapshot } from '@etcd-agent/protocol';
import { beforeAll, describe, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import { expectExit, rotatingEtcdVersion, type TestCluster, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { archiveSegmentPaths, putKey, valuesWithPrefix, waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';

type Listed = StoredSnapshot & { readonly defect: SnapshotDefect | null };

const version = rotatingEtcdVersion('3.6.18', '3.5.30');
let world: BucketWorld;
let cluster: TestCluster;

const run = (...args: string[]) => cluster.coordinator(args, { timeoutMs: waitMs });
const withKey = (...args: string[]) => run(...args, '--recovery-file', world.recoveryFile);
const pathOf = ({ name }: Listed) => join(cluster.node('etcd0').stateDir, 'snapshots', name);
const uploads = () => listSnapshots(world.bucket, cluster.name);

async function scheduled(): Promise<Listed[]> {
  const { nodes } = JSON.parse((await run('snapshot', 'list', '-o', 'json')).stdout);
  return nodes[0].snapshots.filter(({ origin }: Listed) => origin === 'scheduled');
}

/** An unattainable minFreeBytes keeps the agent from replacing a snapshot. */
async function allowSnapshots(isAllowed: boolean): Promise<void> {
  const setting = `"minFreeBytes":${isAllowed ? 0 : 2 ** 50}`;
  cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace(/"minFreeBytes":\d+/, setting));
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
}

function flipBit(path: string): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.with(-40, bytes.at(-40)! ^ 1));
}

/** Gives the record of `/marker` another revision than its position says. etcd accepts that, and the checksum matches. */
function withMisplacedRecord(snapshot: Buffer): Buffer {
  const database = Buffer.from(snapshot.subarray(0, -32));
  const key = '\x0a\x07/marker\x10';
  for (let at = database.indexOf(key); at !== -1; at = database.indexOf(key, at + 1))
    database[at + key.length + 2]! += 1;
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}

describe.runIf(needs('s3'))(`with etcd ${version}`, () => {
  let good: Listed;
  let newest: Listed;

  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await world.waitForBase();
    await world.waitForUpload(await putKey(cluster, '/marker', 'kept'));
    await cluster.must(['snapshot', 'upload']);
    await allowSnapshots(false);
    [good, newest] = (await scheduled()).slice(-2) as [Listed, Listed];
    return world.close;
  });

  test('a failed verification is recorded, and latest then names the previous snapshot', async () => {
    flipBit(pathOf(newest));
    expectExit(await run('snapshot', 'verify', 'latest'), 1);
    expect((await scheduled()).at(-1)).toMatchObject({ verified: null, defect: { kind: 'altered' } });
    const status = await run('status');
    expectExit(status, 3);
    expect(status.stdout).toContain(`${newest.name} is damaged`);
    const refused = await run('restore', 'latest', '--dry-run');
    expectExit(refused, 1, `restore etcd0:${good.name}`);
    expectExit(await runSuggestedCommand(refused), 0);
  });

  test('the altered file does not block its intact copy in the bucket', async () => {
    expectExit(await withKey('snapshot', 'verify', 's3:latest'), 0);
  });

  test('a snapshot that proves wrong after its upload is refused as latest, is no base, and is accepted by name', async () => {
    flipBit(pathOf(newest));
    const node = cluster.node('etcd0');
    await node.terminateAgent();
    const mark = pathOf(newest).replace('.snapshot.db', '.defect.json');
    writeFileSync(mark, readFileSync(mark, 'utf8').replace('altered', 'wrong'));
    await node.startAgent({ ETCD_AGENT_TEST_TIMERS: 'scrubMs=2000' });
    await waitFor('the mark in the bucket', async () => (await uploads())[0]?.defective, waitMs, 500);
    const [wrong, previous] = (await uploads()).map(({ name }) => `s3:${name}`) as [string, string];
    expectExit(await run('restore', 'latest', '--dry-run'), 6, `restore etcd0:${good.name}`);
    expectExit(await withKey('restore', 's3:latest', '--dry-run'), 6, `restore ${previous}`);
    for (const name of [wrong, `etcd0:${newest.name}`]) {
      const plan = await withKey('restore', name, '--dry-run');
      expectExit(plan, 0);
      expect(plan.stdout).toContain(`${name} has wrong data`);
      expectExit(await withKey('restore', name, '--until', 'end', '--dry-run'), 6, 'archived log');
    }
  });

  test('rereading finds a damaged segment, and a log that ends with it is completed from the WAL', async () => {
    const segment = archiveSegmentPaths(cluster.node('etcd0')).at(-1)!;
    flipBit(segment);
    await waitFor('the mark', () => existsSync(segment.replace(/log$/, 'damaged')), waitMs, 200);
    expectExit(
      await run('restore', 'latest', '--until', 'end', '--dry-run'),
      0,
      'has a missing or damaged segment',
    );
  });

  test('a new snapshot replaces the damaged backups, which displace no good one', async () => {
    const before = await uploads();
    await allowSnapshots(true);
    await waitFor('an upload', async () => (await uploads())[0]?.name !== before[0]!.name, waitMs, 500);
    await waitFor('a healthy status', async () => (await run('status')).code === 0, waitMs, 1_000);
    expect((await scheduled()).slice(-3).map(({ verified }) => verified !== null)).toEqual([
      true,
      false,
      true,
    ]);
    expect((await uploads()).slice(1)).toEqual(before);
  });

  test('a damaged database with a valid checksum fails verification, and is restored only with the override', async () => {
    const file = join(cluster.dir, 'damaged.db');
    writeFileSync(file, withMisplacedRecord(readFileSync(pathOf(newest))));
    expectExit(await run('snapshot', 'verify', file), 1, 'is damaged');
    expectExit(await run('restore', file, '--dry-run'), 6, `restore ${file} --skip-hash-check`);
    await putKey(cluster, '/marker', 'discarded');
    expectExit(
      await run('restore', file, '--skip-hash-check', '--yes', '--confirm', 'test'),
      0,
      'is damaged',
    );
    expect(await valuesWithPrefix(cluster, '/marker')).toEqual(['kept']);
  });

  test('snapshots of a damaged member are kept and reported, and a restore can replace that member', async () => {
    const file = join(cluster.dir, 'saved.db');
    expectExit(await run('snapshot', 'save', file), 3, 'the database of etcd0 is damaged');
    expect(existsSync(file)).toBe(true);
    const isMarked = async () => (await scheduled()).at(-1)?.defect?.kind === 'damaged';
    await waitFor('a marked snapshot', isMarked, waitMs, 1_000);
    expectExit(await run('restore', good.name, '--yes', '--confirm', 'test'), 0);
  });
});
