/**
 * The other spellings of topology values. Letter case, quotes, booleans and lists need no rule here, because
 * strict-yaml derives them from the schema.
 */
import { type AlternativeSpellings, readYamlDocument } from '@etcd-agent/strict-yaml';
import type { Document } from 'yaml';
import { topologySchema } from './schema.js';

/** Parses a valid topology for editing or printing. Keys and values have their standard spelling. */
export function topologyDocument(text: string): Document {
  return readYamlDocument(text, topologySchema, topologySpellings);
}

export const topologySpellings: AlternativeSpellings = (text, key) => [
  weekday.test(text) ? text.slice(0, 3).toLowerCase() : text,
  timeOfDay(text),
  text.replace(/(?<=\d) ?([a-z]+)/gi, (whole, word: string) => unitOf(word) ?? whole),
  key.endsWith('Percent') && /^\d+ ?%$/.test(text) ? Number.parseInt(text, 10) : text,
  text.replace(/^(\/.+)\/$/, '$1'),
  key === 'version' ? text.replace(/^v/i, '') : text,
  text.replace(/^\[([\da-f:.]+)\]$/i, '$1'),
  text.replace(/^[\dA-F]{64}$|^https?:/i, (hexOrScheme) => hexOrScheme.toLowerCase()),
];

const weekday = /^((mon|fri|sun)(day)?|tue(s|sday)?|wed(s|nesday)?|thu(rs?|rsday)?|sat(urday)?)$/i;

/** Converts `4:00`, `04:00:00` and `4 am` to `04:00`. */
function timeOfDay(text: string): string {
  const [, hour, minute, half] = /^(\d\d?)(?::(\d\d)(?::00)?)? ?([ap]m)?$/i.exec(text) ?? [];
  if (hour === undefined || (half === undefined ? minute === undefined : Number(hour) > 12)) return text;
  const hours = half === undefined ? hour : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  return `${String(hours).padStart(2, '0')}:${minute ?? '00'}`;
}

const units = {
  ms: /^(ms|msecs?|milliseconds?)$/i,
  s: /^(s|secs?|seconds?)$/i,
  // A capital M is not included, because it can also mean months.
  m: /^(mins?|minutes?)$/i,
  h: /^(h|hrs?|hours?)$/i,
  d: /^(d|days?)$/i,
};

function unitOf(word: string): string | undefined {
  return Object.entries(units).find(([, pattern]) => pattern.test(word))?.[0];
}
