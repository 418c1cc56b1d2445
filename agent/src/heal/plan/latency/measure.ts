/** Turns the durations of the agent's requests and etcd's counters into figures that describe this member alone. */
import { type HistogramTotals, type LatencyMetrics, quorum } from '@etcd-agent/etcd';
import type { LatencyMeasurements, MemberLatency } from '@etcd-agent/protocol';

export type LatencyFigureName =
  | keyof LatencyMeasurements
  /** `readMs`, or 0 if another member explains it. */
  | 'ownReadMs'
  /** In CPU cores. The waits of several threads add up. */
  | 'cpuUsed'
  | 'cpuWait'
  | 'walBytesPerSecond'
  | 'sentBytesPerSecond';
export type LatencySample = { readonly [name in LatencyFigureName]?: number | undefined };

/**
 * The limit of each of a member's own delays, as a multiple of `healing.slowThreshold`. With the default of 100 ms, a
 * sync and a commit may take ten times what etcd recommends, and the round trip has the limit of etcd's own alert.
 */
export const latencyLimitFactors = { syncMs: 1, commitMs: 2.5, responseMs: 1, roundTripMs: 1.5 } as const;
export const localDelayMetrics = ['syncMs', 'commitMs', 'responseMs', 'roundTripMs'] as const;

export interface LatencyCounters extends LatencyMetrics {
  readonly atMs: number;
  /** Read only while the member looks slow. */
  readonly cpuWaitMs: number | undefined;
}

export interface PeerLatency {
  readonly node: string;
  readonly latency: MemberLatency;
}

export function sampleFromCounters(before: LatencyCounters, after: LatencyCounters): LatencySample {
  const seconds = Math.max(1, after.atMs - before.atMs) / 1_000;
  const rate = (from: number | undefined, to: number | undefined) =>
    from === undefined || to === undefined ? undefined : Math.max(0, to - from) / seconds;
  const waitMs = rate(before.cpuWaitMs, after.cpuWaitMs);
  return {
    syncMs: meanMs(before.sync, after.sync),
    commitMs: meanMs(before.commit, after.commit),
    pendingProposals: after.pendingProposals,
    writesPerSecond: rate(before.appliedIndex, after.appliedIndex),
    walBytesPerSecond: rate(before.walBytes, after.walBytes),
    sentBytesPerSecond: rate(before.sentBytes, after.sentBytes),
    cpuUsed: rate(before.cpuSeconds, after.cpuSeconds),
    cpuWait: waitMs && waitMs / 1_000,
  };
}

export function meanMs(before: HistogramTotals | undefined, after: HistogramTotals): number | undefined {
  if (before === undefined || after.count <= before.count) return undefined;
  return (Math.max(0, after.seconds - before.seconds) * 1_000) / (after.count - before.count);
}

/** A member that only appends to its WAL may be stuck, so syncs do not count. */
export function hasProgressed(before: LatencyMetrics, after: LatencyMetrics): boolean {
  return after.appliedIndex > before.appliedIndex || after.commit.count > before.commit.count;
}

export interface ReportedRoundTrip {
  readonly ms: number;
  readonly isCurrent: boolean;
}

/** etcd reports a moving average. After a link recovers, it needs minutes to fall, so a falling value is outdated. */
export function nextRoundTrip(previous: ReportedRoundTrip | undefined, ms: number): ReportedRoundTrip {
  return { ms, isCurrent: previous === undefined || ms >= previous.ms * 0.8 };
}

/**
 * Returns the round-trip time to the nearest peers that complete a quorum, which is high only on the member whose own
 * link is slow. A linearizable read needs such a round trip, so a fast read disproves an outdated value.
 */
export function quorumRoundTripMs(
  roundTripsMs: readonly number[],
  nodes: number,
  readMs: number | undefined,
): number | undefined {
  const nearest = [...roundTripsMs].sort((a, b) => a - b).slice(0, quorum(nodes) - 1);
  return nearest.length === 0 ? undefined : Math.min(nearest.at(-1)!, readMs ?? Number.POSITIVE_INFINITY);
}

/** Since etcd 3.5, the agent's poll is two linearizable reads in a row, so it includes a second round trip. */
export function singleReadMs(pollMs: number, roundTripMs: number | undefined, version = ''): number {
  return /^3\.[34]\./.test(version) ? pollMs : pollMs - Math.min(roundTripMs ?? 0, pollMs / 2);
}

/** Whether slow reads are due to this member. They are slow on every member if the leader or its quorum is slow. */
export function causesSlowReads(isLeader: boolean, peers: readonly PeerLatency[], slowMs: number): boolean {
  const isDelayed = ({ figures, delayMs }: MemberLatency) =>
    (delayMs ?? 0) >= slowMs || exceedsLatencyLimit(figures, slowMs);
  if (isLeader) return !peers.some(({ latency }) => isDelayed(latency));
  const leader = peers.find(({ latency }) => latency.isLeader)?.latency;
  return leader !== undefined && !isDelayed(leader) && (leader.figures.readMs ?? slowMs) < slowMs / 2;
}

export function exceedsLatencyLimit(figures: LatencyMeasurements | LatencySample, slowMs: number): boolean {
  return localDelayMetrics.some((name) => (figures[name] ?? 0) >= slowMs * latencyLimitFactors[name]);
}
