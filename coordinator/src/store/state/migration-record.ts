/** Stores a migration until its keys have been compared, so that a rerun resumes it instead of starting over. */
import * as z from 'zod';
import type { ClusterRecord } from './records.js';
import type { StateDir } from './state-dir.js';

const file = 'migration.json';

export const migrationRecordSchema = z.strictObject({
  /** The ID of the restore that performs the migration. */
  operation: z.string(),
  sourceClusterId: z.string(),
  /** The revision of the snapshot. */
  revision: z.string().regex(/^\d+$/),
  bumpRevision: z.int().min(0),
  auth: z.object({
    enabled: z.boolean(),
    users: z.array(z.object({ name: z.string(), roles: z.array(z.string()).readonly() })).readonly(),
  }),
});

export type MigrationRecord = z.infer<typeof migrationRecordSchema>;

/** Returns the unfinished migration. Ignores one whose restore never began, was undone or was followed by another. */
export async function unfinishedMigration(
  state: StateDir,
  { bootstrapId }: ClusterRecord,
): Promise<MigrationRecord | undefined> {
  const migration = await state.json(migrationRecordSchema, file);
  return migration?.operation === bootstrapId ? migration : undefined;
}

export function saveMigration(state: StateDir, migration: MigrationRecord): Promise<void> {
  return state.writeJson(migration, file);
}

export function clearMigration(state: StateDir): Promise<void> {
  return state.remove(file);
}
