/**
 * Records the state backups that this copy of the state directory uploaded. A backup is pending whenever the digest of
 * the state differs from the recorded one, so no command has to announce its changes. The receipt is not exported.
 */
import { createHash } from 'node:crypto';
import { instantSchema, sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import { auditFile } from './audit-files.js';
import type { StateDir } from './state-dir.js';
import type { StateFiles } from './state-encryption.js';
import { stateFilePaths } from './state-files.js';
import { stateVersionsFile } from './state-versions.js';

const fileName = 'backup-receipt.json';

const receiptSchema = z.strictObject({
  /** The digest of the state that was last uploaded or imported. */
  sha256: sha256Schema.optional(),
  /** The times of the uploads that have not been pruned, oldest first. */
  uploads: z.array(instantSchema),
  /** Why the last attempt failed. */
  error: z.string().optional(),
});
export type BackupReceipt = z.infer<typeof receiptSchema>;

/** A damaged receipt counts as missing, which only causes another upload. */
export async function readBackupReceipt(state: StateDir): Promise<BackupReceipt> {
  const receipt = await state.json(receiptSchema, fileName).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
  });
  return receipt ?? { uploads: [] };
}

export function saveBackupReceipt(state: StateDir, receipt: BackupReceipt): Promise<void> {
  return state.writeJson(receipt, fileName);
}

/**
 * Ignores the audit log and the snapshot index. Otherwise, a refused command in a stale copy of the state directory
 * would make that copy the newest backup. The list of versions contains the digest, so only its presence counts.
 */
export function stateDigest({ 'audit.jsonl': _, 'snapshots.json': __, ...files }: StateFiles): string {
  const entries = Object.entries(files)
    .map(([path, text]) => [path, path === stateVersionsFile ? '' : text] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return createHash('sha256').update(JSON.stringify(entries)).digest('hex');
}

/** Skips the audit log, which is large and does not affect the digest. */
export async function readStateDigest(state: StateDir): Promise<string> {
  const files: Record<string, string> = {};
  for (const path of await stateFilePaths(state)) {
    const text = path === auditFile ? undefined : await state.text(path);
    if (text !== undefined) files[path] = text;
  }
  return stateDigest(files);
}
