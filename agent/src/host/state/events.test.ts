import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openEventLog } from './events.js';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'events-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

test('two concurrent events during log rotation are both kept, along with the rotated file', async () => {
  const path = join(directory, 'events.jsonl');
  // An invalid line is skipped, but still counts toward the file size.
  writeFileSync(path, `${'x'.repeat(1024 * 1024)}\n`);
  const events = await openEventLog({ files: linuxFiles, clock: systemClock, log: silentLogger, path });
  await Promise.all([
    events.record('operator', 'pause', 'the first'),
    events.record('waiting', 'quorumLost', 'the second'),
  ]);
  expect(readFileSync(path, 'utf8').match(/the (first|second)/g)).toEqual(['the first', 'the second']);
  expect(readFileSync(`${path}.1`, 'utf8')).toContain('xxx');
});

/** Opens a log with space for one more short event. */
async function nearlyFullLog(files = linuxFiles) {
  const path = join(directory, 'events.jsonl');
  writeFileSync(path, `${'x'.repeat(1024 * 1024 - 150)}\n`);
  writeFileSync(`${path}.1`, 'oldest');
  const events = await openEventLog({ files, clock: systemClock, log: silentLogger, path });
  return { path, record: (message: string) => events.record('operator', 'pause', message) };
}

test('the rotated file is replaced only once the log is full, and the new log is private', async () => {
  const { path, record } = await nearlyFullLog();
  await record('first');
  expect(readFileSync(`${path}.1`, 'utf8')).toBe('oldest');
  await record('second');
  expect(readFileSync(`${path}.1`, 'utf8').slice(-150)).toContain('first');
  expect(readFileSync(path, 'utf8')).toContain('second');
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('events are still written after an operator deletes the full log', async () => {
  const { path, record } = await nearlyFullLog();
  await record('first');
  rmSync(path);
  await record('second');
  expect(readFileSync(path, 'utf8')).toContain('second');
});

test('a failed write affects neither the caller nor later events', async () => {
  const { path, record } = await nearlyFullLog({
    ...linuxFiles,
    appendDurable: (file, line, options) =>
      line.includes('first')
        ? Promise.reject(new Error('disk full'))
        : linuxFiles.appendDurable(file, line, options),
  });
  await record('first');
  await record('second');
  expect(readFileSync(path, 'utf8').slice(-150)).toContain('second');
});

test('a damaged line counts only for the periods in which it can have been written', async () => {
  const path = join(directory, 'events.jsonl');
  const event = (seq: number, at: string) =>
    JSON.stringify({ seq, at, kind: 'done', rule: 'outage', message: '' });
  const lines = [
    '{"seq":1,"at',
    event(2, '2026-01-01T00:00:00.000Z'),
    '{"newer":true}',
    '\0\0',
    event(5, '2026-01-03T00:00:00.000Z'),
  ];
  writeFileSync(path, `${lines.join('\n')}\n`);
  const events = await openEventLog({ files: linuxFiles, clock: systemClock, log: silentLogger, path });
  expect(
    ['2025-12-31', '2026-01-02', '2026-01-04'].map((day) => events.damagedLines(Date.parse(day))),
  ).toEqual([2, 1, 0]);
});

test('an unreadable event log counts as damaged, and new events are kept in memory', async () => {
  const path = directory;
  const events = await openEventLog({ files: linuxFiles, clock: systemClock, log: silentLogger, path });
  await events.record('done', 'outage', 'first');
  expect(events.damagedLines(0)).toBe(1);
  expect(events.read(0, 10).events).toMatchObject([{ message: 'first' }]);
});
