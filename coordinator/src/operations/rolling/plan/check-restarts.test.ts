import { expect, it } from 'vitest';
import { isObservationConsistent } from './check-restarts.js';

const member = {
  node: 'a',
  endpoint: '',
  why: '',
  memberId: undefined,
  responds: true,
  healthy: true,
  appliedIndex: '9000',
};
const agent = { runs: true, hasData: true, isRolledBack: false, pending: undefined, installed: undefined };

it.each([
  ['a healthy cluster', true, {}, {}, false],
  ['a member that is down', true, {}, { healthy: false }, true],
  ['a lost quorum', true, { healthy: false, isLeader: false }, { healthy: false }, true],
  ['a member that started after the read', false, {}, { healthy: false }, false],
  ['a member that caught up during the read', false, {}, { appliedIndex: '10' }, false],
  ['an election during the read', false, { isLeader: false }, {}, false],
])(
  'a cluster observation with %s is consistent enough to plan restarts from: %s',
  (_, expected, leader, follower, isDown) => {
    const members = [
      { ...member, isLeader: true, ...leader },
      { ...member, node: 'b', ...follower },
    ];
    const agents = new Map([['b', { ...agent, isDown }]]);
    expect(isObservationConsistent({ state: { members, listed: [], alarms: [] }, agents })).toBe(expected);
  },
);
