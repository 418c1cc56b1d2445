/** Runs the data commands on a large database with the default timings, each beside its floor. */
import { mkdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram, sleep, type TestNode, waitFor } from '../support/index.js';
import { etcdctl } from '../worlds/history/archived-cluster.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { keyPrefix, LoadedCluster, operationMsMax } from './support/loaded-cluster.js';
import { measureSeconds, restoreByScript, restoreWithTool } from './support/manual-restore.js';
import { readOptions } from './support/options.js';
import { PeakMemory } from './support/peak-memory.js';

interface Row {
  readonly what: string;
  readonly seconds: number;
  readonly floorSeconds?: number | undefined;
  readonly ratioMax?: number;
}

interface Result {
  readonly keys: number;
  readonly version: string;
  readonly bytes: number;
  readonly rows: readonly Row[];
  readonly peakMB: Readonly<Record<string, number>>;
}

const usage = `npm run bench -- scale [options]
  --keys N,N        the sizes, in keys of 1 KB (150000,1500000); 1500000 needs 36 GB of disk space
  --members 1|3     the size of the cluster (3)
`;
const { keys = '150000,1500000', members = '3', asJson } = readOptions({}, usage, ['keys', 'members']);
if (!/^\d{4,}(,\d{4,})*$/.test(keys) || !/^[13]$/.test(members)) {
  process.stderr.write(usage);
  process.exit(2);
}
/** Each matches 100 keys. */
const earlierPrefix = `${keyPrefix}000002`;
const deletedPrefix = `${keyPrefix}000001`;

process.once('SIGINT', () => process.exit(130));
const results: Result[] = [];
for (const count of keys.split(',')) {
  const loaded = await LoadedCluster.create(Number(count), Number(members));
  const memory = new PeakMemory();
  try {
    results.push({ ...(await measure(loaded)), peakMB: memory.peaks });
    if (!asJson) process.stdout.write(tableOf(results.at(-1)!));
  } finally {
    memory.stop();
    await loaded.cluster.close();
  }
}
if (asJson) process.stdout.write(`${JSON.stringify({ results })}\n`);

async function measure(loaded: LoadedCluster): Promise<Omit<Result, 'peakMB'>> {
  const { cluster } = loaded;
  const waitForEvent = (text: string, where: 'some' | 'every') => {
    const hasEvent = (node: TestNode) => eventLines(node).some((line) => line.includes(text));
    return waitFor(text, () => cluster.nodes[where](hasEvent), 3 * operationMsMax, 250);
  };
  process.stderr.write(`writing ${loaded.keys} keys\n`);
  await loaded.start({ quotaBackendBytes: '10GiB', snapshotCount: 1_000 });
  const file = join(cluster.dir, 'floor.db');
  const env = { ...(await cluster.etcdctlVariables()), ETCDCTL_ENDPOINTS: cluster.nodes[0]!.clientURL };
  const save = await measureSeconds(() =>
    runProgram(cluster.binaries.etcdctl, ['snapshot', 'save', file], { env, timeoutMs: operationMsMax }),
  );
  const { size: bytes } = await stat(file);
  const tool = await measureSeconds(() => restoreWithTool(cluster, file, `--data-dir=${file}.etcd`));
  await rm(`${file}.etcd`, { recursive: true });
  const script = await restoreByScript(cluster, file);
  const upload = (await run(loaded, 'snapshot', 'verify', file)).phase('Send');
  await rm(file);

  await compactAndDelete(loaded, earlierPrefix);
  await loaded.apply({ snapshots: { every: '24h', keep: 1, continuous: true } });
  await waitForEvent('take a snapshot', 'some');
  const [scheduled, busyLog] = await Promise.all([
    measureSeconds(() => waitForEvent('a test restore took', 'some')),
    showDelete(loaded),
  ]);
  await waitForEvent('a test replay of', 'every');
  await mkdir(`${file}.fetched`);
  const download = (await run(loaded, 'snapshot', 'fetch', '--to', `${file}.fetched`)).seconds;
  await rm(`${file}.fetched`, { recursive: true });

  const before = await compactAndDelete(loaded, deletedPrefix);
  const log = await showDelete(loaded);
  await etcdctl(cluster, 'put', '/later', '1');
  await run(loaded, 'compact', '--yes');
  const restart = await run(loaded, 'restart', '--yes');
  const undelete = await run(loaded, 'data', 'restore', deletedPrefix, '--until', before, '--yes');
  if (!undelete.stdout.startsWith('100 keys restored')) throw new Error(undelete.stdout);
  const restore = await run(loaded, 'restore', '--until', before, '--yes', '--confirm', cluster.name);
  const killed = cluster.nodes
    .flatMap((node) => eventLines(node))
    .find((line) => line.startsWith('decided unhang'));
  if (killed !== undefined) throw new Error(`an agent restarted a working etcd: ${killed}`);

  const comparedWithSmaller = (what: string, seconds: number): Row => ({
    what,
    seconds,
    floorSeconds: results[0]?.rows.find((row) => row.what === what)?.seconds,
    ratioMax: 2,
  });
  const rows: Row[] = [
    { what: 'snapshot to an agent', seconds: upload, floorSeconds: save, ratioMax: 1.3 },
    { what: 'snapshot from an agent', seconds: download, floorSeconds: save, ratioMax: 1.3 },
    comparedWithSmaller('data log', log),
    comparedWithSmaller('data log in a snapshot', busyLog),
    { what: 'data restore --until', seconds: undelete.seconds, floorSeconds: tool, ratioMax: 2 },
    { what: 'restore --until', seconds: restore.seconds, floorSeconds: script, ratioMax: 3 },
    { what: 'scheduled snapshot', seconds: scheduled, floorSeconds: save + tool },
    { what: 'restart', seconds: restart.seconds },
  ];
  return { keys: loaded.keys, version: cluster.binaries.version, bytes, rows };
}

/** Returns the revision before the delete. */
async function compactAndDelete(loaded: LoadedCluster, prefix: string): Promise<string> {
  await etcdctl(loaded.cluster, 'put', '/later', '0');
  await run(loaded, 'compact', '--yes');
  // A delete that directly follows the compacted history could be the end of a larger one.
  await sleep(10_000);
  return String((await etcdctl(loaded.cluster, 'del', '--prefix', prefix)).header.revision - 1);
}

async function showDelete(loaded: LoadedCluster): Promise<number> {
  const { stdout, seconds } = await run(loaded, 'data', 'log', keyPrefix);
  if (!stdout.includes('(100 keys)')) throw new Error(`data log misses the delete: ${stdout}`);
  return seconds;
}

/** Runs a command, and prints the durations of its phases as a profile. */
async function run(
  loaded: LoadedCluster,
  ...args: string[]
): Promise<{ seconds: number; stdout: string; phase(title: string): number }> {
  process.stderr.write(`${args.slice(0, 2).join(' ')}\n`);
  const startedMs = performance.now();
  const { stdout, stderr } = await loaded.run(...args);
  const seconds = (performance.now() - startedMs) / 1_000;
  const phases = stderr.match(/.*: done .*/g) ?? [];
  for (const line of phases) process.stderr.write(`  ${line}\n`);
  const phase = (title: string) =>
    Number(/([\d.]+) ?s\)?$/.exec(phases.find((line) => line.includes(title)) ?? '')?.[1]);
  return { seconds, stdout, phase };
}

function tableOf({ keys, version, bytes, rows, peakMB }: Result): string {
  const lines = rows.map(({ what, seconds, floorSeconds, ratioMax }) => {
    const own = `${what.padEnd(24)}${seconds.toFixed(1).padStart(6)} s`;
    if (floorSeconds === undefined) return own;
    const target = ratioMax === undefined ? '' : `  target ${ratioMax}`;
    return `${own}  floor ${floorSeconds.toFixed(1).padStart(5)} s  ratio ${(seconds / floorSeconds).toFixed(2)}${target}`;
  });
  const peaks = Object.entries(peakMB).map(([role, megabytes]) => `${role} ${megabytes}`);
  const title = `${keys} keys, ${(bytes / 1024 ** 3).toFixed(2)} GiB, etcd ${version}`;
  return `${[title, ...lines, `peak MB: ${peaks.join(', ')}`].join('\n')}\n\n`;
}
