/** Tests the record of a drain and its copies, with real files and scripted peers. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { type Drain, Fault, LinkError } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { observed, peer, unreachablePeer } from '../heal/plan/testdata/observed-states.js';
import { DrainRecord } from '../host/state/drain-record.js';
import { DrainCopies } from './drain-copies.js';

const minuteMs = 60_000;

/** The local node is etcd2. `known` has each reachable peer's response. */
function setUp() {
  const dir = mkdtempSync(join(tmpdir(), 'drain-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const paths = {
    drain: join(dir, 'drain.json'),
    runDir: join(dir, 'run'),
    drainBoot: join(dir, 'run/boot'),
  };
  const time = { monotonicMs: 0, wallMs: Date.parse('2027-01-01T00:00:00Z') };
  const world = { known: {} as Record<string, Drain | null>, duringQuery: () => {} };
  const call = async ({ name }: { name: string }) => {
    world.duringQuery();
    return { drain: world.known[name] };
  };
  const clock = {
    monotonicMs: () => time.monotonicMs,
    now: () => new Date(time.wallMs),
    uptimeMs: () => time.monotonicMs,
  };
  const host = { files: linuxFiles, paths, clock, peers: { call } } as never;
  const record = new DrainRecord(host);
  const copies = new DrainCopies(host, record);
  const spec = { node: 'etcd2', agents: [1, 2, 3].map((node) => ({ name: `etcd${node}` })) };
  async function poll(known: typeof world.known): Promise<string | undefined> {
    world.known = known;
    const peers = [1, 3].map((node) => (`etcd${node}` in known ? peer(node) : unreachablePeer(node)));
    await copies.refresh({ spec, observed: observed({ peers }) } as never);
    return record.current()?.node;
  }
  async function restart() {
    const next = new DrainRecord(host);
    await next.load();
    return next.current();
  }
  return { record, time, paths, world, poll, restart };
}

const ofEtcd1 = { node: 'etcd1', remainingMs: 30 * minuteMs };

test('a copy lasts while its node is unreachable, and ends when that node says so', async () => {
  const { poll, restart } = setUp();
  expect(await poll({ etcd1: ofEtcd1, etcd3: null })).toBe('etcd1');
  expect(await poll({ etcd3: null })).toBe('etcd1');
  expect(await restart()).toMatchObject(ofEtcd1);
  expect(await poll({ etcd1: null, etcd3: ofEtcd1 })).toBeUndefined();
  expect(await restart()).toBeUndefined();
});

test.each([60, -60])(
  'a step of the clock by %i minutes and a restart of the agent leave a drain as it is',
  async (minutes) => {
    const { poll, restart, time } = setUp();
    await poll({ etcd1: ofEtcd1 });
    time.monotonicMs += 10 * minuteMs;
    time.wallMs += minutes * minuteMs;
    expect(await restart()).toMatchObject({ node: 'etcd1', remainingMs: 20 * minuteMs });
  },
);

test("another agent's copy counts only for a node that is unreachable", async () => {
  expect(await setUp().poll({ etcd3: ofEtcd1 })).toBe('etcd1');
  expect(await setUp().poll({ etcd1: null, etcd3: ofEtcd1 })).toBeUndefined();
  expect(await setUp().poll({ etcd3: { ...ofEtcd1, node: 'etcd2' } })).toBeUndefined();
});

test('a response that a claim has overtaken does not end the new drain', async () => {
  const { record, world, poll } = setUp();
  world.duringQuery = () => void record.reserve(ofEtcd1);
  expect(await poll({ etcd1: null })).toBe('etcd1');
});

test.each([
  ['that timed out is repeated at the next poll', new LinkError('timeout', 'no response'), 2],
  [
    "that the peer refused is not repeated, which would flood the peer's log",
    new Fault('unknownMethod', ''),
    1,
  ],
])('a query %s', async (_, error, expected) => {
  const { world, poll } = setUp();
  let queries = 0;
  world.duringQuery = () => {
    queries += 1;
    throw error;
  };
  await poll({ etcd1: null });
  await poll({ etcd1: null });
  expect(queries).toBe(expected);
});

test('a step of the wall clock neither ends a drain nor prolongs it across a reboot', async () => {
  const { record, time, paths, restart } = setUp();
  record.reserve(ofEtcd1);
  await record.save();
  time.wallMs += 60 * minuteMs;
  expect(record.current()).toEqual({ ...ofEtcd1, hasRebooted: false });
  time.wallMs -= 600 * minuteMs;
  rmSync(paths.runDir, { recursive: true });
  expect(await restart()).toEqual({ ...ofEtcd1, hasRebooted: true });
});

test('a failed renewal leaves the earlier drain, and a failed first attempt leaves none', () => {
  const { record } = setUp();
  const undoFirst = record.reserve(ofEtcd1);
  record.reserve({ ...ofEtcd1, remainingMs: minuteMs })();
  expect(record.current()).toMatchObject(ofEtcd1);
  undoFirst();
  expect(record.current()).toBeUndefined();
});

test('an absence is planned only if it lies within the drain', () => {
  const { record, time } = setUp();
  time.monotonicMs = minuteMs;
  record.reserve(ofEtcd1);
  const covers = (from: number, until: number) => record.covers('etcd1', from * minuteMs, until * minuteMs);
  expect([covers(2, 10), covers(0, 10), covers(2, 40)]).toEqual([true, false, false]);
  expect(record.covers('etcd3', 2 * minuteMs, 3 * minuteMs)).toBe(false);
});
