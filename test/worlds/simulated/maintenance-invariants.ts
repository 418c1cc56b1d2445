/**
 * The invariants of automatic maintenance. They are checked against the state of the simulated world, not against the
 * agents' observations. I3 in invariants.ts covers the quorum.
 *
 * - I14: At most one member is being defragmented at any time, unless the agents cannot know of the other one.
 * - I15: The leader is defragmented last, after it has transferred leadership.
 * - I16: Maintenance runs only if it is configured and not paused, and routine maintenance only inside the window.
 * - I17: Compaction happens only near the quota and keeps the emergency retention. No live key is lost.
 * - I18: A member is never stopped because it is being defragmented online, or started while that happens offline.
 * - I19: If live data fills the quota, the agents report it and the number of their actions is bounded.
 */
import type { AppliedState } from './etcd-disk.js';
import type { EtcdObserver, RunningEtcd } from './etcd-model.js';
import type { SafetyInvariants } from './invariants.js';
import { type MaintenanceSchedule, quotaBytes } from './maintenance-schedule.js';
import type { SimCluster } from './sim-cluster.js';
import type { AgentAction } from './sim-host.js';

/** The maximum age of the observation on which an agent acts, plus the sampling interval. */
const staleMsMax = 6_000;
/** On etcd 3.3, agents read the alarm list only once a minute. */
const alarmStaleMsMax = 60_000 + staleMsMax;
/** The time that a small database gets for a defragmentation. */
const defragMsMax = 60_000;
const sampleMs = 250;
const nearQuotaBytes = 0.8 * quotaBytes;
/** Faults after which an agent has its own reason to stop the member. */
const memberFaults = new Set(
  'wipe corruptWal truncateBolt rollBack removeMember replaceMember newDisk diverge hang repairByHand'.split(
    ' ',
  ),
);

export class MaintenanceInvariants {
  /** The number of compactions, defragmentations, leadership transfers and disarm requests. */
  actions = 0;
  #cluster: SimCluster | undefined;
  /** When each condition was last true. */
  readonly #lastMs = new Map<string, number>();
  readonly #attempted = new Set<string>();
  /** By member, the node whose agent last requested its defragmentation. */
  readonly #requesters = new Map<string, string>();
  /** By node, the agent process that is copying its member's database. */
  readonly #offline = new Map<string, unknown>();

  readonly observer: EtcdObserver = {
    defragments: (node) => {
      this.#lastMs.set(`defragments ${node}`, this.#cluster!.clock.nowMs);
      this.#checkExclusion(node);
    },
    defragmented: (node) => this.#cluster!.log.add(node, 'etcd finishes defragmenting'),
  };

  constructor(
    private readonly schedule: MaintenanceSchedule,
    private readonly invariants: SafetyInvariants,
  ) {}

  watch(cluster: SimCluster): void {
    this.#cluster = cluster;
    const sample = () => {
      this.#sample();
      cluster.clock.quietlyAfter(sampleMs, sample);
    };
    sample();
  }

  /** Whether the member has enough unused space for a routine defragmentation. */
  isFragmented({ space }: AppliedState): boolean {
    const { minReclaimableBytes = 0, minReclaimablePercent = 0 } = this.schedule.maintenance ?? {};
    const unused = space.fileBytes - space.usedBytes - space.pendingBytes;
    return unused >= minReclaimableBytes && unused >= (space.fileBytes * minReclaimablePercent) / 100;
  }

  /** Whether an agent has asked its member to defragment. A failed attempt delays the next one. */
  hasAttempted(node: string): boolean {
    return this.#attempted.has(node);
  }

  onAction(node: string, action: AgentAction): void {
    if (this.#cluster === undefined) return;
    if (action.kind === 'stopEtcd') this.#checkStop(node);
    if (action.kind === 'startEtcd') this.#checkStart(node);
    if (action.kind === 'copyBegins' || action.kind === 'copyEnds') this.#followCopy(node, action.kind);
    if (action.kind === 'deleteKey') this.#require(false, 'I17', `${node} deletes the key ${action.what}`);
    if (!this.#isMaintenance(node, action)) return;
    this.actions += 1;
    this.#sample();
    const does = `${node} does ${action.kind}`;
    this.#require(this.schedule.maintenance !== undefined, 'I16', `${does} without a maintenance policy`);
    this.#require(this.#was(`unpaused ${node}`, 1_000), 'I16', `${does} during a pause`);
    if (action.kind === 'compact') this.#checkCompaction(node, Number(action.what));
    if (action.kind === 'moveLeader') this.#checkHandOver(node);
    if (action.kind === 'stage') this.#checkDefragmentation(node);
    if (action.kind === 'defragment') {
      const member = this.#cluster.nodeOf(action.what);
      this.#requesters.set(member, node);
      this.#require(
        member === node || this.#was('alarm', alarmStaleMsMax),
        'I16',
        `${does} on ${member} without an alarm`,
      );
      this.#checkDefragmentation(member);
    }
  }

  #isMaintenance(node: string, action: AgentAction): boolean {
    // Repairs also transfer leadership, and they disarm CORRUPT alarms.
    if (action.kind === 'moveLeader') return !this.#hasMemberFault(node);
    if (action.kind === 'disarm') return action.what.startsWith('NOSPACE');
    return action.kind === 'compact' || action.kind === 'defragment' || action.kind === 'stage';
  }

  #checkCompaction(node: string, revision: number): void {
    const configured = this.schedule.maintenance?.emergencyRetention ?? Number.POSITIVE_INFINITY;
    const automatic = this.#attempted.has(node) && this.#was('alarm', alarmStaleMsMax) ? 0 : 1_000;
    const retention = configured === 'auto' ? automatic : configured;
    const kept = Math.max(...this.#running().map(({ disk }) => disk?.applied.revision ?? 0)) - revision;
    this.#require(kept >= retention, 'I17', `${node} keeps ${kept} revisions instead of ${retention}`);
    this.#require(this.#isUrgent(), 'I17', `${node} compacts a database that is not near its quota`);
  }

  #checkDefragmentation(node: string): void {
    const { nodes, window } = this.schedule;
    this.#attempted.add(node);
    const inWindow = this.#was('window', staleMsMax);
    const allowed =
      nodes < 3
        ? inWindow || this.#was('alarm', alarmStaleMsMax)
        : inWindow || window === undefined || this.#isUrgent();
    this.#require(allowed, 'I16', `${node} defragments outside the window`);
    this.#require(
      nodes === 1 || this.#was(`follower ${node}`, staleMsMax),
      'I15',
      `${node} defragments the leader`,
    );
  }

  #checkHandOver(node: string): void {
    // No follower can queue while this agent is suspended, and the leader's wait for them is limited.
    if (this.#was(`silent ${node}`, 2 * staleMsMax)) return;
    // During an alarm, an agent also acts for a leader whose own agent is unreachable.
    const leader = this.#cluster!.etcd.leadingNode() ?? node;
    const skipped = this.#running().find(
      (each) =>
        each.node !== node &&
        each.node !== leader &&
        !this.#attempted.has(each.node) &&
        !this.#was(`notDue ${each.node}`, 2 * staleMsMax),
    );
    this.#require(
      skipped === undefined,
      'I15',
      `${node} transfers leadership before ${skipped?.node} is defragmented`,
    );
  }

  #followCopy(node: string, kind: 'copyBegins' | 'copyEnds'): void {
    this.#cluster!.log.add(node, `offline defragmentation: ${kind}`);
    if (kind === 'copyEnds') return void this.#offline.delete(node);
    this.#offline.set(node, this.#cluster!.host(node).agent);
    this.#requesters.set(node, node);
    this.#lastMs.set(`defragments ${node}`, this.#cluster!.clock.nowMs);
    // The member has been down since before its agent was suspended, and during an alarm the others continue without it.
    if (!this.#passesForHung(node)) this.#checkExclusion(node);
  }

  #isOffline(node: string): boolean {
    return this.#offline.has(node) && this.#offline.get(node) === this.#cluster!.host(node).agent;
  }

  #checkExclusion(node: string): void {
    const online = this.#running().flatMap((each) => (each.defragmenting ? [each.node] : []));
    const other = this.#cluster!.nodes.find(
      (each) =>
        each !== node &&
        (online.includes(each) || this.#isOffline(each)) &&
        !this.#passesForHung(each) &&
        this.#isMember(each, node),
    );
    this.#require(other === undefined, 'I14', `${node} and ${other} are both defragmenting`);
  }

  /** Whether `observer` still lists the node's member. The copy of a removed member's database costs no availability. */
  #isMember(node: string, observer: string): boolean {
    const { etcd } = this.#cluster!;
    const id = etcd.disk(node)?.memberId;
    return id === undefined || etcd.disk(observer)?.applied.removed.includes(id) !== true;
  }

  /** During an alarm, the agents continue without a blocked member if no agent reports that it is being defragmented. */
  #passesForHung(node: string): boolean {
    const requester = this.#requesters.get(node);
    const isUnreported =
      !this.#was(`defragments ${node}`, defragMsMax) ||
      this.#was(`silent ${requester}`, staleMsMax) ||
      (requester !== node && this.#was(`silent ${requester}`, defragMsMax));
    return isUnreported && this.#was('alarm', alarmStaleMsMax);
  }

  #checkStart(node: string): void {
    this.#require(!this.#isOffline(node), 'I18', `${node} starts a member whose database is being copied`);
  }

  #checkStop(node: string): void {
    // After its timeout, a defragmentation cannot be distinguished from a hang.
    const isBusy =
      this.#running().some((each) => each.node === node && each.defragmenting) &&
      this.#was(`defragments ${node}`, defragMsMax);
    this.#require(
      !isBusy || this.#hasMemberFault(node),
      'I18',
      `${node} stops a member that is defragmenting`,
    );
  }

  #hasMemberFault(node: string): boolean {
    return this.schedule.faults.some(
      ({ fault }) => memberFaults.has(fault.kind) && 'on' in fault && fault.on === node,
    );
  }

  #isUrgent(): boolean {
    return this.#was('nearQuota', staleMsMax) || this.#was('alarm', alarmStaleMsMax);
  }

  #sample(): void {
    const cluster = this.#cluster!;
    const { nowMs } = cluster.clock;
    const note = (condition: string, isTrue: boolean) => isTrue && this.#lastMs.set(condition, nowMs);
    const { window } = this.schedule;
    note('window', window !== undefined && nowMs >= window.fromMs && nowMs < window.toMs);
    const leader = cluster.etcd.leadingNode();
    for (const node of cluster.nodes) {
      const host = cluster.host(node);
      const applied = cluster.etcd.disk(node)?.applied;
      const isPaused = host.pausedUntilMs() > nowMs;
      note(`follower ${node}`, node !== leader);
      note(`silent ${node}`, host.agent?.process.running !== true || cluster.network.isOffline(node));
      note(`unpaused ${node}`, !isPaused);
      note(
        `notDue ${node}`,
        isPaused || applied === undefined || !this.isFragmented(applied) || host.packagedEtcdVersion < '3.4',
      );
    }
    for (const { disk } of this.#running()) {
      note('nearQuota', (disk?.applied.space.fileBytes ?? 0) >= nearQuotaBytes);
      note('alarm', disk?.applied.alarms.some(({ type }) => type === 'NOSPACE') === true);
    }
  }

  #was(condition: string, withinMs: number): boolean {
    return this.#cluster!.clock.nowMs - (this.#lastMs.get(condition) ?? Number.NEGATIVE_INFINITY) <= withinMs;
  }

  #running(): readonly RunningEtcd[] {
    return this.#cluster!.etcd.running();
  }

  #require(condition: boolean, ...breach: Parameters<SafetyInvariants['note']>): void {
    if (!condition) this.invariants.note(...breach);
  }
}
