/**
 * RPC methods that combine the surviving data of several hosts. The fields are described
 * in the etcd package's `salvage/sources.ts`, and contain no key or value.
 */

import * as z from 'zod';
import { nameSchema } from '../enrolment/identity.js';
import { defineMethods } from '../rpc/method-table.js';
import { sha256Schema } from '../schemas/scalars.js';
import { storedSnapshotSchema } from '../schemas/spec/snapshots.js';
import { historySchema, keySelectionSchema, replayedSchema, replayTargetSchema } from './history-methods.js';

const listOf = <Item extends z.ZodType>(item: Item) => z.array(item).readonly();
const count = z.int().min(0);
const strings = listOf(z.string());
const source = { owner: nameSchema, name: z.string() };
const position = { index: count, term: count };
const range = { after: count, last: count };
const logKind = z.enum(['wal', 'archive']);
// A damaged record can hold any number.
const fingerprint = { revision: z.number(), sub: z.number(), digest: z.string() };
const baseState = {
  ...position,
  kind: z.enum(['snapshot', 'empty', 'database', 'previousTransaction', 'repaired']),
  revision: count,
};

const runSchema = z.strictObject({
  ...range,
  committed: count,
  terms: listOf(z.strictObject(position)),
  checksums: listOf(z.strictObject({ index: count, crc: z.int() })),
});

const logSchema = z.strictObject({
  ...source,
  kind: logKind,
  clusterIds: strings,
  runs: listOf(runSchema),
  damage: listOf(z.strictObject({ file: z.string(), offset: count, bytes: z.int() })),
  knownIndex: count,
  hasDamagedEnd: z.boolean(),
  startsEmpty: z.boolean(),
  droppedAt: count.optional(),
});

const databaseSchema = z.strictObject({
  ...source,
  damage: z.string().nullable(),
  warnings: strings,
  base: z.strictObject(baseState).nullable(),
  newest: z.strictObject(fingerprint).nullable(),
  clusterVersion: z.string().nullable(),
});

const baseSchema = z.strictObject({ ...source, ...baseState, isOfHistory: z.boolean(), warnings: strings });
const pieceSchema = z.strictObject({ ...source, ...range, kind: logKind, term: count });

const sourcesSchema = z.strictObject({
  logs: listOf(logSchema),
  databases: listOf(databaseSchema),
  bases: listOf(baseSchema),
  knownIndex: count,
});

const planSchema = z.strictObject({
  base: baseSchema,
  pieces: listOf(pieceSchema),
  lastIndex: count,
  uncommitted: count,
  lost: listOf(
    z.strictObject({ unit: z.enum(['entries', 'revisions']), first: count, last: count.nullable() }),
  ),
  witnesses: listOf(z.strictObject({ ...source, ...fingerprint })),
});

export const salvageMethods = defineMethods({
  /** Reads everything that this host has of one history. */
  'salvage.survey': {
    roles: ['coordinator'],
    params: z.strictObject({ history: historySchema, withDatabases: z.boolean() }),
    result: z.strictObject({
      current: sourcesSchema,
      /** The data directories that were moved aside. */
      quarantined: listOf(sourcesSchema),
      dataDir: z.string(),
      canReplay: z.boolean(),
      /** Whether any member of this history serves linearizable reads. */
      hasQuorum: z.boolean(),
      /** Describes the files that are unreadable or were ignored. */
      problems: strings,
    }),
  },
  /** Stores a piece of the log among the received snapshots, so that it is transferred and deleted like one. */
  'salvage.exportLog': {
    roles: ['coordinator'],
    params: z.strictObject({ history: historySchema, piece: pieceSchema }),
    result: storedSnapshotSchema,
  },
  /** Carries out a plan whose base is on this host. `requestId` works as in `history.replayAndKeep`. */
  'salvage.run': {
    roles: ['coordinator'],
    params: z.strictObject({
      history: historySchema,
      plan: planSchema,
      /** For each piece, the export that this host has received, or null if the piece is its own. */
      exports: listOf(sha256Schema.nullable()),
      target: replayTargetSchema,
      keys: keySelectionSchema.optional(),
      requestId: z.uuid(),
    }),
    result: replayedSchema,
  },
});
