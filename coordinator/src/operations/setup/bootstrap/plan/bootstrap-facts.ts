/** Input to the bootstrap planner, as plain JSON: the cluster record and the observed state of each node. */
import type { NodeObservation } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';

export type BootstrapNodeFacts = { readonly nodeAddress: NodeAddress } & (
  | { readonly kind: 'linked'; readonly snapshot: NodeObservation; readonly generation: number }
  /** The node has a pending join token and is not enrolled yet. */
  | { readonly kind: 'toEnrol' }
  /** The member was deliberately removed and its agent is unreachable, so the node is skipped. */
  | { readonly kind: 'absent' }
);

export interface BootstrapFacts {
  readonly nodes: readonly BootstrapNodeFacts[];
  readonly record: ClusterRecord | undefined;
  /** The record of the lost cluster that these nodes replace. If set, only a restore may start etcd. */
  readonly lost?: ClusterRecord | undefined;
  /** If true, discard the previous bootstrap and start over. */
  readonly reset: boolean;
  /** Whether the member specs have changed since the cluster record was last saved. */
  readonly specsDiffer: boolean;
  /** Whether the member specs have changed, ignoring changes caused by re-enrolling a node. */
  readonly settingsDiffer: boolean;
  /** Whether a quorum of members is responding. This is checked only when `reset` is set. */
  readonly quorumResponds: boolean;
  /** Names of the members that have started at least once, according to the running members. */
  readonly everStarted: readonly string[];
  /** Nodes on which etcd must be installed. Undefined if the topology does not set `etcd.install`. */
  readonly toInstall: readonly string[] | undefined;
}

/** A reason why the bootstrap cannot proceed. */
export interface BootstrapRefusal {
  readonly node: string | undefined;
  readonly what: string;
  readonly next: string;
}

/** Returns all nodes except those whose member was deliberately removed by an operator. */
export function desiredNodes({
  nodes,
  record,
}: Pick<BootstrapFacts, 'nodes' | 'record'>): readonly BootstrapNodeFacts[] {
  return nodes.filter(({ nodeAddress }) => record?.unwanted.includes(nodeAddress.name) !== true);
}

/**
 * Whether the node is a new or reinstalled host that has not joined yet. Bootstrap must not start etcd on such a node,
 * because its agent adds it to the cluster automatically.
 */
export function isAwaitingRejoin(node: BootstrapNodeFacts, record: ClusterRecord): boolean {
  return (
    record.replaces.some(({ node: name }) => name === node.nodeAddress.name) &&
    !hasMemberData(node) &&
    !isEtcdServiceActive(node)
  );
}

export function hasMemberData(node: BootstrapNodeFacts): boolean {
  return (
    node.kind === 'linked' &&
    node.snapshot.dataDir.kind === 'ours' &&
    node.snapshot.dataDir.wal.kind === 'present'
  );
}

export function isEtcdServiceActive(node: BootstrapNodeFacts): boolean {
  return node.kind === 'linked' && ['active', 'activating'].includes(node.snapshot.service.kind);
}
