/** Repairs a copy of each damaged database, as the base of last resort. */

import { randomUUID } from 'node:crypto';
import { writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { salvage, zeroedWarnings } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { requireSpace } from './output-file.js';
import { type Candidate, repairedPlan } from './plan/candidates.js';
import {
  allDatabases,
  areIndependent,
  type FoundDatabase,
  isOfCluster,
  refuseForeignRecords,
} from './plan/findings.js';
import type { SourceProblem } from './plan/source-report.js';
import { type LocalSalvage, readLog } from './run-plan.js';

/** Adds the reason to `problems` for each database that yields no plan. */
export async function* repairBases(
  job: LocalSalvage,
  tail: readonly salvage.LogPiece[],
  problems: SourceProblem[],
  { keepsUnlogged = false } = {},
): AsyncGenerator<Candidate> {
  const { findings, scratch, progress } = job;
  const wasRejected = ({ name }: FoundDatabase): boolean =>
    problems.some((each) => each.name === name && each.failedReplay);
  const isSuspect = ({ name }: FoundDatabase): boolean =>
    problems.some((each) => each.name === name && (each.failedReplay || each.hasLaterPages));
  for (const database of findings.databases) {
    const { owner, name, damage, warnings } = database;
    if (damage === null && warnings.length === 0 && !isSuspect(database)) continue;
    await requireSpace(scratch.directory, Math.max(...allDatabases(findings).map(({ bytes }) => bytes)));
    const file = join(scratch.directory, `${randomUUID()}.db`);
    const copies = allDatabases(findings)
      .filter((other) => other.name !== name)
      .map((other) => ({
        name: other.name,
        file: other.file,
        isBackup: other === findings.snapshot,
        isIndependent: areIndependent(database, other, findings),
        // The repair itself skips a value with a block of zeros.
        hasWarnings: isSuspect(other) || other.warnings.length > zeroedWarnings(other.zeroed).length,
      }));
    // A repair relies on the replay to complete the keys that it finds in the log.
    const log = job.program === undefined ? [] : tail;
    const repair = await progress.phase(`Repairing a copy of ${name}`, () =>
      withReaders(copies, (opened) =>
        repairInto(file, database, { copies: opened, keepsUnlogged, readLog: () => readLog(findings, log) }),
      ),
    );
    if (repair.kind === 'refused') {
      problems.push({ name, text: `it cannot be repaired: ${repair.reason}` });
      continue;
    }
    refuseForeignRecords(database, repair.contradicting, findings);
    for (const other of repair.contradicting)
      problems.push({
        name: other,
        text: `its records are from another history than those of ${name}`,
        isForeign: true,
      });
    // A rejected database may really be from another history, so its repair must match the log.
    const source = { owner, name, isOfHistory: !wasRejected(database) && isOfCluster(database, findings) };
    const plan = repairedPlan(repair, source, job.sources, job.request);
    if (typeof plan === 'string') problems.push({ name, text: plan });
    else yield { plan, file, fills: repair.fills };
  }
}

function withReaders<T>(
  [copy, ...others]: readonly (Omit<salvage.OtherCopy, 'readAt'> & { readonly file: string })[],
  use: (copies: readonly salvage.OtherCopy[]) => Promise<T>,
): Promise<T> {
  if (copy === undefined) return use([]);
  return withFileReader(copy.file, (readAt) =>
    withReaders(others, (opened) => use([{ ...copy, readAt }, ...opened])),
  );
}

async function repairInto(
  file: string,
  database: FoundDatabase,
  job: Pick<salvage.RepairJob, 'copies' | 'keepsUnlogged' | 'readLog'>,
): Promise<salvage.TreeRepair> {
  // In a file that is known to be damaged, a block of zeros is most likely more damage.
  const keepsZeros = database.damage === null;
  const output = await open(file, 'wx', 0o600);
  const writeAt = (offset: number, bytes: Uint8Array): void => {
    for (let done = 0; done < bytes.length;)
      done += writeSync(output.fd, bytes, done, bytes.length - done, offset + done);
  };
  return withFileReader(database.file, (readAt) =>
    salvage.repairTree({ ...job, name: database.name, readAt, keepsZeros, writeAt }),
  ).finally(() => output.close());
}
