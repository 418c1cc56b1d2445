/** The input of the metrics, and the form in which a metric is defined. A fact that could not be read is undefined. */
import type { CertificateLifetime } from '@etcd-agent/pki';
import type {
  ArchiveStatus,
  Drain,
  HealingPause,
  MemberSpec,
  NodeObservation,
  UploadStatus,
  WaitReason,
} from '@etcd-agent/protocol';
import type { HealAssessment } from '../../../heal/assessment.js';
import type { ClusterOutage } from '../../outages/plan/cluster-outages.js';

export const monitoredVolumes = ['data', 'wal', 'snapshots', 'state'] as const;

export interface MetricInputs {
  readonly now: Date;
  readonly agent: {
    readonly version: string;
    readonly startedAt: Date;
    readonly rssBytes: number;
    readonly cpuMicros: number;
  };
  readonly spec: MemberSpec;
  readonly assessment:
    | (Pick<HealAssessment, 'observation' | 'observed' | 'plan'> & { readonly ageMs: number })
    | undefined;
  /** The waits that are not part of the healing plan. */
  readonly localWaits: readonly WaitReason[];
  /** See `heal.durations`. */
  readonly waitDurations?: Readonly<Record<string, number>>;
  readonly counters: Readonly<Record<string, number>>;
  /** The stored pause, which may have expired. */
  readonly pause: HealingPause | undefined;
  readonly isChangePlanned: boolean;
  readonly isDefragmenting: boolean;
  readonly drain?: Drain | undefined;
  readonly lastOutage?: ClusterOutage | undefined;
  readonly restart: NodeObservation['pendingRestart'];
  readonly certificates: NodeObservation['certificates'] | undefined;
  /** The scraper's own certificate. */
  readonly monitor: CertificateLifetime;
  readonly snapshot: { readonly ageMs: number | null; readonly isFailing: boolean };
  readonly uploads: UploadStatus | undefined;
  /** Undefined without `snapshots.continuous`. */
  readonly archive?: Pick<ArchiveStatus, 'lagMs' | 'problem'> | undefined;
  /** When this node stored its spec, in milliseconds since the epoch. */
  readonly specChangedMs: number | undefined;
  readonly offsets: readonly { readonly peer: string; readonly offsetMs: number }[];
  readonly memory: { readonly totalBytes: number; readonly availableBytes: number } | undefined;
  readonly load: { readonly perCpu: number; readonly cpus: number; readonly busyRatio: number } | undefined;
  readonly disks: { readonly reads: number; readonly writes: number } | undefined;
  readonly space: readonly {
    readonly volume: (typeof monitoredVolumes)[number];
    readonly sizeBytes: number;
    readonly availableBytes: number;
  }[];
}

/** Booleans become 0 or 1. A series whose value is undefined is omitted. */
export type MetricValue = number | boolean | undefined;
export type MetricSeries = readonly [labels: Readonly<Record<string, string>>, value: MetricValue];

/** Metrics by name, without the prefix. A name that ends in `_total` is a counter. */
export type MetricTable = Readonly<
  Record<string, readonly [help: string, values: MetricValue | readonly MetricSeries[]]>
>;

export function msToSeconds(ms: number | null | undefined): number | undefined {
  return ms === null || ms === undefined ? undefined : Math.round(ms) / 1_000;
}

/** The healer normally observes every few seconds. An older observation means that its loop is blocked. */
const observationMsMax = 120_000;

export function isMemberExpected({ spec, assessment }: MetricInputs): boolean {
  return !spec.unwanted.includes(spec.node) && assessment?.observed.localNode.removedBy === undefined;
}

/** Returns undefined if the observation is too old, or if this node has been removed from the cluster. */
export function currentAssessment(facts: MetricInputs): MetricInputs['assessment'] {
  const { assessment } = facts;
  return assessment !== undefined && assessment.ageMs <= observationMsMax && isMemberExpected(facts)
    ? assessment
    : undefined;
}
