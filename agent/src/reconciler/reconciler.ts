/**
 * Runs the agent's two background loops: one reconciles local files and the other heals the member. Both run
 * independently of the listener. Stopping the agent never stops etcd.
 */
import type { MemberId } from '@etcd-agent/etcd';
import { Healer, type HealParts, healParts } from '../heal/healer.js';
import type { AgentHost } from '../host/agent-host.js';
import { withReadCache } from '../host/cached-files.js';
import { Mutex } from '../host/mutex.js';
import type { StoredIdentity } from '../host/store.js';
import { execute } from '../member/execute.js';
import type { Local } from '../member/plan/local.js';
import { plan, type Waiting } from '../member/plan/plan.js';
import { WalTracker } from '../member/wal-tracker.js';
import { TrialWatch } from '../rollback/trial-watch.js';
import type { LoopHeartbeat } from '../watchdog/stalled-loops.js';
import { type LocalView, observeLocal } from './observe.js';

/** Polling interval for local files while idle. */
const idleMs = 1_000;
/** Polling interval from the time etcd is started until its WAL appears. */
const busyMs = 100;
/** Maximum duration of fast polling after a start. A failed first start may be retried within the same window. */
const busyForMs = 60_000;

export interface Reconciler {
  readonly mutex: Mutex;
  readonly healer: Healer;
  readonly trial: TrialWatch;
  /** Reports what each rule in the local file loop is waiting for. */
  waiting(): readonly Waiting[];
  /** Temporarily speeds up polling. Call this after an operator starts etcd. */
  onStart(): void;
  /** When each loop last started an iteration. */
  heartbeats(): readonly LoopHeartbeat[];
  close(): Promise<void>;
}

export type Identity = () => StoredIdentity | undefined;

/** Starts the local file loop and the healing loop. */
export async function startReconciler(
  host: AgentHost,
  identity: Identity,
  parts: HealParts = healParts,
): Promise<Reconciler> {
  const { clock, log, services } = host;
  const watched = { ...host, files: withReadCache(host.files, clock) };
  let closing = false;
  const mutex = new Mutex();
  let waiting: readonly Waiting[] = [];
  let busyUntilMs = 0;
  let turnedMs = clock.monotonicMs();
  let wake = new AbortController();
  let dataWasThere = true;
  let etcdRan = true;
  const onStart = () => {
    busyUntilMs = clock.monotonicMs() + busyForMs;
    wake.abort();
  };

  const followedLog = new WalTracker(host);
  await followedLog.takeOver();
  await noteUncheckedDisk(host);
  const healer = await Healer.open(host, identity, mutex, onStart, followedLog, parts);
  const onOperatorStart = () => {
    healer.noteStart();
    onStart();
  };
  const trial = new TrialWatch(host, healer, onOperatorStart);
  const looping = loop();
  healer.start();
  return {
    mutex,
    healer,
    waiting: () => waiting,
    trial,
    onStart: onOperatorStart,
    heartbeats: () => [
      { loop: 'local files', atMs: turnedMs },
      { loop: 'healing', atMs: healer.roundStartedMs },
    ],
    async close() {
      closing = true;
      wake.abort();
      await healer.close();
      await looping;
      await services.close();
    },
  };

  async function loop(): Promise<void> {
    while (!closing) {
      if (wake.signal.aborted) wake = new AbortController();
      turnedMs = clock.monotonicMs();
      try {
        await mutex.run(tick);
      } catch (error) {
        log.error({ err: error }, 'local reconciliation failed');
      }
      const busy = clock.monotonicMs() < busyUntilMs;
      await clock.sleep(busy ? busyMs : idleMs, wake.signal).catch(() => {});
    }
  }

  /**
   * Removes the disk verification record if etcd is stopped, because a stopped member's disk could be replaced or
   * restored from a backup. The unit then refuses to start until the agent has verified the disk again. This applies
   * even if healing is paused.
   */
  async function withdrawDiskVerified(seen: string): Promise<void> {
    const isStopped = (service: string) => service === 'inactive' || service === 'failed';
    if (!isStopped(seen) || clock.monotonicMs() < busyUntilMs) return;
    if (!(await host.files.exists(host.paths.diskVerified))) return;
    // Check again in case etcd has just started. A running etcd must keep its verification record so that systemd can
    // restart it immediately after a crash.
    if (isStopped((await services.observe()).kind)) await host.files.remove(host.paths.diskVerified);
  }

  async function tick(): Promise<void> {
    const view = await observeLocal(watched, () => services.observeCached());
    const local = narrow(view, clock.monotonicMs() < busyUntilMs);
    const decided = plan(local);
    for (const step of decided.steps) {
      await execute(host, step);
      log.info({ step }, 'reconciliation step completed');
    }
    waiting = [...decided.waiting, ...(await trial.waiting())];
    await withdrawDiskVerified(view.service.kind);
    const { service, dataDir, spec } = view;
    // Track the WAL only once etcd is serving, which shows that the WAL is intact.
    if (service.pid !== undefined && service.pid === healer.servingPid && spec !== undefined)
      if (dataDir.kind === 'ours' && dataDir.wal.kind === 'present')
        await followedLog.follow({
          pid: service.pid,
          dataDir: spec.etcd.dataDir,
          memberId: dataDir.wal.memberId as MemberId,
        });
    if (local.dataDir.hasWal && decided.steps.length === 0) busyUntilMs = 0;
    // Wake the healer if the WAL has disappeared, because this loop polls more often and notices first.
    if (dataWasThere && !local.dataDir.hasWal) healer.wake();
    dataWasThere = local.dataDir.hasWal;
    // Wake the healer if etcd has exited, because systemd does not notify the agent.
    const etcdRuns = view.service.kind === 'active' || view.service.kind === 'activating';
    if (etcdRan && !etcdRuns) healer.wake();
    etcdRan = etcdRuns;
    await trial.advance(async () => healer.lastAssessment());
  }
}

/**
 * Forces a new disk check if etcd is down when the agent starts. Either the host has rebooted or etcd exited while the
 * agent was not running. In both cases, the disk may have been rolled back.
 */
async function noteUncheckedDisk({ services, files, paths }: AgentHost): Promise<void> {
  const { kind } = await services.observe();
  const runs = kind === 'active' || kind === 'activating' || kind === 'deactivating' || kind === 'restarting';
  if (!runs) await files.remove(paths.diskVerified);
}

function narrow(view: LocalView, startIsRecent: boolean): Local {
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
