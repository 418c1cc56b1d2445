/**
 * Checks that ordinary heavy work does not make the agents transfer leadership. Writers saturate a cluster, and continue
 * during a snapshot and a defragmentation. Exits with code 1 after a transfer by the slow leader rule, or if `status`
 * reports a lost quorum during the writes.
 */
import { sleep, type TestCluster } from '../support/index.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { leaderTransfers } from '../worlds/slow/transfers.js';
import { readOptions } from './support/options.js';
import { withPackagedCluster } from './support/packaged-cluster.js';
import { startLoad } from './support/write-load.js';

const operationMsMax = 900_000;
const concurrentRuns = 20;
const noQuorumCode = 4;

const options = readOptions(
  { seconds: 600, after: 60, runs: 200 },
  `npm run bench -- saturated [options]
  --seconds N       seconds of saturation before the snapshot and the defragmentation (600)
  --after N         seconds to wait for a late transfer, after the writers have stopped (60)
  --runs N          runs of status during the writes, 20 at a time (200)
`,
);
const result = await withPackagedCluster(measure);
if (options.asJson) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
else report(result);
for (const transfer of result.transfers) process.stderr.write(`false alarm: ${transfer}\n`);
process.exitCode = result.transfers.length > 0 || noQuorumCode in result.statusCodes ? 1 : 0;

async function measure(cluster: TestCluster) {
  const run = (...args: string[]) => cluster.must(args, { timeoutMs: operationMsMax, cwd: cluster.dir });
  // A defragmentation transfers leadership and blocks each member in turn, so some writes fail.
  const load = await startLoad(cluster, { retries: true });
  let writesPerSecond: number;
  let statusCodes: Record<string, number>;
  try {
    process.stderr.write(`writing for ${options.seconds} s\n`);
    await sleep(options.seconds * 1_000);
    writesPerSecond = load.count() / options.seconds;
    if (writesPerSecond === 0) throw new Error('etcd confirmed no write');
    process.stderr.write(`running status ${options.runs} times\n`);
    statusCodes = await countStatusCodes(cluster);
    process.stderr.write('saving a snapshot, compacting and defragmenting\n');
    await run('snapshot', 'save');
    await run('compact', '--yes');
    await run('defrag', '--yes');
  } finally {
    await load.stop();
  }
  await sleep(options.after * 1_000);
  return {
    etcd: cluster.binaries.version,
    seconds: options.seconds,
    writesPerSecond,
    statusCodes,
    verdicts: cluster.nodes.flatMap((node) =>
      eventLines(node).filter((line) => line.startsWith('waiting slowMember')),
    ),
    transfers: leaderTransfers(cluster.nodes),
  };
}

/** Returns the number of runs by exit code. */
async function countStatusCodes(cluster: TestCluster): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  let remaining = options.runs;
  const runUntilDone = async (): Promise<void> => {
    while (remaining > 0) {
      remaining -= 1;
      const code = String((await cluster.coordinator(['status'], { timeoutMs: operationMsMax })).code);
      counts[code] = (counts[code] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: concurrentRuns }, runUntilDone));
  return counts;
}

function report({ etcd, seconds, writesPerSecond, statusCodes, verdicts, transfers }: typeof result): void {
  const lines = [
    `etcd ${etcd}, ${writesPerSecond.toFixed(0)} writes/s for ${seconds} s, then a snapshot and a defragmentation`,
    `transfers by the slow leader rule: ${transfers.length} (${transfers.length === 0 ? 'meets' : 'MISSES'} 0)`,
    `runs of status by exit code: ${JSON.stringify(statusCodes)} (${noQuorumCode in statusCodes ? 'MISSES' : 'meets'} no ${noQuorumCode})`,
    `slow verdicts: ${verdicts.length}`,
    ...verdicts.map((line) => `  ${line}`),
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}
