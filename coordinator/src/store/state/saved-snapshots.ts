/**
 * Maintains `snapshots.json`, the index of snapshots saved by this coordinator. The snapshot files themselves can be
 * stored anywhere.
 */
import { FileError, fallBackTo } from '@etcd-agent/platform';
import {
  instantSchema,
  nameSchema,
  sha256Schema,
  snapshotContentSchema,
  uint64Schema,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import { debugLog } from '../../base/debug-log.js';
import { Failure } from '../../base/failure.js';
import { localDisk } from '../../base/local-disk.js';
import type { StateDir } from './state-dir.js';

const fileName = 'snapshots.json';
/** The maximum number of index entries. The oldest entries are dropped first, but their snapshot files are not deleted. */
const notesMax = 500;

export const savedSnapshotSchema = z.strictObject({
  file: z.string(),
  node: nameSchema,
  at: instantSchema,
  revision: uint64Schema,
  keys: z.int().min(0).nullable(),
  bytes: z.int().min(1),
  sha256: sha256Schema,
  /** The result of a successful test restore, or null if the snapshot has not been verified. */
  verified: z.strictObject({ at: instantSchema, on: nameSchema, content: snapshotContentSchema }).nullable(),
});
export type SavedSnapshotEntry = z.infer<typeof savedSnapshotSchema>;

/** The folder for the snapshots that a command saves before a change. Exports and copies of the state omit it. */
export const safetySnapshotFolder = 'safety-snapshots';

/** The folder hides itself from Git, because the state directory may be in a checkout. */
export async function makeSafetySnapshotFolder(state: StateDir): Promise<void> {
  await state.makeDirectory(safetySnapshotFolder);
  await state.write('*\n', safetySnapshotFolder, '.gitignore');
}

/** Returns the entries in the snapshot index, oldest first. */
export async function savedSnapshots(state: StateDir): Promise<readonly SavedSnapshotEntry[]> {
  return (await state.json(z.array(savedSnapshotSchema), fileName)) ?? [];
}

/** Updates the snapshot index, acquiring the state lock unless this process already holds it. */
export async function updateSnapshotIndex(
  state: StateDir,
  purpose: string,
  change: (notes: readonly SavedSnapshotEntry[]) => readonly SavedSnapshotEntry[],
): Promise<void> {
  const write = async () => {
    const notes = change(await savedSnapshots(state));
    await state.writeJson(notes.slice(-notesMax), fileName);
  };
  const isLocked = (await localDisk.lockHolder(state.file('lock')))?.pid === process.pid;
  return isLocked ? write() : state.whileLocked(purpose, write);
}

/**
 * Best-effort version of `updateSnapshotIndex`. Returns undefined on success. Otherwise returns the reason for the
 * failure, such as a full disk or lock contention.
 */
export async function tryUpdateSnapshotIndex(
  ...parts: Parameters<typeof updateSnapshotIndex>
): Promise<string | undefined> {
  try {
    await updateSnapshotIndex(...parts);
    return undefined;
  } catch (error) {
    if (error instanceof FileError) return error.message;
    if (error instanceof Failure) return error.parts.what;
    throw error;
  }
}

/** Lists a damaged file as unverified, so that `snapshot prune` does not delete good snapshots in its favor. */
export async function revokeVerification(state: StateDir, path: string): Promise<void> {
  if (!(await savedSnapshots(state)).some(({ file, verified }) => file === path && verified !== null)) return;
  await tryUpdateSnapshotIndex(state, 'coordinator snapshot verify', (notes) =>
    notes.map((note) => (note.file === path ? { ...note, verified: null } : note)),
  );
}

/** Whether the file still exists with the recorded size. Does not check its contents. */
export async function snapshotFileExists({ file, bytes }: SavedSnapshotEntry): Promise<boolean> {
  // An inaccessible file is no usable backup: pruning must neither count on it nor fail because of it.
  const status = await localDisk.stat(file).catch(fallBackTo(undefined, debugLog, `cannot inspect ${file}`));
  return status?.isFile() === true && status.size === bytes;
}
