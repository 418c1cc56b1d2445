/**
 * Records the state backups that this copy of the state directory uploaded. A backup is pending whenever the digest of
 * the state differs from the recorded one, so no command has to announce its changes. The receipt is not exported.
 */
import { instantSchema, sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import type { StateDir } from './state-dir.js';

const fileName = 'backup-receipt.json';

const receiptSchema = z.strictObject({
  /** The digest of the state that was last uploaded, imported or merged from the bucket. */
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
