/** Parses time spans and formats durations. Numeric values are in milliseconds. */
import { parseDuration, durationUnits as units } from '@etcd-agent/protocol/durations';

export { durationPattern, parseDuration } from '@etcd-agent/protocol/durations';

const yearMs = 365.25 * units.d;
const spanUnits: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^(usec|[uµμ]s)$/, 0.001],
  [/^(msec|ms)$/, units.ms],
  [/^(seconds?|secs?|s|)$/, units.s],
  [/^(minutes?|mins?|m)$/, units.m],
  [/^(hours?|hrs?|h)$/, units.h],
  [/^(days?|d)$/, units.d],
  [/^(weeks?|w)$/, 7 * units.d],
  [/^(months?|M)$/, yearMs / 12],
  [/^(years?|y)$/, yearMs],
];

/** Parses a time span of systemd.time(7), such as `1 hour 30min`. Returns undefined if the text is invalid. */
export function parseTimeSpan(text: string): number | undefined {
  const parts = [...text.matchAll(/ ?(\d*\.\d+|\d+)(?![.\d]) ?(\p{L}*)/guy)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text) return undefined;
  let totalMs = 0;
  for (const [, amount, unit] of parts) {
    const unitMs = spanUnits.find(([names]) => names.test(unit!))?.[1];
    if (unitMs === undefined) return undefined;
    totalMs += Number(amount) * unitMs;
  }
  return totalMs;
}

/**
 * Rewrites a duration with a single unit that etcd and cfssl understand: `7d` becomes `168h`. Returns the text unchanged
 * if it already has that form or is not a duration.
 */
export function goDurationText(text: string): string {
  const ms = parseDuration(text);
  if (ms === undefined || /^\d+[hms]$/.test(text)) return text;
  const unit = (['h', 'm'] as const).find((each) => ms % units[each] === 0) ?? 's';
  return `${ms / units[unit]}${unit}`;
}

/** Formats `ms` as the shortest duration string that represents it exactly. */
export function durationText(ms: number): string {
  const unit = (['d', 'h', 'm', 's', 'ms'] as const).find((each) => ms % units[each] === 0 && ms > 0) ?? 's';
  return `${ms / units[unit]}${unit}`;
}

/** Formats an age for display, rounding down: `12s`, `3m`, `2h`, `5d`. */
export function ageText(ms: number): string {
  const unit = (['d', 'h', 'm', 's'] as const).find((each) => ms >= 2 * units[each]) ?? 's';
  return `${Math.floor(Math.max(0, ms) / units[unit])}${unit}`;
}

/** For a lifetime or retention period, returns a warning if its minutes are a usual number of months. */
export function monthsWarning(text: string | undefined): string | undefined {
  const count = Number(/^(\d+) ?m$/.exec(text ?? '')?.[1]);
  const isUsual = count <= 24 || (count <= 120 && count % 12 === 0);
  if (!isUsual || count === 0) return undefined;
  const plural = count === 1 ? '' : 's';
  return `is ${count} minute${plural}; for ${count} month${plural}, use ${Math.floor((count * 365) / 12)}d`;
}
