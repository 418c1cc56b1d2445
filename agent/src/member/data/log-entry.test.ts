import { expect, it } from 'vitest';
import { FakeNode } from '../testing/fake-node.js';
import type { WalContents } from '../testing/wal-segment.js';
import { logEntryDigest } from './log-entry.js';

function digestOfSecond(wal: Partial<WalContents>): Promise<string | null> {
  const node = new FakeNode();
  node.writeData(wal);
  return logEntryDigest(node.host.files, node.dataDir, 2);
}

it('the digest depends on the term and data of the requested entry only', async () => {
  const digest = await digestOfSecond({ entries: ['a', 'b', 'c'] });
  expect(await digestOfSecond({ entries: ['x', 'b'] })).toBe(digest);
  expect(await digestOfSecond({ entries: ['a', 'x', 'c'] })).not.toBe(digest);
  expect(await digestOfSecond({ entries: ['a', 'b', 'c'], term: 3n })).not.toBe(digest);
});

it('an entry before the start or after the end of the WAL has no digest', async () => {
  expect(await digestOfSecond({ firstIndex: 3 })).toBeNull();
  expect(await digestOfSecond({ entries: ['a'] })).toBeNull();
});
