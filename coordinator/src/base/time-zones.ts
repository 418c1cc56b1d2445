/** Time zones as the C library reads them. Node.js silently treats most POSIX values of `TZ` as UTC. */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';

/** Returns the offset from UTC at an instant, in milliseconds. East is positive. */
export type TimeZone = (atMs: number) => number;

const zoneDirectory = '/usr/share/zoneinfo';
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** Loading a zone is too slow to repeat for each row of a table. */
const zonesBySetting = new Map<string, TimeZone | undefined>();

/** Returns undefined if `TZ` is invalid. */
export function localTimeZone(): TimeZone | undefined {
  const setting = localSetting();
  if (setting === undefined) return (atMs) => -new Date(atMs).getTimezoneOffset() * 60_000;
  if (setting === '' || setting === 'UTC') return () => 0;
  return zonesBySetting.getOrInsertComputed(setting, () => databaseZone(setting) ?? localRules()?.zone);
}

/** Parses the zone that follows a time. Throws RangeError if it is unknown or ambiguous. */
export function parseTimeZone(text: string): TimeZone {
  if (/^(Z|UTC?|GMT)$/i.test(text)) return () => 0;
  const [, hours, minutes = '00'] = /^([+-](?:[01]\d|2[0-3]))(?::?([0-5]\d))?$/.exec(text) ?? [];
  const fixedMs =
    hours === undefined
      ? localRules()?.abbreviations.get(text.toUpperCase())
      : clockMs(`${hours}:${minutes}`);
  if (fixedMs !== undefined) return () => fixedMs;
  const advice = 'Use an offset such as +01:00, or a name such as Europe/Berlin.';
  const zone = databaseZone(text);
  if (zone === undefined) throw new RangeError(`The time zone ${text} is unknown or ambiguous. ${advice}`);
  return zone;
}

function localSetting(): string | undefined {
  return process.env.TZ?.replace(/^:/, '');
}

/** Takes a name or a path. */
function databaseZone(name: string): TimeZone | undefined {
  const path = resolve(zoneDirectory, name);
  // Intl would guess a zone for an abbreviation such as IST or CST.
  if (!name.includes('/') && !existsSync(path)) return undefined;
  try {
    const timeZone = (name === path ? realpathSync(path) : name).replace(/^(.*\/zoneinfo\/)?(posix\/)?/, '');
    const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    return (atMs) => clockMs(format.format(atMs).split('GMT')[1]!);
  } catch {
    return undefined;
  }
}

interface Rules {
  readonly zone: TimeZone;
  readonly abbreviations: ReadonlyMap<string, number>;
}

function localRules(): Rules | undefined {
  const setting = localSetting() ?? '/etc/localtime';
  try {
    // The last line of a zone file has its current rules in the POSIX format.
    return parseRules(readFileSync(resolve(zoneDirectory, setting), 'latin1').split('\n').at(-2) ?? '');
  } catch {
    return parseRules(setting);
  }
}

const abbreviation = '([A-Za-z]{3,}|<[A-Za-z\\d+-]{3,}>)';
const offset = '([+-]?(?:[01]?\\d|2[0-3])(?::[0-5]?\\d){0,2})';
const transition = '((?:M(?:[1-9]|1[0-2])\\.[1-5]\\.[0-6]|J?\\d{1,3})(?:/[+-]?\\d{1,3}(?::\\d\\d?){0,2})?)';
const rulesPattern = new RegExp(
  `^${abbreviation}${offset}(?:${abbreviation}${offset}?(?:,${transition},${transition})?)?$`,
);

/** Parses a value such as `CET-1CEST,M3.5.0,M10.5.0/3`, in which west is positive. The defaults are glibc's. */
function parseRules(text: string): Rules | undefined {
  const [, standard, standardOffset, summer, summerOffset, start = 'M3.2.0', end = 'M11.1.0'] =
    rulesPattern.exec(text) ?? [];
  if (standard === undefined) return undefined;
  const standardMs = -clockMs(standardOffset!);
  const abbreviations = new Map([[standard.toUpperCase(), standardMs]]);
  if (summer === undefined) return { zone: () => standardMs, abbreviations };
  const summerMs = summerOffset === undefined ? standardMs + hourMs : -clockMs(summerOffset);
  abbreviations.set(summer.toUpperCase(), summerMs);
  const zone: TimeZone = (atMs) => {
    const year = new Date(atMs + standardMs).getUTCFullYear();
    const startMs = transitionMs(start, year) - standardMs;
    const endMs = transitionMs(end, year) - summerMs;
    const isSummer = startMs < endMs ? startMs <= atMs && atMs < endMs : startMs <= atMs || atMs < endMs;
    return isSummer ? summerMs : standardMs;
  };
  return { zone, abbreviations };
}

/** Returns the wall clock time of a transition, as if it were UTC. */
function transitionMs(rule: string, year: number): number {
  const [day, time = '2'] = rule.split('/');
  return transitionDayMs(day!, year) + clockMs(time);
}

function transitionDayMs(rule: string, year: number): number {
  if (rule.startsWith('J')) {
    // This form never counts February 29.
    const day = Number(rule.slice(1));
    return day < 60 ? Date.UTC(year, 0, day) : Date.UTC(year, 2, day - 59);
  }
  if (!rule.startsWith('M')) return Date.UTC(year, 0, Number(rule) + 1);
  const [month, week, weekday] = rule.slice(1).split('.').map(Number) as [number, number, number];
  // Week 5 is the last seven days of the month.
  const weekMs = week === 5 ? Date.UTC(year, month, -6) : Date.UTC(year, month - 1, 7 * week - 6);
  return weekMs + ((weekday - new Date(weekMs).getUTCDay() + 7) % 7) * dayMs;
}

/** Parses `[+-]HH[:MM[:SS]]`. */
function clockMs(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map(Number);
  return (text.startsWith('-') ? -1 : 1) * (Math.abs(hours) * hourMs + minutes * 60_000 + seconds * 1_000);
}
