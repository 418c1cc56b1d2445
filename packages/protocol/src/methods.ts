/**
 * The agent's RPC methods, with their parameters, results and allowed roles. There is no method for running arbitrary
 * commands, and none may be added.
 */

import * as z from 'zod';
import { nameSchema } from './enrolment/identity.js';
import { adoptionMethods } from './methods/adoption-methods.js';
import { certificateMethods } from './methods/certificate-methods.js';
import { diskMethods } from './methods/disk-methods.js';
import { drainMethods } from './methods/drain-methods.js';
import { etcdMethods } from './methods/etcd-methods.js';
import { healingMethods } from './methods/healing-methods.js';
import { historyMethods } from './methods/history-methods.js';
import { installMethods } from './methods/install-methods.js';
import { loadMethods } from './methods/load-methods.js';
import { monitoringMethods } from './methods/monitoring-methods.js';
import { nodeMethods } from './methods/node-methods.js';
import { operationMethods } from './methods/operation-methods.js';
import { preflightMethods } from './methods/preflight-methods.js';
import { restoreSourceMethods } from './methods/restore-source-methods.js';
import { salvageMethods } from './methods/salvage-methods.js';
import { snapshotMethods } from './methods/snapshot-methods.js';
import { stateCopyMethods } from './methods/state-copy-methods.js';
import { workMethods } from './methods/work-methods.js';
import { defineMethods, pemSchema } from './rpc/method-table.js';
import { hexIdSchema, sha256Schema } from './schemas/scalars.js';

export const agentMethods = {
  ...adoptionMethods,
  ...certificateMethods,
  ...etcdMethods,
  ...healingMethods,
  ...historyMethods,
  ...installMethods,
  ...loadMethods,
  ...monitoringMethods,
  ...nodeMethods,
  ...operationMethods,
  ...preflightMethods,
  ...restoreSourceMethods,
  ...salvageMethods,
  ...snapshotMethods,
  ...stateCopyMethods,
  ...diskMethods,
  ...drainMethods,
  ...workMethods,
};

/** The only methods available before an agent is enrolled. Each can be called once per connection. */
export const enrolmentMethods = defineMethods({
  /**
   * Exchanges proofs so that each side can verify that the other knows the join token's secret. The agent's response
   * also contains its CSR.
   */
  'enrolment.prove': {
    roles: ['coordinator'],
    params: z.strictObject({
      cluster: nameSchema,
      node: nameSchema,
      tokenId: z.uuid(),
      agentCa: pemSchema,
      proof: sha256Schema,
    }),
    result: z.strictObject({ request: pemSchema, proof: sha256Schema }),
    isResultStrict: true,
  },
  'enrolment.install': {
    roles: ['coordinator'],
    params: z.strictObject({ certificate: pemSchema }),
    result: z.strictObject({ certificateSha256: sha256Schema }),
    isResultStrict: true,
  },
});

const membershipReportSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.enum(['listed', 'unknown']) }),
  z.strictObject({
    kind: z.literal('unlisted'),
    generation: z.int().min(1),
    /** The cluster's current ID, and its IDs before each restore. */
    clusterIds: z.array(hexIdSchema),
  }),
]);
export type MembershipReport = z.infer<typeof membershipReportSchema>;

/** The only method available to an agent that has left the topology. */
export const membershipMethods = defineMethods({
  /** Reports whether the spec lists the caller with its current key. The result is `unknown` if there is no spec. */
  'membership.get': { roles: ['peer'], params: z.strictObject({}), result: membershipReportSchema },
});

export type AgentMethods = typeof agentMethods;
export type EnrolmentMethods = typeof enrolmentMethods;
