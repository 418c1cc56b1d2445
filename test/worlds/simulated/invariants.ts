/**
 * The invariants that must hold at every moment of a run. Each violation is recorded with its number and time, and
 * fails the run. run-seed.ts checks I6, that the cluster ends up healthy.
 */
import type { ClusterId, MemberId } from '@etcd-agent/etcd';
import { AgentKnowledge } from './agent-knowledge.js';
import type { ClusterRecord } from './coordinator-core.js';
import { type EtcdDisk, type LogEntry, lastLogEntry } from './etcd-disk.js';
import type { EtcdObserver } from './etcd-model.js';
import { majority } from './majority.js';
import { OperationInvariants } from './operation-invariants.js';
import type { SimCluster } from './sim-cluster.js';
import { hasWrittenDecision } from './sim-events.js';
import type { AgentAction } from './sim-host.js';

export interface InvariantViolation {
  readonly invariant: `I${1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15 | 16 | 17 | 18 | 19 | 20 | 21 | 22 | 23 | 24 | 25 | 26 | 27}`;
  readonly atMs: number;
  readonly what: string;
}

interface MemberTruth {
  readonly id: MemberId;
  peerURLs: readonly string[];
  role: 'voter' | 'learner';
  started: boolean;
  readonly by: 'bootstrap' | 'agent' | 'person';
}

/** The actual state of one cluster, derived from its committed log. */
interface ClusterTruth {
  readonly members: Map<MemberId, MemberTruth>;
  /** When it last had a quorum. */
  quorumMs: number;
  /** When it last had none. */
  noQuorumMs?: number;
  lastCommitted?: LogEntry;
}

/** The maximum age of an agent's observation when its action takes effect. */
const staleMsMax = 5_000;
/** Every agent knows of a quorum loss after this long. */
const lossKnownMs = 10_000;
/**
 * If quorum is lost and the unreachable agents could have formed a quorum with this member, its etcd must not start
 * until a minute has passed.
 */
const unreachableMsMin = 55_000;

/** The maximum time between an agent's check of all peers and the peer query of the etcd that it then starts. */
const reconnectedMsMax = 1_000;
/**
 * Deadline for an agent to stop an etcd that started under an old ID. The agent may be suspended for three minutes
 * first.
 */
const misledMsMax = 240_000;

/** These are judged against one committed log and its member list. */
const singleHistoryInvariants: readonly InvariantViolation['invariant'][] = ['I1', 'I2', 'I3', 'I5', 'I7'];

export class SafetyInvariants {
  readonly breaches: InvariantViolation[] = [];
  /** By cluster ID. A restore creates a new cluster, and the old one may keep running alongside it. */
  readonly #truths = new Map<string, ClusterTruth>();
  /** When each voter was last seen healthy. */
  readonly #lastHealthyMs = new Map<MemberId, number>();
  /** The nodes whose etcd an agent is stopping or has stopped. */
  readonly #stopping = new Set<string>();
  /** The nodes whose etcd started on a rolled-back disk, because no agent could know. */
  readonly #startedBehind = new Set<string>();
  readonly #agentAdds: string[] = [];
  readonly #agentRemoves = new Set<string>();
  /** The number of agent actions so far. */
  acts = 0;
  /** Set once `--force-new-cluster` may have created a second history under the same cluster ID. */
  isForked = false;
  /** When each pair of hosts was last seen partitioned. */
  readonly #lastPartitionedMs = new Map<string, number>();
  /** When each host's etcd was last started. */
  readonly #startedMs = new Map<string, number>();
  /**
   * By cluster: the last index that a quorum of voters had on disk when one of them started on a rolled-back disk that
   * no agent could detect. Later entries may be lost, because no quorum has them.
   */
  readonly #carriedIndex = new Map<string, number>();
  /**
   * Stale IDs obtained from a peer that the agent could not have queried, with the deadline for stopping their
   * processes.
   */
  readonly #misled = new Map<MemberId, number>();
  /**
   * The stale IDs that belong to a cluster to which the peers had just switched, and the data directories created under
   * them.
   */
  readonly #changedOver = new Set<MemberId>();
  readonly #createdUnderStaleId = new Set<EtcdDisk>();
  #hasLostWrites = false;
  #cluster: SimCluster | undefined;
  #operations: OperationInvariants | undefined;
  #knowledge: AgentKnowledge | undefined;
  readonly observer: EtcdObserver = {
    started: (start) => {
      const { node, memberId, emptyDisk, everStarted, behind, runsAlready, minorsAhead } = start;
      if (minorsAhead > 1) this.#breach('I13', `${node} starts an etcd that skips a minor version`);
      this.#stopping.delete(node);
      this.#startedBehind.delete(node);
      if (runsAlready) this.#breach('I9', `${node} starts a second etcd under ${memberId}`);
      if (everStarted && emptyDisk) {
        if (this.#isMisled(node, memberId))
          this.#misled.set(memberId, this.#cluster!.clock.nowMs + misledMsMax);
        else this.#breach('I4', `${node} starts ${memberId} on an empty disk`);
      }
      const disk = this.#cluster?.etcd.disk(node);
      if (!emptyDisk && disk !== undefined && this.#createdUnderStaleId.has(disk))
        this.#breach('I4', `${node} starts ${memberId} again on data created under a stale ID`);
      const host = this.#cluster?.host(node);
      const veto = host?.service.isUnverified ? host.storedVeto() : undefined;
      if (veto !== undefined && host?.agent === undefined)
        this.#breach('I4', `${node} starts ${memberId} without an agent although it is ${veto}`);
      if (everStarted && !emptyDisk && behind) this.#startsBehind(node, memberId);
      this.#startedMs.set(node, this.#cluster?.clock.nowMs ?? 0);
    },
    committed: (entry, instead, clusterId) => {
      const isCarried = entry.index <= (this.#carriedIndex.get(clusterId) ?? Number.POSITIVE_INFINITY);
      if (instead !== undefined && !isCarried) this.#hasLostWrites = true;
      else if (instead !== undefined && instead.command.kind !== 'nothing')
        this.#breach(
          'I1',
          `entry ${entry.index} is ${entry.command.kind} of term ${entry.term}, and was ${instead.command.kind} of term ${instead.term}: committed writes are lost`,
        );
      this.#follow(entry, clusterId);
    },
  };

  /** The run can stop: an invariant is violated, or writes were unavoidably lost and an operator must decide. */
  get isOver(): boolean {
    return this.breaches.length > 0 || (this.#hasLostWrites && !this.isForked);
  }

  /** Starts checking `cluster`, whose agents are now running. */
  watch(cluster: SimCluster): void {
    this.#cluster = cluster;
    this.#knowledge = new AgentKnowledge(cluster);
    this.#operations = new OperationInvariants(cluster, (invariant, what) => this.#breach(invariant, what));
    this.#begin(cluster.coordinator.record);
    cluster.coordinator.onRecord = (record) => {
      this.#operations!.onRecord(record);
      this.#begin(record);
    };
    const observe = () => {
      this.#knowledge!.observePositions();
      this.observe();
      cluster.clock.after(1_000, observe);
    };
    observe();
  }

  /** Tracks a cluster from the moment the coordinator records it. */
  #begin({ clusterId, members, underWay }: ClusterRecord): void {
    if (this.#truths.has(clusterId)) return;
    const truth: ClusterTruth = { members: new Map(), quorumMs: this.#cluster!.clock.nowMs };
    this.#truths.set(clusterId, truth);
    for (const { name, memberId, peerURLs } of members) {
      if (underWay?.nodes.includes(name) === false) continue;
      const id = memberId as MemberId;
      truth.members.set(id, { id, peerURLs, role: 'voter', started: true, by: 'bootstrap' });
    }
  }

  /** Whether an acknowledged key must still exist in the current cluster. */
  isKept(key: string): boolean {
    return this.#operations!.isKept(key, this.#cluster!.coordinator.record.clusterId);
  }

  /**
   * Samples the cluster every second and before each fault, so that the duration of an outage is never overestimated.
   */
  observe(): void {
    const cluster = this.#cluster!;
    for (const truth of this.#truths.values()) {
      const voters = votersOf(truth);
      for (const voter of voters)
        if (this.#isHealthy(voter, voters)) this.#lastHealthyMs.set(voter.id, cluster.clock.nowMs);
      if (this.#hasQuorum(truth)) truth.quorumMs = cluster.clock.nowMs;
      else truth.noQuorumMs = cluster.clock.nowMs;
    }
    this.#operations!.observe();
    for (const one of cluster.nodes)
      for (const other of cluster.nodes)
        if (!cluster.network.canReachBothWays(one, other))
          this.#lastPartitionedMs.set(`${one} ${other}`, cluster.clock.nowMs);
    this.#knowledge!.observeReachability();
    this.#knowledge!.observeQuorum(
      cluster.etcd
        .running()
        .flatMap(({ node, memberId }) =>
          memberId !== undefined && this.#lastHealthyMs.get(memberId) === cluster.clock.nowMs ? node : [],
        ),
    );
    for (const { memberId, disk } of this.#changedOver.size === 0 ? [] : cluster.etcd.running())
      if (memberId !== undefined && disk !== undefined && this.#changedOver.has(memberId))
        this.#createdUnderStaleId.add(disk);
    for (const [id, untilMs] of this.#misled) {
      if (!cluster.etcd.running().some(({ memberId }) => memberId === id)) this.#misled.delete(id);
      else if (cluster.clock.nowMs > untilMs) this.#breach('I4', `${id} was started empty and still runs`);
    }
  }

  /**
   * etcd takes its ID from the first peer that responds. A peer that reconnects between the agent's check and that
   * query may know only the old ID. No agent can prevent this, but it must stop an etcd that started this way.
   */
  #isMisled(node: string, previousId: MemberId): boolean {
    const cluster = this.#cluster;
    if (cluster === undefined) return false;
    const truth = this.#truthOf(previousId);
    // Its peers have switched to a different cluster than the one it was configured to join.
    if (
      truth !== undefined &&
      truth !== this.#truths.get(cluster.host(node).spec()?.cluster.clusterId ?? '')
    ) {
      this.#changedOver.add(previousId);
      return true;
    }
    // An ID that is still a member was supplied by the caller that started etcd, not by a lagging peer.
    if (truth !== undefined) return false;
    return cluster.etcd.running().some(({ node: peer, disk }) => {
      const unreachableMs = Math.max(
        this.#lastPartitionedMs.get(`${node} ${peer}`) ?? Number.NEGATIVE_INFINITY,
        this.#startedMs.get(peer) ?? Number.NEGATIVE_INFINITY,
      );
      const isReconnected =
        cluster.clock.nowMs - unreachableMs <= reconnectedMsMax &&
        cluster.network.canReachBothWays(node, peer);
      return isReconnected && disk?.applied.members.some(({ id }) => id === previousId) === true;
    });
  }

  onAction(node: string, action: AgentAction): void {
    const cluster = this.#cluster;
    if (cluster === undefined) return;
    this.#operations!.onAction(node, action);
    switch (action.kind) {
      case 'memberAdd':
        this.#agentAdds.push(action.what);
        this.#act(node, `memberAdd ${action.what}`);
        this.#mayChange(node, 'adds a member');
        return;
      case 'memberRemove':
        this.#agentRemoves.add(action.what);
        this.#act(node, `memberRemove ${action.what}`);
        this.#mayChange(node, `removes ${action.what}`);
        this.#mayLose(node, action.what as MemberId, 'removes');
        return;
      case 'memberPromote':
        this.#act(node, `memberPromote ${action.what}`);
        this.#mayChange(node, `promotes ${action.what}`);
        return;
      case 'stopEtcd':
        // The operator requested this stop, and the coordinator records it.
        if (cluster.host(node).isInOperation) return;
        this.#act(node, 'stopEtcd');
        this.#mayStop(node);
        return;
      case 'file':
        this.#onFile(node, action.change);
        return;
      case 'startEtcd':
        // The `started` observer checks whether the start is allowed.
        return;
      case 'defragment':
        this.#act(node, action.kind);
        this.#mayBlock(this.#cluster!.nodeOf(action.what));
        return;
      case 'compact':
      case 'deleteKey':
      case 'moveLeader':
      case 'disarm':
        this.#act(node, action.kind);
    }
  }

  #follow(entry: LogEntry, clusterId: ClusterId): void {
    const { command } = entry;
    const cluster = this.#cluster;
    const truth = this.#truths.get(clusterId);
    if (cluster === undefined || truth === undefined) return;
    const { members } = truth;
    if (entry.index > (truth.lastCommitted?.index ?? 0)) truth.lastCommitted = entry;
    const voters = votersOf(truth).map(({ peerURLs }) => cluster.nodeOf(peerURLs[0]!));
    this.#operations!.onCommitted(clusterId, command, voters);
    if (command.kind === 'add' && command.member.role === 'learner') this.#mayLearn(clusterId);
    switch (command.kind) {
      case 'add': {
        const { id, peerURLs, role } = command.member;
        const existing = [...members.values()];
        // etcd applies a change that has become invalid as a no-op.
        if (existing.some((member) => member.peerURLs.some((url) => peerURLs.includes(url)))) return;
        if (role === 'learner' && existing.some((member) => member.role === 'learner')) return;
        const call = this.#agentAdds.indexOf(peerURLs.join());
        if (call >= 0) this.#agentAdds.splice(call, 1);
        const by = call >= 0 && !peerURLs.some((url) => cluster.byHand.has(url)) ? 'agent' : 'person';
        members.set(id, { id, peerURLs, role, started: false, by });
        this.#oneInFlight(truth);
        return;
      }
      case 'remove':
        members.delete(command.memberId);
        return;
      case 'promote': {
        const member = members.get(command.memberId);
        if (member !== undefined) member.role = 'voter';
        return;
      }
      case 'publish': {
        const member = members.get(command.memberId);
        if (member !== undefined) member.started = true;
        return;
      }
      case 'update': {
        const member = members.get(command.memberId);
        if (member !== undefined) member.peerURLs = command.peerURLs;
      }
    }
  }

  /** On etcd 3.3 and older, a member crashes permanently when it applies a learner add. */
  #mayLearn(clusterId: ClusterId): void {
    const { etcd } = this.#cluster!;
    const old = etcd.running().filter(({ disk, learners }) => disk?.clusterId === clusterId && !learners);
    if (old.length > 0)
      this.#breach(
        'I13',
        `a learner is added to ${old.map(({ node }) => node).join(', ')}, which do not support learners`,
      );
  }

  #oneInFlight({ members }: ClusterTruth): void {
    const joining = [...members.values()].filter(
      ({ by, started, role }) => by === 'agent' && (!started || role === 'learner'),
    );
    if (joining.length > 1)
      this.#breach(
        'I2',
        `concurrent joins: ${joining.map(({ id, peerURLs }) => `${id} ${peerURLs.join()}`).join(', ')}`,
      );
  }

  /** Returns the cluster that contains this member. */
  #truthOf(id: MemberId): ClusterTruth | undefined {
    for (const truth of this.#truths.values()) if (truth.members.has(id)) return truth;
    return undefined;
  }

  #hasQuorum(truth: ClusterTruth): boolean {
    const voters = votersOf(truth);
    return this.#recentlyHealthy(voters, 0).length >= majority(voters.length);
  }

  /**
   * A voter is healthy if it is running and connected to a possible leader: a member that is connected to a quorum of
   * running voters. Those voters need not all reach each other.
   */
  #isHealthy(voter: MemberTruth, voters: readonly MemberTruth[]): boolean {
    const running = voters.filter((each) => this.#runs(each));
    if (running.length < majority(voters.length) || !running.includes(voter)) return false;
    return running.some(
      (leader) =>
        this.#isInContact(leader, voter) &&
        running.filter((each) => this.#isInContact(leader, each)).length >= majority(voters.length),
    );
  }

  #isInContact(one: MemberTruth, other: MemberTruth): boolean {
    const cluster = this.#cluster!;
    return cluster.network.canReachBothWays(
      cluster.nodeOf(one.peerURLs[0]!),
      cluster.nodeOf(other.peerURLs[0]!),
    );
  }

  #runs(voter: MemberTruth): boolean {
    const cluster = this.#cluster!;
    const node = cluster.nodeOf(voter.peerURLs[0]!);
    return (
      !this.#stopping.has(node) &&
      cluster.hosts.get(node)?.service.hanging === false &&
      cluster.etcd.serves(voter.id)
    );
  }

  /** The voters that are healthy now or were within the last `sinceMs`. */
  #recentlyHealthy(voters: readonly MemberTruth[], sinceMs: number): readonly MemberTruth[] {
    const cluster = this.#cluster!;
    return voters.filter((voter) => {
      if (this.#isHealthy(voter, voters)) return true;
      const wellMs = this.#lastHealthyMs.get(voter.id) ?? Number.NEGATIVE_INFINITY;
      return sinceMs > 0 && cluster.clock.nowMs - wellMs <= sinceMs;
    });
  }

  #recentlyLackedQuorum(truth: ClusterTruth): boolean {
    const { noQuorumMs = Number.NEGATIVE_INFINITY } = truth;
    return !this.#hasQuorum(truth) || this.#cluster!.clock.nowMs - noQuorumMs <= staleMsMax;
  }

  #mayLose(node: string, id: MemberId, verb: string): void {
    const truth = this.#truthOf(id);
    if (truth?.members.get(id)?.role !== 'voter') return;
    const voters = votersOf(truth);
    const well = this.#recentlyHealthy(voters, staleMsMax).filter((each) => each.id !== id).length;
    const needed = Math.max(majority(voters.length), voters.length > 1 ? majority(voters.length - 1) : 1);
    if (well < needed)
      this.#breach(
        'I3',
        `${node} ${verb} voter ${id}: ${well} of ${voters.length} others are healthy, ${needed} needed`,
      );
  }

  #mayStop(node: string): void {
    const cluster = this.#cluster!;
    const running = cluster.etcd.running().find((each) => each.node === node);
    if (running === undefined) return;
    const { memberId, disk } = running;
    const { record } = cluster.coordinator;
    const spec = cluster.host(node).spec();
    // An etcd of a previous cluster must be stopped, and an agent with an outdated spec stops an etcd that looks like
    // one.
    const isOfNow = disk === undefined || disk.clusterId === record.clusterId;
    // A hung etcd does not count toward any quorum.
    const isLive = !cluster.host(node).service.hanging;
    // Until it has joined a quorum, a rolled-back member must be stopped as soon as an agent knows.
    const isRecalled = this.#startedBehind.has(node) && !running.ready;
    // New settings may be what restores the quorum, so an operator can restart a member that does not serve.
    // The spec names the cluster, because an etcd that is still starting has no member ID.
    const truth = this.#truths.get(spec?.cluster.clusterId ?? '');
    const isRescued =
      cluster.host(node).isRepairingOnRequest && truth !== undefined && this.#recentlyLackedQuorum(truth);
    if (
      isLive &&
      !isRecalled &&
      !isRescued &&
      isOfNow &&
      spec !== undefined &&
      spec.generation >= record.generation
    ) {
      this.#mayChange(node, 'stops a live etcd');
      if (memberId !== undefined) this.#mayLose(node, memberId, 'stops');
    }
    // A member that an agent stops counts as unhealthy immediately, however recently it was healthy.
    if (memberId !== undefined) this.#lastHealthyMs.delete(memberId);
    this.#stopping.add(node);
  }

  /**
   * With one or two voters, defragmentation always interrupts service. I16 limits when it may happen in a cluster of that
   * size. In a larger cluster, only an alarm justifies it, because writes have then already stopped.
   */
  #mayBlock(node: string): void {
    const { etcd, nodes } = this.#cluster!;
    const { memberId: id, disk } = etcd.running().find((each) => each.node === node) ?? {};
    if (id === undefined || disk === undefined) return;
    if (disk.applied.alarms.length === 0 && nodes.length >= 3) this.#mayLose(node, id, 'defragments');
    this.#lastHealthyMs.delete(id);
  }

  #mayChange(node: string, what: string): void {
    const cluster = this.#cluster!;
    const truth = this.#truths.get(cluster.host(node).spec()?.cluster.clusterId ?? '');
    if (truth === undefined) return;
    const lostMs = cluster.clock.nowMs - truth.quorumMs;
    if (lostMs > lossKnownMs && !this.#hasQuorum(truth))
      this.#breach('I7', `${node} ${what} though the quorum has been lost for ${Math.round(lostMs)} ms`);
  }

  #onFile(node: string, { kind, path, to }: Extract<AgentAction, { kind: 'file' }>['change']): void {
    const cluster = this.#cluster!;
    const { dataDir } = cluster;
    const { disk, isInOperation: operates } = cluster.host(node);
    // OperationInvariants checks the data that an operation moves, and an operation may discard its own partial
    // restore.
    if (operates && (kind === 'move' || (path.startsWith(dataDir) && path.includes('/.restore-')))) return;
    if (kind === 'move' && (path === dataDir || path.startsWith(`${dataDir}/`)) && to !== undefined) {
      this.#act(node, 'quarantine');
      this.#mayChange(node, 'moves its data aside');
    }
    if (kind !== 'removeTree') return;
    const affected = disk
      .members()
      .filter((member) => member.path === path || member.path.startsWith(`${path}/`));
    if (affected.length === 0) return;
    this.#act(node, `delete ${path}`);
    const id = disk.member(dataDir)?.memberId;
    const role = id === undefined ? undefined : this.#truthOf(id)?.members.get(id)?.role;
    const isOwn = path === dataDir || path.startsWith(`${dataDir}/member`);
    // A learner's data is only a copy, and no quorum depends on it.
    if (isOwn && role !== 'learner') this.#breach('I5', `${node} deletes ${path}`);
    else if (!isOwn && role !== 'voter')
      this.#breach('I5', `${node} deletes ${path} but is not a verified voter`);
    const kept = disk
      .members()
      .filter(({ path: at }) => at.includes('quarantine') && !this.#operations!.isOfOperation(at))
      .map((member) => member.path)
      .sort();
    const newest = kept.at(-1);
    if (newest !== undefined && (newest === path || newest.startsWith(`${path}/`)))
      this.#breach('I5', `${node} deletes its newest quarantine ${path}`);
  }

  /**
   * etcd may start on a rolled-back disk only if no reachable agent has recorded a later position for the member, and
   * only after waiting for the agents that might have. It need not wait if the rollback cannot lose a write.
   */
  #startsBehind(node: string, id: MemberId): void {
    const cluster = this.#cluster;
    const disk = cluster?.etcd.disk(node);
    if (cluster === undefined || disk === undefined) return;
    const { index } = lastLogEntry(disk);
    const starts = `${node} starts ${id} at index ${index}`;
    // Without a working agent, no peer is asked.
    const { isUnverified } = cluster.host(node).service;
    const witness = isUnverified ? undefined : this.#knowledge!.findWitness(node, id, index);
    if (witness !== undefined) {
      this.#breach('I4', `${starts}, and ${witness.peer} has seen it at ${witness.at}`);
      return;
    }
    const truth = this.#truthOf(id);
    const noQuorum = truth !== undefined && cluster.clock.nowMs - truth.quorumMs > lossKnownMs;
    const waitedMs = noQuorum && !isUnverified ? this.#knowledge!.waitedMs(node) : undefined;
    if (waitedMs === undefined || waitedMs >= unreachableMsMin) {
      this.#startedBehind.add(node);
      cluster.log.add('behind', `${starts}, and no reachable agent has seen a later index`);
      if (truth !== undefined) this.#noteCarried(disk.clusterId, votersOf(truth));
    } else if (truth !== undefined && this.#isReplicatedWithout(id, truth)) {
      this.#startedBehind.add(node);
      cluster.log.add('behind', `${starts}, and a majority without it has every committed entry`);
    } else
      this.#breach('I4', `${starts}, after waiting only ${Math.round(waitedMs)} ms for unreachable agents`);
  }

  #isReplicatedWithout(id: MemberId, truth: ClusterTruth): boolean {
    const { nodes, etcd } = this.#cluster!;
    const voters = votersOf(truth);
    const { index = 0, term } = truth.lastCommitted ?? {};
    const complete = nodes
      .flatMap((node) => etcd.disk(node) ?? [])
      .filter(({ memberId }) => memberId !== id && voters.some((voter) => voter.id === memberId))
      .filter(({ log }) => log[index - 1]?.term === term);
    return complete.length >= majority(voters.length);
  }

  #noteCarried(clusterId: ClusterId, voters: readonly MemberTruth[]): void {
    const { nodes, etcd } = this.#cluster!;
    const disks = nodes.flatMap((node) => etcd.disk(node) ?? []);
    const lastIndexes = voters
      .map(({ id }) => disks.find((disk) => disk.clusterId === clusterId && disk.memberId === id))
      .map((disk) => (disk === undefined ? 0 : lastLogEntry(disk).index))
      .sort((a, b) => b - a);
    const carried = lastIndexes[majority(voters.length) - 1] ?? 0;
    this.#carriedIndex.set(clusterId, Math.min(carried, this.#carriedIndex.get(clusterId) ?? carried));
  }

  #act(node: string, what: string): void {
    const cluster = this.#cluster!;
    this.acts += 1;
    cluster.log.add(node, `does ${what}`);
    // Check now, because the disk may be lost or rolled back later.
    const host = cluster.host(node);
    if (!host.isExecutingRequest && !hasWrittenDecision(host, cluster.clock.nowMs))
      this.#breach('I8', `${node} does ${what} without a logged decision`);
  }

  /** Records a violation that was detected outside this class. */
  note(invariant: InvariantViolation['invariant'], what: string): void {
    this.#breach(invariant, what);
  }

  #breach(invariant: InvariantViolation['invariant'], what: string): void {
    if (this.isForked && singleHistoryInvariants.includes(invariant)) return;
    const atMs = this.#cluster?.clock.nowMs ?? 0;
    this.breaches.push({ invariant, atMs, what });
    this.#cluster?.log.add('BREACH', `${invariant} ${what}`);
  }
}

function votersOf({ members }: ClusterTruth): readonly MemberTruth[] {
  return [...members.values()].filter(({ role }) => role === 'voter');
}
