/** The input and the output of the planner of `apply`. */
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
  /** Nodes that the file omits and that leave the cluster. */
  readonly remove: readonly string[];
  readonly noRestart: boolean;
  readonly canary: Canary | undefined;
  /** Also restart members that still wait for an earlier change. False for unattended runs without `--yes`, which a prompt would fail. */
  readonly restartsPending: boolean;
}

export interface ApplyFacts {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  readonly record: ClusterRecord | undefined;
  readonly target: Topology;
  /** Undefined until a bootstrap has completed. The agents were dialled at their target addresses. */
  readonly live: LiveFacts | undefined;
}

export interface LiveFacts extends RestartFacts {
  /** Nodes that were never enrolled. */
  readonly absent: readonly string[];
}

export type ApplyPlan = {
  readonly changes: readonly Difference[];
} /** The bootstrap will send the topology. */ & (
  | { readonly kind: 'store' }
  /** Peer URLs change, and there is no quorum to update the member list. */
  | { readonly kind: 'readdress' }
  | LivePlan
);

/** In the order of execution. */
export interface LivePlan {
  readonly kind: 'live';
  /** Members that are down and leave first, because no member can restart while they count as voters. */
  readonly removeFirst: readonly string[];
  /** Nodes that need certificates for other names or addresses. */
  readonly certify: readonly Move[];
  /** Members that need a restart to run with the target. */
  readonly waiting: readonly string[];
  /** Those that this run restarts. */
  readonly restarts: readonly string[];
  /** Those of `restarts` that are down. */
  readonly repairs: readonly string[];
  readonly removeLast: readonly string[];
  /** Nodes whose rebuilt host has a new address. */
  readonly rebuilt: readonly NodeAddress[];
  /** Nodes that the next bootstrap adds. */
  readonly joining: readonly string[];
  /** Members that stay until then. */
  readonly leaving: readonly string[];
  /** Nodes that leave the topology now. Their certificates are revoked. */
  readonly dropped: readonly string[];
  /** The number of members before and after the whole change. */
  readonly voters: { readonly before: number; readonly after: number };
}
