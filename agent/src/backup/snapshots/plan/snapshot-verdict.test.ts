import { expect, test } from 'vitest';
import { snapshotVerdict } from './snapshot-verdict.js';

// Each letter is one member's data, and the snapshot has "A". Lowercase marks a member that is not independent.
test.each([
  ['every member agrees with it', 'matches', 'Aa'],
  ['two independent members agree against it', 'wrong', 'BB'],
  ['only copies support it against two independent members', 'wrong', 'aaBB'],
  ['the only other member differs', 'undecided', 'B'],
  ['a member and its copy agree against it', 'undecided', 'Bb'],
  ['the other members differ from each other too', 'undecided', 'BC'],
  ['one member agrees and one differs', 'undecided', 'AB'],
  ['two members agree and two differ', 'undecided', 'AABB'],
])("if %s, a snapshot's verdict is %s", (_, kind, letters) => {
  const members = [...letters].map((letter, at) => ({
    node: `etcd${at}`,
    group: 'ABC'.indexOf(letter.toUpperCase()),
    isIndependent: letter === letter.toUpperCase(),
  }));
  expect(snapshotVerdict(members, { group: 0, revision: '7' }).kind).toBe(kind);
});
