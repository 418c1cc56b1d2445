/** Restores of a database that is large for its quota, with real etcd and a real S3 server. The tests run in order. */
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { pasteNext } from '../support/advice.js';
import { expectExit, rotatingEtcd, type TestCluster, waitFor } from '../support/index.js';
import { s3Missing, s3NotRun } from '../support/s3-server.js';
import { waitForWindows, waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { base64, Gateway } from '../worlds/history/gateway.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { wipe } from '../worlds/loopback/faults.js';

const version = rotatingEtcd('3.6.18', '3.4.23', '3.7.5', '3.5.37');
const title = `etcd ${version} with a 16 MiB quota`;
const confirmed = ['--yes', '--confirm', 'test'];
const keys = 50;
const valueBytes = 100_000;

let world: BucketWorld;
let cluster: TestCluster;
let gateway: Gateway;

const restore = (...args: string[]) =>
  cluster.coordinator(['restore', ...args, '--recovery-file', world.recoveryFile], { timeoutMs: waitMs });

async function put(key: string, letter: string): Promise<number> {
  const value = base64(letter.repeat(valueBytes));
  return Number((await gateway.call('kv/put', { key: base64(key), value })).header.revision);
}

describe.skipIf(s3Missing)(s3Missing ? s3NotRun(title) : title, () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await cluster.must(['quota', 'set', '16MiB', '--yes']);
    await waitForWindows(cluster);
    gateway = new Gateway(cluster.nodes[0]!.clientURL, await etcdCredentials(cluster));
    let revision = 0;
    for (const letter of 'abcdefghijkl') {
      for (let key = 0; key < keys; key += 1) revision = await put(`/app/${key}`, letter);
      await gateway.call('kv/compaction', { revision, physical: true });
    }
    revision = await put('/last', 'z');
    const isUploaded = async () => (await world.segments()).some((each) => each.revision >= revision);
    await waitFor('the log in the bucket', isUploaded, waitMs, 500);
    return () => {
      gateway.close();
      return world.close();
    };
  });

  test.each(['latest', 's3:latest'])(
    'a replay from %s drops the space that compactions freed',
    async (source) => {
      const plan = await restore(source, '--until', 'end', '--dry-run', '-o', 'json');
      expectExit(plan, 0);
      expect(JSON.parse(plan.stdout).bytes).toBeLessThan(1.5 * keys * valueBytes);
    },
  );

  test('after the loss of the member, the replayed database has every key and accepts writes', async () => {
    await wipe(cluster.nodes[0]!, 'killed');
    expectExit(await restore('--until', 'end', ...confirmed), 0);
    await put('/after', 'z');
    const { kvs } = await gateway.call('kv/range', { key: base64('/app/'), range_end: base64('/app0') });
    const expected = base64('l'.repeat(valueBytes));
    expect(kvs.filter(({ value }: { value: string }) => value === expected)).toHaveLength(keys);
  });

  test('a restore of more data than the quota allows is reported as degraded, with the command that fixes it', async () => {
    const file = join(cluster.dir, 'large.db');
    await cluster.must(['quota', 'set', '64MiB', '--yes']);
    for (let key = 0; key < 200; key += 1) await put(`/large/${key}`, 'x');
    await cluster.must(['snapshot', 'save', file]);
    expectExit(await cluster.etcdctl(['del', '--prefix', '/large/']), 0);
    await gateway.call('kv/compaction', { revision: await put('/last', 'z'), physical: true });
    expectExit(await cluster.etcdctl(['defrag']), 0);
    await cluster.must(['quota', 'set', '16MiB', '--yes']);
    await wipe(cluster.nodes[0]!, 'killed');
    const restored = await restore(file, ...confirmed);
    expectExit(restored, 3, 'rejects writes', 'alarm disarm NOSPACE');
    expect(restored.stdout).not.toContain('is healthy');
    expectExit(await pasteNext(restored, '--yes'), 0);
    await cluster.must(['alarm', 'disarm', 'NOSPACE']);
    expectExit(await cluster.etcdctl(['put', '/after', 'value']), 0);
  });
});
