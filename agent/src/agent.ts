/**
 * Starts the agent's two main components. The reconciler manages the local etcd. The listener serves requests from
 * coordinators and other agents.
 */

import { setFileGate } from '@etcd-agent/platform';
import { agentMethods, type MemberSpec, serveRpc } from '@etcd-agent/protocol';
import { Adoption } from './adopt/adoption.js';
import { DamagedBackups } from './backup/damage/damaged-backups.js';
import { Scrubber } from './backup/damage/scrubber.js';
import { ZeroedValueWatch } from './backup/damage/zeroed-value-watch.js';
import { SnapshotDirectoryWatch } from './backup/directory/directory-watch.js';
import { HostSalvage } from './backup/history/host-salvage.js';
import { KeyHistory } from './backup/history/key-history.js';
import { SnapshotContents } from './backup/history/snapshot-contents.js';
import { SnapshotSchedule } from './backup/snapshots/schedule.js';
import { SnapshotHistory } from './backup/snapshots/snapshot-history.js';
import { Snapshots } from './backup/snapshots/snapshots.js';
import { DiskBudget } from './backup/space/disk-budget.js';
import { SnapshotGrants } from './backup/transfer/snapshot-grants.js';
import { runUploadJob } from './backup/uploads/job.js';
import { Uploader } from './backup/uploads/uploader.js';
import { CertificateWatch } from './certificates/certificate-watch.js';
import { withoutPeerPins } from './certificates/current-certificate.js';
import { finishKeyReplacement } from './certificates/key-replacement.js';
import { awaitsCoordinatorTakeover } from './certificates/replaced-coordinator.js';
import { Preflight } from './checks/preflight/preflight.js';
import { removeInterruptedRehearsals } from './checks/rehearsal/rehearsal-etcd.js';
import type { AgentHost } from './host/agent-host.js';
import type { ConfigSources } from './host/config.js';
import { quarantineDamagedSpec } from './host/state/lost-spec.js';
import { cleanUpWalMove } from './member/data/move-wal.js';
import { Installer } from './member/install/installer.js';
import { migrateBinaries } from './member/selinux/migrate-binaries.js';
import { refreshUnit } from './member/service/etcd-unit.js';
import type { AgentInfo } from './reconciler/observe.js';
import { startReconciler } from './reconciler/reconciler.js';
import { watchForRemoval } from './reconciler/retirement/removal-watch.js';
import { ActivityReport } from './reconciler/watchdog/activity-report.js';
import type { LoopHeartbeat } from './reconciler/watchdog/stalled-loops.js';
import { CloneWatch } from './report/clones/clone-watch.js';
import { watchCompaction } from './report/compaction/compaction-watch.js';
import { checkDatabaseLock } from './report/database-lock/check-database-lock.js';
import { MetricsEndpoint } from './report/metrics/endpoint.js';
import { PlannedChanges } from './report/metrics/planned-changes.js';
import { OutageRecorder } from './report/outages/outage-recorder.js';
import { watchOutages } from './report/outages/repeated-outages.js';
import type { ManagedFiles } from './report/rewrites/managed-files.js';
import { FileRewriteWatcher } from './report/rewrites/rewrite-watch.js';
import { StalledDiskWatch } from './report/stalled-disk/stalled-disk-watch.js';
import { watchStateFiles } from './report/state-files/state-file-watch.js';
import { deliverWebhook } from './report/webhook/delivery-job.js';
import { WebhookNotifier } from './report/webhook/notifier.js';
import { problemObserver } from './report/webhook/observe-problems.js';
import type { RpcCallContext } from './rpc/call-context.js';
import { rpcHandlers } from './rpc/handlers.js';
import { type AgentListener, type AuthenticatedCaller, openListener } from './rpc/listener.js';
import { queryMembership, reportClone } from './rpc/peer-links.js';
import { version } from './version.js';

export interface Agent {
  readonly port: number;
  readonly listener: AgentListener;
  /** Returns a one-line, human-readable node status. */
  statusLine(): string;
  /** Returns the latest heartbeat from each of the agent's background loops. */
  heartbeats(): readonly LoopHeartbeat[];
  /** Stops the agent's listener and background loops. etcd keeps running. */
  close(): Promise<void>;
}

export async function startAgent(
  host: AgentHost & { readonly managed: ManagedFiles },
  configSources: ConfigSources,
): Promise<Agent> {
  const { store, clock, log } = host;
  const startedAt = clock.now();
  let identity = await store.identity();

  await quarantineDamagedSpec(host);
  const adoption = new Adoption(host);
  await adoption.recover();

  // Load all state before opening the port, so that a corrupt file cannot leave a half-initialized agent listening.
  const spec = await store.spec();
  await store.dataDirRecord();
  await host.heal.read();
  await host.heal.journal();
  await removeInterruptedRehearsals(host);
  if (spec !== undefined)
    await cleanUpWalMove(host.files, spec.etcd.dataDir).catch((error: unknown) =>
      log.warn({ err: error }, 'cannot clean up after an interrupted move of the WAL'),
    );
  await finishKeyReplacement(host).catch((error: unknown) =>
    log.warn({ err: error }, 'cannot finish an interrupted key replacement'),
  );
  await migrateBinaries(host);
  await refreshUnit(host);
  const reconciler = await startReconciler(host, () => identity);
  const outages = await OutageRecorder.start(host, reconciler.healer);
  const snapshotDirectory = new SnapshotDirectoryWatch(host, reconciler.healer);
  snapshotDirectory.onSpec(spec);
  setFileGate(snapshotDirectory.gate);
  const listener = await openListener(host, identity, reconciler.mutex, {
    serve: (caller) => serve(caller),
    onRequest: (arrival, request, response) => metrics.handle(arrival, request, response),
    onEnrolled: (enrolled) => {
      identity = enrolled;
      void store.spec().then((stored) => stored && trustPeersOf(stored));
    },
  }).catch(async (error: unknown) => {
    await outages.close();
    await reconciler.close();
    throw error;
  });
  const installer = new Installer(host, reconciler.mutex);
  void installer.finishInterrupted();
  const snapshots = new Snapshots(host);
  void snapshots.removeInterrupted();
  const history = new SnapshotHistory(host);
  const uploader = new Uploader(host, {
    events: reconciler.healer.events,
    runJob: runUploadJob,
    locate: (sha256) => snapshots.locate(sha256),
    store: () => snapshots.store(),
    isDiscarded: (takenAt) => history.isDiscarded(takenAt),
    cleanTimes: () => snapshots.marks.cleanTimes(),
  });
  uploader.start();
  const keyHistory = new KeyHistory(host, reconciler.healer, snapshots);
  keyHistory.start();
  const zeroed = new ZeroedValueWatch(host, reconciler.healer, snapshots, history, keyHistory);
  zeroed.start();
  const contents = new SnapshotContents(host, snapshots, keyHistory);
  const salvage = new HostSalvage(host, reconciler.healer, snapshots, history, keyHistory);
  const grants = new SnapshotGrants(clock);
  const budget = new DiskBudget(host, reconciler.healer, snapshots, keyHistory.archiver);
  const damage = new DamagedBackups(host, reconciler.healer, snapshots);
  const schedule = new SnapshotSchedule(
    host,
    reconciler.healer,
    snapshots,
    uploader,
    history,
    keyHistory,
    budget,
    damage,
  );
  schedule.start();
  snapshotDirectory.onUnavailable = () => budget.enforceOnDataDisk();
  snapshotDirectory.onResolved = () => {
    schedule.wake();
    uploader.wake();
  };
  snapshotDirectory.start();
  const scrubber = new Scrubber(host, snapshots, keyHistory.archiver);
  scrubber.start();
  keyHistory.onFailure = () => scrubber.request();
  keyHistory.archiver.onLoss = () => damage.suspectArchive();
  snapshots.marks.onMarked = async () => {
    await damage.refresh();
    schedule.wake();
    uploader.wake();
  };
  const certificates = new CertificateWatch(host, reconciler.healer.events);
  certificates.start();
  const stateFiles = watchStateFiles(host, reconciler.healer.conditions);
  const disks = new StalledDiskWatch(host, reconciler.healer);
  disks.start();
  const clones = new CloneWatch(host, reconciler.healer, reportClone);
  clones.start();
  const rewrites = new FileRewriteWatcher(host, host.managed, reconciler.healer.events, reconciler.mutex);
  rewrites.start();
  const plannedChanges = new PlannedChanges(clock);
  // Commands announce a change only in a monitored cluster, but always postpone maintenance.
  const checkOutages = watchOutages(
    reconciler.healer,
    () => plannedChanges.isActive() || reconciler.healer.maintenance.blockedBy !== undefined,
  );
  const checkCompaction = watchCompaction(reconciler.healer.conditions);
  reconciler.healer.onAssessment = (assessment) => {
    outages.add(assessment);
    checkOutages(assessment);
    void checkCompaction(assessment);
    void checkDatabaseLock(host, reconciler.healer.conditions, assessment);
  };
  const notifier = new WebhookNotifier(host, {
    events: reconciler.healer.events,
    deliver: deliverWebhook,
    findings: problemObserver(host, {
      reconciler,
      schedule,
      uploader,
      archiver: keyHistory.archiver,
      clones,
      isChanging: () => plannedChanges.isActive(),
    }),
  });
  notifier.refresh();
  const metrics: MetricsEndpoint = new MetricsEndpoint(
    { host, startedAt, reconciler, schedule, uploader, archiver: keyHistory.archiver, plannedChanges },
    () => identity,
  );
  const activity = new ActivityReport(
    host,
    reconciler,
    () => identity,
    () => reconciler.healer.conditions.durations(plannedChanges.unchangedMs()),
  );
  activity.start();
  if (spec !== undefined) trustPeersOf(spec);
  reconciler.onRetired = () => {
    // The nodes that check their connections before this one is added again may all be new.
    listener.trustPeers(undefined);
    if (identity !== undefined) outages.forget(identity.node);
    refreshSecrets();
  };
  const removal = watchForRemoval(host, reconciler, queryMembership);
  return {
    port: listener.port,
    listener,
    statusLine: () => activity.statusLine(),
    heartbeats: () => reconciler.heartbeats(),
    async close() {
      adoption.close();
      await listener.close();
      metrics.close();
      await Promise.all([
        notifier.close(),
        uploader.close(),
        keyHistory.close(),
        schedule.close(),
        scrubber.close(),
        zeroed.close(),
        certificates.close(),
        stateFiles.close(),
        disks.close(),
        clones.close(),
        removal.close(),
        activity.close(),
      ]);
      await snapshotDirectory.close();
      await reconciler.close();
      await outages.close();
      await rewrites.close();
    },
  };

  function serve(caller: AuthenticatedCaller): void {
    if (identity === undefined) return;
    const self: AgentInfo = { node: identity.node, version, startedAt };
    const context: RpcCallContext = {
      host,
      configSources,
      self,
      identity,
      caller,
      reconciler,
      preflight: new Preflight(host, caller.channel),
      adoption,
      installer,
      snapshots,
      snapshotDirectory,
      contents,
      salvage,
      grants,
      zeroed,
      keyHistory,
      budget,
      schedule,
      notifier,
      uploader,
      clones,
      rewrites,
      metrics,
      outages,
      plannedChanges,
      onSpec: (applied) => {
        trustPeersOf(applied);
        reconciler.healer.wake();
        snapshotDirectory.onSpec(applied);
        schedule.onSpec(applied);
        refreshSecrets();
      },
      onRenewed: (renewed) => {
        identity = renewed;
        listener.showIdentity(renewed, caller.channel);
      },
      // Suspend the healing loop during bootstrap. It resumes when the coordinator disconnects or after 10 seconds,
      // whichever comes first.
      onFirstStart: () => caller.channel.onClose(reconciler.healer.suspendPolling()),
    };
    const callLog = log.child({
      caller: `${caller.role} ${caller.name}`,
      from: caller.channel.remoteAddress,
    });
    callLog.debug('RPC connection opened');
    serveRpc(caller.channel, agentMethods, caller.role, rpcHandlers, context, {
      onRefused: (method, kind) => callLog.warn({ method, kind }, 'RPC request refused'),
      onError: (method, error) => callLog.error({ method, err: error }, 'RPC request failed'),
    });
  }

  function refreshSecrets(): void {
    notifier.refresh();
    uploader
      .configure()
      .catch((error: unknown) => log.error({ err: error }, 'cannot update the S3 credentials'));
  }

  function trustPeersOf(current: MemberSpec): void {
    listener.trustPeers(current.agents);
    if (identity === undefined) return;
    awaitsCoordinatorTakeover(host, current, identity)
      .then(async (awaits) => {
        if (awaits && (await store.spec()) === current) listener.trustPeers(withoutPeerPins(current).agents);
      })
      .catch((error: unknown) => log.warn({ err: error }, 'cannot update the trusted peers'));
  }
}
