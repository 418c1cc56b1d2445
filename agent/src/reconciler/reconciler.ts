/**
 * Runs the agent's two background loops. One maintains this node's files, and the other heals the local etcd member.
 * The loops run independently of the agent's network listener, and stopping them leaves etcd running.
 */

import type { MemberId } from '@etcd-agent/etcd';
import { Fault } from '@etcd-agent/protocol';
import { Healer } from '../heal/healer.js';
import { defaultHealerDependencies, type HealerDependencies } from '../heal/healer-dependencies.js';
import { waitsAndReports } from '../heal/plan/plan-heal.js';
import type { AgentHost } from '../host/agent-host.js';
import { type ReadCache, withReadCache, withSingleStat } from '../host/cached-files.js';
import { Loop } from '../host/loop.js';
import { Mutex } from '../host/mutex.js';
import { retirementText } from '../host/state/retirement.js';
import type { StoredIdentity } from '../host/state/store.js';
import { WalTracker } from '../member/data/wal-tracker.js';
import { executeReconcileStep } from '../member/execute.js';
import { planReconcile, type ReconcileInput, type ReconcileWait } from '../member/plan/plan.js';
import { type LocalObservation, observeLocal } from './observe.js';
import { refuseStart, retireNode } from './retirement/retire.js';
import { ConfigTrialWatch } from './rollback/trial-watch.js';
import type { LoopHeartbeat } from './watchdog/stalled-loops.js';

/** How often the agent checks its local files when it is otherwise idle. */
const idleMs = 1_000;
/** Polling interval from the time etcd is started until its WAL appears. */
const busyMs = 100;
/**
 * How long to keep polling every `busyMs` after etcd is started. This also limits how long a new member's first start
 * can be retried.
 */
const busyForMs = 60_000;

export interface Reconciler {
  readonly mutex: Mutex;
  readonly healer: Healer;
  readonly trial: ConfigTrialWatch;
  /** Returns every wait that is not part of the healing plan. */
  waiting(): readonly ReconcileWait[];
  /** Temporarily speeds up polling. Call this after an operator starts etcd. */
  onStart(): void;
  /** Returns the time at which each background loop last started an iteration. */
  heartbeats(): readonly LoopHeartbeat[];
  /** See `node.retire`. */
  retire(by: string, generation: number): Promise<void>;
  onRetired?: () => void;
  close(): Promise<void>;
}

export type IdentityProvider = () => StoredIdentity | undefined;

/** Starts two background loops: one that maintains this node's files and one that heals the local etcd member. */
export async function startReconciler(
  host: AgentHost,
  identity: IdentityProvider,
  parts: HealerDependencies = defaultHealerDependencies,
): Promise<Reconciler> {
  const { clock, log, services } = host;
  const readCache: ReadCache = new Map();
  const loop = new Loop();
  const mutex = new Mutex();
  let waiting: readonly ReconcileWait[] = [];
  let busyUntilMs = 0;
  let hadData = true;
  let etcdRan = true;
  let wasBlocked = false;
  const onStart = () => {
    busyUntilMs = clock.monotonicMs() + busyForMs;
    loop.wake();
  };

  const followedLog = new WalTracker(host);
  await followedLog.takeOver();
  await noteUncheckedDisk(host);
  const healer = await Healer.open(host, identity, mutex, onStart, followedLog, parts);
  followedLog.onDisplaced = () => healer.wake();
  const onOperatorStart = () => {
    healer.noteStart();
    onStart();
  };
  const trialWatch = new ConfigTrialWatch(host, healer, onOperatorStart);
  loop.start(clock, {
    iterate: () => mutex.run(tick),
    delayMs: () => (clock.monotonicMs() < busyUntilMs ? busyMs : idleMs),
    onError: (error) => log.error({ err: error }, 'local reconciliation failed'),
  });
  healer.start();
  const reconciler: Reconciler = {
    mutex,
    healer,
    waiting: () => [...waiting, ...healer.conditions.waiting()],
    trial: trialWatch,
    onStart: onOperatorStart,
    heartbeats: () => [
      { loop: 'local files', atMs: loop.heartbeatMs },
      { loop: 'healing', atMs: healer.roundStartedMs },
    ],
    retire: (by, generation) => mutex.run(() => retire(by, generation)),
    async close() {
      await Promise.all([loop.close(), healer.close()]);
      await services.close();
    },
  };
  return reconciler;

  async function retire(by: string, generation: number): Promise<void> {
    if (((await host.store.spec())?.generation ?? 0) > generation)
      throw new Fault('staleGeneration', `this node's configuration is newer than generation ${generation}`);
    const retirement = await retireNode(host, by);
    if (retirement === undefined) return;
    waiting = [];
    healer.wake();
    reconciler.onRetired?.();
    await healer.events.record('done', 'retire', retirementText(retirement));
  }

  /**
   * Deletes the `diskVerified` marker file if etcd is stopped. While etcd is down, the disk could be swapped or
   * restored from a backup. Without the marker, etcd cannot start until the agent has verified the data again. The
   * marker is deleted even if healing is paused.
   */
  async function withdrawDiskVerified(reason: string): Promise<void> {
    const isStopped = (service: string) => service === 'inactive' || service === 'failed';
    if (!isStopped(reason) || clock.monotonicMs() < busyUntilMs) return;
    if (!(await host.files.exists(host.paths.diskVerified))) return;
    // Check the service again in case etcd has just started. The marker file must stay in place while etcd is running,
    // so that systemd can restart etcd immediately after a crash.
    if (isStopped((await services.observe()).kind)) await host.files.remove(host.paths.diskVerified);
  }

  function trackConditions(): void {
    const assessment = healer.lastAssessment();
    const waits = [...waiting, ...healer.conditions.waiting(), ...waitsAndReports(assessment?.plan)];
    healer.conditions.track(waits, assessment?.observed.pause !== undefined);
  }

  /** A copy that hides the files of the running etcd must not be recorded as its data directory. */
  async function showsUnusedCopy({ dataDirStage, spec, service }: LocalObservation): Promise<boolean> {
    if (dataDirStage !== 'none' || spec === undefined || service.pid === undefined) return false;
    return followedLog.openFiles.areDisplaced(spec.etcd.dataDir, service.pid);
  }

  async function tick(): Promise<void> {
    const retirement = await host.store.retirement();
    if (retirement !== undefined) return refuseStart(host, retirement);
    const observed = withSingleStat(host.files);
    const watched = { ...host, files: withReadCache(observed, clock, readCache) };
    const serviceState = services.observeCached();
    const view = await observeLocal(watched, () => serviceState);
    await host.dependents?.follow(await serviceState, () => isFullMember(host), healer.events);
    const dataDirStage = (await showsUnusedCopy(view)) ? 'begun' : view.dataDirStage;
    const local = narrow({ ...view, dataDirStage }, clock.monotonicMs() < busyUntilMs);
    const decided = planReconcile(local);
    for (const step of decided.steps) {
      await executeReconcileStep(host, step);
      log.info({ step }, 'reconciliation step completed');
    }
    waiting = [...decided.waiting, ...(await trialWatch.waiting()), ...(host.dependents?.waiting() ?? [])];
    trackConditions();
    await withdrawDiskVerified(view.service.kind);
    const { service, dataDir, spec } = view;
    // Record the WAL position only once etcd is serving requests, because only then is the WAL known to be intact.
    if (service.pid !== undefined && service.pid === healer.servingPid && spec !== undefined)
      if (dataDir.kind === 'ours' && dataDir.wal.kind === 'present')
        await followedLog.follow(
          {
            pid: service.pid,
            dataDir: spec.etcd.dataDir,
            memberId: dataDir.wal.memberId as MemberId,
          },
          observed,
        );
    if (local.dataDir.hasWal && decided.steps.length === 0) busyUntilMs = 0;
    // Wake the healing loop if the WAL has disappeared. That loop polls less often, so it would otherwise be slow to
    // react.
    if (hadData && !local.dataDir.hasWal) healer.wake();
    hadData = local.dataDir.hasWal;
    // Wake the healing loop if etcd has exited. The agent gets no notification from systemd when that happens.
    const etcdRuns = view.service.kind === 'active' || view.service.kind === 'activating';
    if (etcdRan && !etcdRuns) healer.wake();
    etcdRan = etcdRuns;
    // Also wake it if an operator's start is waiting for the disk verification.
    const isBlocked = view.service.kind === 'conditionFailed';
    if (isBlocked && !wasBlocked) healer.wake();
    wasBlocked = isBlocked;
    await trialWatch.advance(async () => healer.lastAssessment());
  }
}

/**
 * Marks etcd's data as unverified if etcd is down when the agent starts. The disk may have been rolled back to an
 * earlier state while the agent was not running, for example during a reboot.
 */
async function noteUncheckedDisk({ services, files, paths }: AgentHost): Promise<void> {
  const { kind } = await services.observe();
  const runs = kind === 'active' || kind === 'activating' || kind === 'deactivating' || kind === 'restarting';
  if (!runs) await files.remove(paths.diskVerified);
}

/** A restore keeps its hold until the data is verified, and a repair keeps its journal until the learner is promoted. */
async function isFullMember({ store, heal }: AgentHost): Promise<boolean> {
  const spec = await store.spec();
  if (spec === undefined) return true;
  return spec.hold === undefined && (await heal.journal())?.bootstrapId !== spec.cluster.bootstrapId;
}

function narrow(view: LocalObservation, startIsRecent: boolean): ReconcileInput {
  const { service, dataDir, conf } = view;
  return {
    hasSpec: view.spec !== undefined,
    isUnderOperation: view.spec?.hold !== undefined,
    dataDir: { kind: dataDir.kind, hasWal: dataDir.kind === 'ours' && dataDir.wal.kind === 'present' },
    stage: view.dataDirStage,
    confState: conf.kind === 'present' ? conf.initialClusterState : undefined,
    firstStartPermit: view.firstStartPermit,
    etcdMoves:
      service.kind === 'active' ||
      service.kind === 'activating' ||
      (service.kind === 'restarting' && startIsRecent),
  };
}
