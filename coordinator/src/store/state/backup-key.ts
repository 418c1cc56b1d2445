/**
 * The backup key that `backup init` stores: the public key that snapshots are encrypted to, and the passphrase that
 * seals state backups. The private key exists only in the operator's recovery file.
 */
import { createHash } from 'node:crypto';
import { instantSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { backupKeyFile } from './state-digest.js';
import type { StateDir } from './state-dir.js';

export const noDestination = 'none';

export const backupKeySchema = z.strictObject({
  /** An `age` public key. */
  recipient: z.string().startsWith('age1'),
  passphrase: z.string().min(1),
  createdAt: instantSchema,
  /** The `destinationDigest` of the destination in the recovery file, or `noDestination`. */
  destination: z.string().optional(),
});
export type BackupKey = z.infer<typeof backupKeySchema>;

/** Returns undefined if `backup init` has not run. */
export function readBackupKey(state: StateDir): Promise<BackupKey | undefined> {
  return state.json(backupKeySchema, backupKeyFile);
}

export function saveBackupKey(state: StateDir, key: BackupKey): Promise<void> {
  return state.writeJson(key, backupKeyFile);
}

/** Identifies the location of the backups. Settings that only affect the connection are ignored. */
export function destinationDigest(settings: Record<'endpoint' | 'bucket' | 'prefix', string>): string {
  const { endpoint, bucket, prefix } = settings;
  return createHash('sha256')
    .update(JSON.stringify([endpoint, bucket, prefix]))
    .digest('hex');
}
