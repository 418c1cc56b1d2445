import type { salvage } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { type FakeDisk, reachableNode, recoveryInputs, unreachableNode } from '../testing/reports.js';
import type { ObservedNode } from './inputs.js';
import type { RecoveryPlan } from './plan-recover.js';
import { needsSurvey, planRecoverySource } from './plan-source.js';
import { gradeRecovery } from './recovery-grade.js';
import { requireRecoveryPlanUnchanged } from './refuse-recovery.js';
import { savedSurvivors } from './steps.js';

const states = ['sound', 'database', 'wal', 'wiped'] as const;
const logDefaults = { hasDamagedEnd: false, startsEmpty: false, clusterIds: [], damage: [] };
type Host = { readonly node: ObservedNode } & Pick<salvage.SalvageSources, 'logs' | 'databases'>;
type Damage = (typeof states)[number];
const base = (kind: salvage.BaseState['kind'], index: number) => ({ kind, index, term: 2, revision: index });
const snapshot = { ...base('snapshot', 30), owner: 'etcd0', name: 'old.db', isOfHistory: true, warnings: [] };

/** The WALs have entries 21 to 100. Each has its hole in another place, and the database next to it ends before that. */
function host(at: number, damage: Damage, { committed = 100, more = 0, term = 2 }: FakeDisk = {}): Host {
  if (damage === 'wiped') return { node: reachableNode(at, 3, 'wiped'), logs: [], databases: [] };
  const owner = `etcd${at}`;
  const hole = 50 + 10 * at;
  const run = (after: number, last: number) => ({
    after,
    last,
    committed: Math.min(last, committed),
    terms: [...(term === 2 ? [] : [{ index: 90, term: 2 }]), { index: last, term }],
    checksums: [],
  });
  const found = {
    sound: { kind: 'none' },
    database: { kind: 'database', reason: 'a zeroed page', override: '' },
    wal: { kind: 'startsFail', reason: 'a hole' },
  } as const;
  const disk = { etcd: 'stopped', committed: damage === 'wal' ? hole : committed, more, term } as const;
  const runs = damage === 'wal' ? [run(20, hole), run(hole + 3, committed)] : [run(20, committed + more)];
  return {
    node: { ...reachableNode(at, 3, disk), damage: found[damage] } as ObservedNode,
    logs: [{ kind: 'wal', owner, name: 'wal', runs, knownIndex: committed, ...logDefaults }],
    databases: [
      {
        owner,
        name: 'db',
        warnings: [],
        newest: null,
        damage: null,
        clusterVersion: null,
        base: damage === 'database' ? null : base('database', 40),
      },
    ],
  };
}
const hostsWith = (...damage: Damage[]) => damage.map((each, at) => host(at, each));
type Hosts = ReturnType<typeof hostsWith>;
const inputsOf = (hosts: Hosts, more = {}) =>
  recoveryInputs(
    hosts.map(({ node }) => node),
    more,
  );

function planOf(
  hosts: Hosts,
  {
    bases = [snapshot],
    from = undefined as string | undefined,
    canReplay = true,
    hasSurvivorFailed = false,
  } = {},
) {
  const logs = hosts.flatMap((each) => each.logs);
  const sources = { logs, databases: hosts.flatMap((each) => each.databases), bases, knownIndex: 0 };
  return planRecoverySource(inputsOf(hosts, { from }), {
    sources,
    canReplay,
    hasSurvivorFailed,
  }) as RecoveryPlan;
}

const combinations = states.flatMap((first, a) =>
  states.slice(a).flatMap((second, b) => states.slice(a + b).map((third) => [first, second, third])),
);

test.each(combinations.slice(0, 18))('%s, %s and %s: every entry is recovered', (...damage) => {
  const plan = planOf(hostsWith(...damage));
  const expected = [
    { kind: 'salvage', best: { lastIndex: 100 }, grade: { grade: 'exact' } },
    { kind: 'recover', chosen: { survivor: { keptIndex: '100' } } },
    { kind: 'start' },
    { kind: 'start' },
  ];
  expect(plan).toMatchObject(expected[damage.filter((each) => each === 'sound').length]!);
  if (plan.kind === 'salvage') expect(needsSurvey(inputsOf(hostsWith(...damage)), false)).toBe(true);
});

test.each([
  ['wal', { first: '51', last: '100' }, false],
  ['wiped', { first: '31', last: null }, true],
] as const)(
  '%s, wiped and wiped: the result is incomplete, and degraded unless a member survives',
  (damage, lost, isDegraded) => {
    expect(gradeRecovery(planOf(hostsWith(damage, 'wiped', 'wiped')))).toMatchObject({
      grade: 'incomplete',
      lost: [lost],
      isDegraded,
    });
  },
);

const lagging = [host(0, 'sound', { committed: 80 }), host(1, 'database'), host(2, 'wiped')];

test("a lagging survivor is continued with a damaged member's WAL, unless --from selects it", () => {
  expect(planOf(lagging, { bases: [] })).toMatchObject({
    best: { base: { owner: 'etcd0' }, lastIndex: 100 },
  });
  expect(gradeRecovery(planOf(lagging, { from: 'etcd0' }))).toMatchObject({
    lost: [{ first: '81', last: '100' }],
    isDegraded: false,
  });
});

test('--from selects the base on a node that is no survivor', () => {
  expect(planOf(lagging, { from: 'etcd2', bases: [{ ...snapshot, owner: 'etcd2' }] })).toMatchObject({
    best: { base: { owner: 'etcd2' }, lastIndex: 100 },
  });
  expect(planOf(lagging, { from: 'etcd2' })).toMatchObject({ kind: 'noSuchSurvivor', survivors: ['etcd0'] });
});

test("a deposed leader's longer log loses to a damaged member's later term", () => {
  const hosts = [
    host(0, 'sound', { committed: 90, more: 30 }),
    host(1, 'database', { term: 3 }),
    host(2, 'wiped'),
  ];
  expect(planOf(hosts)).toMatchObject({ kind: 'salvage', best: { lastIndex: 100 } });
});

test('a survivor that cannot be saved is salvaged, but only without a greater loss', () => {
  const hosts = hostsWith('sound', 'wiped', 'wiped');
  expect(planOf(hosts, { hasSurvivorFailed: true }).kind).toBe('salvage');
  expect(planOf(hosts, { hasSurvivorFailed: true, canReplay: false }).kind).toBe('recover');
});

test('without a replay, a sound database is offered even if it has no WAL', () => {
  const hosts = [host(0, 'database'), { ...host(1, 'wiped'), databases: host(1, 'sound').databases }];
  expect(planOf(hosts, { canReplay: false })).toMatchObject({
    best: { base: { kind: 'database', owner: 'etcd1' }, lost: [{ first: 41, last: 100 }] },
  });
});

test('the commit index of a host that was not surveyed counts as lost', () => {
  const hosts = [host(0, 'database', { committed: 80 }), { ...host(1, 'database'), logs: [] }];
  expect(gradeRecovery(planOf(hosts))).toMatchObject({
    lost: [{ first: '81', last: '100' }],
    isDegraded: true,
  });
});

test('without a base, the plan lists the directories to repair', () => {
  expect(planOf(hostsWith('database', 'wiped', 'wiped'), { bases: [] })).toMatchObject({
    kind: 'noData',
    dataDirs: [{ node: 'etcd0', path: '/var/lib/etcd' }],
  });
});

test('a running survivor next to wiped members needs no survey, unless there is an archive', () => {
  const inputs = recoveryInputs([0, 1, 2].map((at) => reachableNode(at, 3, at === 0 ? {} : 'wiped')));
  expect([needsSurvey(inputs, false), needsSurvey(inputs, true)]).toEqual([false, true]);
});

test('a confirmed salvage is refused if a log has grown, a node is gone or the quorum is back', () => {
  const shown = inputsOf(lagging);
  const validate = (change: object) => () =>
    requireRecoveryPlanUnchanged(planOf(lagging), shown, { ...shown, ...change });
  expect(validate({})).not.toThrow();
  expect(validate({ nodes: shown.nodes.with(0, host(0, 'sound', { more: 1 }).node) })).toThrow('changed');
  expect(validate({ nodes: shown.nodes.with(2, unreachableNode(2)) })).toThrow('changed');
  expect(validate({ reads: ['etcd0'] })).toThrow('changed');
});

test.each<[string, string, FakeDisk, FakeDisk]>([
  ['a longer uncommitted end', 'salvage', { more: 1 }, { more: 2 }],
  ['the same uncommitted end', 'recover', { more: 2 }, { more: 2 }],
  [
    'a longer end of an earlier term',
    'recover',
    { committed: 90, more: 1, term: 3 },
    { committed: 90, more: 9 },
  ],
  ['more committed entries of an earlier term', 'salvage', { committed: 90, more: 1, term: 3 }, {}],
  ['fewer committed entries of a later term', 'recover', {}, { committed: 95, term: 3 }],
])(
  "if only a damaged member's WAL was surveyed and it has %s, the plan is: %s",
  (_, kind, sound, damaged) => {
    expect(planOf([{ ...host(0, 'sound', sound), logs: [] }, host(1, 'database', damaged)]).kind).toBe(kind);
  },
);

test.each([
  ['etcd0', '/var/lib/etcd/member/snap/db', 'salvage'],
  ['etcd0', 'old.db', 'recover'],
  ['etcd1', '/var/lib/etcd/member/snap/db', 'recover'],
])('if the only base, %s:%s, may lack records, the plan for a lagging etcd0 is: %s', (owner, name, kind) => {
  const survivor = host(0, 'sound', { committed: 80 });
  const databases = survivor.databases.map((each) => ({ ...each, owner, name, warnings: ['a gap'] }));
  expect(planOf(lagging.with(0, { ...survivor, databases }), { bases: [] }).kind).toBe(kind);
});

test('a survivor that cannot start gives way to a salvage only if that keeps as much', () => {
  expect(planOf(hostsWith('wal')).kind).toBe('salvage');
  expect(gradeRecovery(planOf(hostsWith('wal'), { canReplay: false }))).toMatchObject({
    source: 'survivor',
    lost: [{ first: '51', last: '100' }],
  });
});

test('neither forked logs nor an empty database are salvaged', () => {
  expect(planOf([host(0, 'database'), host(1, 'database', { term: 3 })]).kind).toBe('noData');
  expect(planOf(hostsWith('wiped'), { bases: [{ ...snapshot, index: 0 }] }).kind).toBe('noData');
});

test('nothing is salvaged while an unreachable node may have more', () => {
  expect(planOf([host(0, 'database'), { node: unreachableNode(1), logs: [], databases: [] }]).kind).toBe(
    'silent',
  );
});

test('a confirmed salvage is refused if another node takes part', () => {
  const hosts = hostsWith('database', 'wiped');
  const validate = (now: Hosts) => () =>
    requireRecoveryPlanUnchanged(planOf(hosts), inputsOf(hosts), inputsOf(now));
  expect(validate(hosts)).not.toThrow();
  expect(validate([...hosts, host(2, 'wiped')])).toThrow('changed');
});

test('a recovery saves every survivor, and a salvage the sound ones', () => {
  expect(savedSurvivors(planOf(hostsWith('sound', 'wal')))).toHaveLength(2);
  expect(savedSurvivors(planOf(lagging.with(2, host(2, 'wal'))))).toMatchObject([{ node: 'etcd0' }]);
});
