import { expect, test } from 'vitest';
import { tolerableNodeFailures } from './operation-quorum.js';

const names = (count: number) => Array.from({ length: count }, (_, at) => `etcd${at}`);
const dispensable = (all: number, participating: number, change: object = {}, kind = 'restore') =>
  tolerableNodeFailures({
    members: names(all).map((name) => ({ name })),
    unwanted: [],
    underWay: { kind, nodes: names(participating) } as never,
    ...change,
  });

test.each([
  [1, 1, 0],
  [3, 3, 1],
  [3, 2, 0],
  [5, 5, 2],
  [5, 4, 1],
  [5, 3, 0],
  [5, 2, 0],
])(
  'in a cluster of %i nodes, a restore on %i of them can continue after losing %i',
  (all, participating, expected) => {
    expect(dispensable(all, participating)).toBe(expected);
  },
);

test('removed nodes do not count toward the majority', () => {
  expect(dispensable(5, 3, { unwanted: ['etcd3', 'etcd4'] })).toBe(1);
});

test('undoing a restore and changing member addresses cannot continue without every participating node', () => {
  expect(dispensable(3, 3, {}, 'undo')).toBe(0);
  expect(dispensable(3, 3, { readdressing: { topology: '' } })).toBe(0);
});
