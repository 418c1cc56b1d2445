/** Input and output types of the `apply` planner. */
import type { Warning } from '../../../../base/advice/warning.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { AddressMove } from '../../../../store/topology/changes/address-moves.js';
import type { TopologyDifference } from '../../../../store/topology/changes/differences.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import type { Topology } from '../../../../store/topology/read.js';
import type { RestartFacts } from '../../../rolling/plan/check-restarts.js';
import type { Canary } from '../../../rolling/restart-members.js';
import type { PkiHardeningPlan } from './plan-hardening.js';
import type { PlaintextClient } from './plan-plaintext.js';

export interface ApplyRequest {
  readonly file: string;
  /** Nodes to remove from the cluster. They must not appear in the new topology file. */
  readonly remove: readonly string[];
  readonly noRestart: boolean;
  /** Whether to continue although an application may lose etcd. */
  readonly disconnectClients?: boolean;
  readonly canary: Canary | undefined;
  /**
   * If true, also perform any restarts left pending by an earlier change. False for an unattended run without `--yes`,
   * because no operator is present to confirm the restarts.
   */
  readonly restartsPending: boolean;
  /** True for `quota set`, which also restarts the members that are running with another quota. */
  readonly setsQuota?: boolean;
}

export interface ApplyFacts {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  readonly record: ClusterRecord | undefined;
  readonly target: Topology;
  /** State of the running cluster, read from the agents at their new addresses. Undefined until bootstrap completes. */
  readonly live: LiveClusterFacts | undefined;
  /** `outdated` lists the agents whose S3 credentials or recipients differ from the coordinator's files. */
  readonly uploads?: { readonly outdated: readonly string[] } | undefined;
  /** The same for the webhook configuration. */
  readonly webhook?: { readonly outdated: readonly string[] } | undefined;
}

/** What the topology's `authentication` key requires, if etcd has the other setting. */
export type AuthenticationPreview =
  | {
      readonly kind: 'planned';
      readonly enabled: boolean;
      readonly steps: readonly string[];
      readonly warnings: readonly Warning[];
    }
  | { readonly kind: 'skipped'; readonly why: string };

export interface LiveClusterFacts extends RestartFacts {
  /** Nodes that were never enrolled. */
  readonly absent: readonly string[];
  /** Members whose agents have lost their member spec. */
  readonly lostSpec?: readonly string[];
  /** Nodes whose agents never received the settings that an interrupted rollout recorded for them. */
  readonly undelivered?: readonly string[];
  /** Members that an earlier revocation has yet to restart. */
  readonly revocationRestarts?: readonly string[];
  /** The applications connected to http listeners that the target topology closes. */
  readonly plaintextUsers?: readonly PlaintextClient[];
}

export type ApplyPlan = {
  readonly changes: readonly TopologyDifference[];
} /** Save the topology without sending it to the agents. `bootstrap` sends it later. */ & (
  | { readonly kind: 'store' }
  /** The cluster must be rebuilt, because peer URLs are changing and there is no quorum to update the member list. */
  | { readonly kind: 'readdress' }
  | LiveApplyPlan
);

/** The plan for changing a running cluster. Its fields are listed in execution order. */
export interface LiveApplyPlan {
  readonly kind: 'live';
  /**
   * Failed members that must be removed first. While they still count as voters, restarting any other member could
   * cause quorum loss.
   */
  readonly removeFirst: readonly string[];
  /** Nodes that need certificates for new names or addresses. */
  readonly certify: readonly AddressMove[];
  /** Set if `pki.adopted` settings are removed. */
  readonly hardening?: PkiHardeningPlan | undefined;
  /** Members that need a restart to pick up the target configuration. */
  readonly waiting: readonly string[];
  /** The members to restart in this run (a subset of `waiting`). */
  readonly restarts: readonly string[];
  /** The members in `restarts` that are currently down. */
  readonly repairs: readonly string[];
  /** Members that are not restarted and do not block the restarts. See `bypassedNodes`. */
  readonly bypassed?: readonly string[];
  readonly removeLast: readonly string[];
  /** Nodes whose hosts were rebuilt with different addresses. */
  readonly rebuilt: readonly NodeAddress[];
  /** New nodes that will join the cluster the next time `bootstrap` runs. */
  readonly joining: readonly string[];
  /** Members whose removal is deferred until the new nodes have joined. */
  readonly leaving: readonly string[];
  /** Nodes that this run removes from the topology. Their certificates are revoked. */
  readonly dropped: readonly string[];
  /** Members whose restart an earlier revocation left pending. A run that removes nodes finishes it. */
  readonly revocationRestarts?: readonly string[];
  /** Nodes that receive their lost member spec again. */
  readonly reconfigured?: readonly string[];
  /** Nodes that receive a new S3 configuration. This can happen without any change to the topology. */
  readonly uploaders?: readonly string[] | undefined;
  /** The same for the webhook configuration. */
  readonly notifiers?: readonly string[] | undefined;
  readonly authentication?: AuthenticationPreview | undefined;
  /** The number of members before and after the whole change. */
  readonly voters: { readonly before: number; readonly after: number };
}
