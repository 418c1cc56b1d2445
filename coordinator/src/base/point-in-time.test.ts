import { execFileSync } from 'node:child_process';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { localTimeText, parsePointInTime } from './point-in-time.js';

const nowMs = Date.parse('2026-12-26T12:00:00Z');
beforeEach(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterEach(() => void vi.unstubAllEnvs());

it.each([
  ['2026-12-26T10:04:05Z', '2026-12-26T10:04:05Z'],
  ['2026-12-26 10:04', '2026-12-26T09:04:00Z'],
  ['2026-07-01 9:04', '2026-07-01T07:04:00Z'],
  ['2026-12-26', '2026-12-25T23:00:00Z'],
  ['2026-12-26 10:04:05.123999 UTC', '2026-12-26T10:04:05.123Z'],
  ['2026-12-26T10:04+0530', '2026-12-26T04:34:00Z'],
  ['2026-12-26T03:04:05-08:00', '2026-12-26T11:04:05Z'],
  ['10m', '2026-12-26T11:50:00Z'],
  ['1h30m ago', '2026-12-26T10:30:00Z'],
  ['10 minutes ago', '2026-12-26T11:50:00Z'],
  ['10min', '2026-12-26T11:50:00Z'],
  ['-1 hour 30min', '2026-12-26T10:30:00Z'],
  ['1.5hr ago', '2026-12-26T10:30:00Z'],
  ['2 weeks ago', '2026-12-12T12:00:00Z'],
  ['-90', '2026-12-26T11:58:30Z'],
  ['now', '2026-12-26T12:00:00Z'],
  ['today', '2026-12-25T23:00:00Z'],
  ['yesterday UTC', '2026-12-25T00:00:00Z'],
  ['today Pacific/Auckland', '2026-12-26T11:00:00Z'],
  ['yesterday 14:00', '2026-12-25T13:00:00Z'],
  ['10:04', '2026-12-26T09:04:00Z'],
  ['@1798279445.5', '2026-12-26T10:04:05.500Z'],
  ['Dec  6 10:04:05', '2026-12-06T09:04:05Z'],
  ['Dec 26 11:04:05', '2026-12-26T10:04:05Z'],
  ['Sat Dec 26 10:04:05 UTC 2026', '2026-12-26T10:04:05Z'],
  ['Sat Dec 26 11:04:05 AM CET 2026', '2026-12-26T10:04:05Z'],
  ['Sat 26 Dec 10:04:05 GMT 2026', '2026-12-26T10:04:05Z'],
  ['Sat 26 Dec 2026 06:04:05 PM +08', '2026-12-26T10:04:05Z'],
  ['Sat, 26 Dec 2026 05:04:05 -0500', '2026-12-26T10:04:05Z'],
  ['20261226T100405Z', '2026-12-26T10:04:05Z'],
  ['saturday 26-12-26 11:04:05', '2026-12-26T10:04:05Z'],
  ['2026-12-26 18:04:05 Asia/Shanghai', '2026-12-26T10:04:05Z'],
  ['2026-12-26 18:04:05 +0800 CST', '2026-12-26T10:04:05Z'],
  ['1M ago', '2026-11-26T01:30:00Z'],
  ['2026-10-25 02:30 CEST', '2026-10-25T00:30:00Z'],
])('%s in Berlin is %s', (typed, utc) => {
  expect(parsePointInTime(typed, nowMs)).toEqual({ typed, kind: 'time', atMs: Date.parse(utc) });
});

it.each([
  ['2026-02-30 10:00', 'Expected a time'],
  ['2026-12-25 24:30', 'Expected a time'],
  ['', 'Expected a time'],
  ['0', 'Expected a time'],
  ['2026-12-26 13:01', 'is in the future; it is now 2026-12-26T13:00:00+01:00'],
  ['2026-03-29 02:30', 'was skipped'],
  ['2026-10-25 02:30', 'Use 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00'],
  ['tomorrow', 'in the future'],
  ['+5min', 'in the future'],
  ['5min left', 'in the future'],
  ['14:00', 'in the future'],
  ['Dec 27 10:04:05', 'in the future'],
  ['@99999999999999999', 'in the future'],
  ['10M', 'unit M is ambiguous'],
  ['1h30', 'Expected a time'],
  ['10 mintues ago', 'Expected a time'],
  ['2026-12-26-10:04', 'Expected a time'],
  ['01/02/2026 10:04', 'day and the month is ambiguous'],
  ['2026-12-26 10:04 IST', 'IST is unknown or ambiguous'],
  ['10:04 UTC+3', 'unknown or ambiguous'],
  ['Fri 2026-12-26', 'is a Saturday'],
])('"%s" is rejected', (typed, message) => {
  expect(() => parsePointInTime(typed, nowMs)).toThrow(message);
});

it('a printed time is rounded down, so pasting it never selects a later state', () => {
  expect(parsePointInTime(localTimeText(nowMs - 1), nowMs)).toMatchObject({ atMs: nowMs - 1_000 });
});

it('a December log line that is pasted in January means the previous year', () => {
  expect(parsePointInTime('Dec 31 23:00:00', Date.parse('2027-01-01T08:00Z'))).toMatchObject({
    atMs: Date.parse('2026-12-31T22:00Z'),
  });
});

it.each([
  'CET-1CEST,M3.5.0,M10.5.0/3',
  'AEST-10AEDT,M10.1.0,M4.1.0/3',
  '<-02>2<-01>,M3.5.0/-1,M10.5.0/0',
  'AAA3:30BBB1,J60/1:30,300',
  'CST-8',
  'GMT+3',
  ':America/New_York',
  ':/usr/share/zoneinfo/Asia/Kolkata',
])('with TZ=%s, times are read and printed as date prints them', (zone) => {
  vi.stubEnv('TZ', zone);
  const times = Array.from({ length: 366 }, (_, day) => Date.UTC(2024, 0, 1 + day, 12));
  const input = times.map((atMs) => `@${atMs / 1_000}\n`).join('');
  const date = (format: string) =>
    execFileSync('date', ['-f-', format], { input, encoding: 'utf8' }).trim().split('\n');
  expect(times.map(localTimeText)).toEqual(date('+%FT%T%:z'));
  expect(date('+%F %T').map((text) => parsePointInTime(text, nowMs))).toMatchObject(
    times.map((atMs) => ({ atMs })),
  );
});

it('a POSIX zone has skipped and repeated times too', () => {
  vi.stubEnv('TZ', 'CET-1CEST,M3.5.0,M10.5.0/3');
  expect(() => parsePointInTime('2026-03-29 02:30', nowMs)).toThrow('was skipped');
  expect(() => parsePointInTime('2026-10-25 02:30', nowMs)).toThrow('occurred twice');
});

it('a misspelled TZ is not taken for UTC', () => {
  vi.stubEnv('TZ', 'Europe/Berlni');
  expect(() => parsePointInTime('10:04', nowMs)).toThrow('TZ=Europe/Berlni is not a known time zone');
  expect(parsePointInTime('12:00 UTC', nowMs)).toMatchObject({ atMs: nowMs });
});
