import { expect, test } from 'vitest';
import type { LiveLink } from './document.js';
import { findNetworkPartition, linkState } from './network.js';

test.each([
  ['up', 'healthy', 'up'],
  ['up', 'unhealthy', 'up'],
  ['up', 'silent', 'partial'],
  ['silent', 'healthy', 'partial'],
  ['silent', 'silent', 'down'],
  ['silent', 'unknown', 'down'],
  ['unknown', 'unknown', 'unknown'],
] as const)(
  "if a node sees a peer's agent as %s and its etcd as %s, the network link between them is shown as %s",
  (agent, etcd, state) => {
    expect(linkState({ agent, etcd })).toBe(state);
  },
);

/** Each row lists what one node reports about nodes a, b, c...: up (+), down (-) or unknown (?). */
function partition(...rows: string[]): string[] {
  const names = rows.map((_, at) => 'abcde'[at]!);
  const states: Record<string, LiveLink['state']> = { '+': 'up', '-': 'down', '?': 'unknown' };
  const links = names.flatMap((from, row) =>
    names.flatMap((to, column) =>
      row === column ? [] : [{ from, to, state: states[rows[row]![column]!]! }],
    ),
  );
  return findNetworkPartition(names, links).map((group) => group.join(''));
}

test('agents that report each other as unreachable form a partition, largest group first', () => {
  expect(partition('.--', '-.+', '-+.')).toEqual(['bc', 'a']);
  expect(partition('.--', '-.-', '--.')).toEqual(['a', 'b', 'c']);
  expect(partition('.+---', '?.???', '--.++', '--+.+', '--++.')).toEqual(['cde', 'ab']);
});

test('a host that is down, a single broken link and an agent that has just started are not partitions', () => {
  expect(partition('.+-', '+.-', '??.')).toEqual([]);
  expect(partition('.+-', '+.+', '-+.')).toEqual([]);
  expect(partition('.??', '?.?', '??.')).toEqual([]);
});
