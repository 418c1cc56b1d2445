/**
 * Compares `snapshot save --data-dir` with `etcdutl snapshot restore --skip-hash-check` on damaged data directories. Exits
 * with code 1 if a wrong result is graded exact, or if a snapshot and an intact WAL do not return every key.
 */

import { etcdBinaries, etcdVersions } from '../support/etcd-binaries.js';
import { damagesWal, directoryFaults, type FaultName } from '../worlds/damage/salvage/directory-faults.js';
import {
  remedies,
  runSalvageTrials,
  type SalvageTrial,
  type TrialSeries,
} from '../worlds/damage/salvage/salvage-trials.js';
import { type Evaluation, verdicts } from '../worlds/damage/salvage/verdict.js';
import { SimChance } from '../worlds/simulated/chance.js';
import { readOptions } from './support/options.js';
import { measureSalvage } from './support/salvage-size.js';

const usage = `npm run bench -- salvage [options]
  --directories N   number of damaged directories (300)
  --seed TEXT       selects the writes and the damage (1)
  --keys N          instead, measure time and memory on one database; 1450000 keys take 2 GB
`;
const options = readOptions({ directories: 300 }, usage, ['seed', 'keys']);
const faults = Object.keys(directoryFaults) as FaultName[];
const concurrency = 2;
const keyRows = {
  returned: 'keys returned',
  renumbered: '  with other metadata',
  missing: 'keys missing',
  earlier: 'keys as of an earlier end',
  wrong: 'keys wrong',
  revived: '  deleted, but revived',
  outdated: '  outdated',
} as const;

if (options.keys === undefined) await compareRemedies();
else if (/^[1-9]\d{2,}$/.test(options.keys)) await compareSpeed(Number(options.keys));
else throw new Error(`--keys must be an integer of at least 100, not ${options.keys}`);

async function compareRemedies(): Promise<void> {
  const pending = planSeries(options.seed ?? '1');
  const trials: SalvageTrial[] = [];
  const work = async (): Promise<void> => {
    for (let series = pending.shift(); series !== undefined; series = pending.shift())
      for await (const trial of runSalvageTrials(series)) {
        trials.push(trial);
        const results = remedies.map((remedy) => trial[remedy].verdict).join(', ');
        const damage = `${trial.fault}${trial.isStarted ? ', then started' : ''}`;
        process.stderr.write(`${trials.length} ${trial.name} ${damage}: ${results}\n`);
      }
  };
  // Each worker must stop its etcd before an error ends the process.
  const workers = await Promise.allSettled(Array.from({ length: concurrency }, work));

  const withIntactWal = trials.filter(({ fault }) => !damagesWal(fault));
  for (const fault of faults)
    printTable(
      fault,
      trials.filter((trial) => trial.fault === fault),
    );
  printTable('INTACT WAL', withIntactWal);
  printTable(
    'DAMAGED WAL',
    trials.filter(({ fault }) => damagesWal(fault)),
  );
  printTable('ALL', trials);
  if (options.asJson) process.stdout.write(`${JSON.stringify({ trials }, null, 2)}\n`);
  for (const worker of workers) if (worker.status === 'rejected') throw worker.reason;
  const overclaims = trials.some((trial) =>
    remedies.some((remedy) => trial[remedy].verdict === 'wrongButExact'),
  );
  if (overclaims || !withIntactWal.every(isRecoveredWithSnapshot)) process.exitCode = 1;
}

/** A started etcd can apply entries twice. Its higher revision cannot be told from writes that the log has lost. */
function isRecoveredWithSnapshot({ isStarted, withSnapshot }: SalvageTrial): boolean {
  const { verdict, keys, returned, wrong } = withSnapshot;
  return verdict === 'exact' || (isStarted && verdict === 'incomplete' && returned === keys && wrong === 0);
}

/** Half of the directories have lost writes, and etcd is started on a third of all. */
function planSeries(seed: string): TrialSeries[] {
  const chance = new SimChance(seed);
  const newestOfEachMinor = new Map(etcdVersions.map((version) => [version.slice(0, 3), version]));
  const sources = [...newestOfEachMinor.values()]
    .filter((version) => version >= '3.4')
    .flatMap((version) =>
      (['kubernetes', 'patroni'] as const).map((workload) => ({ binaries: etcdBinaries(version), workload })),
    );
  const mix = faults.flatMap((fault): FaultName[] => (fault === 'lostWrites' ? [] : ['lostWrites', fault]));
  const damages = chance.shuffled(
    Array.from({ length: options.directories }, (_, at) => ({
      fault: mix[at % mix.length]!,
      isStarted: at % 3 === 2,
    })),
  );
  return sources.map((source, own) => ({
    ...source,
    seed,
    damages: damages.filter((_, at) => at % sources.length === own),
  }));
}

function printTable(title: string, trials: readonly SalvageTrial[]): void {
  if (trials.length === 0) return;
  const sums = (count: (result: Evaluation) => number): number[] =>
    remedies.map((remedy) => trials.reduce((sum, trial) => sum + count(trial[remedy]), 0));
  printRow(`${title} (${trials.length})`, ['WITH SNAPSHOT', 'NO SNAPSHOT', 'ETCDUTL']);
  for (const [name, label] of Object.entries(verdicts))
    printRow(
      label,
      sums(({ verdict }) => Number(verdict === name)),
    );
  const total = sums(({ keys }) => keys)[0]!;
  for (const name of Object.keys(keyRows) as (keyof typeof keyRows)[])
    printRow(
      keyRows[name],
      sums((result) => result[name]).map((sum) => withShare(sum, total)),
    );
  const surviving = sums((result) => result.surviving)[0]!;
  printRow(
    'surviving keys returned',
    sums(({ survivingReturned }) => survivingReturned).map((sum) => withShare(sum, surviving)),
  );
  const stored = sums((result) => result.stored)[0]!;
  printRow(
    '  of those in a database',
    sums(({ storedReturned }) => storedReturned).map((sum) => withShare(sum, stored)),
  );
  printRow('', []);
}

function withShare(count: number, total: number): string {
  return `${count} (${((100 * count) / total).toFixed(2)}%)`;
}

async function compareSpeed(keys: number): Promise<void> {
  const result = await measureSalvage(keys);
  printRow(`etcd ${result.etcd}, ${result.megabytes} MB`, ['SALVAGE', 'ETCDUTL', 'RATIO', 'PEAK RSS']);
  for (const { base, oursMs, floorMs, peakMB } of result.pairs) {
    const times = [oursMs, floorMs].map((ms) => `${(ms / 1_000).toFixed(1)} s`);
    printRow(`base: ${base}`, [...times, (oursMs / floorMs).toFixed(2), `${peakMB} MB`]);
  }
  if (options.asJson) process.stdout.write(`${JSON.stringify(result, null, 2)}\n`);
}

function printRow(name: string, cells: readonly (number | string)[]): void {
  const line = name.padEnd(28) + cells.map((cell) => String(cell).padStart(18)).join('');
  (options.asJson ? process.stderr : process.stdout).write(`${line.trimEnd()}\n`);
}
