/**
 * Methods that tie the working copies on a host to the command that needs them. A working copy is a database that a
 * command has sent to the host or built there.
 */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { sha256Schema } from '../schemas/scalars.js';

const bytes = z.number().min(0);

export const keptCopySchema = z.strictObject({
  sha256: sha256Schema,
  /** An `operation` copy is kept until the operation finishes, and a `survivor` one until `snapshot.forget`. */
  reason: z.enum(['operation', 'survivor']),
});
export type KeptCopy = z.infer<typeof keptCopySchema>;

export const workMethods = defineMethods({
  /** Names the command that owns the copies which later calls on this connection create or use. */
  'work.begin': {
    roles: ['coordinator'],
    params: z.strictObject({ command: z.uuid() }),
    result: z.strictObject({}),
  },
  /** Deletes the command's copies, except those that are kept or that another command is using. */
  'work.end': {
    roles: ['coordinator'],
    params: z.strictObject({ command: z.uuid() }),
    result: z.strictObject({}),
  },
  /** Replaces the list of the copies that outlast their command. Call it before the operation is recorded. */
  'work.keep': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid(), copies: z.array(keptCopySchema).max(16) }),
    result: z.strictObject({}),
  },
  'work.space': {
    roles: ['coordinator'],
    params: z.strictObject({}),
    result: z.object({
      /** The most space for working files on any disk other than etcd's. */
      otherDiskBytes: bytes,
      /** The space that `snapshot.ofWal` needs, or 0 without data. */
      memberCopyBytes: bytes,
      /** The size of the member's database file, or 0 without data. `disk.report` omits it while etcd is running. */
      databaseBytes: bytes,
      /** The leftovers on etcd's disk, which a command can have deleted, and the running task's scratch files. */
      evictableBytes: bytes,
    }),
  },
  /** Predicts the disk once the working copies are gone, and `addedBytes` of new data are next to the current data. */
  'work.forecast': {
    roles: ['coordinator'],
    params: z.strictObject({ addedBytes: bytes, dbSizeBytes: bytes }),
    result: z.object({
      /** The free space on etcd's disk. */
      remainingBytes: bytes,
      /** The space that scheduled snapshots will lack, or 0. */
      snapshotMissingBytes: bytes,
      /** The snapshots, logs and quarantines that the disk budget will then delete. */
      displaced: z.array(z.object({ kind: z.string(), path: z.string() })),
    }),
  },
});

const usesCopies =
  /^(snapshot\.(?!(list|available|defects|progress|zeroed|testDirectory|forget)$)|history\.(replay|deletedObjects)|salvage\.(run|exportLog)|operation\.|work\.(keep|space|forecast))/;

/** Whether a call can create or use a working copy, so that it must follow `work.begin`. */
export function usesWorkingCopies(method: string): boolean {
  return usesCopies.test(method);
}
