/** A recovery's files in `survivors/`: the snapshots that it has yet to download, and the grade that it reports if resumed. */

import { ignoreErrors } from '@etcd-agent/platform';
import { nameSchema, storedSnapshotSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import type { ClusterRecord } from './records.js';
import type { StateDir } from './state-dir.js';

export const survivorSnapshotSchema = z.union([
  z.strictObject({ node: nameSchema, snapshot: storedSnapshotSchema }),
  z.strictObject({ node: nameSchema, problem: z.string() }),
]);
export type SurvivorSnapshot = z.infer<typeof survivorSnapshotSchema>;

const pendingFile = 'pending.json';

/** Lets a resumed recovery fetch the snapshots too. */
export async function recordSurvivorSnapshots(
  state: StateDir,
  operation: string,
  snapshots: readonly SurvivorSnapshot[],
): Promise<void> {
  await state.makeDirectory('survivors');
  await state.makeDirectory('survivors', operation);
  await state.writeJson(snapshots, 'survivors', operation, pendingFile);
}

export function readPendingSurvivors(
  state: StateDir,
  operation: string,
): Promise<SurvivorSnapshot[] | undefined> {
  return state.json(z.array(survivorSnapshotSchema), 'survivors', operation, pendingFile);
}

export type ClusterLineage = Pick<ClusterRecord, 'bootstrapId' | 'previous'>;

/**
 * Returns the pending downloads of every recovery that the cluster descends from. A damaged list must not block a
 * restore, and `status` reports it.
 */
export async function listPendingSurvivors(
  state: StateDir,
  record: ClusterLineage,
): Promise<{ readonly operation: string; readonly survivors: SurvivorSnapshot[] }[]> {
  const lists = [];
  for (const operation of new Set([record, ...record.previous].map(({ bootstrapId }) => bootstrapId))) {
    const survivors = await readPendingSurvivors(state, operation).catch(ignoreErrors(Failure));
    if (survivors !== undefined) lists.push({ operation, survivors });
  }
  return lists;
}

/** Returns the snapshots in `listPendingSurvivors`, which their hosts must keep. */
export async function pendingSurvivorCopies(
  state: StateDir,
  record: ClusterLineage,
): Promise<{ readonly node: string; readonly sha256: string }[]> {
  return (await listPendingSurvivors(state, record))
    .flatMap(({ survivors }) => survivors)
    .flatMap((each) => ('snapshot' in each ? { node: each.node, sha256: each.snapshot.sha256 } : []));
}

export function clearPendingSurvivors(state: StateDir, operation: string): Promise<void> {
  return state.remove('survivors', operation, pendingFile);
}

export const recoveryGradeSchema = z.strictObject({
  source: z.enum(['survivor', 'salvage']),
  grade: z.enum(['exact', 'noDamageFound', 'incomplete']),
  summary: z.string(),
  caveats: z.array(z.string()),
  lost: z.array(
    z.strictObject({
      unit: z.enum(['entries', 'revisions']),
      first: z.string(),
      last: z.string().nullable(),
    }),
  ),
  /** Whether the command exits with code 3. */
  isDegraded: z.boolean(),
});
export type RecoveryGrade = z.infer<typeof recoveryGradeSchema>;

const gradeFile = 'grade.json';

export async function recordRecoveryGrade(
  state: StateDir,
  operation: string,
  grade: RecoveryGrade,
): Promise<void> {
  await state.makeDirectory('survivors');
  await state.makeDirectory('survivors', operation);
  await state.writeJson(grade, 'survivors', operation, gradeFile);
}

export function readRecoveryGrade(state: StateDir, operation: string): Promise<RecoveryGrade | undefined> {
  return state.json(recoveryGradeSchema, 'survivors', operation, gradeFile);
}
