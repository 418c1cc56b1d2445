import { expect, test } from 'vitest';
import { checkDiskCapacity } from './disk-capacity.js';

const GiB = 1024 ** 3;
const topology = { etcd: { quotaBackendBytes: 8 * GiB }, snapshots: { keep: 8, minFreeBytes: GiB } };

test.for([
  [true, true, 89.25],
  [true, false, 16.25],
  [false, true, 81.25],
] as const)(
  'with an 8 GiB quota, a file system for data (%s) and snapshots (%s) needs %d GiB',
  async ([hasData, hasSnapshots, needed]) => {
    const fileSystems = [0, -1].map((more) => ({
      path: '/a',
      hasData,
      hasSnapshots,
      availableBytes: needed * GiB + more,
    }));
    const link = { nodeAddress: { name: 'n0' }, call: async () => ({ fileSystems }) };
    const findings = await checkDiskCapacity(link as never, topology as never);
    expect(findings.map(({ result }) => result)).toEqual(['ok', 'warn']);
  },
);
