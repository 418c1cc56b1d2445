/**
 * Gathers the facts behind the metrics. Cluster facts come from the healer's last observation, so a scrape sends no
 * request to etcd or to another agent. Everything that touches a disk has a deadline.
 */
import { diskOperations, hostLoad, memoryFacts, volumeSpace } from '@etcd-agent/platform';
import type { Archiver } from '../../backup/history/archiver.js';
import type { SnapshotSchedule } from '../../backup/snapshots/schedule.js';
import type { Uploader } from '../../backup/uploads/uploader.js';
import { clientCredentials } from '../../certificates/client-certificate.js';
import { certificateViews } from '../../certificates/node-keys.js';
import type { HealAssessment } from '../../heal/assessment.js';
import type { AgentHost } from '../../host/agent-host.js';
import { withReadCache } from '../../host/cached-files.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import type { MetricsTarget } from '../../member/metrics-connection.js';
import { pendingRestart } from '../../member/service/pending-restart.js';
import type { Reconciler } from '../../reconciler/reconciler.js';
import { version } from '../../version.js';
import type { ClusterOutageWatch } from '../outages/cluster-outage-watch.js';
import { boundedRead } from './bounded-read.js';
import { type MetricInputs, monitoredVolumes } from './families/metric-inputs.js';
import type { PlannedChanges } from './planned-changes.js';
import { renderMetrics } from './render.js';

export interface MetricSources {
  readonly host: AgentHost;
  readonly startedAt: Date;
  readonly reconciler: Pick<Reconciler, 'healer' | 'waiting'>;
  readonly schedule: Pick<SnapshotSchedule, 'ageMs' | 'view'>;
  readonly uploader: Pick<Uploader, 'status'>;
  readonly archiver: Pick<Archiver, 'status'>;
  readonly plannedChanges: PlannedChanges;
  readonly clusterOutages: Pick<ClusterOutageWatch, 'outages'>;
}

export interface MetricsCollector {
  render(scrape: Pick<MetricInputs, 'monitor' | 'offsets'>): ReturnType<typeof renderMetrics>;
  etcdTarget(): Promise<MetricsTarget | undefined>;
}

const often = { reuseMs: 2_000, keepMs: 120_000 };
const rarely = { reuseMs: 25_000, keepMs: 120_000 };
const slowly = { reuseMs: 115_000, keepMs: 300_000 };

export function openMetricsCollector(sources: MetricSources): MetricsCollector {
  const { reconciler, schedule, uploader, plannedChanges } = sources;
  const { healer } = reconciler;
  const { clock, heal, paths } = sources.host;
  const host = { ...sources.host, files: withReadCache(sources.host.files, clock) };
  // Scrapes are refused until the node has a spec. Reading it needs no I/O.
  const spec = async () => (await effectiveSpec(host))!;

  const certificates = boundedRead(clock, rarely, () => certificateViews(host));
  const memory = boundedRead(clock, rarely, memoryFacts);
  const load = boundedRead(clock, rarely, hostLoad);
  const disks = boundedRead(clock, rarely, diskOperations);
  const restart = boundedRead(clock, often, async () => pendingRestart(host, await spec()));
  const uploads = boundedRead(clock, often, async () => (await spec()).s3 && uploader.status());
  const specChangedMs = boundedRead(clock, often, async () => {
    const status = await host.files.stat(paths.spec);
    return status.kind === 'file' ? status.changedMs : undefined;
  });
  const spaces = monitoredVolumes.map((volume) =>
    boundedRead(clock, slowly, async () => {
      const { etcd, snapshots } = await spec();
      const snapshotsDir = snapshots && (snapshots.dir ?? paths.snapshotsDir);
      const path = { data: etcd.dataDir, wal: etcd.walDir, snapshots: snapshotsDir, state: paths.stateDir }[
        volume
      ];
      return path === undefined ? undefined : { volume, ...(await volumeSpace(path)) };
    }),
  );
  let confirmed: HealAssessment | undefined;

  async function readLocal() {
    const [space, ...read] = await Promise.all([
      Promise.all(spaces.map((each) => each())),
      certificates(),
      memory(),
      load(),
      disks(),
      restart(),
      uploads(),
      specChangedMs(),
    ]);
    return {
      space: space.flatMap((each) => each ?? []),
      certificates: read[0],
      memory: read[1],
      load: read[2],
      disks: read[3],
      restart: read[4],
      uploads: read[5],
      specChangedMs: read[6],
    };
  }

  return {
    etcdTarget: boundedRead(clock, often, async () => {
      const credentials = await clientCredentials(host);
      return credentials && { ...credentials, endpoint: await localEndpoint(host, await spec()) };
    }),
    async render(scrape) {
      const local = await readLocal();
      const latest = healer.lastAssessment();
      // A lightweight poll learns about the other members through the local one. If that fails, a full poll follows.
      if (latest?.observation.light !== true || latest.observed.cluster.kind === 'known') confirmed = latest;
      const { counters, pause } = await heal.read();
      const { user, system } = process.cpuUsage();
      return renderMetrics({
        ...scrape,
        ...local,
        now: clock.now(),
        agent: {
          version,
          startedAt: sources.startedAt,
          rssBytes: process.memoryUsage.rss(),
          cpuMicros: user + system,
        },
        spec: await spec(),
        assessment: confirmed && { ...confirmed, ageMs: healer.nowMs - confirmed.atMs },
        localWaits: reconciler.waiting(),
        waitDurations: healer.conditions.durations(plannedChanges.unchangedMs()),
        counters,
        pause,
        isChangePlanned: plannedChanges.isActive(),
        drain: healer.drain.current(),
        lastOutage: sources.clusterOutages.outages.at(-1),
        isDefragmenting: healer.maintenance.isDefragmenting,
        archive: sources.archiver.status() ?? undefined,
        snapshot: {
          ageMs: schedule.ageMs(),
          isFailing: (await schedule.view('inMemory'))?.last?.ok === false,
        },
      });
    },
  };
}
