import { expect, test } from 'vitest';
import { gradeSalvage } from './grade.js';
import { planSalvage } from './plan-salvage.js';

const run = (after: number, last: number, more = {}) => ({
  after,
  last,
  committed: last - 1,
  terms: [{ index: last, term: 2 }],
  checksums: [],
  ...more,
});
const wal = (owner: string, runs: object[], more = {}) => ({
  kind: 'wal',
  owner,
  name: 'wal',
  runs,
  knownIndex: 0,
  hasDamagedEnd: false,
  startsEmpty: false,
  ...more,
});
const archive = (after: number, last: number, crc: number) =>
  wal('archiver', [run(after, last, { committed: last, terms: [], checksums: [{ index: last, crc }] })], {
    kind: 'archive',
  });
const snapshot = (index: number, more = {}) => ({
  kind: 'snapshot',
  owner: 'a',
  name: 'old.db',
  index,
  term: 0,
  revision: index,
  isOfHistory: true,
  warnings: [],
  ...more,
});
const database = (owner: string, index: number, term = 2, warnings: string[] = []) => ({
  owner,
  name: 'db',
  warnings,
  newest: { revision: index },
  base: { kind: 'database', index, term, revision: index },
});
function decide(sources: object, request = {}) {
  const decision = planSalvage(
    { logs: [], databases: [], bases: [], knownIndex: 0, ...sources },
    { entries: 'all', ...request },
  );
  if (decision.kind === 'forked') throw new Error(`forked at ${decision.index}`);
  return { ...decision, best: decision.plans[0]! };
}

test('a snapshot that the log reaches is preferred to a database, and only it is exact', () => {
  const { plans } = decide({
    logs: [wal('b', [run(50, 100)])],
    databases: [database('c', 90)],
    bases: [snapshot(40), snapshot(60)],
  });
  expect(plans.map((plan) => [plan.base.index, plan.lastIndex, gradeSalvage(plan).grade])).toEqual([
    [60, 100, 'exact'],
    [90, 100, 'noDamageFound'],
    [40, 40, 'incomplete'],
  ]);
});

test.each([
  ['all', 100, 1],
  ['committed', 99, 0],
  ['none', 60, 0],
])('a request for %s entries ends at index %i', (entries, lastIndex, uncommitted) => {
  expect(decide({ logs: [wal('a', [run(50, 100)])], bases: [snapshot(60)] }, { entries }).best).toMatchObject(
    { lastIndex, uncommitted },
  );
});

test("an uncommitted end continues an archive only if it has the archive's last entry", () => {
  const tail = wal('b', [run(80, 110, { committed: 99, checksums: [{ index: 105, crc: 7 }] })]);
  const lastIndex = (crc: number) =>
    decide({ logs: [tail, archive(10, 105, crc)], bases: [snapshot(20)] }).best.lastIndex;
  expect([lastIndex(7), lastIndex(8)]).toEqual([110, 105]);
});

test('an uncommitted end is discarded if a database has applied a later term', () => {
  const { best } = decide({
    logs: [wal('a', [run(50, 110, { committed: 99 })])],
    databases: [database('b', 105, 3)],
    bases: [snapshot(60)],
  });
  expect(best).toMatchObject({ base: { owner: 'b' }, lastIndex: 105 });
});

test('logs with different committed entries are not combined', () => {
  const other = run(50, 120, { terms: [{ index: 120, term: 3 }] });
  expect(() => decide({ logs: [wal('a', [run(50, 100)]), wal('b', [other])] })).toThrow('forked at 99');
});

test.each([
  ['otherHistory', snapshot(60, { term: 5 })],
  ['outsideLog', snapshot(200, { isOfHistory: false })],
  ['afterTarget', snapshot(90)],
])('a base is rejected as %s', (reason, base) => {
  expect(decide({ logs: [wal('a', [run(50, 100)])], bases: [base] }, { untilRevision: 80 })).toMatchObject({
    plans: [],
    rejected: [{ reason }],
  });
});

test('any evidence of later writes makes the result incomplete, unless it stops at a requested revision', () => {
  const sources = { logs: [wal('a', [run(50, 100)])], bases: [snapshot(60)] };
  const { best } = decide({ ...sources, knownIndex: 130 });
  expect(gradeSalvage(best)).toMatchObject({
    grade: 'incomplete',
    lost: [{ unit: 'entries', first: 101, last: 130 }],
  });
  expect(gradeSalvage(best, { revision: 70, isAtTarget: true }).summary).toBe('Exact up to revision 70.');
  const witnessed = decide({ ...sources, databases: [{ ...database('b', 120), base: null }] }).best;
  expect(gradeSalvage(witnessed, { revision: 100, isAtTarget: false }).lost).toEqual([
    { unit: 'revisions', first: 101, last: 120 },
  ]);
});

test('a database with signs of missing records is the last choice, and is incomplete', () => {
  const { plans } = decide({
    logs: [wal('a', [run(50, 100)])],
    databases: [database('a', 99, 2, ['a gap']), database('b', 90)],
  });
  expect(plans.map((plan) => [plan.base.owner, gradeSalvage(plan).grade])).toEqual([
    ['b', 'noDamageFound'],
    ['a', 'incomplete'],
  ]);
});

test.each([
  ['is not recorded as part of this history', snapshot(200, { term: 5, isOfHistory: false })],
  ['contradicts the last commit of one log', snapshot(99, { term: 5 })],
])('a snapshot that %s does not discard the uncommitted end', (_, foreign) => {
  const logs = [wal('a', [run(50, 100)]), wal('b', [run(50, 70)])];
  expect(decide({ logs, bases: [snapshot(60), foreign] }).plans).toMatchObject([
    { base: { index: 60 }, lastIndex: 100 },
  ]);
});

test('an unrecorded snapshot inside the log is offered with the entries that can verify it', () => {
  const pieces = [{ after: 50, last: 100 }];
  expect(
    decide({ logs: [wal('a', [run(50, 100)])], bases: [snapshot(100, { isOfHistory: false })] }),
  ).toMatchObject({ best: { pieces }, tail: pieces });
});

test('a log from the bootstrap needs no base, and is preferred to a database', () => {
  const { best } = decide({
    logs: [wal('a', [run(0, 100)], { startsEmpty: true })],
    databases: [database('b', 90)],
  });
  expect([best.base.kind, best.lastIndex, gradeSalvage(best).grade]).toEqual(['empty', 100, 'exact']);
});

test('an uncommitted end counts if a later log contains it, even through another log', () => {
  const spanning = (after: number, term: number) =>
    run(after, after + 20, {
      committed: after,
      terms: [
        { index: after + 5, term },
        { index: after + 20, term: term + 1 },
      ],
    });
  const logs = [
    wal('a', [run(50, 70, { committed: 60 })]),
    wal('b', [spanning(65, 2)]),
    wal('c', [spanning(80, 3)]),
  ];
  expect(decide({ logs, bases: [snapshot(60)] }).best).toMatchObject({ lastIndex: 100, uncommitted: 40 });
});

test('entries that an archive confirms count as committed', () => {
  const tail = wal('b', [run(80, 110, { committed: 99, checksums: [{ index: 105, crc: 7 }] })]);
  const sources = { logs: [tail, archive(103, 105, 7)], bases: [snapshot(90)] };
  expect(decide(sources, { entries: 'committed' }).best.lastIndex).toBe(105);
});

test('the end of the log is known only if an intact WAL reaches beyond every damaged one', () => {
  const lostWith = (...logs: object[]) => decide({ logs, bases: [snapshot(60)] }).best.lost;
  const intact = wal('a', [run(50, 100)]);
  const damaged = (...runs: object[]) => wal('b', runs, { hasDamagedEnd: true });
  const unknownEnd = [{ unit: 'entries', first: 101, last: null }];
  expect(lostWith(intact, damaged(run(50, 99)), damaged())).toEqual([]);
  expect(lostWith(intact, damaged(run(50, 100)))).toEqual(unknownEnd);
  expect(lostWith(archive(50, 100, 7))).toEqual(unknownEnd);
});

test('every readable database is a witness, except for itself', () => {
  const databases = [
    database('a', 90),
    database('b', 80),
    { ...database('c', 70), base: null, newest: null },
  ];
  const { plans } = decide({ logs: [wal('a', [run(50, 100)])], bases: [snapshot(60)], databases });
  expect(plans.map(({ witnesses }) => witnesses.map(({ owner }) => owner).join())).toEqual(['a,b', 'b', 'a']);
});

test('a result at a requested revision is incomplete if that revision or an earlier one is lost', () => {
  const plan = {
    ...decide({ bases: [snapshot(60)] }).best,
    lost: [{ unit: 'revisions', first: 50, last: 55 } as const],
  };
  expect([49, 50].map((revision) => gradeSalvage(plan, { revision, isAtTarget: true }).grade)).toEqual([
    'exact',
    'incomplete',
  ]);
});

test('a later term that was never committed does not discard the end that continues the archive', () => {
  const terms = [
    { index: 99, term: 2 },
    { index: 100, term: 3 },
  ];
  const tail = wal('b', [run(80, 110, { committed: 99, checksums: [{ index: 105, crc: 7 }] })]);
  const logs = [wal('a', [run(80, 100, { terms })]), tail, archive(10, 105, 7)];
  expect(decide({ logs, bases: [snapshot(20)] }).best.lastIndex).toBe(110);
});

test("a result that lacks a database's last deletions is incomplete", () => {
  const databases = [{ ...database('a', 90), newest: { revision: 88 } }];
  const { best } = decide({ logs: [wal('a', [run(50, 100)])], bases: [snapshot(60)], databases });
  expect(gradeSalvage(best, { revision: 89, isAtTarget: false }).lost).toMatchObject([
    { first: 90, last: 90 },
  ]);
});
