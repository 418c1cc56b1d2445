/** Repairs a copy of each damaged database, as the base of last resort. */

import { randomUUID } from 'node:crypto';
import { writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { salvage } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { requireSpace } from './output-file.js';
import { type Candidate, repairedPlan } from './plan/candidates.js';
import { type FoundDatabase, isOfCluster } from './plan/findings.js';
import type { SourceProblem } from './plan/source-report.js';
import { type LocalSalvage, readLog } from './run-plan.js';

/** Adds the reason to `problems` for each database that yields no plan. */
export async function repairBases(
  job: LocalSalvage,
  tail: readonly salvage.LogPiece[],
  problems: SourceProblem[],
): Promise<Candidate[]> {
  const { findings, scratch, progress } = job;
  const candidates: Candidate[] = [];
  for (const database of findings.databases) {
    const { owner, name, damage, warnings } = database;
    const wasRejected = problems.some((each) => each.name === name && each.failedReplay);
    if (damage === null && warnings.length === 0 && !wasRejected) continue;
    await requireSpace(scratch.directory, database.bytes);
    const file = join(scratch.directory, `${randomUUID()}.db`);
    // A repair relies on the replay to complete the keys that it finds in the log.
    const log = job.program === undefined ? [] : tail;
    const repair = await progress.phase(`Repairing a copy of ${name}`, () =>
      repairInto(file, database, job, log),
    );
    // A rejected database may really be from another history, so its repair must match the log.
    const source = { owner, name, isOfHistory: !wasRejected && isOfCluster(database, findings) };
    const plan = repairedPlan(repair, source, job.sources, job.request);
    if (typeof plan === 'string') problems.push({ name, text: plan });
    else candidates.push({ plan, file });
  }
  return candidates;
}

async function repairInto(
  file: string,
  database: FoundDatabase,
  { findings }: LocalSalvage,
  tail: readonly salvage.LogPiece[],
): Promise<salvage.TreeRepair> {
  const output = await open(file, 'wx', 0o600);
  const writeAt = (offset: number, bytes: Uint8Array): void => {
    for (let done = 0; done < bytes.length; )
      done += writeSync(output.fd, bytes, done, bytes.length - done, offset + done);
  };
  return withFileReader(database.file, (readAt) =>
    salvage.repairTree({ readAt, readLog: () => readLog(findings, tail), writeAt }),
  ).finally(() => output.close());
}
