/** Assembles the components that only watch and report: conditions, the webhook, metrics and the unit's status line. */
import type { Backups } from '../backup/start-backups.js';
import { CertificateWatch } from '../certificates/certificate-watch.js';
import type { HealAssessment } from '../heal/assessment.js';
import type { AgentHost } from '../host/agent-host.js';
import type { StoredIdentity } from '../host/state/store.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { ActivityReport } from '../reconciler/watchdog/activity-report.js';
import { CloneWatch } from './clones/clone-watch.js';
import { watchCompaction } from './compaction/compaction-watch.js';
import { checkDatabaseLock } from './database-lock/check-database-lock.js';
import { MetricsEndpoint } from './metrics/endpoint.js';
import { PlannedChanges } from './metrics/planned-changes.js';
import type { ClusterOutageWatch } from './outages/cluster-outage-watch.js';
import type { OutageRecorder } from './outages/outage-recorder.js';
import { watchOutages } from './outages/repeated-outages.js';
import type { ManagedFiles } from './rewrites/managed-files.js';
import { FileRewriteWatcher } from './rewrites/rewrite-watch.js';
import { StalledDiskWatch } from './stalled-disk/stalled-disk-watch.js';
import { watchStateFiles } from './state-files/state-file-watch.js';
import { deliverWebhook } from './webhook/delivery-job.js';
import { WebhookNotifier } from './webhook/notifier.js';
import { problemObserver } from './webhook/observe-problems.js';

interface ReportSources {
  readonly startedAt: Date;
  readonly identity: () => StoredIdentity | undefined;
  readonly reconciler: Reconciler;
  readonly outages: OutageRecorder;
  readonly clusterOutages: ClusterOutageWatch;
  readonly backups: Backups['parts'];
  readonly reportClone: ConstructorParameters<typeof CloneWatch>[2];
  /** Called after the reports have seen the assessment. */
  readonly onAssessment: (assessment: HealAssessment) => void;
}

/** `close` omits `rewrites`, which must outlast the reconciler's writes. */
export function startReports(
  host: AgentHost & { readonly managed: ManagedFiles },
  {
    startedAt,
    identity,
    reconciler,
    outages,
    clusterOutages,
    backups,
    reportClone,
    onAssessment,
  }: ReportSources,
) {
  const { healer } = reconciler;
  const certificates = new CertificateWatch(host, healer.events);
  certificates.start();
  const stateFiles = watchStateFiles(host, healer.conditions);
  const disks = new StalledDiskWatch(host, healer);
  disks.start();
  const clones = new CloneWatch(host, healer, reportClone);
  clones.start();
  const rewrites = new FileRewriteWatcher(host, host.managed, healer.events, reconciler.mutex);
  rewrites.start();

  const plannedChanges = new PlannedChanges(host.clock);
  const isChanging = (): boolean => plannedChanges.isActive();
  // Commands announce a change only in a monitored cluster, but always postpone maintenance.
  const checkOutages = watchOutages(healer, () => isChanging() || healer.maintenance.blockedBy !== undefined);
  const checkCompaction = watchCompaction(healer.conditions);
  healer.onAssessment = (assessment) => {
    outages.add(assessment);
    void clusterOutages.check(assessment);
    checkOutages(assessment);
    void checkCompaction(assessment);
    void checkDatabaseLock(host, healer.conditions, assessment);
    onAssessment(assessment);
  };

  const { schedule, uploader, keyHistory } = backups;
  const watched = { reconciler, schedule, uploader, archiver: keyHistory.archiver };
  const findings = problemObserver(host, { ...watched, clones, isChanging });
  const notifier = new WebhookNotifier(host, {
    events: healer.events,
    deliver: deliverWebhook,
    findings,
    clusterOutages,
  });
  notifier.refresh();
  const metrics = new MetricsEndpoint(
    { ...watched, host, startedAt, plannedChanges, clusterOutages },
    identity,
  );
  const activity = new ActivityReport(host, reconciler, identity, () =>
    healer.conditions.durations(plannedChanges.unchangedMs()),
  );
  activity.start();

  return {
    parts: { notifier, clones, rewrites, metrics, plannedChanges },
    statusLine: () => activity.statusLine(),
    close() {
      metrics.close();
      return Promise.all(
        [notifier, certificates, stateFiles, disks, clones, activity].map((part) => part.close()),
      );
    },
  };
}
