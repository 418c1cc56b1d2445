import { expect, test } from 'vitest';
import { orderByInvocation, parseJournalEntries } from './journal-lines.js';

const linesByRun = (text: string) =>
  orderByInvocation(parseJournalEntries(text))
    .map((entry) => `${entry.text}\n`)
    .join('');

const systemd = (run: string, message: string) => ({
  _PID: '1',
  _TRANSPORT: 'journal',
  INVOCATION_ID: run,
  MESSAGE: message,
});
const etcd = (run: string, by: 'journal' | 'stdout', message: unknown) => ({
  _PID: '285',
  _TRANSPORT: by,
  _SYSTEMD_INVOCATION_ID: run,
  MESSAGE: message,
});
const journal = (...entries: object[]) => entries.map((entry) => `${JSON.stringify(entry)}\n`).join('');

test("lines are grouped by run with etcd's output before its exit, regardless of arrival order", () => {
  const text = journal(
    systemd('a', 'Starting etcd.service'),
    etcd('a', 'journal', 'variable A'),
    etcd('a', 'stdout', 'already initialized'),
    etcd('a', 'journal', 'variable B'),
    systemd('a', 'Main process exited'),
    etcd('a', 'stdout', 'crc mismatch'),
    systemd('a', 'Failed'),
    systemd('b', 'Starting etcd.service'),
    etcd('a', 'stdout', 'late'),
    etcd('b', 'stdout', 'crc mismatch'),
    systemd('b', 'Main process exited'),
  );
  expect(linesByRun(text).trimEnd().split('\n')).toEqual([
    'Starting etcd.service',
    'variable A',
    'variable B',
    'already initialized',
    'crc mismatch',
    'late',
    'Main process exited',
    'Failed',
    'Starting etcd.service',
    'crc mismatch',
    'Main process exited',
  ]);
});

test("if the journal excerpt lacks the start of an etcd run, systemd's exit message still follows that run's output", () => {
  const text = journal(etcd('a', 'stdout', 'last words'), systemd('a', 'Main process exited'));
  expect(linesByRun(text)).toBe('last words\nMain process exited\n');
});

test('lines stay in arrival order if systemd provides no invocation ID', () => {
  const { INVOCATION_ID: _, ...exited } = systemd('', 'Main process exited');
  expect(linesByRun(journal(exited, etcd('a', 'stdout', 'late')))).toBe('Main process exited\nlate\n');
});

test('invalid UTF-8 is replaced, and an invalid entry becomes an empty line', () => {
  expect(linesByRun(`${journal({ MESSAGE: [0x61, 0xff, 0x62] }, { MESSAGE: null })}{\n`)).toBe(
    'a\ufffdb\n\n\n',
  );
});
