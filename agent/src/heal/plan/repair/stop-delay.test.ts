import { expect, test } from 'vitest';
import type { ObservedState, ServiceFacts } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { observed, stoppedState } from '../testdata/observed-states.js';

const policy = { ...observed().policy, stoppedMs: 30 * 60_000 };
const disk = {
  kind: 'checked',
  position: undefined,
  why: '',
  remembered: undefined,
  behind: false,
  forMs: 1,
} as const;

/** Returns the planned step, or the reason for the wait. */
function outcome(service: Partial<ServiceFacts>, change: Partial<ObservedState> = {}): string | undefined {
  const stopped = stoppedState({ kind: 'inactive', stoppedCleanly: true, ...service });
  const { decision, waiting } = planHeal(observed({ ...stopped, policy, disk, ...change }));
  return decision?.step.kind ?? waiting.at(-1)?.reason;
}

test.each<[string, Partial<ServiceFacts>, RegExp]>([
  ['a manual stop lasts', { forMs: 60_000 }, /stopped manually; starting it again in 29 min/],
  ['a manual stop ends', { forMs: policy.stoppedMs }, /^startEtcd$/],
  ['a planned stop is left to its operation', { forMs: 0, plannedStopAgeMs: 10_000 }, /planned.* in 20 s/],
  ['a new agent does not extend a planned stop', { forMs: 0, plannedStopAgeMs: 30_000 }, /^startEtcd$/],
  ['a clock that is set back does not extend it', { forMs: 30_000, plannedStopAgeMs: -1e9 }, /^startEtcd$/],
  ['the boot may start etcd first', { forMs: 10_000, hasNotRun: true }, /not been started.* in 20 s/],
  ['etcd is started if the boot did not', { forMs: 30_000, hasNotRun: true }, /^startEtcd$/],
])('with healing.stopped at 30m, %s', (_what, service, expected) => {
  expect(outcome(service)).toMatch(expected);
});

test('a shorter healing.stopped also ends a planned stop', () => {
  const change = { policy: { ...policy, stoppedMs: 3_000 } };
  expect(outcome({ forMs: 3_000, plannedStopAgeMs: 3_000 }, change)).toBe('startEtcd');
});

test.each<[string, Partial<ObservedState>]>([
  ['in watch mode', { policy: { ...policy, mode: 'watch' } }],
  ['during a pause', { pause: { until: '2036-01-01T00:00:00.000Z', by: 'root', reason: 'upgrade' } }],
])('%s, a planned stop ends and a manual stop does not', (_when, change) => {
  expect(outcome({ forMs: 30_000, plannedStopAgeMs: 30_000 }, change)).toBe('startEtcd');
  expect(outcome({ forMs: policy.stoppedMs }, change)).toMatch(/^would run startEtcd/);
});
