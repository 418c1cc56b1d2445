/**
 * Remembers which voters have been absent from the local member's quorum, so that a peer can start without waiting for a
 * missing host. This module performs no I/O; quorum-witness.ts commits the barriers.
 */
import { type Member, quorum } from '@etcd-agent/etcd';
import type { LastQuorum, MemberSpec, PeerView, RaftPositionView } from '@etcd-agent/protocol';
import { isAlive } from '../../plan/conditions.js';
import { nodeOf } from '../derive-state.js';
import { etcdState } from './observation-history.js';
import type { ClusterObservation } from './observe-cluster.js';

/** A stopping etcd closes its client port first, and can keep acknowledging entries for about this long. */
const stoppingMsMax = 30_000;
/** Allows for a poll that waits for each silent host in turn. In a longer gap, a member may have run unnoticed. */
const gapMsMax = 30_000;

export interface ClusterPoll {
  readonly spec: MemberSpec;
  readonly observation: ClusterObservation;
  /** The local etcd's PID at the start of the poll. */
  readonly pid: number | undefined;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** One period in which a node's etcd does not respond. */
export interface Absence {
  readonly node: string;
  readonly sinceMs: number;
  /** When a barrier first confirmed it. */
  confirmedMs: number | undefined;
  spansVoterChange: boolean;
}

/** An entry that the local member has committed. */
export interface Barrier {
  readonly position: RaftPositionView;
  readonly members: readonly Member[];
  readonly pid: number;
  /** When it was proposed. */
  readonly atMs: number;
}

type Voters = NonNullable<LastQuorum['barrier']>['voters'];

export class LastQuorumTracker {
  private absences: Absence[] = [];
  private voters: Voters | undefined;
  private barrier: Barrier | undefined;
  private servedMs = Number.NEGATIVE_INFINITY;
  private observedMs = Number.NEGATIVE_INFINITY;

  addPoll({ spec, observation, pid, fromMs, untilMs }: ClusterPoll): void {
    const views = observation.peers.flatMap((peer) => (peer.kind === 'up' ? peer.view : []));
    const silent = observation.endpoints
      .filter((endpoint) => etcdState(endpoint) === 'silent')
      .map(({ node }) => node)
      .filter(
        (node) => node !== spec.node && !views.some((view) => view.node === node && isAlive(view.etcd)),
      );
    this.absences = this.absences.filter(({ node }) => silent.includes(node));
    for (const absence of this.absences) {
      const isNewer = absence.confirmedMs !== undefined && fromMs >= absence.confirmedMs;
      if (isNewer && isSeenRunning(absence.node, views)) absence.confirmedMs = undefined;
    }
    // If two polls overlap, there is no way to tell which result is newer.
    const added = fromMs < this.observedMs ? [] : silent;
    for (const node of added)
      if (!this.absences.some((absence) => absence.node === node))
        this.absences.push({ node, sinceMs: untilMs, confirmedMs: undefined, spansVoterChange: false });
    if (pid !== this.barrier?.pid || untilMs - this.observedMs > gapMsMax) this.barrier = undefined;
    this.observedMs = untilMs;
    const own = observation.endpoints.find(({ node }) => node === spec.node);
    if (own?.list === undefined || own.status?.clusterId !== spec.cluster.clusterId) return;
    this.servedMs = Math.max(this.servedMs, fromMs);
    this.noteVoters(spec, own.list);
  }

  hasAbsence(): boolean {
    return this.absentVoters().length > 0;
  }

  hasUnconfirmedAbsence(): boolean {
    return this.absentVoters().some(({ confirmedMs }) => confirmedMs === undefined);
  }

  hasRecentAbsence(nowMs: number): boolean {
    return this.absentVoters().some(({ sinceMs }) => nowMs - sinceMs < stoppingMsMax);
  }

  /**
   * Returns the absences that the next barrier would confirm. A member that is cut off only from this host still takes
   * part in writes, so the leader's agent must agree.
   */
  agreedAbsences(views: readonly PeerView[], leader: PeerView | 'local'): readonly Absence[] {
    const isSilentForLeader = (name: string): boolean =>
      leader === 'local' || leader.sights.some(({ node, etcd }) => node === name && etcd === 'silent');
    return this.absentVoters().filter(({ node }) => isSilentForLeader(node) && !isSeenRunning(node, views));
  }

  /** `agreed` must be the result of `agreedAbsences` from before the barrier was proposed. */
  addBarrier(spec: MemberSpec, barrier: Barrier, agreed: readonly Absence[]): void {
    const voters = this.noteVoters(spec, barrier.members);
    const absent = this.absentVoters().filter((each) => agreed.includes(each));
    // Otherwise, one of the absent members has acknowledged the barrier.
    if (voters.length - absent.length < quorum(voters.length)) return;
    for (const absence of this.absences)
      absence.confirmedMs = absent.includes(absence) ? (absence.confirmedMs ?? barrier.atMs) : undefined;
    this.barrier = barrier;
    this.servedMs = Math.max(this.servedMs, barrier.atMs);
  }

  /** @param pid the local etcd's current PID */
  report(nowMs: number, pid: number | undefined): LastQuorum | null {
    const { voters, barrier } = this;
    const confirmed = this.absentVoters().filter(({ confirmedMs }) => confirmedMs !== undefined);
    if (voters === undefined || confirmed.length === 0) return null;
    const absent = confirmed.map(({ node }) => node);
    const isBarrierValid =
      barrier !== undefined &&
      barrier.pid === pid &&
      nowMs - this.observedMs <= gapMsMax &&
      !confirmed.some(({ spansVoterChange }) => spansVoterChange);
    return {
      ageMs: Math.round(nowMs - this.servedMs),
      serving: voters.filter(({ node }) => !absent.includes(node)).map(({ id }) => id),
      absent,
      ...(isBarrierValid && { barrier: { ...barrier.position, voters } }),
    };
  }

  private absentVoters(): readonly Absence[] {
    const { voters } = this;
    return this.absences.filter(({ node }) => voters?.some((voter) => voter.node === node) ?? true);
  }

  private noteVoters(spec: MemberSpec, members: readonly Member[]): Voters {
    const previous = this.voters;
    const voters = members
      .filter(({ role }) => role === 'voter')
      .map((member) => ({ id: member.id, node: nodeOf(spec, member) }));
    const isSame =
      previous?.length === voters.length && previous.every(({ id }) => voters.some((each) => each.id === id));
    if (previous !== undefined && !isSame)
      for (const absence of this.absences) absence.spansVoterChange = true;
    this.voters = voters;
    return voters;
  }
}

function isSeenRunning(name: string, views: readonly PeerView[]): boolean {
  return views.some((view) =>
    view.node === name
      ? isAlive(view.etcd)
      : view.sights.some(({ node, etcd }) => node === name && isAlive(etcd)),
  );
}
