/**
 * Tests the rules exhaustively. `ReconcileInput` is small enough to enumerate, including contradictory states such as a WAL in a
 * missing data directory.
 */
import { describe, expect, it } from 'vitest';
import {
  planReconcile,
  type ReconcileInput,
  type ReconcilePlan,
  type ReconcileStep,
  reconcileRules,
} from './plan.js';

const flags = [false, true];
const dirKinds = ['missing', 'empty', 'ours', 'foreign', 'unknown'] as const;
const stages = ['none', 'claimed', 'begun', 'retired'] as const;
const confStates = ['new', 'existing', 'something else', undefined];

const all: ReconcileInput[] = flags.flatMap((hasSpec) =>
  dirKinds.flatMap((kind) =>
    flags.flatMap((hasWal) =>
      stages.flatMap((stage) =>
        confStates.flatMap((confState) =>
          flags.flatMap((firstStartPermit) =>
            flags.map((etcdMoves) => ({
              hasSpec,
              isUnderOperation: false,
              dataDir: { kind, hasWal },
              stage,
              confState,
              firstStartPermit,
              etcdMoves,
            })),
          ),
        ),
      ),
    ),
  ),
);

/** Pairs each observation with its plan, so that a failure shows both. */
const planned: { local: ReconcileInput; decided: ReconcilePlan }[] = all.map((local) => ({
  local,
  decided: planReconcile(local),
}));
const kinds = ({ steps }: ReconcilePlan) => steps.map((step) => step.kind);
const does = (decided: ReconcilePlan, kind: ReconcileStep['kind']) => kinds(decided).includes(kind);
const ourWal = ({ dataDir }: ReconcileInput) => dataDir.kind === 'ours' && dataDir.hasWal;

/** Returns the observations that violate a property. */
const violations = (invariant: (local: ReconcileInput, decided: ReconcilePlan) => boolean) =>
  planned.filter(({ local, decided }) => !invariant(local, decided));

/** Predicts the observation after a step has run. */
function after(local: ReconcileInput, step: ReconcileStep): ReconcileInput {
  switch (step.kind) {
    case 'recordBegun':
      return { ...local, stage: 'begun' };
    case 'flipConf':
      return { ...local, confState: 'existing' };
    case 'removePermit':
      return { ...local, firstStartPermit: false };
  }
}

describe("the steps that follow etcd's first start, for every possible local state", () => {
  it('the test enumerates all states, and every kind of step occurs', () => {
    expect(all).toHaveLength(2 * 5 * 2 * 4 * 4 * 2 * 2);
    expect(new Set(planned.flatMap(({ decided }) => kinds(decided)))).toEqual(
      new Set(['recordBegun', 'flipConf', 'removePermit']),
    );
  });

  it('the initial cluster state in etcd.conf is not switched to "existing" unless the member has its own WAL', () => {
    expect(violations((local, decided) => !does(decided, 'flipConf') || ourWal(local))).toEqual([]);
  });

  it('the initial cluster state in etcd.conf is switched from "new" to "existing" as soon as the member has its own WAL', () => {
    expect(
      violations(
        (local, decided) =>
          does(decided, 'flipConf') === (local.hasSpec && ourWal(local) && local.confState === 'new'),
      ),
    ).toEqual([]);
  });

  it('the file that permits etcd to start without data is removed once a WAL exists', () => {
    expect(
      violations(
        (local, decided) =>
          !(local.firstStartPermit && local.dataDir.hasWal) || does(decided, 'removePermit'),
      ),
    ).toEqual([]);
  });

  it('the file that permits etcd to start without data is removed if etcd is not starting', () => {
    expect(
      violations(
        (local, decided) => !(local.firstStartPermit && !local.etcdMoves) || does(decided, 'removePermit'),
      ),
    ).toEqual([]);
  });

  it('the file that permits etcd to start without data is kept, with a reported wait, while etcd is starting without a WAL', () => {
    const inProgress = planned.filter(
      ({ local }) => local.firstStartPermit && local.etcdMoves && !local.dataDir.hasWal,
    );
    expect(inProgress.length).toBeGreaterThan(0);
    for (const { local, decided } of inProgress) {
      expect(does(decided, 'removePermit'), JSON.stringify(local)).toBe(false);
      expect(
        decided.waiting.map(({ rule }) => rule),
        JSON.stringify(local),
      ).toContain('retirePermit');
    }
  });

  it('the file that permits etcd to start without data is not planned for removal if it does not exist', () => {
    expect(violations((local, decided) => local.firstStartPermit || !does(decided, 'removePermit'))).toEqual(
      [],
    );
  });

  it('the data directory is recorded as in use exactly when the member has its own WAL and this is not yet recorded', () => {
    expect(
      violations(
        (local, decided) => does(decided, 'recordBegun') === (ourWal(local) && local.stage !== 'begun'),
      ),
    ).toEqual([]);
  });

  it('if the data directory is foreign, missing, empty or unknown, the only possible step revokes the permit to start without data', () => {
    expect(
      violations(
        (local, decided) =>
          local.dataDir.kind === 'ours' || kinds(decided).every((kind) => kind === 'removePermit'),
      ),
    ).toEqual([]);
  });

  it('the data directory is recorded as in use, then the initial cluster state becomes "existing", then starts on an empty directory are blocked', () => {
    const order = ['recordBegun', 'flipConf', 'removePermit'];
    expect(
      violations((_local, decided) => {
        const positions = kinds(decided).map((kind) => order.indexOf(kind));
        return positions.every((position, index) => index === 0 || position > positions[index - 1]!);
      }),
    ).toEqual([]);
  });

  it('nothing is planned during a cluster-wide operation', () => {
    for (const { local } of planned)
      expect(planReconcile({ ...local, isUnderOperation: true })).toEqual({ steps: [], waiting: [] });
  });

  it('planning is deterministic and does not mutate its input', () => {
    for (const { local, decided } of planned) {
      const frozen = Object.freeze({ ...local, dataDir: Object.freeze({ ...local.dataDir }) });
      expect(planReconcile(frozen)).toEqual(decided);
    }
  });

  it('a plan is plain JSON, and each wait names its rule and a reason', () => {
    for (const { decided } of planned) {
      expect(JSON.parse(JSON.stringify(decided))).toEqual(decided);
      for (const { rule, reason } of decided.waiting) {
        expect(Object.keys(reconcileRules)).toContain(rule);
        expect(reason).not.toBe('');
      }
    }
  });
});

describe('after a crash between any two steps', () => {
  it('the next plan contains exactly the remaining steps', () => {
    for (const { local, decided } of planned) {
      let state = local;
      for (const [index, step] of decided.steps.entries()) {
        expect(planReconcile(state).steps, JSON.stringify(local)).toEqual(decided.steps.slice(index));
        state = after(state, step);
      }
      expect(planReconcile(state).steps, JSON.stringify(local)).toEqual([]);
    }
  });

  it('the permit to start without data is never removed while etcd.conf says "new" or the new WAL is not yet recorded', () => {
    for (const { local, decided } of planned) {
      if (!local.hasSpec || !ourWal(local) || !local.firstStartPermit) continue;
      let state = local;
      for (const step of decided.steps) {
        state = after(state, step);
        expect(!state.firstStartPermit && state.confState === 'new', JSON.stringify(local)).toBe(false);
        expect(!state.firstStartPermit && state.stage === 'claimed', JSON.stringify(local)).toBe(false);
      }
    }
  });
});
