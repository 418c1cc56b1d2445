import { expect, test } from 'vitest';
import { ActiveConditions } from '../../heal/active-conditions.js';
import { PlannedChanges } from './planned-changes.js';

test('the duration of a wait excludes the planned work that mutes it', () => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs };
  const conditions = new ActiveConditions(clock);
  const changes = new PlannedChanges(clock);
  const waits = ['dnsFailure', 'noSpace', 'defragment', 'beginDataDir'].map((rule) => ({ rule, reason: '' }));
  const afterOneSecond = (isPaused = false) => {
    conditions.track(waits, isPaused);
    nowMs += 1_000;
    return conditions.durations(changes.unchangedMs());
  };
  expect(afterOneSecond()).toEqual({ dnsFailure: 1_000, noSpace: 1_000 });
  changes.announce('restart', 1_500);
  expect(afterOneSecond()).toEqual({ dnsFailure: 0, noSpace: 2_000 });
  expect(afterOneSecond()).toEqual({ dnsFailure: 500, noSpace: 3_000 });
  expect(afterOneSecond(true)).toEqual({ noSpace: 4_000 });
  expect(afterOneSecond()).toEqual({ dnsFailure: 1_000, noSpace: 5_000 });
  conditions.track([], false);
  expect(afterOneSecond()).toEqual({ dnsFailure: 1_000, noSpace: 1_000 });
});
