/** Tests healing when authentication is enabled and the agent's etcd user does not exist. */
import { describe, expect, it } from 'vitest';
import { activeConditions } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { cluster, journal, observed, stoppedState, wipedState } from '../testdata/observed-states.js';
import { expectWaiting, plannedStep } from '../testdata/plan-assertions.js';

const access = { kind: 'refused', user: 'etcd', why: 'it may not read' } as const;
const rulesOf = (state: ObservedState) => planHeal(state).waiting.map(({ rule }) => rule);

describe('while etcd denies the agent access', () => {
  it('accessDenied is reported even if all members are healthy', () => {
    expect(rulesOf(observed({ access }))).toEqual(['accessDenied']);
    expect(rulesOf(observed())).toEqual([]);
  });

  it('no repair starts, because it could not remove the old member', () => {
    expect(plannedStep(wipedState())).toMatchObject({ kind: 'beginRepair' });
    expectWaiting(wipedState({ access }), /access: .* denies access.*user etcd/);
    // Peers must not rely on a rejoin that cannot happen.
    expect(planHeal(wipedState({ access })).intent).toBe('none');
  });

  it('a repair in progress does not remove, add or promote a member', () => {
    const gone = cluster([0, 1], [0, 1]);
    for (const state of [
      wipedState({ journal: journal() }),
      wipedState({ journal: journal(), cluster: gone }),
      observed({ durations: { ownLearner: 600_000 }, own: { ...observed().own, isLearner: true } as never }),
    ]) {
      expect(plannedStep(state)).toBeDefined();
      expectWaiting({ ...state, access }, /denies access.*user etcd/);
    }
  });

  it('an etcd with intact data is still started', () => {
    const disk = {
      kind: 'checked',
      position: { term: '3', index: '100' },
      why: 'ends at 100',
      remembered: undefined,
      behind: false,
      forMs: 10,
    } as const;
    expect(plannedStep(observed({ ...stoppedState(), disk, access }))).toEqual({
      kind: 'startEtcd',
      permit: 'boot',
    });
  });

  it('members that serve reads but refuse status requests are not reported as quorum loss', () => {
    const refuses = {
      own: { kind: 'refuses', healthy: true, why: 'user name not found' },
      cluster: { kind: 'unknown', why: 'user name not found', responding: 0, reading: 3 },
    } as const;
    expect(rulesOf(observed({ ...refuses, access }))).toEqual(['accessDenied']);
    expect(activeConditions(observed({ ...refuses, access }))).not.toContain('silent');
    const lost = { ...refuses.cluster, reading: 0 };
    expect(rulesOf(observed({ ...refuses, cluster: lost, access }))).toContain('quorumLost');
  });
});
