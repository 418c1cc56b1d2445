import type { MemberId } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { stopDeadlineMs } from './stop-deadlines.js';

const local = 'a1' as MemberId;
const other = 'b2' as MemberId;

test.each([
  ['3.3.25', 'follower', 0],
  ['3.4.23', 'follower', 0],
  ['3.5.17', 'follower', 0],
  ['3.5.18', 'follower', 2_000],
  ['3.6.0', 'follower', 2_000],
  ['custom', 'follower', 2_000],
  ['3.4.23', 'leader', 2_000],
])('on etcd %s, a %s has a grace period of %i ms', (version, role, expected) => {
  const leader = role === 'leader' ? local : other;
  const endpoints = [
    { node: 'etcd0', status: { version: '3.7.5', memberId: other, leader } },
    { node: 'etcd1', status: { version, memberId: local, leader } },
  ];
  expect(stopDeadlineMs(endpoints, 'etcd1')).toBe(expected);
});

test('a member that does not respond may be the leader, so it has a grace period', () => {
  expect(stopDeadlineMs([{ node: 'etcd1' }], 'etcd1')).toBe(2_000);
});
