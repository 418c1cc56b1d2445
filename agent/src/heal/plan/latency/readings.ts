/** A series of readings of one figure, and the test that separates a lasting excess from a spike. */
import { timers } from '@etcd-agent/protocol';

export interface LatencyReading {
  readonly atMs: number;
  readonly value: number;
}

/** Oldest first. An interval without a measurement, such as one without a sync, has no reading. */
export type LatencyReadings = readonly LatencyReading[];

/** A reading says nothing about the present after this time. It allows for an application that rarely writes. */
const currentMs = 60_000;
/** This many readings in a row begin or end an excess. */
const confirmations = 3;
/** High readings that are further apart than this, with a normal one between them, are separate spikes. */
const gapMsMax = 20_000;

export function appendReading(readings: LatencyReadings, reading: LatencyReading): LatencyReadings {
  return [...readings.filter(({ atMs }) => reading.atMs - atMs <= confirmations * currentMs), reading];
}

export function latestReading(readings: LatencyReadings, nowMs: number): number | undefined {
  const last = readings.at(-1);
  return last !== undefined && nowMs - last.atMs <= currentMs ? last.value : undefined;
}

/** Returns the median of the last 30 s, or else the latest reading. */
export function recentMedian(readings: LatencyReadings, nowMs: number): number | undefined {
  return (
    median(readings.filter(({ atMs }) => nowMs - atMs <= timers.sustainedMs)) ??
    latestReading(readings, nowMs)
  );
}

export interface ThresholdBreach {
  readonly sinceMs: number;
  /** The median of the latest readings above the limit. */
  readonly value: number;
}

/** Returns the current excess if it has lasted 30 s, and most of its readings are above the limit. */
export function sustainedBreach(
  readings: LatencyReadings,
  limit: number,
  nowMs: number,
): ThresholdBreach | undefined {
  const above: LatencyReading[] = [];
  let below = 0;
  let belowInARow = 0;
  for (const reading of [...readings].reverse()) {
    const gapMs = (above[0]?.atMs ?? nowMs) - reading.atMs;
    const isSeparate = above.length > 0 && belowInARow > 0 && gapMs > gapMsMax;
    if (gapMs > currentMs || belowInARow === confirmations || isSeparate) break;
    if (reading.value < limit) belowInARow += 1;
    else {
      // Normal readings count only between two high ones.
      if (above.length > 0) below += belowInARow;
      belowInARow = 0;
      above.unshift(reading);
    }
  }
  if (above.length < confirmations || above.length <= below) return undefined;
  const sinceMs = above[0]!.atMs;
  if (above.at(-1)!.atMs - sinceMs < timers.sustainedMs) return undefined;
  return { sinceMs, value: median(above.slice(-confirmations))! };
}

function median(readings: LatencyReadings): number | undefined {
  return readings.map(({ value }) => value).sort((a, b) => a - b)[readings.length >> 1];
}
