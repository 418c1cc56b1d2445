/** What clients experienced: the periods in which a member did not serve, and the connections that it rejected. */
import * as z from 'zod';

/** If the members of one outage disagree, the earlier cause wins, because the later ones can be its symptoms. */
export const outageCauses = [
  'reboot',
  'outOfMemory',
  'exit',
  'stopped',
  'paused',
  'disk',
  'defrag',
  'alarm',
  'planned',
  'wrongAddress',
  'unreachable',
  'cutOff',
  'peerTraffic',
  'unresponsive',
  'unknown',
] as const;
export type OutageCause = (typeof outageCauses)[number];

/** The rule of the events whose evidence is an `OutageReport`. */
export const outageReportRule = 'memberOutage';
/** The `detail` of the cause `reboot` if the host stopped its services in order. */
export const cleanShutdownDetail = 'clean shutdown';
export const outageReportsMax = 1_000;
/** A shorter outage is listed only if etcd exited, or if the whole cluster or its leader was affected. */
export const outageMsMin = 10_000;

/** In Unix milliseconds. The outage began between the first two times, and ended between the last two. */
const outageBoundsSchema = z.object({
  servedMs: z.number(),
  downMs: z.number(),
  stillDownMs: z.number(),
  /** Absent while the outage continues. */
  backMs: z.number().exactOptional(),
});
export type OutageBounds = z.infer<typeof outageBoundsSchema>;

/** The ways in which the agent or the unit's script delays a start of etcd. See docs/guides/outages.md. */
export const startDelayKinds = ['peers', 'checks', 'agent', 'backoff', 'refusal'] as const;
export const startDelaysMax = 8;
export const startDelayDetailMax = 300;

const startDelaySchema = z.object({
  kind: z.enum(startDelayKinds),
  /** The unreachable nodes for `peers`, separated by ", ", and the healing rule for `refusal`. Otherwise empty. */
  detail: z.string().max(startDelayDetailMax),
  fromMs: z.number(),
  untilMs: z.number(),
});
export type StartDelay = z.infer<typeof startDelaySchema>;

/** One agent's account of one member. */
export const outageReportSchema = outageBoundsSchema.extend({
  member: z.string().max(100),
  /**
   * - `own`: the agent's own member did not serve.
   * - `timer`: the agent did not run, and apparently neither did etcd.
   * - `agentTimer`: the agent did not run, but etcd apparently did.
   * - `witness`: another host was unreachable while the agent's own member served.
   * - `minority`: the same, but the agent may have been the one that was cut off.
   * - `election`: `member` led the term before `term`.
   */
  basis: z.enum(['own', 'timer', 'agentTimer', 'witness', 'minority', 'election']),
  cause: z.enum(outageCauses).catch('unknown'),
  detail: z.string().max(500),
  voters: z.int().min(1),
  term: z.number().exactOptional(),
  leader: z.string().max(100).exactOptional(),
  /** Oldest first, and only with the basis `own`. */
  delays: z.array(startDelaySchema).max(startDelaysMax).catch([]).exactOptional(),
});
export type OutageReport = z.infer<typeof outageReportSchema>;

export const rejectionsPeriodMs = 5 * 60_000;
export const rejectedClientsMax = 50;

export const rejectedClientSchema = z.object({
  /** Empty for the reason `login`. */
  address: z.string().max(100),
  reason: z.string().max(40),
  /** Set for the reason `login` if the user exists. */
  user: z.string().max(100).exactOptional(),
  count: z.int().min(1),
  /** The age of the last rejection. Absent if the log has no timestamps. */
  ageMs: z.number().min(0).exactOptional(),
});
export type RejectedClient = z.infer<typeof rejectedClientSchema>;

/** Converts the times to another clock. */
export function shiftOutage<T extends OutageBounds & Pick<OutageReport, 'delays'>>(
  outage: T,
  byMs: number,
): T {
  const { servedMs, downMs, stillDownMs, backMs, delays } = outage;
  const shift = (atMs: number) => Math.round(atMs + byMs);
  return {
    ...outage,
    servedMs: shift(servedMs),
    downMs: shift(downMs),
    stillDownMs: shift(stillDownMs),
    ...(backMs !== undefined && { backMs: shift(backMs) }),
    ...(delays && {
      delays: delays.map((each) => ({ ...each, fromMs: shift(each.fromMs), untilMs: shift(each.untilMs) })),
    }),
  };
}

/** Formats the length as a range, because polls notice an outage some seconds late. */
export function outageLengthText({ servedMs, downMs, stillDownMs, backMs }: OutageBounds): string {
  const minMs = stillDownMs - downMs;
  const [unit, unitMs] = minMs >= 600_000 ? ['min', 60_000] : ['s', 1_000];
  const min = Math.floor(minMs / unitMs);
  if (backMs === undefined) return `at least ${min} ${unit}`;
  return `${min === 0 ? 'up' : min} to ${Math.ceil((backMs - servedMs) / unitMs)} ${unit}`;
}
