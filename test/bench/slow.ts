/**
 * Slows down the leader's disk and measures writes through the other members. The floor is a second cluster with
 * `healing.moveSlowLeader: false`, which runs at the same time. Needs strace and permission to trace etcd.
 */
import { connectEtcd } from '@etcd-agent/etcd';
import { sleep, type TestCluster } from '../support/index.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { slowDisk } from '../worlds/loopback/slowness.js';
import { leaderTransfers } from '../worlds/slow/transfers.js';
import { readOptions } from './support/options.js';
import { withPackagedClusters } from './support/packaged-cluster.js';
import { median } from './support/statistics.js';

const ratioMax = 2;
const pauseMs = 100;

const options = readOptions(
  { delay: 300, settle: 30, window: 15, after: 60 },
  `npm run bench -- slow [options]
  --delay N         milliseconds added to each sync of the leader (300)
  --settle N        seconds to write before the first measurement (30)
  --window N        seconds per measurement (15)
  --after N         seconds from the onset to the start of the last measurement (60)
`,
);
const result = await withPackagedClusters(
  [{}, { healing: '{ moveSlowLeader: false }' }],
  async (clusters) => {
    const [ours, floor] = await Promise.all(clusters.map(measure));
    return {
      etcd: clusters[0]!.binaries.version,
      delayMs: options.delay,
      ours: ours!,
      floor: floor!,
      ratioMax,
    };
  },
);
if (options.asJson) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
else report(result);

async function measure(cluster: TestCluster) {
  const credentials = await etcdCredentials(cluster);
  const clients = await Promise.all(
    cluster.nodes.map(({ clientURL }) =>
      connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: 15_000 }),
    ),
  );
  const statuses = await Promise.all(clients.map((client) => client.status()));
  const leaderAt = statuses.findIndex(({ leader, memberId }) => leader === memberId);
  const others = clients.filter((_, at) => at !== leaderAt);
  let failedWrites = 0;
  let movedAtMs: number | undefined;
  /** Returns the median duration of the writes. A write that fails counts with the time that it took. */
  const writeUntil = async (endMs: number) => {
    const durationsMs: number[] = [];
    do {
      const client = others[durationsMs.length % others.length]!;
      const startedMs = performance.now();
      await client.put('/bench/slow', 'v').catch(() => {
        failedWrites += 1;
      });
      durationsMs.push(performance.now() - startedMs);
      const { leader } = await client.status();
      if (leader !== statuses[leaderAt]!.memberId) movedAtMs ??= performance.now();
      await sleep(pauseMs);
    } while (performance.now() < endMs);
    return median(durationsMs);
  };
  const writeFor = (seconds: number) => writeUntil(performance.now() + seconds * 1_000);
  try {
    await writeFor(options.settle);
    const beforeMs = await writeFor(options.window);
    const undo = await slowDisk(cluster.nodes[leaderAt]!, options.delay);
    const onsetMs = performance.now();
    const duringMs = await writeFor(options.window);
    await writeUntil(onsetMs + options.after * 1_000);
    const afterMs = await writeFor(options.window);
    await undo();
    const newLeaderMs = movedAtMs === undefined ? null : movedAtMs - onsetMs;
    const transfers = leaderTransfers(cluster.nodes).length;
    return { beforeMs, duringMs, afterMs, ratio: afterMs / beforeMs, newLeaderMs, transfers, failedWrites };
  } finally {
    for (const client of clients) client.close();
  }
}

function report({ etcd, delayMs, ours, floor }: typeof result): void {
  const row = (what: string, cell: (side: typeof ours) => string) =>
    `${what.padEnd(34)}${cell(ours).padStart(12)}${cell(floor).padStart(18)}`;
  const lines = [
    `etcd ${etcd}, the leader's sync delayed by ${delayMs} ms, median write through the other members`,
    row('', (side) => (side === ours ? 'default' : 'floor: rule off')),
    row('before', ({ beforeMs }) => `${beforeMs.toFixed(1)} ms`),
    row('while the leader is slow', ({ duringMs }) => `${duringMs.toFixed(1)} ms`),
    row(`${options.after} s after the onset`, ({ afterMs }) => `${afterMs.toFixed(1)} ms`),
    `${row('ratio to before', ({ ratio }) => ratio.toFixed(2))}  (${ours.ratio <= ratioMax ? 'meets' : 'MISSES'} ${ratioMax})`,
    row('time until a new leader', ({ newLeaderMs }) =>
      newLeaderMs === null ? 'none' : `${(newLeaderMs / 1_000).toFixed(1)} s`,
    ),
    row('transfers by the rule', ({ transfers }) => `${transfers}`),
    row('failed writes', ({ failedWrites }) => `${failedWrites}`),
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}
