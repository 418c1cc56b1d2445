/**
 * Builds the healing planner's input from what the agent has observed about the cluster and the local host. This module
 * performs no I/O (see observe-cluster.ts and local-facts.ts) and makes no decisions (see plan/).
 */
import {
  type Alarm,
  featuresOf,
  type Member,
  type MemberId,
  parseEtcdVersion,
  type QuorumProbe,
  type QuorumState,
} from '@etcd-agent/etcd';
import type { Drain, MemberSpec, RaftPositionView } from '@etcd-agent/protocol';
import { memoizeByText } from '../../host/memoize-by-text.js';
import type { StoredRaftPosition } from '../../host/state/heal-store.js';
import { hasEtcdProcess } from '../plan/conditions.js';
import type {
  ClusterFacts,
  ClusterMember,
  DiskCheck,
  LocalEtcdState,
  LocalNodeFacts,
  PeerFacts,
  ServiceFacts,
} from '../plan/observed-state.js';
import type { ClusterObservation, EndpointObservation } from './cluster/observe-cluster.js';
import type { WalEndPosition } from './local/local-facts.js';

const featuresOfText = memoizeByText((version) => featuresOf(parseEtcdVersion(version)!));

/** Information about this node, read directly from the host. */
export type HostFacts = Pick<
  LocalNodeFacts,
  | 'addressHere'
  | 'dnsProblem'
  | 'certificate'
  | 'freeBytes'
  | 'freeInodes'
  | 'stateBytes'
  | 'ioPressure'
  | 'versionBlocker'
>;

export function deriveLocalNode(
  spec: MemberSpec,
  observation: ClusterObservation,
  facts: HostFacts,
): LocalNodeFacts {
  const features = featuresOfText(spec.etcd.version);
  const latest = latestSpecReport(spec, observation);
  return {
    node: spec.node,
    ...deriveIdentity(spec),
    peerURLs: spec.etcd.initialAdvertisePeerURLs,
    learners: features.learners,
    addNeeds: features.addNeeds,
    removedBy: removedBy(spec, latest),
    removed: latest.removed,
    replaces: spec.replaces as MemberId | undefined,
    ...facts,
  };
}

/** The facts that the spec alone determines. */
export function deriveIdentity(
  spec: MemberSpec,
): Pick<
  LocalNodeFacts,
  'generation' | 'bootstrapId' | 'clusterId' | 'previousIds' | 'underOperation' | 'memberId'
> {
  return {
    generation: spec.generation,
    bootstrapId: spec.cluster.bootstrapId,
    clusterId: spec.cluster.clusterId as LocalNodeFacts['clusterId'],
    previousIds: (spec.cluster.previous ?? []).map(
      ({ clusterId }) => clusterId as LocalNodeFacts['clusterId'],
    ),
    underOperation:
      spec.hold === undefined ? undefined : { operation: spec.hold.id, command: spec.hold.command },
    memberId: spec.memberId as MemberId,
  };
}

// Returns the nodes that are excluded from the cluster, according to the newest member spec that this agent or any peer
// has. Consulting the peers ensures that a node removal takes effect even if this agent missed the update.
function latestSpecReport(spec: MemberSpec, { peers }: ClusterObservation) {
  return [
    { generation: spec.generation, removed: spec.unwanted as readonly string[], by: 'this node' },
    ...peers.flatMap((peer) =>
      peer.kind === 'up' && peer.view.bootstrapId === spec.cluster.bootstrapId
        ? [{ generation: peer.view.generation, removed: peer.view.unwanted, by: peer.node }]
        : [],
    ),
  ].reduce((a, b) => (b.generation > a.generation ? b : a));
}

function removedBy({ node }: MemberSpec, latest: ReturnType<typeof latestSpecReport>): string | undefined {
  return latest.removed.includes(node)
    ? `configuration generation ${latest.generation} excludes this node from the cluster (reported by ${latest.by})`
    : undefined;
}

export function deriveLocalEtcd(
  spec: MemberSpec,
  { endpoints }: ClusterObservation,
  service: ServiceFacts,
): LocalEtcdState {
  const local = endpoints.find(({ node }) => node === spec.node);
  if (!hasEtcdProcess({ service })) return { kind: 'notAsked' };
  if (local?.status === undefined && local?.permitted === false)
    return { kind: 'refuses', healthy: local.list !== undefined, why: local.why };
  if (local?.status === undefined) return { kind: 'silent', why: local?.why ?? 'not queried' };
  const { memberId, clusterId, leader, isLearner, raftAppliedIndex, raftIndex, dbSizeBytes } = local.status;
  return {
    kind: 'answers',
    memberId,
    clusterId,
    leader,
    isLearner,
    healthy: local.list !== undefined,
    appliedIndex: raftAppliedIndex === '0' ? raftIndex : raftAppliedIndex,
    dbSizeBytes,
  };
}

/**
 * Derives the cluster state from the member lists that the endpoints returned. Only linearizable reads count. Returns
 * `unknown` if no list is available or the lists disagree.
 */
export function deriveClusterFacts(
  spec: MemberSpec,
  { endpoints, peers }: ClusterObservation,
  alarms: readonly Alarm[],
  state: QuorumState,
  drain?: Drain,
): ClusterFacts {
  // Ignore any endpoint that belongs to a different cluster.
  const sameCluster = endpoints.filter(({ status }) => status?.clusterId === spec.cluster.clusterId);
  const responding = sameCluster.length;
  const listing = sameCluster.filter(
    (each): each is EndpointObservation & { list: readonly Member[] } => each.list !== undefined,
  );
  const others = listing.filter(({ node }) => node !== spec.node);
  const first = others[0] ?? listing[0];
  if (first === undefined) {
    const why = endpoints
      .filter(({ list, status }) => list === undefined || status === undefined)
      .map(({ node, why: each }) => `${node}: ${each || 'no response'}`)
      .join('; ');
    const reading = endpoints.filter(({ list }) => list !== undefined).length;
    return {
      kind: 'unknown',
      why: why.slice(0, 600),
      responding,
      reading,
      ...(state === 'lost' ? {} : { quorum: state }),
    };
  }
  const listed = key(first.list);
  // Compare by reference first as a fast path. In `light` mode, all endpoints share the same member list object.
  if (listing.some(({ list }) => list !== first.list && key(list) !== listed))
    return { kind: 'unknown', why: 'the member list is changing', responding };
  const healthy = listing.flatMap(({ status }) => (status === undefined ? [] : [status.memberId]));
  const leader = first.status?.leader ?? 'none';
  const defragmenting = peers.flatMap((peer) =>
    peer.kind === 'up' && peer.view.maintenance === 'defragmenting' ? [peer.view.memberId as MemberId] : [],
  );
  return {
    kind: 'known',
    members: first.list.map((member): ClusterMember => ({ ...member, node: nodeOf(spec, member) })),
    healthy: healthy.filter((id) => first.list.some((member) => member.id === id)),
    ...(defragmenting.length === 0 ? {} : { defragmenting }),
    ...(drain && { drain }),
    lists: others.length,
    inSomeList: [...new Set(listing.flatMap(({ list }) => list.map(({ id }) => id)))],
    leader,
    leaderIndex: sameCluster
      .map(({ status }) => status?.raftIndex ?? '0')
      .reduce((a, b) => (BigInt(b) > BigInt(a) ? b : a), '0'),
    leaderDbBytes: Math.max(0, ...sameCluster.map(({ status }) => status?.dbSizeBytes ?? 0)),
    alarms,
    local: sameCluster
      .filter(({ node, local }) => node !== spec.node && local !== undefined)
      .map(({ node, local }) => ({ node, ids: local!.map(({ id }) => id) })),
  };
}

/** Returns one probe for each node that should run a member. A member of another cluster counts as down. */
export function deriveQuorumProbes(spec: MemberSpec, { endpoints }: ClusterObservation): QuorumProbe[] {
  const { clusterId } = spec.cluster;
  return endpoints
    .filter(({ node }) => !spec.unwanted.includes(node))
    .map(({ status, list, reads = list !== undefined, timedOut = false }) =>
      (status?.clusterId ?? clusterId) === clusterId
        ? { servesReads: reads, timedOut, status }
        : { servesReads: false, timedOut: false, status: undefined },
    );
}

// Returns a key for comparing member lists. Names and client URLs are omitted because they change when a new member
// first starts, even though the membership stays the same.
function key(list: readonly Member[]): string {
  return list
    .map(({ id, role, peerURLs }) => `${id} ${role} ${peerURLs.join()}`)
    .sort()
    .join('\n');
}

/** Returns '' if no node of the spec has the member's address. */
export function nodeOf(spec: MemberSpec, { peerURLs }: Member): string {
  return spec.initialCluster.find((each) => each.peerURLs.some((url) => peerURLs.includes(url)))?.name ?? '';
}

export function derivePeerReachability(
  { peers }: ClusterObservation,
  unreachableForMs: (node: string) => number,
): readonly PeerFacts[] {
  return peers.map((peer) =>
    peer.kind === 'up'
      ? peer
      : { node: peer.node, kind: 'silent', why: peer.why, forMs: unreachableForMs(peer.node) },
  );
}

/** A member's raft position, and the agent that recorded it. */
export type RecordedPosition = StoredRaftPosition & { readonly by: string };

/** Neither the term nor the last index of a WAL ever falls below a recorded one. */
export function isBeyond(position: RaftPositionView, other: RaftPositionView): boolean {
  return BigInt(position.index) > BigInt(other.index) || BigInt(position.term) > BigInt(other.term);
}

/** Checks whether the member has lost WAL entries, by comparing the end of the WAL with its recorded positions. */
export function deriveDiskCheck(
  { position, damaged, hasHole, why, isCut }: WalEndPosition & { readonly isCut: boolean },
  remembered: readonly RecordedPosition[],
): Extract<DiskCheck, { kind: 'checked' }> {
  const highest = remembered.reduce<RecordedPosition | undefined>(
    (a, b) => (a === undefined || BigInt(b.index) > BigInt(a.index) ? b : a),
    undefined,
  );
  const behind =
    isCut ||
    hasHole === true ||
    // etcd may truncate a damaged WAL. Without both the last valid position and a recorded position to compare it with,
    // data loss cannot be ruled out, so assume that entries are missing.
    (damaged === true && (highest === undefined || position === undefined)) ||
    (position !== undefined && remembered.some((each) => isBeyond(each, position)));
  return {
    kind: 'checked',
    position,
    ...(damaged === undefined ? {} : { damaged }),
    why: isCut ? `${why}; WAL entries that were present earlier are now missing` : why,
    remembered:
      highest === undefined ? undefined : { term: highest.term, index: highest.index, by: highest.by },
    behind,
  };
}
