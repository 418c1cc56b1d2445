/** Where the snapshots are that this coordinator has saved: `snapshots.json` in the state. The files lie where they were saved. */
import { stat } from 'node:fs/promises';
import { FileError, lockHolder } from '@etcd-agent/platform';
import {
  instantSchema,
  nameSchema,
  sha256Schema,
  snapshotContentSchema,
  uint64Schema,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import type { StateDir } from './state-dir.js';

const fileName = 'snapshots.json';
/** The oldest notes go; their files stay. */
const notesMax = 500;

const savedSnapshotSchema = z.strictObject({
  file: z.string(),
  node: nameSchema,
  at: instantSchema,
  revision: uint64Schema,
  keys: z.int().min(0).nullable(),
  bytes: z.int().min(1),
  sha256: sha256Schema,
  /** Null where no trial restore of it has succeeded. */
  verified: z.strictObject({ at: instantSchema, on: nameSchema, content: snapshotContentSchema }).nullable(),
});
export type SavedSnapshotNote = z.infer<typeof savedSnapshotSchema>;

/** The oldest first. */
export async function savedSnapshots(state: StateDir): Promise<readonly SavedSnapshotNote[]> {
  return (await state.json(z.array(savedSnapshotSchema), fileName)) ?? [];
}

/** Updates the list under the state lock, which the running command may already hold. */
export async function changeSaved(
  state: StateDir,
  purpose: string,
  change: (notes: readonly SavedSnapshotNote[]) => readonly SavedSnapshotNote[],
): Promise<void> {
  const write = async () => {
    const notes = change(await savedSnapshots(state));
    await state.writeJson(notes.slice(-notesMax), fileName);
  };
  const isLocked = (await lockHolder(state.file('lock')))?.pid === process.pid;
  return isLocked ? write() : state.whileLocked(purpose, write);
}

/**
 * The same where the files are what counts: returns why the notes could not be changed, because of a full disk or another command, say;
 * undefined: they were.
 */
export async function noteSaved(...parts: Parameters<typeof changeSaved>): Promise<string | undefined> {
  try {
    await changeSaved(...parts);
    return undefined;
  } catch (error) {
    if (error instanceof FileError) return error.message;
    if (error instanceof Failure) return error.parts.what;
    throw error;
  }
}

/** Whether a file of that size is there still; nothing of it is read. */
export async function isThere({ file, bytes }: SavedSnapshotNote): Promise<boolean> {
  const status = await stat(file).catch(() => undefined);
  return status?.isFile() === true && status.size === bytes;
}
