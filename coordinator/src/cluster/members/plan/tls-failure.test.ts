import { expect, it } from 'vitest';
import { refuseApparentQuorumLoss } from './tls-failure.js';

const down = { responds: false, healthy: false };
const states = {
  down,
  rejecting: { ...down, tlsError: 'bad certificate' },
  leaderless: { ...down, responds: true },
  healthy: { responds: true, healthy: true },
  slow: { ...down, commits: true },
};

function check(members: string, ignored: string[] = []) {
  const all = members
    .split(' ')
    .map((name, at) => ({ node: `n${at}`, ...states[name as keyof typeof states] }));
  return () => refuseApparentQuorumLoss(all, ignored);
}

it.each(['rejecting rejecting down', 'rejecting leaderless down', 'slow down down'])(
  'quorum does not count as lost if the members are: %s',
  (members) => {
    expect(check(members)).toThrow();
  },
);

it.each(['rejecting down down', 'leaderless leaderless down', 'rejecting healthy healthy'])(
  'no quorum is hidden if the members are: %s',
  (members) => {
    expect(check(members)).not.toThrow();
  },
);

it('the TLS error of a node that has moved is ignored', () => {
  expect(check('rejecting rejecting down', ['n0'])).not.toThrow();
});
