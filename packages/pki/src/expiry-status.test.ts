import { expect, test } from 'vitest';
import { classifyExpiry, isDueForRenewal } from './expiry-status.js';

const dayMs = 24 * 3_600_000;
const now = new Date('2030-01-01T00:00:00Z');
const validity = (days: number | undefined, left: number) => ({
  notBefore: days === undefined ? undefined : new Date(now.getTime() + (left - days) * dayMs),
  notAfter: new Date(now.getTime() + left * dayMs),
});

test.each([
  [3_650, 91, 'good'],
  [3_650, 89, 'soon'],
  [3_650, 29, 'urgent'],
  [3_650, 0, 'expired'],
  [80, 21, 'good'],
  [80, 19, 'soon'],
  [80, 9, 'urgent'],
  [undefined, 89, 'soon'],
] as const)('a certificate valid for %s days with %s days left is classified as %s', (days, left, status) => {
  expect(classifyExpiry(validity(days, left), now)).toBe(status);
});

test('a certificate is due for renewal after two thirds of its lifetime', () => {
  expect(isDueForRenewal(validity(90, 31), now)).toBe(false);
  expect(isDueForRenewal(validity(90, 29), now)).toBe(true);
  expect(isDueForRenewal(validity(undefined, 89), now)).toBe(true);
});
