/**
 * Measures archiving and replay on one member, which is a stricter floor than three on the same cores. The floors are
 * etcd's own CPU time for the writes, and the time that the writes took.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { openGrpcClient } from '@etcd-agent/platform';
import { describeOutcome, sleep, testCluster } from '../support/index.js';
import {
  bootstrapWithArchiving,
  listRecoveryWindows,
  workerPid,
} from '../worlds/history/archived-cluster.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { readOptions } from './support/options.js';
import { cpuMs } from './support/process-usage.js';

const writers = 48;
const keys = 10_000;
const compactEvery = 100_000;
const idleMs = 20_000;
const { revisions, asJson } = readOptions(
  { revisions: 1_000_000 },
  'npm run bench -- history [options]\n  --revisions N     writes of 1 KB (1000000)\n',
);

process.once('SIGINT', () => process.exit(130));
const cluster = await testCluster({ nodes: 1 });
const node = cluster.nodes[0]!;
try {
  await bootstrapWithArchiving(cluster);
  const written = await measure(write);
  const replayed = await replay();
  const idle = await measure(() => sleep(idleMs));
  const perThousand = (ms: number): string => `${((1_000 * ms) / revisions).toFixed(1)} ms`;
  const ours = written.workerMs + written.agentMs;
  const lines = [
    `${revisions} writes of 1 KB of random bytes by ${writers} writers, etcd ${cluster.binaries.version}`,
    `archiving  ${perThousand(ours)} of CPU per 1,000 writes  floor ${perThousand(written.etcdMs)}  ratio ${(ours / written.etcdMs).toFixed(2)}`,
    `idle       ${idle.workerMs.toFixed(1)} ms of worker CPU in ${idleMs / 1_000} s`,
    `replay     ${(replayed.ms / 1_000).toFixed(1)} s  floor ${(written.ms / 1_000).toFixed(1)} s  ratio ${(replayed.ms / written.ms).toFixed(2)}`,
    `peak MB    ${Object.entries(replayed.peakMB)
      .map(([name, mb]) => `${name} ${mb.toFixed(0)}`)
      .join(', ')}`,
  ];
  const report = asJson ? JSON.stringify({ revisions, written, replayed, idle }) : lines.join('\n');
  process.stdout.write(`${report}\n`);
} finally {
  await cluster.close();
}

/** `act` may return the time that counts, if that is not its whole duration. */
async function measure(
  act: () => Promise<number> | Promise<void>,
): Promise<Record<'ms' | 'etcdMs' | 'agentMs' | 'workerMs', number>> {
  const pids = [node.etcdPid()!, node.agentPid, workerPid(node, 'archive')!];
  const before = pids.map(cpuMs);
  const ms = (await act()) ?? idleMs;
  const [etcdMs, agentMs, workerMs] = pids.map((pid, at) => cpuMs(pid) - before[at]!) as [
    number,
    number,
    number,
  ];
  return { ms, etcdMs, agentMs, workerMs };
}

async function write(): Promise<number> {
  const client = openGrpcClient({ endpoint: node.clientURL, ...(await etcdCredentials(cluster)) });
  const startedMs = performance.now();
  let count = 0;
  const writer = async (): Promise<void> => {
    for (let number = ++count; number <= revisions; number = ++count) {
      const key = Buffer.from(`/bench/${number % keys}`);
      // A PutRequest with a value of 1,024 bytes.
      const request = Buffer.concat([
        Uint8Array.of(0x0a, key.length),
        key,
        Uint8Array.of(0x12, 0x80, 0x08),
        randomBytes(1024),
      ]);
      await client.call('/etcdserverpb.KV/Put', request, 60_000);
      if (number % compactEvery !== 0) continue;
      process.stderr.write(`${number} writes\n`);
      await cluster.etcdctl(['compact', String(number - keys)]);
    }
  };
  await Promise.all(Array.from({ length: writers }, writer)).finally(() => client.close());
  const ms = performance.now() - startedMs;
  await listRecoveryWindows(cluster);
  return ms;
}

/** Times the whole command, including the download of the result and its comparison with the cluster. */
async function replay(): Promise<{ ms: number; peakMB: Record<string, number> }> {
  const [window, gap] = await listRecoveryWindows(cluster);
  if (gap !== undefined) throw new Error('the archive has a gap');
  const startedMs = performance.now();
  const running = cluster.startCoordinator(
    ['data', 'restore', '/bench/', '--from', window!.snapshot, '--until', 'end', '--dry-run', '-o', 'json'],
    { timeoutMs: 3_600_000 },
  );
  const peakMB: Record<string, number> = {};
  const sampler = setInterval(() => {
    const onHost = {
      agent: node.agentPid,
      archiver: workerPid(node, 'archive'),
      replayer: workerPid(node, 'history'),
    };
    const sizes = Object.entries({ ...onHost, coordinator: running.pid }).map(
      ([name, pid]) => [name, megabytes(pid, 'Rss')] as const,
    );
    // The proportional size counts the shared Node.js binary once.
    const total = Object.values(onHost).reduce((sum: number, pid) => sum + megabytes(pid, 'Pss'), 0);
    for (const [name, mb] of [...sizes, ['host total (PSS)', total] as const])
      peakMB[name] = Math.max(peakMB[name] ?? 0, mb);
  }, 250);
  const outcome = await running.ended.finally(() => clearInterval(sampler));
  if (outcome.code !== 0 || JSON.parse(outcome.stdout).counts.identical !== Math.min(keys, revisions))
    throw new Error(`data restore ${describeOutcome(outcome)}`);
  process.stderr.write(`${outcome.stderr.match(/.*: done .*/g)?.join('\n')}\n`);
  return { ms: performance.now() - startedMs, peakMB };
}

function megabytes(pid: number | undefined, field: 'Rss' | 'Pss'): number {
  try {
    return (
      (Number(
        new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))![1],
      ) *
        1024) /
      1e6
    );
  } catch {
    // The process is not running.
    return 0;
  }
}
