/** Counts the databases with lost writes that the check flags: `npm run bench -- lost-writes [--files N] [--seed TEXT]`. */

import { parseArgs } from 'node:util';
import type { DatabaseVerdict } from '@etcd-agent/etcd';
import { etcdBinaries, etcdVersions } from '../support/etcd-binaries.js';
import {
  isFlagged,
  type LostWriteRun,
  type LostWriteTrial,
  runLostWrites,
} from '../worlds/damage/lost-writes.js';

const { values } = parseArgs({
  options: { files: { type: 'string', default: '60' }, seed: { type: 'string', default: '1' } },
});
const files = Number(values.files);
if (!Number.isInteger(files) || files < 1)
  throw new Error(`--files must be a positive integer, not ${values.files}`);

const newestOfEachMinor = [
  ...new Map(etcdVersions.map((version) => [version.slice(0, 3), version])).values(),
];
const runs: LostWriteRun[] = [];
for (const version of newestOfEachMinor) {
  process.stderr.write(`etcd ${version} …\n`);
  runs.push(
    await runLostWrites(etcdBinaries(version), values.seed, Math.ceil(files / newestOfEachMinor.length)),
  );
}

const trials = runs.flatMap((run) => run.trials);
const verdictsOf = (matches: (trial: LostWriteTrial) => boolean): DatabaseVerdict[] =>
  trials.filter(matches).map(({ verdict }) => verdict);
const rows = {
  'etcd serves wrong or missing keys': verdictsOf(({ outcome }) => outcome === 'wrongKeys'),
  'etcd fails on stale pages': verdictsOf(({ outcome, isIntact }) => outcome === 'fails' && !isIntact),
  'etcd serves the same keys from stale pages': verdictsOf(
    ({ outcome, isIntact }) => outcome === 'sameKeys' && !isIntact,
  ),
  'sound: only free pages are stale': verdictsOf(
    ({ outcome, isIntact }) => outcome !== 'wrongKeys' && isIntact,
  ),
  'sound: as etcd wrote it': runs.flatMap((run) => run.originals),
};
const print = (name: string, ...cells: readonly (number | string)[]): boolean =>
  process.stdout.write(`${name.padEnd(44)}${cells.map((cell) => String(cell).padStart(9)).join('')}\n`);
print('FILE', 'COUNT', 'DAMAGED', 'WARNING');
for (const [name, verdicts] of Object.entries(rows)) {
  const damaged = verdicts.filter(({ kind }) => kind === 'damaged').length;
  print(name, verdicts.length, damaged, verdicts.filter(isFlagged).length - damaged);
}
