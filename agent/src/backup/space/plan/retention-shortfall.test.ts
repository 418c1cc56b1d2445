import type { SnapshotPolicy } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { retentionShortfall } from './retention-shortfall.js';

const MiB = 1024 ** 2;

function shortfall(settings: Partial<SnapshotPolicy>, newestBytes?: number) {
  const policy = {
    keep: 8,
    everyMs: 1,
    maxAgeMs: 100,
    minFreeBytes: 1024 * MiB,
    ...settings,
  } as SnapshotPolicy;
  const space = {
    directory: '/s',
    dbSizeBytes: 10 * MiB,
    availableBytes: 1200 * MiB,
    logBytesPerSnapshot: 0,
  };
  return retentionShortfall(policy, { ...space, newestBytes });
}

test('if no snapshot fits, lowering minFreeBytes by the missing amount helps, but lowering keep does not', () => {
  for (const keep of [8, 1])
    expect(shortfall({ keep })).toMatchObject({ fits: 0, next: { missingBytes: 110 * MiB } });
  expect(shortfall({ minFreeBytes: (1024 - 110) * MiB })?.fits).toBe(1);
});

test('a large newest snapshot blocks the next one, even if the database has shrunk', () => {
  expect(shortfall({ minFreeBytes: 0 })).toBeNull();
  expect(shortfall({ minFreeBytes: 0 }, 1000 * MiB)).toMatchObject({
    fits: 0,
    next: { missingBytes: 76 * MiB },
  });
});
