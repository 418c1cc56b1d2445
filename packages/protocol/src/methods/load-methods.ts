/** RPC methods for `coordinator data top`. The results name keys and users, so they must not be logged or stored. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { uint64Schema } from '../schemas/scalars.js';

export const loadReportLimits = {
  /** The number of rows per table. */
  rowsMax: 50,
  sampleMsMax: 5 * 60_000,
  /** The time that an agent may spend reading its WAL or log, in addition to the sample. */
  readMsMax: 120_000,
  /** Longer keys are truncated. Together with `rowsMax`, these limits keep a result below 1 MiB. */
  keyBytesMax: 1024,
  userBytesMax: 256,
} as const;

/** Bytes as escaped by `formatKey`, which at most quadruples the length. */
const escaped = z
  .string()
  .max(4 * loadReportLimits.keyBytesMax)
  .regex(/^\P{Cc}*$/u);
const count = z.int().min(0);
const limit = z.int().min(1).max(loadReportLimits.rowsMax);

/** `writes` and `bytes` cover the recent WAL, which includes the sample. */
const amounts = { writes: count, bytes: count, sampledWrites: count, sampledBytes: count };

const rankingSchema = z.object({
  rows: z
    .array(
      z.object({
        name: escaped,
        truncated: z.boolean(),
        ...amounts,
        /** One of the writers. If a user wrote more than half of the bytes, it is that user. Empty for no user. */
        user: escaped,
        otherUsers: z.boolean(),
        /** True if the counts may be too low, because there were too many names to track. */
        approximate: z.boolean(),
      }),
    )
    .max(loadReportLimits.rowsMax),
  /** True if there were too many names to track, so names with a negligible share were dropped. */
  overflowed: z.boolean(),
});
export type WriteRanking = z.infer<typeof rankingSchema>;

export const writeLoadSchema = z.object({
  sampleMs: z.int().min(1),
  /** The time that the recent WAL covers. Null if it begins with the member's oldest segment, or if `partial`. */
  recentMs: count.nullable(),
  /** True if the time ran out before the end of the WAL, so the newest writes and some or all of the sample are missing. */
  partial: z.boolean(),
  firstIndex: uint64Schema,
  lastIndex: uint64Schema,
  total: z.object(amounts),
  operations: z.object({
    puts: count,
    deletes: count,
    rangeDeletes: count,
    leaseGrants: count,
    leaseRevocations: count,
  }),
  keys: rankingSchema,
  prefixes: rankingSchema,
  users: rankingSchema,
});
export type WriteLoad = z.infer<typeof writeLoadSchema>;

export const readLoadSchema = z.object({
  rows: z
    .array(
      z.object({
        /** The client's address without the port. Null if etcd did not log it. */
        client: escaped.nullable(),
        /** Up to ten of the client's ports. */
        ports: z.array(count).max(10),
        key: escaped,
        /** Empty for a single key. */
        rangeEnd: escaped,
        isPrefix: z.boolean(),
        truncated: z.boolean(),
        reads: count,
        /** The total size of the responses. */
        bytes: count,
        totalMs: count,
        slowestMs: count,
      }),
    )
    .max(loadReportLimits.rowsMax),
  /** True if the log is so large that only its end was read. */
  partial: z.boolean(),
  logLevel: escaped,
});
export type ReadLoad = z.infer<typeof readLoadSchema>;

export const loadMethods = defineMethods({
  /** Counts the writes in the member's recent WAL, and then follows the WAL for `sampleMs`. */
  'load.writes': {
    roles: ['coordinator'],
    params: z.strictObject({ sampleMs: z.int().min(1).max(loadReportLimits.sampleMsMax), limit }),
    result: writeLoadSchema,
  },
  /** Summarizes the slow and large reads that the member logged in the last `periodMs`. */
  'load.reads': {
    roles: ['coordinator'],
    params: z.strictObject({ periodMs: z.int().min(1), limit }),
    result: readLoadSchema,
  },
});
