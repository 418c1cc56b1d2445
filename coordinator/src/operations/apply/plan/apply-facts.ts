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
  /** Nodes to remove from the cluster. They must not appear in the new topology file. */
  readonly remove: readonly string[];
  readonly noRestart: boolean;
  readonly canary: Canary | undefined;
  /**
   * Whether to also perform restarts that are still pending from an earlier change. This is false for unattended runs
   * without `--yes`, because the restart confirmation prompt would make them fail.
   */
  readonly restartsPending: boolean;
}

export interface ApplyFacts {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  readonly record: ClusterRecord | undefined;
  readonly target: Topology;
  /** State of the running cluster, read from the agents at their new addresses. Undefined until bootstrap completes. */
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
  /** The cluster must be rebuilt, because peer URLs are changing and there is no quorum to update the member list. */
  | { readonly kind: 'readdress' }
  | LivePlan
);

/** The plan for changing a running cluster. Its fields are listed in execution order. */
export interface LivePlan {
  readonly kind: 'live';
  /** Failed members to remove first. As long as they count as voters, no other member can safely restart. */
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
  /** Nodes whose host was rebuilt and now has a different address. */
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
