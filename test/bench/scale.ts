/** Runs the data commands on a large database with the default timings, each beside its floor. */
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram, sleep, type TestNode, waitFor } from '../support/index.js';
import { ensurePrerequisite } from '../tools/tools.js';
import { etcdctl } from '../worlds/history/archived-cluster.js';
import { eventLines, latestEventSequence } from '../worlds/loopback/agent-record.js';
import { measureRebuild, measureRecover } from './support/disasters.js';
import { keyPrefix, LoadedCluster, operationMsMax } from './support/loaded-cluster.js';
import { measureSeconds, restoreByScript, restoreWithTool } from './support/manual-restore.js';
import { type MeasuredCommand, measureCommand } from './support/measured-command.js';
import { readOptions } from './support/options.js';
import { PeakMemory } from './support/peak-memory.js';
import { type ScaleResult, type ScaleRow, scaleTable } from './support/scale-report.js';

/** A snapshot, and the seconds that etcd's own tools need for it. */
interface Floors {
  readonly file: string;
  readonly bytes: number;
  readonly save: number;
  readonly tool: number;
  readonly script: number;
}

const allCases = [
  'routine',
  'keys',
  'until',
  'latest',
  'busy',
  'file',
  'undo',
  'recover',
  'rebuild',
] as const;
type Case = (typeof allCases)[number];

const usage = `npm run bench -- scale [options]
  --keys N,N        the sizes, in keys of 1 KB (150000,1500000); 1500000 is 2 GB and needs 60 GB of disk space
  --members 1|3     the size of the cluster (3)
  --cases A,B       the cases to run (all):
                      routine   snapshots, data log, data restore --until and restart; ignores --link
                      keys      data restore --from latest, of 100 keys
                      until, latest, file, undo   that form of restore; undo includes file
                      busy      restore --until during a scheduled snapshot; includes latest
                      recover   requires 3 members
                      rebuild   installs an S3 server
  --link fast|slow  slow limits the coordinator's connections to 20 Mbit/s and a 100 ms round trip (fast)
`;
const options = readOptions({}, usage, ['keys', 'members', 'cases', 'link']);
const { keys = '150000,1500000', members = '3', link = 'fast', asJson } = options;
const possibleCases: string[] = allCases.filter((name) => name !== 'recover' || members === '3');
const cases = options.cases?.split(',') ?? possibleCases;
if (
  !/^\d{4,}(,\d{4,})*$/.test(keys) ||
  !/^[13]$/.test(members) ||
  !/^(fast|slow)$/.test(link) ||
  !cases.every((name) => possibleCases.includes(name))
) {
  process.stderr.write(usage);
  process.exit(2);
}
const missingTool = isSelected('rebuild') ? ensurePrerequisite('s3') : undefined;
if (missingTool !== undefined) throw new Error(`${missingTool}; use --cases to omit rebuild`);
const speed = link === 'slow' ? { bitsPerSecond: 20e6, roundTripMs: 100 } : undefined;
/** The target for data that is already on a host. */
const controlBytesMax = 3e6;
/** Each matches 100 keys. */
const earlierPrefix = `${keyPrefix}000002`;
const deletedPrefix = `${keyPrefix}000001`;

process.once('SIGINT', () => process.exit(130));
const results: ScaleResult[] = [];
for (const count of keys.split(',')) {
  const loaded = await LoadedCluster.create(Number(count), Number(members));
  const memory = new PeakMemory();
  try {
    await measure(loaded, memory);
  } finally {
    memory.stop();
    await loaded.cluster.close();
  }
}
if (asJson) process.stdout.write(`${JSON.stringify({ results })}\n`);

function isSelected(...anyOf: Case[]): boolean {
  return anyOf.some((name) => cases.includes(name));
}

async function measure(loaded: LoadedCluster, { peaks }: PeakMemory): Promise<void> {
  process.stderr.write(`writing ${loaded.keys} keys\n`);
  await loaded.start({ quotaBackendBytes: '10GiB', snapshotCount: 1_000 });
  const floors = await measureFloors(loaded);
  const rows: ScaleRow[] = [];
  const { version } = loaded.cluster.binaries;
  const result = { keys: loaded.keys, version, bytes: floors.bytes, link, rows, peakMB: peaks };
  try {
    for await (const row of measureCases(loaded, floors)) {
      requireNoUnhang(loaded);
      rows.push(row);
    }
    results.push(result);
  } finally {
    // A run is long, so a failure still shows the finished cases.
    if (!asJson) process.stdout.write(scaleTable(result));
  }
}

async function measureFloors({ cluster }: LoadedCluster): Promise<Floors> {
  const file = join(cluster.dir, 'floor.db');
  const env = { ...(await cluster.etcdctlVariables()), ETCDCTL_ENDPOINTS: cluster.nodes[0]!.clientURL };
  const save = await measureSeconds(() =>
    runProgram(cluster.binaries.etcdctl, ['snapshot', 'save', file], { env, timeoutMs: operationMsMax }),
  );
  const { size: bytes } = await stat(file);
  const tool = await measureSeconds(() => restoreWithTool(cluster, file, `--data-dir=${file}.etcd`));
  await rm(`${file}.etcd`, { recursive: true });
  const script = await restoreByScript(cluster, file);
  return { file, bytes, save, tool, script };
}

async function* measureCases(loaded: LoadedCluster, floors: Floors): AsyncGenerator<ScaleRow> {
  const { file, bytes, script } = floors;
  if (isSelected('routine', 'keys', 'until', 'latest', 'busy')) yield* measureWithArchive(loaded, floors);
  if (isSelected('file', 'undo')) {
    await removeQuarantines(loaded);
    yield rowOf('restore FILE', await restore(loaded, file), script, 1.05 * bytes);
  }
  await rm(file);
  if (isSelected('undo')) yield rowOf('restore undo', await restore(loaded, 'undo'), script);
  await removeQuarantines(loaded);
  // The cluster is already down when these two commands start.
  if (isSelected('recover'))
    yield { ...rowOf('recover', await measureRecover(loaded, speed), script), outageSeconds: undefined };
  if (isSelected('rebuild'))
    yield {
      ...rowOf('rebuild', await measureRebuild(loaded, speed), script, 2.1 * bytes),
      outageSeconds: undefined,
    };
}

async function* measureWithArchive(loaded: LoadedCluster, floors: Floors): AsyncGenerator<ScaleRow> {
  const { cluster } = loaded;
  if (isSelected('routine')) yield* measureRoutine(loaded, floors);
  else await enableArchive(loaded);
  // Each restore starts a history, whose first snapshots must not compete with the next case.
  let since = cluster.nodes.map(() => 0);
  const startHistory = () => {
    since = cluster.nodes.map((node) => latestEventSequence(node));
  };
  const waitUntilIdle = () => waitForEvent(loaded, 'a test replay of', 'every', since);
  await waitUntilIdle();
  await etcdctl(cluster, 'put', '/later', '2');
  const before = String((await etcdctl(cluster, 'del', '--prefix', deletedPrefix)).header.revision - 1);
  if (isSelected('keys')) {
    const args = ['data', 'restore', deletedPrefix, '--with-siblings', '--from', 'latest', '--yes'];
    const restored = await measureCommand(cluster, args, { speed });
    if (!restored.stdout.startsWith('100 keys restored')) throw new Error(restored.stdout);
    yield rowOf('data restore --from', restored, floors.tool);
  }
  if (isSelected('until')) {
    yield {
      ...rowOf('restore --until', await restore(loaded, '--until', before), floors.script),
      ratioMax: 3.5,
    };
    startHistory();
  }
  if (isSelected('latest', 'busy')) {
    await removeQuarantines(loaded);
    await waitUntilIdle();
    yield { ...rowOf('restore latest', await restore(loaded, 'latest'), floors.script), ratioMax: 3 };
    startHistory();
  }
  if (isSelected('busy')) {
    await removeQuarantines(loaded);
    // The hosts take their first snapshots in turn.
    await waitForEvent(loaded, 'a test restore took', 'some', since);
    const revision = String((await etcdctl(cluster, 'put', '/later', '3')).header.revision);
    yield rowOf('--until in a snapshot', await restore(loaded, '--until', revision), floors.script);
    startHistory();
  }
  if (!isSelected('file', 'undo', 'recover', 'rebuild')) return;
  await waitUntilIdle();
  await loaded.apply({ snapshots: undefined });
}

async function* measureRoutine(
  loaded: LoadedCluster,
  { file, save, tool }: Floors,
): AsyncGenerator<ScaleRow> {
  const upload = (await run(loaded, 'snapshot', 'verify', file)).phase('Send');
  yield { what: 'snapshot to an agent', seconds: upload, floorSeconds: save, ratioMax: 1.3 };

  await compactAndDelete(loaded, earlierPrefix);
  await enableArchive(loaded);
  await waitForEvent(loaded, 'take a snapshot', 'some');
  const [scheduled, busyLog] = await Promise.all([
    measureSeconds(() => waitForEvent(loaded, 'a test restore took', 'some')),
    showDelete(loaded),
  ]);
  await waitForEvent(loaded, 'a test replay of', 'every');
  await mkdir(`${file}.fetched`);
  const download = (await run(loaded, 'snapshot', 'fetch', '--to', `${file}.fetched`)).seconds;
  await rm(`${file}.fetched`, { recursive: true });
  yield { what: 'snapshot from an agent', seconds: download, floorSeconds: save, ratioMax: 1.3 };
  yield { what: 'scheduled snapshot', seconds: scheduled, floorSeconds: save + tool };

  const before = await compactAndDelete(loaded, deletedPrefix);
  yield comparedWithSmaller('data log', await showDelete(loaded));
  yield comparedWithSmaller('data log in a snapshot', busyLog);
  await etcdctl(loaded.cluster, 'put', '/later', '1');
  await run(loaded, 'compact', '--yes');
  yield { what: 'restart', seconds: (await run(loaded, 'restart', '--yes')).seconds };
  const undelete = await run(
    loaded,
    'data',
    'restore',
    deletedPrefix,
    '--with-siblings',
    '--until',
    before,
    '--yes',
  );
  if (!undelete.stdout.startsWith('100 keys restored')) throw new Error(undelete.stdout);
  yield { what: 'data restore --until', seconds: undelete.seconds, floorSeconds: tool, ratioMax: 2 };
}

function restore({ cluster }: LoadedCluster, ...source: string[]): Promise<MeasuredCommand> {
  return measureCommand(cluster, ['restore', ...source, '--yes', '--confirm', cluster.name], { speed });
}

function rowOf(
  what: string,
  { stdout: _, ...figures }: MeasuredCommand,
  floorSeconds: number,
  linkBytesMax = controlBytesMax,
): ScaleRow {
  return { what, ...figures, floorSeconds, linkBytesMax };
}

function comparedWithSmaller(what: string, seconds: number): ScaleRow {
  const floorSeconds = results[0]?.rows.find((row) => row.what === what)?.seconds;
  return { what, seconds, floorSeconds, ratioMax: 2 };
}

function enableArchive(loaded: LoadedCluster): Promise<unknown> {
  return loaded.apply({ snapshots: { every: '24h', keep: 1, continuous: true } });
}

function waitForEvent(
  { cluster }: LoadedCluster,
  text: string,
  where: 'some' | 'every',
  since: readonly number[] = [],
) {
  const hasEvent = (node: TestNode, at: number) =>
    eventLines(node, since[at]).some((line) => line.includes(text));
  return waitFor(text, () => cluster.nodes[where](hasEvent), 3 * operationMsMax, 250);
}

function requireNoUnhang({ cluster }: LoadedCluster): void {
  const killed = cluster.nodes
    .flatMap((node) => eventLines(node))
    .find((line) => line.startsWith('decided unhang'));
  if (killed !== undefined) throw new Error(`an agent restarted a working etcd: ${killed}`);
}

/** Each restore would otherwise leave another copy of the database on every node. */
async function removeQuarantines({ cluster }: LoadedCluster): Promise<void> {
  for (const { dir } of cluster.nodes)
    for (const name of await readdir(dir))
      if (name.startsWith('data.quarantine-')) await rm(join(dir, name), { recursive: true });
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
