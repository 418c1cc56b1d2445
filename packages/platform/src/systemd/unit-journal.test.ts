import { expect, test } from 'vitest';
import type { ProgramResult } from '../process/run-program.js';
import { recentUnitLines, UnitJournal } from './unit-journal.js';

const systemd = (run: string, message: string) => ({ _PID: '1', INVOCATION_ID: run, MESSAGE: message });
const etcd = (run: string, message: string) => ({
  _PID: '285',
  _TRANSPORT: 'stdout',
  _SYSTEMD_INVOCATION_ID: run,
  MESSAGE: message,
});

/** Journal entries for a run that crashes with a Go runtime fault and dumps this many goroutines. */
const faulty = (run: string, goroutines: number) => [
  systemd(run, 'Starting etcd.service - etcd...'),
  etcd(run, '{"level":"info","msg":"configuring peer listeners"}'),
  etcd(run, 'unexpected fault address 0x7f0000'),
  etcd(run, 'fatal error: fault'),
  ...Array.from({ length: goroutines }, (_, at) => [
    etcd(run, `goroutine ${at} [running]:`),
    ...Array.from({ length: 14 }, () => etcd(run, 'go.etcd.io/bbolt.(*Cursor).seek(0xc000)')),
    etcd(run, ''),
  ]).flat(),
  systemd(run, 'etcd.service: Main process exited, code=exited, status=2/INVALIDARGUMENT'),
];

/** A fake journalctl that returns the last matching entries. */
function journalOf(entries: readonly Readonly<Record<string, string>>[]) {
  const queries: string[] = [];
  const journalctl = async (args: readonly string[]): Promise<ProgramResult> => {
    const match = args.find((each) => each.startsWith('_'))?.split('=');
    queries.push(match?.join('=') ?? 'all');
    const found = match === undefined ? entries : entries.filter((entry) => entry[match[0]!] === match[1]);
    const lines = found.slice(-Number(args.at(-1))).map((entry) => `${JSON.stringify(entry)}\n`);
    return { kind: 'exited', code: 0, stdout: lines.join(''), stderr: '' };
  };
  return { queries, journal: new UnitJournal('etcd.service', journalctl) };
}

test('the fatal message of each recent run is kept, however long its stack traces are', async () => {
  const { journal } = journalOf(['a', 'b', 'c'].flatMap((run) => faulty(run, 400)));
  const text = await journal.lastRuns(100_000);
  expect(text.match(/^unexpected fault address/gm)).toHaveLength(3);
  expect(text.match(/Main process exited/g)).toHaveLength(3);
  expect(text).not.toContain('goroutine');
});

test('a run with a long log does not crowd out the fatal messages of other runs', async () => {
  const chatter = Array.from({ length: 5_000 }, (_, at) => etcd('b', `apply request took too long ${at}`));
  const [start, ...end] = faulty('b', 1);
  const { journal } = journalOf([...faulty('a', 1), start!, ...chatter, ...end, ...faulty('c', 1)]);
  const text = await journal.lastRuns(10_000);
  expect(text.length).toBeLessThanOrEqual(10_000);
  expect(text.match(/^unexpected fault address/gm)).toHaveLength(3);
});

test('the output of a finished run is read from the journal only once', async () => {
  const { journal, queries } = journalOf([...faulty('a', 1), ...faulty('b', 1)]);
  expect(await journal.lastRuns(10_000)).toBe(await journal.lastRuns(10_000));
  const runs = ['_SYSTEMD_INVOCATION_ID=a', '_SYSTEMD_INVOCATION_ID=b'];
  expect(queries).toEqual(['_PID=1', ...runs, '_PID=1', runs[1]]);
});

test('a journal search that times out is partial if it found lines, and fails otherwise', async () => {
  const search = (stdout: string) =>
    recentUnitLines('etcd', 0, { bytesMax: 100 }, async () => ({
      kind: 'timedOut',
      timeoutMs: 1,
      stdout,
      stderr: '',
    }));
  expect(await search('new\nold')).toEqual({ lines: ['old', 'new'], partial: true });
  await expect(search('')).rejects.toThrow('journalctl did not finish');
});
