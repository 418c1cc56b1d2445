/** RPC methods for restores and recoveries. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { etcdBinarySelectorSchema } from '../schemas/host/etcd-install.js';
import { operationViewSchema } from '../schemas/spec/operation.js';

export const operationMethods = defineMethods({
  /**
   * Reports the state of this node's data directory and of any data quarantined by the given restore or undo operation.
   * Because this method is read-only, it accepts any operation ID, not just the one in the node's spec.
   */
  'operation.look': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: operationViewSchema,
  },
  /**
   * Stops etcd and quarantines its data. The data must belong to a cluster listed under `cluster.previous` in the spec.
   * This method and the `operation.*` methods below are idempotent, and accept only the operation named in this node's
   * spec.
   */
  'operation.quarantine': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ movedTo: z.string().nullable() }),
  },
  /**
   * Builds the restored data while the previous etcd still serves, so that `operation.place` only has to move it.
   * Optional; call it before `operation.quarantine`. `staged` is false if the node has no data to quarantine.
   */
  'operation.stage': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ staged: z.boolean() }),
  },
  /** Restores the snapshot named in the spec into a new data directory, which replaces the quarantined one. */
  'operation.place': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ placed: z.boolean() }),
  },
  /** Undoes an earlier operation by quarantining the current data and moving the previously quarantined data back. */
  'operation.putBack': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ putBack: z.boolean() }),
  },
  /** Selects the etcd binary to use for the rest of the operation and for all later starts. */
  'operation.useEtcd': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid(), program: etcdBinarySelectorSchema }),
    result: z.strictObject({ version: z.string() }),
  },
  /** Starts etcd on the restored data. Fails if the data directory was not restored by the given operation. */
  'operation.start': {
    roles: ['coordinator'],
    params: z.strictObject({ operation: z.uuid() }),
    result: z.strictObject({ started: z.boolean() }),
  },
});
