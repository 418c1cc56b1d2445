import { expect, test } from 'vitest';
import { planBootPermit, planStartVerdict } from '../boot-permit.js';
import type { DatabaseFacts, ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { journal, observed, stoppedState } from '../testdata/observed-states.js';

const reason = 'the database is damaged: page 5 is empty';
const damaged = { kind: 'damaged', reason, override: 'touch /data/member/ignore-damage' } as const;
const disk = {
  kind: 'checked',
  position: { term: '2', index: '10' },
  why: '',
  remembered: undefined,
  behind: false,
  forMs: 0,
} as const;
const outage = { cluster: { kind: 'unknown', why: 'no response', responding: 0 } } as const;
const repairing = { ...outage, journal: journal({ rule: 'rejoinCorrupt' }), stalledMs: 60_000 };
const watching = { policy: { ...observed().policy, mode: 'watch' } } as const;

const stateWith = (database: DatabaseFacts, more: Partial<ObservedState> = {}) =>
  observed({ ...stoppedState({ kind: 'conditionFailed' }), disk, database, ...more });

test.each([
  [{ kind: 'notChecked' }, 'checkDisk'],
  [{ kind: 'checking' }, undefined],
  [{ kind: 'accepted' }, 'startEtcd'],
  [damaged, 'beginRepair'],
] as const)('if the database is %j, the next step is %s', (database, step) => {
  expect(planHeal(stateWith(database)).decision?.step.kind).toBe(step);
});

test.each([
  ['the others have no quorum', outage],
  ['the quorum is lost during the repair', repairing],
  ['healing only watches', watching],
])('if %s, a damaged member stays stopped until the override that it prints', (_, more) => {
  const state = stateWith(damaged, more);
  const plan = planHeal(state);
  expect(plan.decision).toBeUndefined();
  expect(plan.waiting[0]).toMatchObject({
    rule: 'damagedDatabase',
    evidence: { override: damaged.override },
  });
  expect(planStartVerdict(state, plan)).toEqual({
    kind: 'repair',
    reason: expect.stringContaining(damaged.override),
  });
  expect(planBootPermit(state, plan)).toBe('revoke');
  expect(planHeal(stateWith({ kind: 'overridden', reason }, more)).decision?.step.kind).toBe('startEtcd');
});

test('without a quorum, a member with a conflicting log prints an override', () => {
  const log = { kind: 'lost', why: 'index 9', override: 'rm -f lost-writes.json', forMs: 0 } as const;
  const { waiting } = planHeal(stateWith({ kind: 'accepted' }, { ...outage, log }));
  expect(waiting).toMatchObject([{ rule: 'writesLost', reason: expect.stringContaining(log.override) }]);
});

test('a running member whose database is found damaged is replaced, although it serves', () => {
  expect(planHeal(observed({ database: damaged })).decision?.step.kind).toBe('beginRepair');
  const begun = observed({ database: damaged, journal: journal({ rule: 'rejoinCorrupt' }) });
  expect(planHeal(begun).decision?.step.kind).toBe('stopVoter');
});

test('the restart backoff does not delay the database check', () => {
  const state = stateWith({ kind: 'notChecked' }, stoppedState({ failedStarts: 7, forMs: 0 }));
  expect(planHeal(state).decision?.step.kind).toBe('checkDisk');
});
