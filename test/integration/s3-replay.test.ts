/** The size of a replayed database and the advice in restore plans, with a real S3 server. The tests run in order. */
import { join } from 'node:path';
import { listSnapshots } from '@etcd-agent/offsite';
import { beforeAll, describe, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  expectExit,
  requestedEtcdVersionOr,
  rotatingEtcdVersion,
  skewedClockEnv,
  skipWithoutFaketime,
  type TestCluster,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { valuesWithPrefix, waitForRecoveryWindows, waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { base64, EtcdGatewayClient } from '../worlds/history/gateway.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

const version = rotatingEtcdVersion('3.6.18', '3.4.23', '3.7.5', '3.5.37');
const confirmed = ['--yes', '--confirm', 'test'];
const keys = 50;
const valueBytes = 100_000;

let world: BucketWorld;
let cluster: TestCluster;
let gateway: EtcdGatewayClient;

const restore = (...args: string[]) =>
  cluster.coordinator(['restore', ...args, '--recovery-file', world.recoveryFile], { timeoutMs: waitMs });

async function put(key: string, letter: string): Promise<number> {
  const value = base64(letter.repeat(valueBytes));
  return Number((await gateway.call('kv/put', { key: base64(key), value })).header.revision);
}

describe.runIf(needs('s3'))(`etcd ${version} with a 16 MiB quota`, () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await cluster.must(['quota', 'set', '16MiB', '--yes']);
    await waitForRecoveryWindows(cluster);
    gateway = new EtcdGatewayClient(cluster.nodes[0]!.clientURL, await etcdCredentials(cluster));
    let revision = 0;
    for (const letter of 'abcde') {
      for (let key = 0; key < keys; key += 1) revision = await put(`/app/${key}`, letter);
      await gateway.call('kv/compaction', { revision, physical: true });
    }
    await world.waitForUpload(await put('/last', 'z'));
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
    await wipeDataDir(cluster.nodes[0]!, 'killed');
    expectExit(await restore('--until', 'end', ...confirmed), 0);
    await put('/after', 'z');
    const { kvs } = await gateway.call('kv/range', { key: base64('/app/'), range_end: base64('/app0') });
    const expected = base64('e'.repeat(valueBytes));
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
    await wipeDataDir(cluster.nodes[0]!, 'killed');
    const restored = await restore(file, ...confirmed);
    expectExit(restored, 3, 'rejects writes', 'alarm disarm NOSPACE');
    expect(restored.stdout).not.toContain('is healthy');
    expectExit(await runSuggestedCommand(restored, '--yes'), 0);
    await cluster.must(['alarm', 'disarm', 'NOSPACE']);
    expectExit(await cluster.etcdctl(['put', '/after', 'value']), 0);
  });
});

describe.runIf(needs('s3')).each(['s3:latest', 'latest'])('the advice of a restore from %s', (source) => {
  let omittedRevision: number;

  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version: requestedEtcdVersionOr('3.6.18') });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await world.waitForBase();
    omittedRevision = await world.putAndUpload('omitted');
    return world.close;
  });

  test(`restore ${source} counts the archived writes that it omits, and its command recovers them afterward`, async () => {
    const [snapshot] = await listSnapshots(world.bucket, cluster.name);
    const restored = await restore(source, ...confirmed);
    expectExit(
      restored,
      0,
      new RegExp(`omits ${omittedRevision - snapshot!.revision} archived revision[^]*Steps:`),
    );
    await world.waitForBase();
    const command = restored.stderr.match(/(?<=to include them: ).*/g)!.at(-1);
    expectExit(await runSuggestedCommand({ ...restored, stderr: `next: ${command}` }, ...confirmed), 0);
    expect(await valuesWithPrefix(cluster, '/key')).toEqual(['omitted']);
  });

  test('an abandoned history is used only if its snapshot is named, as the refusal suggests', async () => {
    await world.waitForBase();
    expectExit(await cluster.etcdctl(['del', '/key']), 0);
    const point = ['--from', 's3:latest', '--until', String(omittedRevision)];
    const refused = await cluster.coordinator([
      'data',
      'restore',
      '/key',
      ...point,
      '--recovery-file',
      world.recoveryFile,
    ]);
    expectExit(refused, 6, /--from s3:2\S+ --until .* before a restore/);
    expectExit(await runSuggestedCommand(refused, '--yes'), 0);
    expect(await valuesWithPrefix(cluster, '/key')).toEqual(['omitted']);
  });

  test(`after the loss of all data, restore ${source} is refused, and both of its commands work`, async () => {
    await waitForRecoveryWindows(cluster, await world.putAndUpload('only in the archive'));
    await wipeDataDir(cluster.node('etcd0'), 'killed');
    const refused = await restore(source, ...confirmed);
    expectExit(refused, 6, /latest omits \d+ archived revision/, 'nothing was changed');
    const byName = /or: (.*?) +# restores only the snapshot/.exec(refused.stderr)![1];
    expectExit(await runSuggestedCommand({ ...refused, stderr: `next: ${byName}` }, '--dry-run'), 0);
    expectExit(await runSuggestedCommand(refused, ...confirmed), 0);
    expect(await valuesWithPrefix(cluster, '/key')).toEqual(['only in the archive']);
  });

  test("if the uploader's clock is behind, the plan says that a time may resolve late, and names a safe revision", async ({
    skip,
  }) => {
    skipWithoutFaketime(skip);
    const node = cluster.nodes[0]!;
    await node.terminateAgent();
    await node.startAgent(skewedClockEnv('-15'));
    await world.putAndUpload('intact');
    const lastIntact = await world.putAndUpload('intact');
    const atMs = Date.now();
    await world.putAndUpload('accident');
    while (!(await world.segments()).some((each) => each.atMs > atMs)) await world.putAndUpload('accident');
    const plan = await restore('s3:latest', '--until', new Date(atMs).toISOString(), '--dry-run');
    expectExit(plan, 0);
    expect(plan.stdout).toMatch(/warning: .* may include writes from up to .* after/);
    expect([lastIntact - 1, lastIntact]).toContain(
      Number(/to exclude them: .* --until (\d+) /.exec(plan.stdout)![1]),
    );
  });
});
