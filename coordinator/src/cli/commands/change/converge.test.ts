import { expect, it } from 'vitest';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import { healthExit } from '../../output/members.js';

const member = (answers: boolean, healthy: boolean): MemberState => ({
  node: 'n0',
  endpoint: '',
  answers,
  healthy,
  why: '',
  memberId: undefined,
});
const healthy = member(true, true);
const leaderless = member(true, false);
const silent = member(false, false);

it.each([
  ['ok', [healthy, healthy, healthy]],
  ['degraded', [healthy, healthy, silent]],
  ['noQuorum', [leaderless, silent, silent]],
  ['unreachable', [silent, silent, silent]],
])('the health of the members selects the exit code %s', (exit, members) => {
  expect(healthExit(members)).toBe(exit);
});
