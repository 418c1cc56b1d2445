/** Records what this copy of the state directory has done with exports and keys. The receipt is not exported. */

import { ignoreErrors } from '@etcd-agent/platform';
import { type StateVersion, sha256Schema, stateVersionSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import type { StateDir } from './state-dir.js';

const fileName = 'local-receipt.json';

const receiptSchema = z.object({
  /** The `stateDigest` of the last export or import. */
  exported: sha256Schema.optional(),
  /** The absolute path to which the recovery file was written. */
  recoveryFile: z.string().optional(),
  /** The public key that the last rotation in this directory created. */
  rotatedTo: z.string().optional(),
  /** The versions inside backups that the current key may not open, by export time. One that needs no comparison has none. */
  backups: z.array(z.object({ at: z.string(), version: stateVersionSchema.optional() })).optional(),
});
export type LocalReceipt = z.infer<typeof receiptSchema>;

/** A damaged receipt counts as missing. */
export async function readLocalReceipt(state: StateDir): Promise<LocalReceipt> {
  return (await state.json(receiptSchema, fileName).catch(ignoreErrors(Failure))) ?? {};
}

/** The caller must hold the state lock. */
export async function updateLocalReceipt(state: StateDir, change: LocalReceipt): Promise<void> {
  await state.writeJson({ ...(await readLocalReceipt(state)), ...change }, fileName);
}

/** Only the bucket's newest backup matters, so a few entries are enough. */
export async function labelBackup(
  state: StateDir,
  at: string,
  version: StateVersion | undefined,
): Promise<void> {
  const { backups = [] } = await readLocalReceipt(state);
  await updateLocalReceipt(state, { backups: [...backups, { at, version }].slice(-10) });
}
