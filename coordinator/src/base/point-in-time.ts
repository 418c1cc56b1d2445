/** Parses and formats the points in time that `--until` and `--since` accept. */
import { parseTimeSpan } from './durations.js';
import { parseTimeFields, wallClockMs } from './time-formats.js';
import { localTimeZone, parseTimeZone } from './time-zones.js';

export type PointInTime = { readonly typed: string } & (
  | { readonly kind: 'time'; readonly atMs: number }
  | { readonly kind: 'revision'; readonly revision: number }
  | { readonly kind: 'end' }
);

const dayMs = 86_400_000;
const printableMsMax = Date.UTC(9999, 0);

/** A time without a zone is local. Throws RangeError with a message for the operator. */
export function parsePointInTime(typed: string, nowMs: number): PointInTime {
  const text = typed.trim().replace(/\s+/g, ' ');
  if (text.toLowerCase() === 'end') return { typed, kind: 'end' };
  if (/^[1-9]\d{0,14}$/.test(text)) return { typed, kind: 'revision', revision: Number(text) };
  const atMs = Math.floor(parseRelative(text, nowMs) ?? parseTime(text, nowMs));
  if (atMs > nowMs)
    throw new RangeError(
      `${atMs > printableMsMax ? text : localTimeText(atMs)} is in the future; it is now ${localTimeText(nowMs)}.`,
    );
  return { typed, kind: 'time', atMs: Math.max(0, atMs) };
}

/** Parses a time that is relative to the present or to the epoch. */
function parseRelative(text: string, nowMs: number): number | undefined {
  if (text.toLowerCase() === 'now') return nowMs;
  if (text.toLowerCase() === 'epoch') return 0;
  const marker = /^[-+@]| ago$| left$/.exec(text)?.[0] ?? '';
  const spanMs = parseTimeSpan(text.replace(marker, ''));
  if (spanMs === undefined) return undefined;
  if (marker === '@') return spanMs;
  if (marker === '+' || marker === ' left') return nowMs + spanMs;
  if (marker !== '') return nowMs - spanMs;
  // Only a marker shows that systemd's syntax is meant, in which M is a month and 1h30 has 30 seconds.
  if (text.includes('M')) throw new RangeError('The unit M is ambiguous. Use min or months.');
  return /\d( \d|$)/.test(text) ? undefined : nowMs - spanMs;
}

function parseTime(text: string, nowMs: number): number {
  const fields = parseTimeFields(text);
  const zone = fields.zone === undefined ? localTimeZone() : parseTimeZone(fields.zone);
  if (zone === undefined)
    throw new RangeError(
      `TZ=${process.env.TZ} is not a known time zone. Correct it, or add a zone such as UTC or +01:00 to the time.`,
    );
  const wallMs = wallClockMs(fields, nowMs + zone(nowMs));
  const candidates = [...new Set([wallMs - dayMs, wallMs + dayMs].map((near) => wallMs - zone(near)))];
  const [only, other] = candidates.filter((each) => each + zone(each) === wallMs);
  if (only !== undefined && other === undefined) return only;
  throw new RangeError(
    `This local time ${only === undefined ? 'was skipped' : 'occurred twice'} when the clocks changed. Use ${candidates.map((each) => timeText(each, zone(each))).join(' or ')}.`,
  );
}

/** Formats a time in the local zone, rounded down to the second, as `parsePointInTime` accepts it. */
export function localTimeText(at: number | string): string {
  const atMs = new Date(at).getTime();
  return timeText(atMs, localTimeZone()?.(atMs) ?? 0);
}

function timeText(atMs: number, exactOffsetMs: number): string {
  // The printed offset has no seconds.
  const offsetMs = exactOffsetMs - (exactOffsetMs % 60_000);
  const size = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  const zone = offsetMs === 0 ? 'Z' : `${offsetMs < 0 ? '-' : '+'}${size}`;
  return `${new Date(atMs + offsetMs).toISOString().slice(0, 19)}${zone}`;
}
