/** Tests which outages are reported, with a real state file and scripted peers. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { type OutageCause, type OutageReport, shiftOutage } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { ClusterOutageWatch } from './cluster-outage-watch.js';
import { mayBeClusterOutage } from './plan/cluster-outages.js';

type Reports = Record<string, OutageReport[]>;

function down(member: string, cause: OutageCause, seconds: number, change = {}): OutageReport {
  const stillDownMs = 100_000 + seconds * 1_000;
  const times = { servedMs: 98_000, downMs: 100_000, stillDownMs, backMs: stillDownMs + 1_000 };
  return { member, basis: 'own', cause, detail: '', voters: 3, ...times, ...change };
}

/** Returns what `node` reports. The nodes that `reports` omits are unreachable. `offsets` are the errors of their clocks. */
async function outagesOn(node: string, reports: Reports, offsets: Record<string, number> = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'outages-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const nowOn = (name: string) => 200_000 + (offsets[name] ?? 0);
  const listOn = (name: string) => reports[name]!.map((each) => shiftOutage(each, offsets[name] ?? 0));
  const host = {
    files: linuxFiles,
    paths: { clusterOutages: join(dir, 'outages.json') },
    clock: { now: () => new Date(nowOn(node)), monotonicMs: () => 0 },
    log: { debug() {} },
    peers: { call: async ({ name }: { name: string }) => ({ reports: listOn(name), nowMs: nowOn(name) }) },
  } as never;
  const spec = { node, unwanted: [], agents: ['a', 'b', 'c'].map((name) => ({ name })) };
  let outages: ClusterOutageWatch['outages'] = [];
  // The second agent process compares the same reports again.
  for (const _ of [1, 2]) {
    const suspected = listOn(node).filter(mayBeClusterOutage);
    const watch = await ClusterOutageWatch.open(host, { list: () => listOn(node), suspected });
    await watch.check({ spec } as never);
    outages = watch.outages;
  }
  return outages;
}

const stall = (seconds: number, cause: OutageCause = 'disk'): Reports => ({
  a: [down('a', 'unknown', seconds)],
  b: [down('b', cause, seconds)],
  c: [down('c', cause, seconds)],
});

test('all agents find the same outage once, even if their clocks differ', async () => {
  const found = await Promise.all(['a', 'b', 'c'].map((node) => outagesOn(node, stall(40), { b: 30_000 })));
  expect(found[0]).toEqual([
    {
      id: 'a-100000',
      endMs: 141_000,
      maxMs: 43_000,
      cause: 'disk',
      summary: 'the cluster did not serve for 40 to 43 s at about 1970-01-01 00:01:40 UTC',
      detail: 'The disk stalled on b, c',
    },
  ]);
  expect(found.flat().map(({ id }) => id)).toEqual(['a-100000', 'a-100000', 'a-100000']);
});

test('a short or planned outage is not reported', async () => {
  expect(await outagesOn('a', stall(4))).toEqual([]);
  expect(await outagesOn('a', stall(40, 'planned'))).toEqual([]);
});

test('an agent that was cut off reports no outage of the cluster, whether or not it reaches the others', async () => {
  const missed = (member: string, basis: string) => down(member, 'unreachable', 40, { basis });
  const a = [down('a', 'cutOff', 40), missed('b', 'minority'), missed('c', 'minority')];
  const other = [missed('a', 'witness')];
  expect(await outagesOn('a', { a })).toEqual([]);
  expect(await outagesOn('a', { a, b: other })).toEqual([]);
  expect(await outagesOn('a', { a, b: other, c: other })).toEqual([]);
});
