/** Methods that report on a node's disks. */

import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { pathSchema } from '../schemas/scalars.js';

const bytes = z.number().min(0);

/** `disconnected` is a copy whose command may yet reconnect. See `keptCopySchema` for `operation` and `survivor`. */
const workingCopyUseSchema = z.enum(['command', 'operation', 'survivor', 'disconnected', 'leftover']);
export type WorkingCopyUse = z.infer<typeof workingCopyUseSchema>;

const diskBudgetSchema = z.object({
  /** Null unless fewer snapshots fit than the topology keeps. `fits` is 0 if no new one can be taken. */
  shortRetention: z
    .object({
      directory: z.string(),
      fits: z.int().min(0),
      keep: z.int(),
      missingBytes: bytes,
      /** The space that the next snapshot lacks, and the margin that it must leave. Set if `fits` is 0. */
      next: z.object({ missingBytes: bytes, minFreeBytes: bytes }).optional(),
    })
    .nullable(),
  /** The quarantines that the agent never deletes. `operator` covers every one that no finished repair created. */
  kept: z.array(z.object({ path: z.string(), bytes, reason: z.enum(['latestRepair', 'operator']) })),
  /** The databases that commands have sent or built. Omitted until the agent has a spec. */
  workingCopies: z.array(z.object({ path: z.string(), bytes, use: workingCopyUseSchema })).optional(),
  /** The size of the member's files, if it is known. */
  usage: z.object({ databaseBytes: bytes, walBytes: bytes, hasWalDisk: z.boolean() }).optional(),
});
export type DiskBudgetView = z.infer<typeof diskBudgetSchema>;

const dataDamageSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('none') }),
  /** The database check found damage. `override` is the shell command that starts etcd anyway. */
  z.strictObject({ kind: z.literal('database'), reason: z.string(), override: z.string() }),
  /** The check found none, but etcd keeps rejecting the data, or would erase part of its WAL. */
  z.strictObject({ kind: z.literal('startsFail'), reason: z.string() }),
]);
export type DataDamage = z.infer<typeof dataDamageSchema>;

export const diskMethods = defineMethods({
  /** Checks the database if etcd is stopped, which can take a minute. */
  'disk.damage': { roles: ['coordinator'], params: z.strictObject({}), result: dataDamageSchema },
  'disk.budget': { roles: ['coordinator'], params: z.strictObject({}), result: diskBudgetSchema },
  /** `availableBytes` is the free space plus the size of the database and the snapshots. */
  'disk.capacity': {
    roles: ['coordinator'],
    params: z.strictObject({ dataDir: pathSchema, snapshotDir: pathSchema.optional() }),
    result: z.strictObject({
      fileSystems: z.array(
        z.strictObject({
          path: z.string(),
          hasData: z.boolean(),
          hasSnapshots: z.boolean(),
          availableBytes: bytes,
        }),
      ),
    }),
  },
});
