import { type Alarm, memberId } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { isAlarmFromSmallerQuota } from './quota-rules.js';

const known = memberId('a'.repeat(16));
const unknown = memberId('b'.repeat(16));
const member = { node: 'a', endpoint: '', why: '', memberId: known, responds: true, healthy: true };

it.each<[string, boolean, Alarm, number]>([
  ['NOSPACE of a member that fits the new quota', true, { type: 'NOSPACE', memberId: known }, 16],
  ['NOSPACE of a member that also fills the new quota', false, { type: 'NOSPACE', memberId: known }, 63],
  ['NOSPACE of an unknown member', false, { type: 'NOSPACE', memberId: unknown }, 16],
  ['CORRUPT', false, { type: 'CORRUPT', memberId: known }, 16],
])('a rolling restart continues after %s: %s', (_, expected, alarm, fileBytes) => {
  expect(isAlarmFromSmallerQuota(alarm, [{ ...member, fileBytes }], 64)).toBe(expected);
});
