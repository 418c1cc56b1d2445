/** RPC methods for metrics and the webhook. */
import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { revocationsSchema } from '../schemas/certificates.js';
import { leaderTransferClaimSchema, memberLatencySchema } from '../schemas/member/latency.js';
import { instantSchema } from '../schemas/scalars.js';
import {
  peerDeliveriesSchema,
  webhookConfigSchema,
  webhookDeliveryResultSchema,
  webhookStatusSchema,
} from '../schemas/spec/webhook.js';

export const monitoringMethods = defineMethods({
  /** Stores the webhook's URL and credentials. Ignored unless the spec has `webhook`. No method returns them. */
  'webhook.configure': {
    roles: ['coordinator'],
    params: z.strictObject({ config: webhookConfigSchema }),
    result: z.strictObject({}),
  },
  'webhook.status': { roles: ['coordinator'], params: z.strictObject({}), result: webhookStatusSchema },
  /** Posts a test message to the stored URL, without retrying. */
  'webhook.test': { roles: ['coordinator'], params: z.strictObject({}), result: webhookDeliveryResultSchema },
  /** Returns the agent's recent webhook deliveries. */
  'peer.deliveries': { roles: ['peer'], params: z.strictObject({}), result: peerDeliveriesSchema },
  /** Returns the agent's time and the serial numbers in its client revocation list. Used by peers that serve metrics. */
  'peer.monitoring': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({}),
    result: z.strictObject({ now: instantSchema, revoked: revocationsSchema.shape.etcd }),
  },
  /** Returns the local member's latency, and whether it is slow. Served from memory. */
  'peer.latency': { roles: ['coordinator', 'peer'], params: z.strictObject({}), result: memberLatencySchema },
  /**
   * Claims the automatic leadership transfer in this raft term. Returns the claim that is in effect, which names
   * another term if the agent refuses.
   */
  'peer.claimTransfer': {
    roles: ['peer'],
    params: z.strictObject({ term: leaderTransferClaimSchema.shape.term }),
    result: leaderTransferClaimSchema,
  },
  /**
   * Announces that an operator's command is changing the cluster, so that alerts can stay silent for `forMs`. Calling
   * again with the same `id` renews the announcement, or ends it if `forMs` is 0. Healing is not affected.
   */
  'change.announce': {
    roles: ['coordinator'],
    params: z.strictObject({ id: z.uuid(), forMs: z.int().min(0).max(60_000) }),
    result: z.strictObject({}),
  },
});
