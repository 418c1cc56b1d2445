import type { salvage } from '@etcd-agent/etcd';
import type { ReplayTarget } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { logEndWarnings, planCombinedLog } from './combined-log.js';

type Log = salvage.SalvageSources['logs'][number];

const base: salvage.SalvageBase = {
  owner: 'a',
  name: 'base',
  kind: 'snapshot',
  index: 10,
  term: 2,
  revision: 5,
  isOfHistory: true,
  warnings: [],
};

function log(kind: Log['kind'], after: number, last: number, committed = last): Log {
  const terms = kind === 'wal' ? [{ index: last, term: 2 }] : [];
  const runs = [{ after, last, committed, terms, checksums: [] }];
  return {
    owner: 'a',
    name: kind,
    kind,
    clusterIds: [],
    runs,
    damage: [],
    knownIndex: committed,
    hasDamagedEnd: false,
    startsEmpty: false,
  };
}

function decide(logs: Log[], hasQuorum: boolean, target: ReplayTarget = 'end') {
  const decision = planCombinedLog(
    { sources: { logs, databases: [], bases: [], knownIndex: 0 }, hasQuorum },
    [base],
    target,
  );
  if (decision.kind === 'unreachable') return decision.why;
  return [decision.plans[0]!.lastIndex, ...logEndWarnings(decision.plans[0]!)];
}

test('uncommitted entries are applied and counted only if the cluster has no quorum', () => {
  const logs = [log('archive', 10, 20), log('wal', 15, 33, 30)];
  expect(decide(logs, true)).toEqual([30]);
  expect(decide(logs, false)).toEqual([33, expect.stringContaining('includes 3 WAL entries')]);
});

test('a half-written record causes a warning only if the cluster has no quorum', () => {
  const logs = [{ ...log('wal', 5, 30), hasDamagedEnd: true }];
  expect(decide(logs, true)).toEqual([30]);
  expect(decide(logs, false)).toEqual([30, expect.stringContaining('after raft entry 30 may be missing')]);
});

test('a gap in every archive blocks the end and later revisions, but not earlier ones', () => {
  const logs = [log('archive', 10, 20), log('archive', 25, 30)];
  expect(decide(logs, true)).toBe('no archive or WAL has raft entry 21');
  expect(decide(logs, true, { revision: 16, index: 0 })).toBe('no archive or WAL has raft entry 21');
  expect(decide(logs, true, { revision: 15, index: 0 })[0]).toBe(20);
});

test('WAL entries that the archive does not lead to are reported as missing', () => {
  expect(decide([log('archive', 10, 20), log('wal', 25, 30)], false)).toEqual([
    20,
    expect.stringContaining('21 to 30 cannot be replayed'),
  ]);
});

test('a known gap is reported even if the cluster has a quorum', () => {
  expect(decide([log('wal', 25, 30)], true)).toEqual([
    10,
    expect.stringContaining('11 to 30 cannot be replayed'),
  ]);
});

test('forked logs are not combined, and only a snapshot serves as the base', () => {
  const other = log('wal', 0, 30);
  const runs = other.runs.map((run) => ({ ...run, terms: [{ index: 30, term: 3 }] }));
  expect(decide([other, { ...other, runs }], true)).toContain('differ at raft entry 30');
  expect(decide([{ ...other, runs, startsEmpty: true }], true)).toContain('no usable snapshot');
});
