import { FileError } from '@etcd-agent/platform';
import { expect, test, vi } from 'vitest';
import { walSegment } from '../../../member/testing/wal-segment.js';
import { observed } from '../../plan/testdata/observed-states.js';
import { RecentExits } from './recent-exits.js';

const run = (logText: string) =>
  `Starting etcd.service - etcd...\n${logText}\netcd.service: Main process exited, code=exited, status=2/INVALIDARGUMENT\n`;
const failed = { ...observed().service, kind: 'failed', forMs: 100 } as const;

/** A fake host with the given etcd log and WAL contents, and no database. */
function hostWith(logText: string, readRange: (path: string) => Promise<Uint8Array>) {
  const files = { list: async () => ['0000000000000000-0000000000000000.wal'], readRange };
  const log = { warn() {}, error() {} };
  return { files, log, services: { logTail: async () => logText }, clock: { monotonicMs: () => 0 } };
}
const recentExitsOf = (host: ReturnType<typeof hostWith>) => new RecentExits(host as never);

test('three exits with unrecognized errors trigger a file inspection, and damage counts as corruption', async () => {
  const unknown = run('panic: runtime error: invalid memory address or nil pointer dereference');
  const twice = recentExitsOf(hostWith(unknown.repeat(2), async () => new Uint8Array(100)));
  await twice.observe('/data', failed, '1');
  const threeExits = recentExitsOf(hostWith(unknown.repeat(3), async () => new Uint8Array(100)));
  await threeExits.observe('/data', failed, '1');
  expect(threeExits.facts()).toMatchObject({ corruptInARow: 0 });
  await vi.waitFor(
    () =>
      expect(threeExits.facts()).toEqual({
        corruptInARow: 3,
        code: 'foundDamaged',
        text: 'its WAL is empty',
      }),
    60_000,
  );
  expect(twice.facts()).toMatchObject({ corruptInARow: 0 });
  threeExits.forget();
  expect(threeExits.facts()).toMatchObject({ corruptInARow: 0 });
});

test('an etcd crash with "unexpected fault address" counts as corruption only if the database reads without an I/O error', async () => {
  const fault = run('unexpected fault address 0x7f00\nfatal error: fault').repeat(3);
  const readable = recentExitsOf(hostWith(fault, async () => new Uint8Array(100)));
  await readable.observe('/data', failed, '1');
  expect(readable.facts()).toMatchObject({ corruptInARow: 2, code: 'boltFault' });
  await vi.waitFor(
    () => expect(readable.facts()).toMatchObject({ corruptInARow: 3, code: 'boltFault' }),
    60_000,
  );
  const failing = recentExitsOf(
    hostWith(fault, async (path) => {
      throw new FileError('read', path, 'EIO', 'i/o error');
    }),
  );
  await failing.observe('/data', failed, '1');
  await vi.waitFor(
    () => expect(failing.facts()).toMatchObject({ corruptInARow: 0, code: 'ioError' }),
    60_000,
  );
});

const starting = '2026-01-02 03:04:05.000000 I | etcdmain: etcd Version: 3.4.0\n';
const fatal = (text: string) => `${starting}2026-01-02 03:04:05.100000 C | etcdmain: ${text}\n`;
const portTaken = fatal('listen tcp 127.0.0.1:2379: bind: address already in use');
const earlier = fatal('an earlier failure');

/** Returns a function that appends to the log, advances the clock and observes the given exit. */
function crashLoop() {
  let log = '';
  let nowMs = 0;
  const exits = recentExitsOf({
    ...hostWith('', async () => new Uint8Array()),
    services: { logTail: async () => log },
    clock: { monotonicMs: () => nowMs },
  });
  return async (exitId: string, appended: string, afterMs = 50) => {
    log += appended;
    nowMs += afterMs;
    await exits.observe('/data', { ...failed, kind: 'restarting' }, exitId);
    return exits.facts();
  };
}

test("if etcd exits twice in quick succession, the second exit's reason comes from its own log line", async () => {
  const observe = crashLoop();
  await observe('1', earlier);
  expect(await observe('2', portTaken)).toMatchObject({ code: 'portInUse' });
});

test('no reason is reported for an etcd exit until its output reaches the log', async () => {
  const observe = crashLoop();
  await observe('1', earlier);
  expect(await observe('2', '')).toMatchObject({ code: '', text: '' });
  expect(await observe('2', portTaken, 1_000)).toMatchObject({ code: 'portInUse' });
});

test('the last line of a killed etcd is not quoted as a reason', async () => {
  expect(await crashLoop()('1', earlier + starting)).toMatchObject({ code: '', text: '' });
});

test('the reason for an etcd exit is still reported after the next start has written its first log lines', async () => {
  const observe = crashLoop();
  await observe('1', portTaken);
  expect(await observe('1', starting, 1_000)).toMatchObject({ code: 'portInUse' });
});

const intact = walSegment({ memberId: '1', clusterId: '2', entries: ['a', 'second', 'c'] });
const wals = {
  intact,
  empty: new Uint8Array(100),
  damaged: Buffer.from(intact.toString('latin1').replace('second', 'SECOND'), 'latin1'),
};

test.each([
  ['damaged', 'damaged', 3],
  ['damaged', 'intact', 0],
  ['damaged', 'empty', 0],
  ['empty', 'damaged', 0],
  ['intact', 'intact', 0],
] as const)(
  'if the WAL reads as %s and then as %s, %i unexplained exits count as corruption',
  async (first, second, corruptInARow) => {
    const reads = [wals[first]];
    const log = run('panic: runtime error: invalid memory address or nil pointer dereference').repeat(3);
    const exits = recentExitsOf(hostWith(log, async () => reads.shift() ?? wals[second]));
    await exits.observe('/data', failed, '1');
    await new Promise((resolve) => setImmediate(resolve));
    expect(exits.facts()).toMatchObject({ corruptInARow });
    exits.forget();
    await exits.observe('/data', failed, '2');
    expect(exits.facts(), 'a forgotten finding is not reused').toMatchObject({ corruptInARow: 0 });
  },
);

test('corruption in the log does not count against the data that a repair has replaced', async () => {
  const exits = recentExitsOf(hostWith(run(fatal('walpb: crc mismatch')).repeat(3), async () => intact));
  await exits.observe('/data', failed, '1');
  expect(exits.facts().corruptInARow).toBe(3);
  await exits.forgetData();
  expect(exits.facts().corruptInARow).toBe(0);
  await exits.observe('/data', failed, '2');
  expect(exits.facts().corruptInARow).toBe(0);
});
