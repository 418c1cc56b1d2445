/** Input and output types of the `apply` planner. */
import type { Cluster } from '../../../cluster/core/open-cluster.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Difference } from '../../../store/topology/differences.js';
import type { Move } from '../../../store/topology/moves.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { Topology } from '../../../store/topology/read.js';
import type { RestartFacts } from '../../rolling/plan/check-restarts.js';
import type { Canary } from '../../rolling/restart-members.js';

export interface ApplyRequest {
  readonly file: string;
  /** Nodes to remove from the cluster. They must be absent from the file. */
  readonly remove: readonly string[];
  readonly noRestart: boolean;
  readonly canary: Canary | undefined;
  /**
   * Also restart members with a restart pending from an earlier change. False for unattended runs without `--yes`,
   * which would fail at the prompt.
   */
  readonly restartsPending: boolean;
}

export interface ApplyFacts {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  readonly record: ClusterRecord | undefined;
  readonly target: Topology;
  /** Undefined until bootstrap has completed. The agents are contacted at their target addresses. */
  readonly live: LiveFacts | undefined;
}

export interface LiveFacts extends RestartFacts {
  /** Nodes that were never enrolled. */
  readonly absent: readonly string[];
}

export type ApplyPlan = {
  readonly changes: readonly Difference[];
} /** Only store the topology; bootstrap distributes it later. */ & (
  | { readonly kind: 'store' }
  /** Peer URLs change, and there is no quorum to update the member list. */
  | { readonly kind: 'readdress' }
  | LivePlan
);

/** Fields are listed in execution order. */
export interface LivePlan {
  readonly kind: 'live';
  /** Members that are down and are removed first, because they block all restarts while they count as voters. */
  readonly removeFirst: readonly string[];
  /** Nodes that need certificates for new names or addresses. */
  readonly certify: readonly Move[];
  /** Members that need a restart to pick up the target configuration. */
  readonly waiting: readonly string[];
  /** The subset of `waiting` that this run restarts. */
  readonly restarts: readonly string[];
  /** The members in `restarts` that are down. */
  readonly repairs: readonly string[];
  readonly removeLast: readonly string[];
  /** Nodes whose rebuilt host has a new address. */
  readonly rebuilt: readonly NodeAddress[];
  /** Nodes that the next bootstrap adds. */
  readonly joining: readonly string[];
  /** Members whose removal is deferred until the new nodes have joined. */
  readonly leaving: readonly string[];
  /** Nodes that this run removes from the topology. Their certificates are revoked. */
  readonly dropped: readonly string[];
  /** The number of members before and after the whole change. */
  readonly voters: { readonly before: number; readonly after: number };
}
