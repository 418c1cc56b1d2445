/** Decides whether the local member is slow, and why. This is the only place that gives that verdict. */
import { formatBytes, type LatencyMeasurements, type SlowCause } from '@etcd-agent/protocol';
import { type LatencyFigureName, latencyLimitFactors, localDelayMetrics } from './measure.js';
import { type LatencyReadings, latestReading, recentMedian, sustainedBreach } from './readings.js';

export type LatencyHistory = { readonly [name in LatencyFigureName]?: LatencyReadings };

export interface SlowMemberVerdict {
  readonly symptom: LatencyFigureName;
  readonly cause: SlowCause;
  readonly figure: string;
  readonly latencyMs: number;
  readonly sinceMs: number;
}

/** In order of precedence. A slow disk delays responses, and slow responses inflate the measured round trips. */
const symptoms = [
  { name: 'syncMs', limitFactor: latencyLimitFactors.syncMs, subject: 'a WAL sync', cause: 'disk' },
  {
    name: 'commitMs',
    limitFactor: latencyLimitFactors.commitMs,
    subject: 'a database commit',
    cause: 'disk',
  },
  {
    name: 'responseMs',
    limitFactor: latencyLimitFactors.responseMs,
    subject: 'a status request',
    cause: 'unknown',
  },
  {
    name: 'roundTripMs',
    limitFactor: latencyLimitFactors.roundTripMs,
    subject: 'a round trip to its peers',
    cause: 'network',
  },
  // A read includes a round trip, so a lower limit would report a distant but acceptable link.
  {
    name: 'ownReadMs',
    limitFactor: latencyLimitFactors.roundTripMs,
    subject: 'a linearizable read',
    cause: 'unknown',
  },
] as const;

/** A slow member must fall this far below the limit to recover, so that the verdict does not flap. */
const recoveryFactor = 0.7;
/** etcd is starved if a thread is nearly always waiting for a CPU, and for much longer than etcd runs. */
const starved = { coresMin: 0.8, waitPerUseMin: 4 };
/** If nothing else explains a delay, this much CPU pressure on the host does. */
const cpuPressureMin = 80;
/** A lack of CPU time delays status requests too. A read that is this much slower is waiting for raft messages. */
const readPerResponseMin = 10;
/** Each of these is well above what a large Kubernetes cluster causes. */
const heavy = { bytesPerSecond: 10 * 1024 ** 2, writesPerSecond: 1_000, pendingProposals: 100 };

export function evaluateLatency(
  history: LatencyHistory,
  slowMs: number,
  previous: SlowMemberVerdict | undefined,
  nowMs: number,
): SlowMemberVerdict | undefined {
  const value = (name: LatencyFigureName) => recentMedian(history[name] ?? [], nowMs) ?? 0;
  const evaluated = symptoms.map((symptom) => {
    const { name, limitFactor } = symptom;
    const limitMs = slowMs * limitFactor * (name === previous?.symptom ? recoveryFactor : 1);
    return { ...symptom, limitMs, excess: sustainedBreach(history[name] ?? [], limitMs, nowMs) };
  });
  const sinceMs = Math.min(...evaluated.map(({ excess }) => excess?.sinceMs ?? Number.POSITIVE_INFINITY));
  if (!Number.isFinite(sinceMs)) return undefined;
  const isLinkSlower = value('roundTripMs') > value('responseMs') * 2;
  // The disk and the link are measured less directly, so their figures can begin later than the delays that they cause.
  const explains = ({ name, cause, limitMs }: (typeof evaluated)[number]) =>
    value(name) >= limitMs && (cause === 'disk' || (cause === 'network' && isLinkSlower));
  const { name, subject, cause, excess } = (evaluated.find(explains) ??
    evaluated.find(({ excess }) => excess))!;
  const awaitsPeers =
    name === 'ownReadMs' && value('responseMs') < Math.min(slowMs, value(name) / readPerResponseMin);
  const found = explain(cause, value, awaitsPeers);
  const latencyMs = Math.round(excess?.value ?? value(name));
  return {
    symptom: name,
    cause: found.cause,
    figure: `${subject} takes ${latencyMs} ms${found.evidence}`,
    latencyMs,
    sinceMs: previous?.sinceMs ?? sinceMs,
  };
}

/** CPU starvation inflates every duration that etcd measures, and clients can saturate a healthy disk. */
function explain(
  apparent: SlowCause,
  value: (name: LatencyFigureName) => number,
  awaitsPeers: boolean,
): { readonly cause: SlowCause; readonly evidence: string } {
  const because = (cause: SlowCause, evidence: string) => ({ cause, evidence: `; ${evidence}` });
  const whole = (name: LatencyFigureName) => Math.round(value(name));
  const used = value('cpuUsed');
  const wait = value('cpuWait');
  if (whole('walBytesPerSecond') >= heavy.bytesPerSecond)
    return because('load', `clients write ${formatBytes(whole('walBytesPerSecond'))}/s`);
  if (apparent !== 'disk' && whole('sentBytesPerSecond') >= heavy.bytesPerSecond)
    return because('load', `clients read ${formatBytes(whole('sentBytesPerSecond'))}/s`);
  const isBusy = value('writesPerSecond') >= heavy.writesPerSecond;
  if (wait >= starved.coresMin && wait >= used * starved.waitPerUseMin && !isBusy && !awaitsPeers)
    return because('cpu', `etcd waits for a CPU, and gets ${Math.round(used * 100)}% of a core`);
  if (apparent === 'unknown' && (isBusy || value('pendingProposals') >= heavy.pendingProposals))
    return because('load', `${whole('writesPerSecond')} writes/s, ${whole('pendingProposals')} pending`);
  if (awaitsPeers) return because('network', 'etcd responds promptly, but waits for messages from its peers');
  if (apparent === 'unknown' && value('cpuPressure') >= cpuPressureMin)
    return because('cpu', `tasks on the host wait for a CPU ${whole('cpuPressure')}% of the time`);
  return { cause: apparent, evidence: '' };
}

/** See `MemberLatency.delayMs`. */
export function localDelayMs(history: LatencyHistory, nowMs: number): number {
  const delays = localDelayMetrics.map(
    (name) => (recentMedian(history[name] ?? [], nowMs) ?? 0) / latencyLimitFactors[name],
  );
  return rounded(Math.max(...delays));
}

export function latestLatencyFigures(history: LatencyHistory, nowMs: number): LatencyMeasurements {
  const of = (name: keyof LatencyMeasurements) => {
    const value = latestReading(history[name] ?? [], nowMs);
    return value === undefined ? null : rounded(value);
  };
  return {
    syncMs: of('syncMs'),
    commitMs: of('commitMs'),
    roundTripMs: of('roundTripMs'),
    responseMs: of('responseMs'),
    readMs: of('readMs'),
    pendingProposals: of('pendingProposals'),
    writesPerSecond: of('writesPerSecond'),
    cpuPressure: of('cpuPressure'),
    ioPressure: of('ioPressure'),
  };
}

function rounded(value: number): number {
  return Math.round(value * 10) / 10;
}
