/** RPC methods that review a snapshot on its host and copy it to other hosts. */

import * as z from 'zod';
import { nameSchema } from '../enrolment/identity.js';
import { defineMethods } from '../rpc/method-table.js';
import { hexIdSchema, portSchema, sha256Schema, uint64Schema } from '../schemas/scalars.js';
import { storedSnapshotSchema } from '../schemas/spec/snapshots.js';
import { keySelectionSchema } from './history-methods.js';
import { snapshotMethods } from './snapshot-methods.js';

const snapshotId = z.strictObject({ sha256: sha256Schema });
const peerIdentity = z.strictObject({ name: nameSchema, certificateSha256: sha256Schema });
const strings = z.array(z.string());
const pairs = z.array(z.tuple([z.string(), z.string()]));

export const restoreSourceMethods = defineMethods({
  /** Verifies a stored snapshot's hash, and reads its metadata. */
  'snapshot.describe': {
    roles: ['coordinator'],
    params: snapshotId,
    result: z.strictObject({
      // Unlike a strict object, this omits the fields that a restore does not need.
      backend: z.object({
        revision: uint64Schema,
        members: z.array(z.object({ name: z.string(), peerURLs: strings.readonly() })).readonly(),
        clusterVersion: z.string().optional(),
        /** See `readLineage` in the etcd package. */
        lineage: z
          .object({ memberIds: z.array(hexIdSchema).readonly(), authRevision: uint64Schema })
          .optional(),
      }),
      auth: z.strictObject({
        enabled: z.boolean(),
        users: z.array(z.strictObject({ name: z.string(), roles: strings.readonly() })).readonly(),
      }),
    }),
  },
  /** See `scanSnapshot` in the etcd package. The result has keys and values, so it must not be logged. */
  'snapshot.scan': {
    roles: ['coordinator'],
    params: snapshotId.extend({ query: z.strictObject({ keys: strings, patroniPrefixes: strings }) }),
    result: z.strictObject({
      digests: pairs,
      isComplete: z.boolean(),
      patroniPrefixes: strings,
      patroniValues: pairs,
      stolonKeys: strings,
      isKubernetes: z.boolean(),
    }),
  },
  /** Stores a copy with one more revision. Keys and values are latin1 strings, and a null value deletes the key. */
  'snapshot.edit': {
    roles: ['coordinator'],
    params: snapshotId.extend({
      edits: z.array(z.strictObject({ key: z.string().min(1), value: z.string().nullable() })).min(1),
    }),
    result: storedSnapshotSchema,
  },
  /** Stores the selected keys as a partial snapshot, which cannot be restored as a cluster. */
  'snapshot.selectKeys': {
    roles: ['coordinator'],
    params: snapshotId.extend({ keys: keySelectionSchema }),
    result: storedSnapshotSchema,
  },
  /** Runs a test restore, unless the snapshot has passed one with the installed etcd version. Does not verify the hash. */
  'snapshot.test': { roles: ['coordinator'], params: snapshotId, result: storedSnapshotSchema },
  /** Lets a peer call `peer.snapshot` for one snapshot, until it stops reading for `idleMs`. 0 revokes the grant. */
  'snapshot.grant': {
    roles: ['coordinator'],
    params: snapshotId.extend({
      peer: peerIdentity,
      idleMs: z
        .int()
        .min(0)
        .max(10 * 60_000),
    }),
    result: z.strictObject({}),
  },
  /** Like `snapshot.readBinary`. Fails with `unauthorised` without a grant, whether the snapshot exists or not. */
  'peer.snapshot': { ...snapshotMethods['snapshot.readBinary'], roles: ['coordinator', 'peer'] },
  /**
   * Copies a snapshot from a peer, and resumes a partial copy. The request names the peer, because the spec is outdated
   * during an address change. `interrupted` means that the peer did not deliver; a local failure is a Fault.
   */
  'snapshot.pull': {
    roles: ['coordinator'],
    params: snapshotMethods['snapshot.beginBinary'].params.extend({
      from: peerIdentity.extend({ address: z.string().min(1).max(255), port: portSchema }),
    }),
    result: z.discriminatedUnion('kind', [
      z.strictObject({ kind: z.literal('stored') }),
      z.strictObject({ kind: z.literal('interrupted'), received: z.int().min(0), why: z.string() }),
    ]),
  },
});
