import { expect, test } from 'vitest';
import { quarantineLines } from './disk-budgets.js';

test('status adds up the kept quarantines of each node, and says how long they stay', () => {
  const kept = (['operator', 'operator', 'latestRepair'] as const).map((reason) => ({
    path: '',
    bytes: 1024 ** 3,
    reason,
  }));
  expect(
    quarantineLines([
      { node: 'n0', shortRetention: null, kept },
      { node: 'n1', shortRetention: null, kept: [] },
    ]),
  ).toEqual([
    'quarantined data: 1.00 GiB on n0; kept until the next repair',
    expect.stringContaining('2.00 GiB on n0; kept until you delete it'),
  ]);
});
