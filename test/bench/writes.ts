/**
 * Measures etcd's write throughput with agents against the floor of the same cluster with its agents suspended. Many
 * short, alternating windows cancel out the drift of the machine and of the growing database.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { openGrpc } from '@etcd-agent/platform';
import type { TestCluster } from '../support/test-cluster.js';
import { readOptions } from './support/options.js';
import { withPackagedCluster } from './support/packaged-cluster.js';
import { cpuMs } from './support/process-usage.js';
import { mean, meanRatio } from './support/statistics.js';

const ratioMin = 0.98;
const writersPerMember = 16;
const value = Buffer.alloc(100, 'v');
const windowMs = 1_000;
/** Not counted: a resumed agent first runs the timers that expired while it was suspended. */
const settleMs = 150;
const warmUpMs = 10_000;

const options = readOptions(
  { pairs: 70 },
  `npm run bench -- writes [options]
  --pairs N         pairs of one-second windows with and without agents (70)
`,
);
const result = await withPackagedCluster(measure);
if (options.asJson) process.stdout.write(`${JSON.stringify({ ...result, ratioMin }, null, 2)}\n`);
else report(result);

async function measure(cluster: TestCluster) {
  const pids = cluster.nodes.map(({ agentPid }) => agentPid);
  const agentsCpuMs = () => pids.reduce((sum, pid) => sum + cpuMs(pid), 0);
  const load = await startLoad(cluster);
  const window = async (signal: 'SIGCONT' | 'SIGSTOP') => {
    for (const pid of pids) process.kill(pid, signal);
    await sleep(settleMs);
    const [cpuBefore, before, began] = [agentsCpuMs(), load.count(), performance.now()];
    await sleep(windowMs);
    const [writes, elapsedMs] = [load.count() - before, performance.now() - began];
    if (writes === 0) throw new Error('etcd confirmed no write for a second; the machine is too busy');
    return { perSecond: (writes / elapsedMs) * 1_000, cpuShare: (agentsCpuMs() - cpuBefore) / elapsedMs };
  };
  try {
    await sleep(warmUpMs);
    const pairs = [];
    for (let pair = 0; pair < options.pairs; pair++) {
      if (pair % 10 === 0) process.stderr.write(`pair ${pair + 1} of ${options.pairs}\n`);
      pairs.push({ floor: await window('SIGSTOP'), ours: await window('SIGCONT') });
    }
    return {
      etcd: cluster.binaries.version,
      pairs: pairs.length,
      floorPerSecond: mean(pairs.map(({ floor }) => floor.perSecond)),
      oursPerSecond: mean(pairs.map(({ ours }) => ours.perSecond)),
      ratio: meanRatio(pairs.map(({ floor, ours }) => ours.perSecond / floor.perSecond)),
      agentsPercentOfMachine: (mean(pairs.map(({ ours }) => ours.cpuShare)) / availableParallelism()) * 100,
    };
  } finally {
    await load.stop();
  }
}

/** Writes through every member as fast as etcd confirms. After a failed write, `count` throws its error. */
async function startLoad(cluster: TestCluster): Promise<{ count(): number; stop(): Promise<void> }> {
  const variables = await cluster.etcdctlVariables();
  const pem = (name: string) => readFileSync(variables[`ETCDCTL_${name}`]!, 'utf8');
  const tls = { ca: pem('CACERT'), cert: pem('CERT'), key: pem('KEY') };
  const clients = cluster.nodes.map(({ clientURL }) => openGrpc({ endpoint: clientURL, ...tls }));
  let count = 0;
  let isRunning = true;
  let failure: unknown;
  const writers = clients.flatMap((client, member) =>
    Array.from({ length: writersPerMember }, async (_, writer) => {
      const key = Buffer.from(`/bench/${member}/${writer}`);
      // A PutRequest. The key and the value are shorter than 128 bytes, so each length takes one byte.
      const request = Uint8Array.of((1 << 3) | 2, key.length, ...key, (2 << 3) | 2, value.length, ...value);
      try {
        for (; isRunning; count++) await client.call('/etcdserverpb.KV/Put', request, 30_000);
      } catch (error) {
        failure ??= error;
      }
    }),
  );
  return {
    count() {
      if (failure !== undefined) throw failure;
      return count;
    },
    async stop() {
      isRunning = false;
      await Promise.all(writers);
      for (const client of clients) client.close();
    },
  };
}

function report({ etcd, pairs, ratio, ...means }: Awaited<ReturnType<typeof measure>>): void {
  const verdict =
    ratio.low >= ratioMin ? 'meets' : ratio.high < ratioMin ? 'MISSES' : 'too few pairs to compare with';
  const lines = [
    `etcd ${etcd}, three members, ${3 * writersPerMember} writers, mean of ${pairs} pairs`,
    `floor: agents suspended   ${means.floorPerSecond.toFixed(0)} writes/s`,
    `with agents               ${means.oursPerSecond.toFixed(0)} writes/s`,
    `ratio                     ${ratio.value.toFixed(3)}, 95% interval ${ratio.low.toFixed(3)} to ${ratio.high.toFixed(3)} (${verdict} ${ratioMin})`,
    `CPU of the three agents   ${means.agentsPercentOfMachine.toFixed(2)}% of the machine`,
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}
