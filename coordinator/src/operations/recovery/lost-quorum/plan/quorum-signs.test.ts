import { EtcdError, type EtcdErrorKind, memberId } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { mayHaveRegainedQuorum } from './quorum-signs.js';

const leaderless = { leader: 'none' } as const;
const follower = { leader: memberId('a000000000000001') };
const error = (kind: EtcdErrorKind) => new EtcdError(kind, 'https://10.0.0.1:2379', kind);

it.each([
  ['only a member without a leader responds', false, [leaderless, error('unreachable'), error('deadline')]],
  ['a member follows a leader that is slow', true, [follower, error('deadline'), error('deadline')]],
  ['a majority could elect a leader', true, [leaderless, leaderless, error('unreachable')]],
  ['a member rejects the request', true, [error('tls'), error('unreachable'), error('unreachable')]],
])('if %s, the reads are repeated: %s', (_, expected, responses) => {
  expect(mayHaveRegainedQuorum(responses, 3)).toBe(expected);
});
