/** A bit flips in a value on the member that takes the next snapshot. The tests share one cluster and run in order. */
import { beforeAll, describe, expect, test } from 'vitest';
import { rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { expectExit } from '../support/expectations.js';
import type { TestCluster } from '../support/test-cluster.js';
import { waitFor } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import { putKey, valuesWithPrefix, waitMs, writeBallast } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { divergeStore } from '../worlds/loopback/faults.js';

interface ListedSnapshot {
  readonly name: string;
  readonly at: string;
  readonly verified: object | null;
  readonly defect: { readonly kind: string } | null;
}

const value = 'the-correct-value';
const uploadFromDamaged = ['snapshot', 'upload', '--from', 'etcd0'];

let world: BucketWorld;
let cluster: TestCluster;
let goodUpload: string;
let wrong: ListedSnapshot;

const documentOf = async (...args: string[]) =>
  JSON.parse((await cluster.must([...args, '-o', 'json'])).stdout);

/** Returns the agents' snapshots, newest first. */
async function listSnapshots(): Promise<ListedSnapshot[]> {
  const { stdout } = await cluster.coordinator(['snapshot', 'list', '-o', 'json']);
  const nodes: { snapshots: ListedSnapshot[] }[] = JSON.parse(stdout).nodes;
  return nodes.flatMap(({ snapshots }) => snapshots).sort((a, b) => b.at.localeCompare(a.at));
}

const restore = (snapshot: string) =>
  cluster.must(['restore', snapshot, '--yes', '--confirm', 'test'], { timeoutMs: waitMs });

describe.runIf(needs('s3'))('a snapshot of a member with a flipped bit, with authentication enabled', () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 3, version: rotatingEtcdVersion('3.5.37', '3.6.18', '3.7.5') });
    cluster = world.cluster;
    await world.bootstrap({ continuous: false });
    // Otherwise, the first scheduled snapshot could become the latest upload during a test.
    const isVerified = async () => (await listSnapshots()).some(({ verified }) => verified !== null);
    await waitFor('the first scheduled snapshot', isVerified, waitMs, 2_000);
    await putKey(cluster, '/key', value);
    // Later writes then leave the value's page alone.
    await writeBallast(cluster, 1_000_000);
    await cluster.must(['auth', 'enable', '--yes']);
    // Otherwise, a routine comparison could replace the member before it takes the snapshot.
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    goodUpload = (await documentOf(...uploadFromDamaged)).name;
    return () => world.close();
  });

  test('is marked as wrong, and is restored as neither latest nor s3:latest', async () => {
    expect(await divergeStore(cluster.node('etcd0'), value)).toBeGreaterThan(0);
    expectExit(await cluster.coordinator(uploadFromDamaged), 1, /differ from those on etcd[12] and etcd[12]/);
    const snapshots = await listSnapshots();
    wrong = snapshots[0]!;
    expect(wrong).toMatchObject({ verified: null, defect: { kind: 'wrong' } });
    const previous = snapshots.find(({ verified }) => verified !== null)!;
    expectExit(
      await cluster.coordinator(['restore', 'latest', '--dry-run']),
      6,
      'has wrong data',
      previous.name,
    );
    const remote = await documentOf(
      'snapshot',
      'verify',
      's3:latest',
      '--on',
      'etcd1',
      '--recovery-file',
      world.recoveryFile,
    );
    expect(remote.path).toBe(`s3:${goodUpload}`);
    const status = await cluster.coordinator(['status']);
    expectExit(status, 3);
    expect(status.stdout).toMatch(/\[backupDamaged\]\n.*has wrong data/);
  });

  test('is followed by a snapshot with the correct value, and its member is replaced', async () => {
    await cluster.must(['heal', 'resume']);
    await waitFor('the repair', () => readPastRepairs(cluster.node('etcd0')).length > 0, waitMs, 500);
    await waitFor(
      'a good snapshot',
      async () => (await listSnapshots())[0]!.verified !== null,
      waitMs,
      2_000,
    );
    await waitFor(
      'a healthy status',
      async () => (await cluster.coordinator(['status'])).code === 0,
      waitMs,
      2_000,
    );
    expect(await listSnapshots()).toContainEqual(wrong);
    await putKey(cluster, '/key', 'later');
    await restore('latest');
    expect(await valuesWithPrefix(cluster, '/key')).toEqual([value]);
  });

  test('can still be restored by name, with a warning', async () => {
    expectExit(await restore(`etcd0:${wrong.name}`), 0, 'has wrong data');
    expect(await valuesWithPrefix(cluster, '/key')).toEqual(['The-correct-value']);
  });
});
