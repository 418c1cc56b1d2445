/**
 * A member's latency, and the verdict that it is slow. Each agent judges its own member, and every view repeats that
 * verdict. These schemas ignore unknown fields, so that a later release can add some.
 */
import * as z from 'zod';
import { uint64Schema } from '../scalars.js';

/** Null if the value is unknown. For example, an idle member does not sync. */
const figure = z.number().min(0).nullable();

const latencyMetricsSchema = z.object({
  /** The mean duration of a WAL sync. */
  syncMs: figure,
  /** The mean duration of a database commit. */
  commitMs: figure,
  /** The round-trip time to the nearest peers that complete a quorum. */
  roundTripMs: figure,
  /** The duration of a status request from the local agent. It involves no other member. */
  responseMs: figure,
  /** The duration of a linearizable read. It also depends on the leader. */
  readMs: figure,
  pendingProposals: figure,
  /** Raft entries applied per second. */
  writesPerSecond: figure,
  /** The percentage of the last 10 s in which a task on the host waited for a CPU or for I/O. */
  cpuPressure: figure,
  ioPressure: figure,
});
export type LatencyMeasurements = z.infer<typeof latencyMetricsSchema>;

export const slowCauses = ['disk', 'cpu', 'network', 'load', 'unknown'] as const;
export type SlowCause = (typeof slowCauses)[number];

const slownessDiagnosisSchema = z.object({
  cause: z.enum(slowCauses),
  /** The evidence for people, such as `a WAL sync takes 302 ms`. It contains no keys, users or addresses. */
  figure: z.string().max(300),
  /** The duration that `figure` begins with. */
  latencyMs: z.number().min(0),
  forMs: z.int().min(0),
});
export type SlownessDiagnosis = z.infer<typeof slownessDiagnosisSchema>;

export const memberLatencySchema = z.object({
  isLeader: z.boolean(),
  /** The latest readings. */
  figures: latencyMetricsSchema,
  /**
   * The delay that this member adds by itself: its worst median over the last 30 s, comparable between members. Null
   * until the member has been observed for that long.
   */
  delayMs: figure,
  /** Null unless the member has been slow for 30 s. */
  slow: slownessDiagnosisSchema.nullable(),
});
export type MemberLatency = z.infer<typeof memberLatencySchema>;

export interface NodeLatency {
  readonly node: string;
  readonly latency: MemberLatency;
}

/** Without a verdict, a lower delay can be noise on a busy host. */
const highDelayMsMin = 200;

/** Returns the node's worst figure in `latencies` if it is slow or its delay is clearly high, and otherwise 0. */
export function highDelayMs(node: string, latencies: readonly NodeLatency[]): number {
  const highMs = ({ slow, delayMs }: MemberLatency) =>
    slow?.latencyMs ?? (delayMs !== null && delayMs >= highDelayMsMin ? delayMs : 0);
  return Math.max(0, ...latencies.map((each) => (each.node === node ? highMs(each.latency) : 0)));
}

/** Orders the candidates for leadership by `highDelayMs`, so members with normal delays keep their order. */
export function sortSlowMembersLast<T extends { readonly node: string }>(
  candidates: readonly T[],
  latencies: readonly NodeLatency[],
): T[] {
  return [...candidates].sort((a, b) => highDelayMs(a.node, latencies) - highDelayMs(b.node, latencies));
}

/** An agent's intention to move leadership away from the leader of a raft term. */
export const leaderTransferClaimSchema = z.object({ term: uint64Schema, agoMs: z.int().min(0) });
export type LeaderTransferClaim = z.infer<typeof leaderTransferClaimSchema>;

const causeTexts: Readonly<Record<SlowCause, string>> = {
  disk: 'disk',
  cpu: 'CPU',
  network: 'network',
  load: 'load',
  unknown: 'cause unknown',
};

/** The verdict as every view words it: `etcd1 is slow (disk): a WAL sync takes 302 ms`. */
export function formatSlowness(
  node: string,
  { cause, figure }: Pick<SlownessDiagnosis, 'cause' | 'figure'>,
): string {
  return `${node} is slow (${causeTexts[cause]}): ${figure}`;
}
