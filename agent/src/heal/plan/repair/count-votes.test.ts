import { expect, test } from 'vitest';
import { planHeal } from '../plan-heal.js';
import { cluster, journal, observed, testMemberId } from '../testdata/observed-states.js';
import { countVotes, groupByHash } from './count-votes.js';
import { dataDisputedRule } from './divergence-rules.js';

/** One letter per voter for its data: upper case if it is independent, lower case for a copy, and - if it is down. */
function count(voters: string) {
  const members = [...voters].map((letter, at) => ({
    id: testMemberId(at),
    letter,
    hash: letter.toUpperCase(),
  }));
  const independent = members.filter(({ letter, hash }) => letter === hash).map(({ id }) => id);
  return countVotes(
    groupByHash(members.filter(({ hash }) => hash !== '-')),
    voters.length,
    new Set(independent),
  );
}

test.each(['AAB', 'AAb', 'AAAAB', 'AAaaB', 'AAA-B'])('in %s, the last member is outvoted', (voters) => {
  expect(count(voters)).toMatchObject({ kind: 'differ', others: [testMemberId(voters.length - 1)] });
});

test.each(['AaB', 'aaB', 'Aab', 'ABC', 'AB', 'AB-', 'AaaaB', 'AaaBB', 'AAABB', 'AAABC', 'AAa-B', 'AA--B'])(
  'in %s, an operator must choose',
  (voters) => expect(count(voters).kind).toBe('disputed'),
);

test('the members are equal only if all voters were compared', () => {
  expect([count('aaa').kind, count('AA-').kind]).toEqual(['equal', 'unclear']);
});

test('a repair that an older agent began is abandoned if a copy cast the deciding vote', () => {
  const state = observed({ hashes: count('AaB'), journal: journal({ rule: 'rejoinHashDiffers' }) });
  expect(planHeal(state).decision?.step.kind).toBe('abandonRepair');
});

test('the first member can be outvoted too', () => {
  expect(count('BAA')).toMatchObject({ kind: 'differ', others: [testMemberId(0)] });
});

test('a dispute names its sides and copies, and offers a replacement only if every choice keeps a quorum', () => {
  const outcomeWith = (healthy: number[]) =>
    dataDisputedRule(observed({ hashes: count('BAa'), cluster: cluster([0, 1, 2], healthy) }));
  expect(outcomeWith([0, 1, 2])).toMatchObject({
    waiting: {
      reason: expect.stringContaining('the data on etcd2 may be a copy'),
      evidence: { side1: 'etcd1 etcd2', side2: 'etcd0', canReplace: true, notCompared: '', unreachable: '' },
    },
  });
  expect(outcomeWith([0, 1])).toMatchObject({ waiting: { evidence: { canReplace: false } } });
});
