/**
 * Measures etcd's write throughput with agents against the floor of the same cluster with its agents suspended. Many
 * short, alternating windows cancel out the drift of the machine and of the growing database.
 */
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestCluster } from '../support/test-cluster.js';
import { readOptions } from './support/options.js';
import { withPackagedCluster } from './support/packaged-cluster.js';
import { cpuMs } from './support/process-usage.js';
import { mean, meanRatio } from './support/statistics.js';
import { startLoad, writersPerMember } from './support/write-load.js';

const ratioMin = 0.98;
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
    const cpuBefore = agentsCpuMs();
    const before = load.count();
    const startedAt = performance.now();
    await sleep(windowMs);
    const writes = load.count() - before;
    const elapsedMs = performance.now() - startedAt;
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
