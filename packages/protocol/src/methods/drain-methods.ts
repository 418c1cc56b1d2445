/** The methods of `etcd-agent drain`. docs/dev/drain.md explains how they keep two hosts from going down together. */
import * as z from 'zod';
import { nameSchema } from '../enrolment/identity.js';
import { defineMethods } from '../rpc/method-table.js';
import { drainMsLimits } from '../text/durations.js';

/** A duration instead of a time, so that no agent depends on another host's clock. */
const drainMsSchema = z.int().min(1).max(drainMsLimits.max);

const drainSchema = z.strictObject({ node: nameSchema, remainingMs: drainMsSchema });
export type Drain = z.infer<typeof drainSchema>;

const drainResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('drained'),
    until: z.iso.datetime(),
    newLeader: z.string().nullable(),
    /** The primaries of the running Patroni clusters, as far as a short search finds them. */
    primaries: z.array(z.strictObject({ prefix: z.string(), hosts: z.array(z.string()) })).optional(),
  }),
  z.strictObject({ kind: z.literal('noMember') }),
  z.strictObject({
    kind: z.literal('blocked'),
    reason: z.string(),
    next: z.string(),
    /** Waiting cannot help. */
    isFinal: z.boolean(),
  }),
]);
export type DrainResult = z.infer<typeof drainResultSchema>;

export const drainMethods = defineMethods({
  /** Returns the drain that this agent knows of, which may be another node's. Served from memory. */
  'peer.drain': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({
      drain: drainSchema.nullable(),
      /** Whether a rolling change must wait for it. False if a member is down or an alarm is active. */
      blocksChanges: z.boolean(),
    }),
  },
  /** Records that the caller's node is drained, unless another node is, or this agent may stop its own member. */
  'peer.claimDrain': {
    roles: ['peer'],
    params: z.strictObject({ forMs: drainMsSchema }),
    result: z.strictObject({ refusal: z.string().nullable() }),
  },
  /** Ends the drain of the caller's node. The agent of that node also tells the others. */
  'peer.endDrain': {
    roles: ['peer'],
    params: z.strictObject({}),
    result: z.strictObject({ wasDrained: z.boolean() }),
  },
  /** Makes one attempt to drain this node. The caller must have this node's own certificate. */
  'peer.requestDrain': {
    roles: ['peer'],
    params: z.strictObject({ forMs: drainMsSchema, allowsDowntime: z.boolean() }),
    result: drainResultSchema,
  },
});
