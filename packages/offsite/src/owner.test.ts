import { expect, test } from 'vitest';
import { claimOwnership, readOwnership } from './owner.js';
import { memoryBucket } from './testing/memory-bucket.js';

test('the first claim of a prefix wins, even against an owner with a similar ID', async () => {
  const { bucket } = memoryBucket();
  expect(await readOwnership(bucket, 'prod', 'ab')).toBe('unclaimed');
  expect(await claimOwnership(bucket, 'prod', 'abc')).toBe('ours');
  expect(await claimOwnership(bucket, 'prod', 'ab')).toBe('foreign');
  expect(await claimOwnership(bucket, 'test', 'ab')).toBe('ours');
  expect(await readOwnership(bucket, 'prod', 'abc')).toBe('ours');
});

test.each([
  ['accessDenied', 'unknown'],
  ['archived', 'unknown'],
  ['timeout', 'failed'],
] as const)('a marker that cannot be read (%s) is not overwritten', async (kind, outcome) => {
  const { bucket, objects, failures } = memoryBucket();
  failures.set('prod/owner.json', kind);
  expect(await claimOwnership(bucket, 'prod', 'abc').catch(() => 'failed')).toBe(outcome);
  expect(objects.size).toBe(0);
});
