/** A disk block inside a large value becomes zeros. The tests of each group share one cluster and run in order. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { listSnapshots } from '@etcd-agent/offsite';
import { beforeAll, describe, expect, test } from 'vitest';
import { rotatingEtcdVersion, type TestNode, waitFor } from '../support/index.js';
import type { TestCluster } from '../support/test-cluster.js';
import { needs } from '../tools/needs.js';
import { putKey, valuesWithPrefix, waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { EtcdGatewayClient } from '../worlds/history/gateway.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { etcdCredentials, etcdctl } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const version = rotatingEtcdVersion('3.5.37', '3.6.18', '3.7.5');
const patiently = { timeout: waitMs, interval: 1_000 };
const blockBytes = 4096;
const key = '/large/\x1b';
const value = 'L'.repeat(24_000);
const warning = /the value of \/large\/\\x1b at revision \d+ has a block of zeros/;
let cluster: TestCluster;

const json = async (...args: string[]) => JSON.parse((await cluster.must([...args, '-o', 'json'])).stdout);
const status = async () => (await cluster.must(['status'])).stdout;
const save = (name: string, ...options: string[]) =>
  json('snapshot', 'save', join(cluster.dir, name), ...options);

/** Zeroes a block in every copy of the value, including those on free pages. */
async function zeroBlock(
  node: TestNode,
  offsetOf = (valueAt: number) => Math.ceil(valueAt / blockBytes) * blockBytes,
): Promise<void> {
  // A snapshot commits the pending writes to the file.
  await etcdctl(cluster, node, ['snapshot', 'save', join(node.dir, 'commit.db')]);
  const file = await open(join(node.dataDir, 'member', 'snap', 'db'), 'r+');
  const bytes = await file.readFile();
  expect(bytes.includes(value)).toBe(true);
  for (let at = bytes.indexOf(value); at >= 0; at = bytes.indexOf(value, at + value.length))
    await file.write(Buffer.alloc(blockBytes), 0, blockBytes, offsetOf(at));
  await file.close();
}

describe.runIf(needs('s3'))('one member that keeps one snapshot', () => {
  let world: BucketWorld;
  let good: { readonly stored: string; readonly uploaded: string };

  const stored = async (): Promise<string[]> =>
    (await json('snapshot', 'list')).nodes[0].snapshots.map(({ name }: { name: string }) => name).sort();
  const uploaded = async () => (await listSnapshots(world.bucket, cluster.name)).map(({ name }) => name);
  const fetched = () => readdirSync(join(cluster.dir, 'fetched')).filter((name) => name.endsWith('.db'));

  async function backUp(): Promise<string> {
    await putKey(cluster, '/other');
    const { name } = await json('snapshot', 'upload');
    await cluster.must(['snapshot', 'fetch', '--to', join(cluster.dir, 'fetched'), '--keep', '1']);
    return name;
  }

  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version });
    cluster = world.cluster;
    await world.bootstrap({ continuous: false });
    cluster.writeTopology(readFileSync(cluster.topologyFile, 'utf8').replace('"every"', '"keep":1,"every"'));
    await cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
    mkdirSync(join(cluster.dir, 'fetched'));
    await putKey(cluster, key, value);
    return () => world.close();
  });

  test('the log confirms the zeros that a client has stored', async () => {
    const gateway = new EtcdGatewayClient(cluster.node('etcd0').clientURL, await etcdCredentials(cluster));
    await gateway.call('kv/put', { key: btoa('/zeros'), value: btoa('\0'.repeat(24_000)) });
    gateway.close();
    expect((await save('good.db', '--verify')).warnings).toEqual([]);
    good = { uploaded: await backUp(), stored: (await stored()).at(-1)! };
    expect((await json('snapshot', 'verify', `etcd0:${good.stored}`)).warnings).toEqual([]);
    expect(await status()).not.toContain('zeroedValue');
  });

  test('etcd starts with a zeroed block, and status names the key and the last good snapshot', async () => {
    await zeroBlock(cluster.node('etcd0'));
    await cluster.must(['restart', '--yes']);
    await expect.poll(status, patiently).toContain('[zeroedValue]');
    expect(await status()).toContain('/large/\\x1b');
    expect(await status()).toContain(`etcd0:${good.stored}`);
  });

  test('the warning outlasts a defragmentation, and blocks no backup or restore', async () => {
    const node = cluster.node('etcd0');
    await etcdctl(cluster, node, ['defrag']);
    await node.terminateAgent();
    await node.startAgent();
    await expect
      .poll(async () => (await cluster.coordinator(['status'])).stdout, patiently)
      .toContain('[zeroedValue]');
    await cluster.must(['defrag', '--yes']);
    await backUp();
    expect((await save('bad.db', '--verify')).warnings.join()).toMatch(warning);
    for (const snapshot of [join(cluster.dir, 'bad.db'), `etcd0:${(await stored()).at(-1)}`]) {
      expect((await json('snapshot', 'verify', snapshot)).warnings.join()).toMatch(warning);
      expect((await json('restore', snapshot, '--dry-run')).warnings.join()).toMatch(warning);
    }
  });

  test('every kind of retention keeps the last snapshot without a zeroed block until the key is restored', async () => {
    await backUp();
    await cluster.must(['snapshot', 'prune', '--keep', '1', '--yes']);
    expect(readdirSync(cluster.dir)).toContain('good.db');
    expect(await stored()).toEqual([good.stored, expect.any(String)]);
    expect(await uploaded()).toContain(good.uploaded);
    expect(fetched()).toHaveLength(2);

    await cluster.must([
      'data',
      'restore',
      '/large/',
      '--from',
      `etcd0:${good.stored}`,
      '--overwrite',
      '--confirm',
      cluster.name,
      '--yes',
    ]);
    expect(await valuesWithPrefix(cluster, '/large/')).toEqual([value]);
    await expect.poll(status, patiently).not.toContain('zeroedValue');
    await backUp();
    expect(await stored()).toHaveLength(1);
    expect(await uploaded()).not.toContain(good.uploaded);
    expect(fetched()).toHaveLength(1);
  });
});

describe('three members', () => {
  let world: HealingWorld;

  beforeAll(async () => {
    world = await HealingWorld.start({ nodes: 3, version });
    cluster = world.cluster;
    await putKey(cluster, key, value);
    return () => world.close();
  });

  test('a member with a zeroed block is replaced, which ends the warning', async () => {
    const node = (await world.followers())[0]!;
    // Otherwise, a routine comparison could replace the member before it takes the snapshot.
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    await zeroBlock(node);
    expect((await save('bad.db', '--from', node.name)).warnings.join()).toMatch(warning);
    await cluster.must(['heal', 'resume']);
    await waitFor('the repair', () => readPastRepairs(node).length > 0, waitMs, 500);
    await world.waitUntilHealthy(waitMs);
    expect(await etcdctl(cluster, node, ['get', key])).toContain(value);
    await expect.poll(status, patiently).not.toContain('zeroedValue');
  });

  test('independent members confirm zeros that no log has', async () => {
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    for (const node of world.nodes) await zeroBlock(node, (valueAt) => valueAt + 5_000);
    expect((await save('same.db')).warnings).toEqual([]);
    expect((await json('snapshot', 'verify', join(cluster.dir, 'same.db'))).warnings.join()).toMatch(warning);
  });
});
