import { expect, it } from 'vitest';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';
import { healthExitCode } from '../../output/members.js';

const member = (responds: boolean, healthy: boolean): MemberState => ({
  node: 'n0',
  endpoint: '',
  responds,
  healthy,
  why: '',
  memberId: undefined,
});
const healthy = member(true, true);
const leaderless = member(true, false);
const unreachable = member(false, false);

it.each([
  ['ok', [healthy, healthy, healthy]],
  ['degraded', [healthy, healthy, unreachable]],
  ['noQuorum', [leaderless, unreachable, unreachable]],
  ['unreachable', [unreachable, unreachable, unreachable]],
])('the health of the members selects the exit code %s', (exit, members) => {
  expect(healthExitCode(members)).toBe(exit);
});
