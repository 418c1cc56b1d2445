/**
 * One simulated etcd process: startup, message delivery, pending client requests and exit. Raft is in etcd-raft.ts, and
 * the client side is in etcd-admin.ts.
 */
import { effectiveQuota, type MemberId } from '@etcd-agent/etcd';
import type { ExitCause } from '@etcd-agent/platform';
import type { ApplyResult } from './etcd-apply.js';
import {
  type EtcdDisk,
  forceNewCluster,
  type LogEntry,
  type MemberRow,
  type RaftCommand,
} from './etcd-disk.js';
import { resolveStartupDisk, type StartupResult } from './etcd-join.js';
import type { EtcdCallbacks, EtcdConf, EtcdProcess } from './etcd-model.js';
import { Raft, type RaftMessage } from './etcd-raft.js';
import type { VersionRules } from './etcd-rules.js';
import { defragmentDbSpace } from './etcd-space.js';
import type { EtcdWorld } from './etcd-world.js';

/** Startup delays: until etcd reads its disk, then until its ports are open. */
const loadMsMin = 60;
const loadMsMax = 350;
const openMsMin = 40;
const openMsMax = 250;
/** The number of messages buffered for a suspended process. Further messages are lost. */
const bufferedMax = 200;
/** Retry interval for an unconfirmed read. */
const readRetryMs = 500;
/** Retry interval for publishing the member's name. */
const publishRetryMs = 7_000;
/** How long a member keeps running after it has applied its own removal. */
const removalExitDelayMs = 1_000;

export class SimEtcd implements EtcdProcess {
  #state: 'loading' | 'running' | 'ended' = 'loading';
  #hangingSinceMs: number | undefined;
  #deferred: (() => void)[] = [];
  #raft: Raft | undefined;
  #disk: EtcdDisk | undefined;
  /** The member list it joined with, used until it has applied its own. */
  #joinList: readonly MemberRow[] = [];
  #ready = false;
  #defragmenting = false;
  #stopping: (() => void)[] | undefined;
  isClientPortClosed = false;
  /** Client connections, which break when the process exits. */
  readonly connections = new Set<() => void>();
  readonly #proposals = new Map<string, (outcome: ApplyResult) => void>();
  readonly #queued = new Map<string, { readonly command: RaftCommand; readonly untilMs: number }>();
  readonly #reads = new Map<string, Read>();
  readonly #untilReady: (() => void)[] = [];
  /** For each peer, when the connection was established and when it was last alive. */
  readonly links = new Map<MemberId, { sinceMs: number; lastMs: number }>();

  constructor(
    readonly world: EtcdWorld,
    readonly node: string,
    readonly pid: number,
    readonly conf: EtcdConf,
    private readonly callbacks: EtcdCallbacks,
    readonly rules: VersionRules,
  ) {
    const { clock, chance } = world;
    clock.after(chance.between(loadMsMin, loadMsMax), () => this.whenActive(() => this.#load()));
  }

  get running(): boolean {
    return this.#state !== 'ended';
  }

  /** Its peer port is open and it is not suspended. */
  get active(): boolean {
    return this.#state === 'running' && this.#hangingSinceMs === undefined;
  }

  get ready(): boolean {
    return this.#ready && this.#state === 'running';
  }

  get raft(): Raft | undefined {
    return this.#state === 'running' ? this.#raft : undefined;
  }

  get disk(): EtcdDisk | undefined {
    return this.#disk;
  }

  /** The member list that it serves to peers: the applied list, or else the list it joined with. */
  get members(): readonly MemberRow[] {
    const applied = this.#disk?.applied.members ?? [];
    return applied.length > 0 ? applied : this.#joinList;
  }

  hasWal(): boolean {
    return this.world.diskOf(this.node) !== undefined;
  }

  kill(): void {
    this.end({ kind: 'signalled', signal: 'SIGKILL' }, '');
  }

  stop(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#state === 'ended') return resolve();
      this.#stopping?.push(resolve);
      if (this.#stopping !== undefined) return;
      this.#stopping = [resolve];
      this.whenActive(() => this.#shutDownGracefully());
    });
  }

  closeClientPort(): void {
    this.isClientPortClosed = true;
  }

  hang(hanging: boolean): void {
    const { nowMs } = this.world.clock;
    if (hanging) {
      this.#hangingSinceMs ??= nowMs;
      return;
    }
    if (this.#hangingSinceMs === undefined) return;
    this.#raft?.shift(nowMs - this.#hangingSinceMs);
    this.#hangingSinceMs = undefined;
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const act of deferred) this.whenActive(act);
  }

  /** Runs `act` now, or when the suspended process resumes. Drops it if the process has exited. */
  whenActive(act: () => void): void {
    if (this.#state === 'ended') return;
    if (this.#hangingSinceMs === undefined) act();
    else if (this.#deferred.length < bufferedMax) this.#deferred.push(act);
  }

  /** Runs `act` as soon as the client port responds. */
  whenReady(act: () => void): void {
    if (!this.#ready || this.#defragmenting) this.#untilReady.push(act);
    else this.whenActive(act);
  }

  get defragmenting(): boolean {
    return this.#defragmenting;
  }

  /** Blocks all client requests for a while. The member still votes and replicates. If it exits, the file is unchanged. */
  defragment(then: () => void): void {
    const { clock, observer } = this.world;
    this.#defragmenting = true;
    observer?.defragments?.(this.node);
    clock.quietlyAfter(this.world.defragmentMs(), () =>
      this.whenActive(() => {
        defragmentDbSpace(this.#disk!.applied.space);
        this.#defragmenting = false;
        observer?.defragmented?.(this.node);
        then();
        for (const act of this.#untilReady.splice(0)) this.whenReady(act);
      }),
    );
  }

  /** Returns false, and raises this member's NOSPACE alarm, if the command would make the file exceed the quota. */
  checkQuota(command: RaftCommand): boolean {
    if (command.kind !== 'put' && command.kind !== 'lock') return true;
    const { applied, memberId } = this.#disk!;
    const bytes = command.kind === 'put' ? (command.bytes ?? 0) : 0;
    if (applied.space.fileBytes + bytes < effectiveQuota(this.conf)) return true;
    if (!applied.alarms.some((alarm) => alarm.memberId === memberId && alarm.type === 'NOSPACE'))
      this.propose(
        { kind: 'alarm', on: true, memberId, type: 'NOSPACE' },
        Number.POSITIVE_INFINITY,
        () => {},
      );
    return false;
  }

  /**
   * Sends a command to the leader as soon as there is one, but not after `untilMs`. `onOutcome` receives the outcome
   * and may never be called.
   */
  propose(command: RaftCommand, untilMs: number, onOutcome: (outcome: ApplyResult) => void): void {
    const request = this.world.newRequest();
    this.#proposals.set(request, onOutcome);
    this.#queued.set(request, { command, untilMs });
    this.#flush();
  }

  /**
   * Calls `then` once this member has applied everything that was committed at the time of the call. Gives up after
   * `untilMs`.
   */
  readIndex(untilMs: number, then: (outcome: 'read' | 'leaderChanged') => void): void {
    const request = this.world.newRequest();
    this.#reads.set(request, { index: undefined, untilMs, then });
    this.#requestReadIndex(request);
  }

  receive(from: SimEtcd, message: RaftMessage | ReadMessage): void {
    const raft = this.raft;
    if (raft === undefined || from.disk === undefined) return;
    if (raft.disk.applied.removed.includes(from.disk.memberId)) return;
    switch (message.kind) {
      case 'read':
        this.#confirmRead(from, message.request);
        return;
      case 'readable':
        this.#onReadable(message.request, message.index);
        return;
      default:
        raft.receive(from.disk.memberId, message);
    }
  }

  /** Called when the member learns that it has been removed. */
  learnRemoved(): void {
    if (!this.active) return;
    const fails = !this.#ready && this.rules.removedStartMayFail && this.world.chance.happens(0.5);
    if (fails) this.end({ kind: 'exited', code: 1 }, `${removedLogLine}\n${startFailedLogLine}`);
    else this.end({ kind: 'exited', code: 0 }, removedLogLine);
  }

  end(cause: ExitCause, lastWords: string): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#deferred = [];
    this.#raft?.end();
    this.world.onExit(this);
    for (const broken of this.connections) broken();
    this.world.clock.at(this.world.clock.nowMs, () => {
      for (const resolve of this.#stopping ?? []) resolve();
      this.callbacks.onEnd(cause, lastWords);
    });
  }

  #load(): void {
    const startup: StartupResult = resolveStartupDisk(this.world, this.node, this.conf);
    if (startup.kind === 'refused') {
      this.end({ kind: 'exited', code: startup.exitCode }, startup.lastWords);
      return;
    }
    const { disk } = startup;
    if (this.rules.minor < this.world.minorOf(disk.clusterId, this.rules.minor)) {
      this.end({ kind: 'exited', code: 1 }, downgradeLogLine);
      return;
    }
    this.world.starting(this, disk, startup.kind === 'fresh');
    this.#disk = disk;
    if (startup.kind === 'kept' && this.conf.forceNewCluster) forceNewCluster(disk);
    if (startup.kind === 'fresh') {
      this.#joinList = startup.list;
      this.world.setDisk(this.node, disk);
      this.callbacks.onWal?.(disk);
    }
    const { clock, chance } = this.world;
    clock.quietlyAfter(chance.between(openMsMin, openMsMax), () => this.whenActive(() => this.#open(disk)));
  }

  #open(disk: EtcdDisk): void {
    this.#state = 'running';
    const { clock, chance, observer } = this.world;
    this.#raft = new Raft(disk, {
      clock,
      chance,
      heartbeatMs: this.conf.heartbeatInterval,
      electionMs: this.conf.electionTimeout,
      preVote: this.rules.preVote,
      snapshotCount: this.world.snapshotCount,
      active: () => this.active,
      send: (to, message) => this.#send(to, message),
      peer: (id) => this.#peerRaft(id),
      applied: (entry, outcome) => this.#onApplied(entry, outcome),
      committed: (entry) => this.world.committed(disk.clusterId, entry),
      voted: (term, candidate) => observer?.voted?.({ voter: disk.memberId, term, candidate }),
      leaderChanged: () => this.#onLeaderChanged(),
      panic: (words) => this.end({ kind: 'exited', code: 2 }, `panic: ${words}`),
    });
    this.#publish(disk);
  }

  /** etcd serves clients only after the cluster has committed its name and URLs. */
  #publish(disk: EtcdDisk): void {
    if (this.#ready || !this.running) return;
    const { name, advertiseClientURLs: clientURLs } = this.conf;
    const untilMs = this.world.clock.nowMs + publishRetryMs;
    this.propose({ kind: 'publish', memberId: disk.memberId, name, clientURLs }, untilMs, () => {
      if (this.#ready) return;
      this.#ready = true;
      for (const act of this.#untilReady.splice(0)) this.whenActive(act);
    });
    this.world.clock.quietlyAfter(publishRetryMs, () => this.#publish(disk));
  }

  /** On SIGTERM, a leader transfers leadership before it exits. */
  #shutDownGracefully(): void {
    const { clock, chance } = this.world;
    const raft = this.raft;
    if (raft?.role === 'leader') {
      const transferee = raft.members.find(
        ({ id, role }) => role === 'voter' && id !== raft.id && this.#peerRaft(id) !== undefined,
      );
      if (transferee !== undefined) raft.transferTo(transferee.id);
    }
    clock.quietlyAfter(chance.between(30, 200), () =>
      this.end({ kind: 'signalled', signal: 'SIGTERM' }, 'received signal; shutting down: terminated'),
    );
  }

  #peerRaft(id: MemberId): Raft | undefined {
    const peer = this.world.memberProcess(this, id);
    if (peer?.active !== true || !this.world.network.canReachBothWays(this.node, peer.node)) return undefined;
    return peer.raft?.disk.applied.removed.includes(this.#disk!.memberId) === true ? undefined : peer.raft;
  }

  #send(to: MemberId, message: RaftMessage | ReadMessage): void {
    const { network, clock } = this.world;
    const peer = this.running ? this.world.memberProcess(this, to) : undefined;
    if (peer === undefined || !network.canReach(this.node, peer.node)) return;
    clock.quietlyAfter(network.delayMs(this.node, peer.node), () => {
      if (network.canReach(this.node, peer.node)) peer.whenActive(() => peer.receive(this, message));
    });
  }

  #onApplied(entry: LogEntry, outcome: ApplyResult): void {
    const { command, request } = entry;
    if (command.kind === 'add' && command.member.role === 'learner' && !this.rules.learners) {
      this.end({ kind: 'exited', code: 2 }, learnerPanicLine);
      return;
    }
    if (command.kind === 'remove' && outcome.kind === 'done') {
      this.links.delete(command.memberId);
      if (command.memberId === this.#disk!.memberId)
        this.world.clock.quietlyAfter(removalExitDelayMs, () => this.learnRemoved());
    }
    // Every member checks its own file when it applies a write. A joining member is exempt, because real etcd receives
    // a snapshot where this model replays the whole log.
    if (command.kind === 'put' && outcome.kind === 'done' && this.#ready && this.#isOverQuota())
      this.world.clock.quietlyAfter(0, () => this.whenReady(() => this.checkQuota(command)));
    if (request !== undefined) {
      const onOutcome = this.#proposals.get(request);
      this.#proposals.delete(request);
      onOutcome?.(outcome);
    }
    for (const [key, read] of this.#reads) this.#finishRead(key, read);
  }

  #isOverQuota(): boolean {
    return this.#disk!.applied.space.fileBytes >= effectiveQuota(this.conf);
  }

  #onLeaderChanged(): void {
    // Raft calls this in the middle of an operation, so the work is deferred.
    this.world.clock.quietlyAfter(0, () => {
      if (!this.active) return;
      if (this.rules.reportsLeaderChange) {
        for (const [key, { index, then }] of this.#reads) {
          if (index !== undefined) continue;
          this.#reads.delete(key);
          then('leaderChanged');
        }
      }
      this.#flush();
    });
  }

  /** Sends the proposals that are waiting for a leader. Proposals lost in transit are not retried. */
  #flush(): void {
    const raft = this.raft;
    if (raft?.leader === undefined) return;
    const queued = [...this.#queued];
    this.#queued.clear();
    for (const [request, { command, untilMs }] of queued) {
      if (this.world.clock.nowMs > untilMs) continue;
      if (raft.role === 'leader') raft.propose(command, request);
      else this.#send(raft.leader, { kind: 'propose', command, request });
    }
  }

  #requestReadIndex(request: string): void {
    const read = this.#reads.get(request);
    if (read === undefined || read.index !== undefined || !this.running) return;
    if (this.world.clock.nowMs > read.untilMs) {
      this.#reads.delete(request);
      return;
    }
    const raft = this.raft;
    if (raft?.role === 'leader') this.#confirmRead(this, request);
    else if (raft?.leader !== undefined) this.#send(raft.leader, { kind: 'read', request });
    if (this.#reads.has(request))
      this.world.clock.quietlyAfter(readRetryMs, () =>
        this.whenActive(() => this.#requestReadIndex(request)),
      );
  }

  /** The leader's side of ReadIndex: returns the commit index if a quorum currently follows it. */
  #confirmRead(requester: SimEtcd, request: string): void {
    const raft = this.raft;
    if (raft === undefined || !raft.leaderIsSettled || !raft.quorumFollows()) return;
    const index = raft.disk.hardState.commit;
    if (requester === this) this.#onReadable(request, index);
    else this.#send(requester.disk!.memberId, { kind: 'readable', request, index });
  }

  #onReadable(request: string, index: number): void {
    const read = this.#reads.get(request);
    if (read === undefined) return;
    read.index = index;
    this.#finishRead(request, read);
  }

  #finishRead(request: string, { index, then }: Read): void {
    if (index === undefined || this.#disk!.applied.index < index) return;
    this.#reads.delete(request);
    then('read');
  }
}

interface Read {
  index: number | undefined;
  readonly untilMs: number;
  readonly then: (outcome: 'read' | 'leaderChanged') => void;
}

/** ReadIndex messages: the leader reports the index that a follower must apply before it serves a linearizable read. */
type ReadMessage =
  | { readonly kind: 'read'; readonly request: string }
  | { readonly kind: 'readable'; readonly request: string; readonly index: number };

const startFailedLogLine = '{"level":"fatal","msg":"listener failed","error":"server is stopping"}';
const downgradeLogLine =
  '{"level":"fatal","msg":"invalid downgrade; server version is lower than determined cluster version"}';
const learnerPanicLine = 'panic: ConfChange type should be either AddNode, RemoveNode or UpdateNode';
const removedLogLine =
  '{"level":"warn","msg":"server error","error":"the member has been permanently removed from the cluster"}';
