/** Records the export and the recovery file that this copy of the state directory wrote. The receipt is not exported. */

import { ignoreErrors } from '@etcd-agent/platform';
import { sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import type { StateDir } from './state-dir.js';

const fileName = 'local-receipt.json';

const receiptSchema = z.object({
  /** The `stateDigest` of the last export or import. */
  exported: sha256Schema.optional(),
  /** The absolute path to which the recovery file was written. */
  recoveryFile: z.string().optional(),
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
