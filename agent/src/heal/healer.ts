/**
 * The healing loop observes the cluster, makes a plan, executes one step (see step-runner.ts), and repeats.
 *
 * In-memory state (timers, open clients) is lost when the process exits. This does not affect correctness.
 */

import { type ServiceExit, stopMarkPaths } from '@etcd-agent/platform';
import type { LastQuorum, MemberLatency, MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { Loop } from '../host/loop.js';
import type { Mutex } from '../host/mutex.js';
import type { DrainRecord } from '../host/state/drain-record.js';
import { type EventLog, openEventLog } from '../host/state/events.js';
import type { StoredRaftPosition } from '../host/state/heal-store.js';
import type { StoredIdentity } from '../host/state/store.js';
import { effectiveSpec } from '../member/config/effective-spec.js';
import type { WalTracker } from '../member/data/wal-tracker.js';
import type { ZeroedValues } from '../member/data/zeroed-values.js';
import { ActiveConditions } from './active-conditions.js';
import type { HealAssessment } from './assessment.js';
import { BootGuard } from './boot-guard.js';
import { DataGate } from './execute/data-gate.js';
import { OfflineDefrag } from './execute/offline-defrag.js';
import { defaultHealerDependencies, type HealerDependencies } from './healer-dependencies.js';
import type { RoutineWork } from './observe/checks/routine-work.js';
import type { Credentials } from './observe/cluster/etcd-clients.js';
import { ObservationHistory } from './observe/cluster/observation-history.js';
import { ServedReadTracker } from './observe/cluster/served-reads.js';
import type { MaintenanceState } from './observe/maintenance-state.js';
import { type ObservationMode, Observer } from './observe/observer.js';
import type { TransferHistory } from './observe/transfer-history.js';
import { stopClaimOf } from './plan/guards/precedence.js';
import { forbidsManualStart, isBriefPlannedStop } from './plan/manual-start.js';
import type { DatabaseFacts } from './plan/observed-state.js';
import { allowsLightPoll, busyMs, idleMs, isQuiet, pollIntervalMs, retryMs } from './poll-interval.js';
import { isStale, staleReason } from './staleness.js';
import { StateRecorder } from './state-recorder.js';
import { StepRunner } from './step-runner.js';
import { type LocalMemberState, nextLocalMemberState, peerView } from './views.js';

/** Default time that cluster polling stays suspended while a new member starts. */
const suspendMsMax = 10_000;
/**
 * Delay before cluster polling resumes after a new member has started. It gives the coordinator time to print its
 * result and exit.
 */
const resumeDelayMs = 500;

export class Healer {
  readonly observationHistory: ObservationHistory;
  readonly served: ServedReadTracker;
  readonly gate: DataGate;
  readonly offline: OfflineDefrag;
  readonly conditions: ActiveConditions;
  ownState: LocalMemberState | undefined;
  /** The spec of the latest observation, which may still be running. */
  latestSpec: MemberSpec | undefined;
  onAssessment: (assessment: HealAssessment) => void = () => {};
  private readonly observer: Observer;
  private readonly stepRunner: StepRunner;
  private readonly stateRecorder: StateRecorder;
  private readonly bootGuard: BootGuard;
  private readonly loop = new Loop();
  private subscriptions: (() => void)[] = [];
  private last: HealAssessment | undefined;
  private suspendedUntilMs = Number.NEGATIVE_INFINITY;

  private constructor(
    private readonly host: AgentHost,
    private readonly identity: () => StoredIdentity | undefined,
    private readonly mutex: Mutex,
    readonly events: EventLog,
    { observationHistory, served }: Pick<Healer, 'observationHistory' | 'served'>,
    private readonly parts: HealerDependencies,
    private readonly onStart: () => void,
    walTracker: WalTracker,
  ) {
    this.observationHistory = observationHistory;
    this.served = served;
    this.conditions = new ActiveConditions(host.clock);
    this.observer = new Observer(host, observationHistory, served, walTracker, () => this.wake());
    this.observer.data.positions.onOverride = ({ by, index }) =>
      events.record(
        'operator',
        'rejoinRolledBack',
        `an operator started etcd on a rolled-back disk, although ${by} had seen this member at index ${index}`,
      );
    this.gate = new DataGate(host, {
      observer: this.observer,
      walTracker,
      events,
      identity,
      lastAssessment: () => this.last,
      isDefragmenting: () => this.offline.isStopped,
    });
    this.offline = new OfflineDefrag(host, {
      mutex,
      gate: this.gate,
      maintenance: this.maintenance,
      onStart: () => this.afterStart(),
    });
    this.stepRunner = new StepRunner(host, this.observer, {
      parts,
      events,
      gate: this.gate,
      offline: this.offline,
      reassess: () => this.assess({ light: false, refresh: true }),
      isStale: (assessment) => this.isStale(assessment),
      wake: () => this.wake(),
      onStart: () => this.afterStart(),
    });
    this.stateRecorder = new StateRecorder(host, events, observationHistory, served);
    this.bootGuard = new BootGuard(host, {
      mutex,
      events,
      isOld: (assessment) => this.isStale(assessment),
      compare: () => this.observer.compareKeys(),
    });
  }

  static async open(
    host: AgentHost,
    identity: () => StoredIdentity | undefined,
    mutex: Mutex,
    onStart: () => void,
    walTracker: WalTracker,
    parts: HealerDependencies = defaultHealerDependencies,
  ): Promise<Healer> {
    const { files, clock, log, paths, heal } = host;
    await heal.read();
    await files.remove(paths.checkedSnapshot).catch(() => {});
    const events = await openEventLog({ files, clock, log, path: paths.events });
    const { members, served } = await heal.observations();
    const history = {
      observationHistory: new ObservationHistory(members),
      served: new ServedReadTracker(served),
    };
    const healer = new Healer(host, identity, mutex, events, history, parts, onStart, walTracker);
    await healer.drain.load();
    return healer;
  }

  start(): void {
    this.subscriptions = [
      this.host.services.onChange(() => {
        this.observer.cluster.interrupt();
        this.wake();
      }),
      this.host.peers.onDisconnect((node) => {
        this.observer.cluster.noteDisconnect(node);
        // A peer that keeps closing new links must not cause continuous polling.
        if (this.last?.observed.peers.some((peer) => peer.node === node && peer.kind === 'up')) this.wake();
      }),
    ];
    this.loop.start(this.host.clock, {
      prepare: () =>
        this.events.record('started', 'agent', 'the agent started monitoring the cluster').catch(() => {}),
      iterate: () => this.round(),
      delayMs: () => retryMs,
      onError: (error) => this.host.log.error({ err: error }, 'healing loop iteration failed'),
    });
  }

  /** Starts the next iteration of the healing loop immediately. */
  wake(): void {
    this.loop.wake();
  }

  /**
   * Suspends cluster polling until the returned function is called. Used when an operator starts a new member. There is
   * nothing to heal yet, and polling would compete for CPU with etcd's first leader election. The first poll is
   * especially expensive, because it loads the etcd client and connects to every node.
   * @param msMax polling resumes after this long in any case
   */
  suspendPolling(msMax = suspendMsMax): () => void {
    const untilMs = this.nowMs + msMax;
    this.suspendedUntilMs = untilMs;
    return () => {
      if (this.suspendedUntilMs !== untilMs) return;
      this.suspendedUntilMs = Math.min(untilMs, this.nowMs + resumeDelayMs);
      this.wake();
    };
  }

  lastAssessment(): HealAssessment | undefined {
    return this.last;
  }

  /** Describes the error of the step that is being retried, if any. */
  get stepFailure(): string | undefined {
    const step = this.last?.plan.decision?.step;
    const message = step && this.stepRunner.failureOf(step);
    return message && `the last attempt failed: ${message}`;
  }

  lastQuorum(): Promise<LastQuorum | null> {
    return this.observer.cluster.witness.report();
  }

  /** The members' highest known positions, including one that a peer has proven the local WAL to lack. */
  knownPositions(): StoredRaftPosition[] {
    const own = this.observationHistory.positions();
    const { missing } = this.observer.data.positions;
    if (missing === undefined) return [...own];
    const { memberId, term, index } = missing;
    return [...own.filter((each) => each.memberId !== memberId), { memberId, term, index }];
  }

  latency(): MemberLatency {
    return this.observer.latency.current();
  }

  /** PID of the local etcd process that last responded. */
  get servingPid(): number | undefined {
    return this.observer.servingPid;
  }

  get serviceExits(): readonly ServiceExit[] {
    return this.observer.serviceExits;
  }

  get maintenance(): MaintenanceState {
    return this.observer.maintenance;
  }

  get routine(): RoutineWork {
    return this.observer.routine;
  }

  get transfers(): TransferHistory {
    return this.observer.transfers;
  }

  get drain(): DrainRecord {
    return this.observer.drain;
  }

  get zeroed(): ZeroedValues {
    return this.observer.database.zeroed;
  }

  get credentials(): Credentials | undefined {
    return this.observer.credentials;
  }

  get roundStartedMs(): number {
    return this.loop.heartbeatMs;
  }

  get nowMs(): number {
    return this.host.clock.monotonicMs();
  }

  async close(): Promise<void> {
    for (const unsubscribe of this.subscriptions) unsubscribe();
    await Promise.all([this.loop.close(), this.offline.close()]);
    this.observer.close();
  }

  /**
   * Observes the cluster and computes a new healing plan. Use this when you need fresher data than `lastAssessment`,
   * which can be several seconds old.
   */
  async assess(
    mode: ObservationMode = { light: false, refresh: false },
  ): Promise<HealAssessment | undefined> {
    const spec = await this.spec();
    const identity = this.identity();
    this.latestSpec = identity && spec;
    if (spec === undefined || identity === undefined) return undefined;
    const atMs = this.nowMs;
    const version = this.host.heal.version;
    const { observation, observed } = await this.offline.explain(spec, () =>
      this.observer.observe(spec, identity, mode),
    );
    return { atMs, version, identity, spec, observation, observed, plan: this.parts.plan(observed) };
  }

  /** See `KeyComparison.request`. */
  compareKeys(): Promise<'equal' | 'different'> {
    return this.observer.compareKeys();
  }

  /** Waits up to `waitMs` for the verdict on the database. Returns undefined if etcd has the database open. */
  async checkDatabase(waitMs: number): Promise<DatabaseFacts | undefined> {
    const spec = await this.spec();
    const service = await this.host.services.observe();
    if (spec === undefined || ('pid' in service && service.pid !== undefined)) return undefined;
    return this.observer.database.run(spec.etcd.dataDir, waitMs);
  }

  /** Compares the local WAL with the cluster's log. The next assessment has the result. */
  compareLog(assessment: HealAssessment): Promise<void> {
    return this.observer.data.compareLog(assessment.spec, assessment);
  }

  /** Invalidates the cached WAL check. Call this after an operator command has started etcd. */
  noteStart(): void {
    this.observer.noteStart();
  }

  /** Returns the reason why this etcd version must not start with the local data, or undefined if it is safe to start. */
  async versionBlocker(version: string): Promise<string | undefined> {
    const spec = await this.spec();
    return spec && this.observer.versionBlocker(spec, version);
  }

  /**
   * Notifies the healing loop that etcd may be unresponsive because of maintenance. Pass undefined when the maintenance
   * is finished.
   */
  expectUnresponsive(work: { readonly what: string; readonly forMs: number } | undefined): void {
    this.observer.unresponsive.expect(work);
  }

  /** Returns the member spec, updated to use the current member ID. */
  spec(): Promise<MemberSpec | undefined> {
    return effectiveSpec(this.host);
  }

  /** Returns an error message if the assessment is too old to act on. */
  staleReason(assessment: Pick<HealAssessment, 'atMs'>): string | undefined {
    return staleReason(assessment, this.nowMs);
  }

  private afterStart(): void {
    this.observer.noteStart();
    this.onStart();
  }

  /** Runs one iteration of the healing loop. Returns the delay before the next iteration, in milliseconds. */
  private async round(): Promise<number> {
    const suspendedMs = this.suspendedUntilMs - this.nowMs;
    // The watchdog needs a heartbeat during a long suspension too.
    if (suspendedMs > 0) return Math.min(suspendedMs, suspendMsMax);
    const light = this.last !== undefined && allowsLightPoll(this.last);
    const assessment = await this.assess({ light, refresh: false });
    this.last = assessment;
    this.ownState = assessment && nextLocalMemberState(this.ownState, assessment, this.nowMs);
    if (assessment === undefined) {
      this.observer.cluster.disconnect();
      return idleMs;
    }
    this.onAssessment(assessment);
    this.stepRunner.trackPrecedence(assessment.observed, stopClaimOf(peerView(assessment.spec.node, this)));
    // If the lightweight check found a problem, confirm it with a full check before reporting it or taking action.
    if (assessment.observation.light && !isQuiet(assessment)) return 0;
    if (isBriefPlannedStop(assessment.observed, assessment.plan)) return busyMs;
    if (forbidsManualStart(assessment.observed, assessment.plan)) await this.requireVerification();
    await this.bootGuard.update(assessment);
    await this.stateRecorder.record(assessment);
    await this.stepRunner.reportWaiting(assessment.plan);
    const { decision } = assessment.plan;
    if (decision === undefined)
      return pollIntervalMs(this.host, assessment, this.maintenance, this.stepRunner.inactiveMs);
    return this.mutex.run(() => this.stepRunner.run(assessment));
  }

  /** Makes an operator's start wait for the agent, even if the data matches the stop mark. */
  private async requireVerification(): Promise<void> {
    const { files, paths } = this.host;
    const { suspended } = stopMarkPaths(paths.diskVerified);
    if (await files.exists(suspended)) await files.remove(suspended);
  }

  private async isStale(assessment: HealAssessment): Promise<boolean> {
    return isStale(this.host, assessment, await this.spec());
  }
}
