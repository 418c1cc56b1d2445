/**
 * Decides who owns a backup in a shared directory. Two clusters can have the same cluster and node names, so ownership
 * rests on IDs:
 *
 * - etcd derives the first *member IDs* from the cluster token and the peer URLs. A replaced member gets a new one.
 * - etcd derives the *cluster ID* from those first member IDs. It survives replacements, but not a restore.
 * - We choose a random *incarnation ID* at each bootstrap and restore. It is `bootstrapId` in stored and wire data and the
 *   types that mirror them, and `incarnationId` elsewhere.
 * - A *history ID* is the incarnation ID followed by the cluster ID; see `historyIdOf`.
 *
 * A database contains only member IDs, so the history that wrote a snapshot is recorded next to it.
 */

import { type BackendSummary, clusterIdOf } from '@etcd-agent/etcd';
import { historyIdOf, type MemberSpec, withoutForeignClusters } from '@etcd-agent/protocol';

/** What a host remembers about itself. The spec alone forgets old restores, and all histories at a reset. */
export interface BackupOwner {
  readonly node: string;
  /** Identifies the host's enrolment. */
  readonly tokenId: string;
  /** The histories in which this host was that node, oldest first. */
  readonly served: readonly string[];
  /** The cluster's known histories. */
  readonly histories: readonly string[];
  readonly memberIds: readonly string[];
}

export interface SnapshotAuthor {
  readonly node: string;
  readonly history: string;
}

/** Only an `own` snapshot is pruned or counts for this node's schedule. All but a `foreign` one can be restored. */
export type Ownership =
  { readonly kind: 'own' | 'uncertain' | 'foreign' } | ({ readonly kind: 'cluster' } & SnapshotAuthor);

/**
 * A host that was enrolled in another cluster starts over, because its successor inherits its backups.
 * @param repairedIds the member IDs from this host's repairs
 */
export function updateOwner(
  stored: BackupOwner | undefined,
  { node, cluster, memberId, initialCluster }: MemberSpec,
  tokenId: string,
  repairedIds: readonly string[],
): BackupOwner {
  const incarnations = [cluster, ...withoutForeignClusters(cluster.previous)];
  const isContinued =
    stored?.node === node &&
    (stored.tokenId === tokenId || incarnations.some(({ clusterId }) => hasClusterId(stored, clusterId)));
  const known = isContinued ? stored : { served: [], histories: [], memberIds: [] };
  const memberIds = [memberId, ...initialCluster.map((each) => each.memberId), ...repairedIds];
  return {
    node,
    tokenId,
    served: [...new Set([...known.served, historyIdOf(cluster)])],
    histories: [...new Set([...known.histories, ...incarnations.map(historyIdOf)])],
    memberIds: [...new Set([...known.memberIds, ...memberIds])],
  };
}

/** The node name is not enough: after a test of `rebuild`, the original cluster still runs in a previous history. */
export function ownershipOf(author: SnapshotAuthor, owner: BackupOwner): Ownership {
  if (author.node === owner.node && owner.served.includes(author.history)) return { kind: 'own' };
  return owner.histories.includes(author.history) ? { kind: 'cluster', ...author } : { kind: 'foreign' };
}

/** Whether the members in a database prove that it is this cluster's. */
export function hasOwnMembers(members: BackendSummary['members'], owner: BackupOwner): boolean {
  if (members.length === 0) return false;
  // etcd 3.4 keeps the original's members in a cluster that was restored elsewhere.
  const isMixed = members.some((a) =>
    members.some((b) => a.name === b.name && a.peerURLs.join() !== b.peerURLs.join()),
  );
  const ids = members.map(({ id }) => id);
  const isKnown = (id: string) => owner.memberIds.includes(id);
  return (isMixed ? ids.every(isKnown) : ids.some(isKnown)) || hasClusterId(owner, clusterIdOf(ids));
}

function hasClusterId({ histories }: BackupOwner, clusterId: string): boolean {
  return histories.some((history) => history.endsWith(`-${clusterId}`));
}
