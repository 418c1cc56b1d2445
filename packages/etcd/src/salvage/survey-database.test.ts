import { expect, it } from 'vitest';
import { boltFile } from '../testing/bolt-writer.js';
import { backupKindOf } from './survey-database.js';

const meta = (index: number) => ({ consistent_index: Buffer.of(0, 0, 0, 0, 0, 0, 0, index) });

it.each([
  ['a backup of the v2 API', { meta: meta(9) }, 'v2Only'],
  ['a backup with v3 data', { meta: meta(9), key: {} }, 'renumbered'],
  ["a member's database", { meta: meta(9), key: {}, members: {} }, undefined],
  ['a database that etcd had begun to create', { meta: meta(0) }, undefined],
])('recognizes %s', async (_, content, kind) => {
  const buckets = Object.entries(content).map(
    ([name, keys]) => [name, new Map<string, Uint8Array>(Object.entries(keys))] as const,
  );
  const bytes = boltFile(new Map(buckets), { pageBytes: 4096, perPage: 8, inlineMax: 0 });
  expect(await backupKindOf(async (offset, length) => bytes.subarray(offset, offset + length))).toBe(kind);
});
