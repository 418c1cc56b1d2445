/**
 * Measures how many seconds of acknowledged writes a total loss would cost, in steady state and while another agent
 * takes over from a killed host. The floor is a plain PUT of one segment.
 */
import { randomBytes } from 'node:crypto';
import { contiguousSegmentsAfter } from '@etcd-agent/etcd';
import { sleep } from '../support/wait.js';
import { waitForRecoveryWindows } from '../worlds/history/archived-cluster.js';
import { bucketWorld } from '../worlds/history/bucket-world.js';
import { base64, EtcdGatewayClient } from '../worlds/history/gateway.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { median } from './support/statistics.js';

const phaseMs = 36_000;
const writeMs = 100;
/** An age is overstated by up to this interval and the duration of a listing. */
const pollMs = 250;
const acknowledged: { readonly revision: number; readonly atMs: number }[] = [];

process.once('SIGINT', () => process.exit(130));
const world = await bucketWorld();
await measure().finally(world.close);

async function measure(): Promise<void> {
  const { cluster } = world;
  await world.bootstrap({ continuous: true });
  await waitForRecoveryWindows(cluster);
  const gateway = new EtcdGatewayClient(cluster.node('etcd2').clientURL, await etcdCredentials(cluster));
  const stop = new AbortController();
  const writer = write(gateway, stop.signal);
  try {
    await observe('steady state', 10);
    // The agent whose name sorts first is the one that uploads.
    await cluster.node('etcd0').terminateAgent();
    await cluster.node('etcd0').killEtcd();
    await observe('uploading host killed', 30);
    await measureFloor();
  } finally {
    stop.abort();
    await writer;
    gateway.close();
  }
}

async function write(gateway: EtcdGatewayClient, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const put = {
      key: base64(`/bench/${acknowledged.length}`),
      value: randomBytes(1_000).toString('base64'),
    };
    // Writes fail during an election.
    const reply = await gateway.call('kv/put', put).catch(() => undefined);
    if (reply) acknowledged.push({ revision: Number(reply.header.revision), atMs: performance.now() });
    await sleep(writeMs);
  }
}

async function observe(phase: string, targetSeconds: number): Promise<void> {
  const startedMs = performance.now();
  const uploads = world.uploadCount();
  const writes = acknowledged.length;
  const uploadedRevision = async () => {
    const segments = await world.segments();
    return contiguousSegmentsAfter(segments, segments[0]?.after ?? 0).at(-1)?.revision ?? 0;
  };
  let ageMsMax = 0;
  let lastUploadedRevision = await uploadedRevision();
  while (performance.now() - startedMs < phaseMs) {
    await sleep(pollMs);
    const oldest = acknowledged.find(({ revision }) => revision > lastUploadedRevision);
    lastUploadedRevision = await uploadedRevision();
    if (oldest) ageMsMax = Math.max(ageMsMax, performance.now() - oldest.atMs);
  }
  if (acknowledged.length === writes) throw new Error(`${phase}: no write was acknowledged`);
  const perMinute = ((world.uploadCount() - uploads) * 60_000) / (performance.now() - startedMs);
  process.stdout.write(
    `${phase}: oldest write not in the bucket ${(ageMsMax / 1_000).toFixed(1)} s (target ${targetSeconds} s), ` +
      `${perMinute.toFixed(1)} uploads per minute (one agent: about 10), ${acknowledged.length - writes} writes\n`,
  );
}

async function measureFloor(): Promise<void> {
  const bytes = await world.bucket.get((await world.segments()).at(-1)!.key, 2 ** 24);
  const times: number[] = [];
  while (times.length < 9) {
    const startedMs = performance.now();
    await world.bucket.put(`floor/${times.length}`, bytes);
    times.push(performance.now() - startedMs);
  }
  process.stdout.write(`floor: a plain PUT of ${bytes.length} bytes takes ${median(times).toFixed(0)} ms\n`);
}
