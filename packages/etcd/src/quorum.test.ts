import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { failureTolerance, hasQuorum, quorum } from './quorum.js';

const voters = fc.integer({ min: 1, max: 1001 });

describe('quorum', () => {
  it.each([
    [1, 1, 0],
    [2, 2, 0],
    [3, 2, 1],
    [4, 3, 1],
    [5, 3, 2],
    [7, 4, 3],
  ])('%d voters have a quorum of %d and tolerate %d failures', (n, needed, spare) => {
    expect([quorum(n), failureTolerance(n)]).toEqual([needed, spare]);
  });

  it('a quorum is the smallest majority, so any two quorums overlap', async () => {
    await fc.assert(
      fc.property(voters, (n) => {
        expect(2 * quorum(n)).toBeGreaterThan(n);
        expect(2 * (quorum(n) - 1)).toBeLessThanOrEqual(n);
      }),
    );
  });

  it('quorum survives the tolerated number of failures, but not one more', async () => {
    await fc.assert(
      fc.property(voters, (n) => {
        const largestMinority = Math.ceil(n / 2) - 1;
        expect(failureTolerance(n)).toBe(largestMinority);
        expect(hasQuorum(n, n - largestMinority)).toBe(true);
        expect(hasQuorum(n, n - largestMinority - 1)).toBe(false);
      }),
    );
  });

  it('2n voters tolerate no more failures than 2n - 1', async () => {
    await fc.assert(
      fc.property(voters, (half) => failureTolerance(2 * half) === failureTolerance(2 * half - 1)),
    );
  });

  it.each([0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY])('a voter count of %d is rejected', (n) => {
    expect(() => quorum(n)).toThrow(RangeError);
  });

  it('a healthy count that is negative or exceeds the voter count is rejected', () => {
    expect(() => hasQuorum(3, 4)).toThrow(RangeError);
    expect(() => hasQuorum(3, -1)).toThrow(RangeError);
  });
});
