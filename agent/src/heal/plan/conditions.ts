/**
 * Defines the conditions that healing rules test. The agent tracks how long each condition has been continuously true.
 * Rules check that duration, so a single bad observation never triggers an action.
 */
import { type MemberId, quorum } from '@etcd-agent/etcd';
import type { PeerView } from '@etcd-agent/protocol';
import type { ClusterMember, ObservedState } from './observed-state.js';

type ConditionInput = Omit<ObservedState, 'durations'>;

/** Returns the names of the conditions that are currently true. */
export function activeConditions(observed: ConditionInput): readonly string[] {
  // During a DNS failure, an unanswered request says nothing about the member, so its timers must not run.
  const canReach = observed.localNode.dnsProblem === undefined;
  const named: [string, boolean][] = [
    ['dataGone', dataIsGone(observed)],
    ['silent', canReach && isEtcdRunning(observed) && observed.own.kind === 'silent'],
    ['nameCame', observed.data.nameCame],
    ['removed', isRemoved(observed)],
    ['alone', isIsolated(observed)],
    ['leading', observed.journal !== undefined && leads(observed)],
    ['ownLearner', observed.own.kind === 'answers' && observed.own.isLearner],
    ['hashDiffers', observed.hashes.kind === 'differ'],
    ['rowsWrong', observed.rows.kind === 'wrong'],
    ['peerRepairing', observed.peers.some((peer) => peer.kind === 'up' && peer.view.intent === 'repairing')],
    ['memberMissing', isMemberMissing(observed)],
    ['notRunning', ['inactive', 'failed', 'conditionFailed'].includes(observed.service.kind)],
  ];
  const members = canReach && observed.cluster.kind === 'known' ? observed.cluster.members : [];
  return [
    ...named.filter(([, blocks]) => blocks).map(([name]) => name),
    ...members.filter((member) => isOrphan(observed, member)).map(({ id }) => `orphan:${id}`),
    ...members.filter((member) => isInactive(observed, member)).map(({ id }) => `inactive:${id}`),
  ];
}

/** Includes the unit's start checks, after which etcd runs without another decision of the agent. */
export function isEtcdRunning({ service }: Pick<ObservedState, 'service'>): boolean {
  return service.kind === 'active' || service.kind === 'activating';
}

/** Whether there is a process that could respond. */
export function hasEtcdProcess({ service }: Pick<ObservedState, 'service'>): boolean {
  return isEtcdRunning({ service }) && !service.isInStartChecks;
}

/** Whether etcd is running, but has not served since it started because the cluster has no quorum. */
export function awaitsFirstQuorum({
  service,
  own,
  cluster,
}: Pick<ObservedState, 'service' | 'own' | 'cluster'>): boolean {
  const hasNoQuorum = cluster.kind === 'unknown' && cluster.quorum === undefined;
  return hasNoQuorum && isEtcdRunning({ service }) && service.hasServed === false && own.kind === 'silent';
}

/** Returns true if the cluster has other nodes but this agent cannot reach any of their agents. */
export function isIsolated({ peers, localNode }: Pick<ObservedState, 'peers' | 'localNode'>): boolean {
  const others = desiredPeers({ peers, localNode });
  return others.length > 0 && others.every(({ kind }) => kind !== 'up');
}

/**
 * Returns the unreachable peers if they and this node together make up a quorum, or an empty list otherwise. Such a
 * quorum may have committed writes that none of the reachable peers received.
 */
export function unreachableQuorumPeers({
  peers,
  localNode,
}: Pick<ObservedState, 'peers' | 'localNode'>): ObservedState['peers'] {
  const others = desiredPeers({ peers, localNode });
  const unreachable = others.filter(({ kind }) => kind !== 'up');
  return unreachable.length > 0 && unreachable.length + 1 >= quorum(others.length + 1) ? unreachable : [];
}

/** An agent compares its WAL with a peer's records, and stops etcd, within this time of reaching that peer. */
const comparisonMsMax = 3_000;

/**
 * Returns the peers whose etcd awaits a quorum, and whose agent has yet to compare its WAL with a record that this member's
 * log does not reach. If such a peer was rolled back, this member's vote could elect it.
 */
export function uncheckedPeers({ peers, disk }: Pick<ObservedState, 'peers' | 'disk'>): readonly string[] {
  if (disk.kind !== 'checked' || disk.position === undefined) return [];
  const ownIndex = BigInt(disk.position.index);
  const views = peers.flatMap((peer) => (peer.kind === 'up' ? peer.view : []));
  const lacksRecordOf = (starting: PeerView, recorder: PeerView): boolean =>
    recorder.remembered.some(
      ({ memberId, index }) => memberId === starting.memberId && BigInt(index) > ownIndex,
    ) &&
    starting.sights.some(
      ({ node, agent, agentForMs }) =>
        node === recorder.node && (agent !== 'up' || agentForMs < comparisonMsMax),
    );
  return views
    .filter((view) => view.etcd === 'starting' && views.some((recorder) => lacksRecordOf(view, recorder)))
    .map(({ node }) => node);
}

/** Returns the peers that count toward quorum. Permanently removed nodes are excluded. */
export function desiredPeers({
  peers,
  localNode,
}: Pick<ObservedState, 'peers' | 'localNode'>): ObservedState['peers'] {
  return peers.filter(({ node }) => !localNode.removed.includes(node));
}

/** Returns true if a CORRUPT alarm is active. etcd rejects all writes until the alarm is disarmed. */
export function hasCorruptAlarm(cluster: ObservedState['cluster']): boolean {
  return cluster.kind === 'known' && cluster.alarms.some(({ type }) => type === 'CORRUPT');
}

/** Returns true if a member is unhealthy or is about to be replaced. */
function isMemberMissing({ cluster, peers }: ConditionInput): boolean {
  return (
    (cluster.kind === 'known' && cluster.members.some(({ id }) => !cluster.healthy.includes(id))) ||
    peers.some((peer) => peer.kind === 'up' && peer.view.intent !== 'none')
  );
}

function leads({ own }: ConditionInput): boolean {
  return own.kind === 'answers' && own.leader === own.memberId;
}

/** Returns true if this node missed a cluster restore and still has the old cluster's WAL. */
export function hasPreviousClusterData({
  data,
  localNode,
}: Pick<ObservedState, 'data' | 'localNode'>): boolean {
  return data.wal.kind === 'present' && localNode.previousIds.includes(data.wal.clusterId);
}

export function previousClusterReason({
  data,
  localNode,
}: Pick<ObservedState, 'data' | 'localNode'>): string {
  const previous = data.wal.kind === 'present' ? data.wal.clusterId : 'unknown';
  return `the WAL belongs to cluster ${previous}, which an operator has replaced with cluster ${localNode.clusterId}`;
}

/**
 * Returns true if etcd is waiting for this agent to start it. This happens if the systemd unit's start condition
 * failed, if etcd exited while the agent was down, or if a planned stop was interrupted.
 */
export function isStartRequested({ service }: Pick<ObservedState, 'service'>): boolean {
  if (service.kind === 'conditionFailed') return true;
  return service.kind === 'inactive' && (!service.stoppedCleanly || service.plannedStopAgeMs !== undefined);
}

/** Whether etcd is fully stopped, with no automatic restart pending. */
export function isStopped({ service }: Pick<ObservedState, 'service'>): boolean {
  return ['inactive', 'failed', 'conditionFailed', 'missing', 'masked'].includes(service.kind);
}

/**
 * Returns true if the WAL has disappeared from the data directory. A deleted WAL counts as gone even if etcd still has
 * it open, because its contents will be lost when etcd exits.
 */
function dataIsGone({ data }: Pick<ObservedState, 'data'>): boolean {
  return data.started && data.kind !== 'unknown' && data.wal.kind === 'none';
}

/** Returns the member ID from the WAL, or from the member spec if there is no WAL for this cluster. */
export function localMemberId({ data, localNode }: Pick<ObservedState, 'data' | 'localNode'>): MemberId {
  return data.wal.kind === 'present' && data.wal.clusterId === localNode.clusterId
    ? data.wal.memberId
    : localNode.memberId;
}

/**
 * Returns true if this member has been removed from the cluster. The local member list may be stale, so two other
 * members must confirm the removal. If there is only one other voter, its confirmation is sufficient.
 *
 * `member remove` revokes the node's certificates, so its agent cannot read the member list. It is then enough that the
 * spec excludes this node, and that another member serves.
 */
function isRemoved({ cluster, data, localNode, journal, peers }: ConditionInput): boolean {
  if (journal !== undefined || !data.started) return false;
  if (cluster.kind === 'unknown')
    return (
      localNode.removedBy !== undefined &&
      desiredPeers({ peers, localNode }).some((peer) => peer.kind === 'up' && peer.view.etcd === 'healthy')
    );
  const id = localMemberId({ data, localNode });
  const voters = cluster.members.filter(({ role }) => role === 'voter').length;
  return (
    cluster.lists >= Math.max(1, Math.min(2, voters)) &&
    !cluster.inSomeList.includes(id) &&
    !cluster.members.some((member) => member.id === id)
  );
}

/** Returns true for a learner or never-started member whose node is unreachable. */
function isOrphan(observed: ConditionInput, member: ClusterMember): boolean {
  if (member.started && member.role === 'voter') return false;
  if (member.node === observed.localNode.node) return false;
  // This member does not match any configured node, so there is no agent to query. Treat it as orphaned only if it has
  // never started.
  if (member.node === '') return !member.started;
  const agent = observed.peers.find(({ node }) => node === member.node);
  return agent?.kind !== 'up' && isInactive(observed, member);
}

/** Returns true if this agent and all reachable agents agree that the member is down. */
function isInactive({ cluster, peers, localNode, own }: ConditionInput, member: ClusterMember): boolean {
  if (member.node === '' || (cluster.kind === 'known' && cluster.healthy.includes(member.id))) return false;
  if (member.node === localNode.node && own.kind === 'answers') return false;
  return !peers.some(
    (peer) =>
      peer.kind === 'up' &&
      (peer.node === member.node
        ? isAlive(peer.view.etcd)
        : peer.view.sights.some(({ node, etcd }) => node === member.node && isAlive(etcd))),
  );
}

/** Whether a state in an agent's view means that the etcd process runs. */
export function isAlive(etcd: string): boolean {
  return etcd === 'healthy' || etcd === 'unhealthy' || etcd === 'starting';
}
