import { expect, test } from 'vitest';
import { crc32c } from '../disk/crc32c.js';
import { encodeWalFrame, walRecordType } from '../disk/wal-record.js';
import { hasWalHole } from './wal-hole.js';

/** `e` is an entry, `s` a hard state, and `0` an entry that reads as zeros. */
function walOf(layout: string): Buffer {
  let crc = 0;
  const frames = [...layout].map((letter) => {
    const data = Buffer.alloc(40, 1);
    crc = crc32c(data, crc);
    const frame = encodeWalFrame(letter === 's' ? walRecordType.state : walRecordType.entry, data, crc);
    return letter === '0' ? frame.fill(0) : frame;
  });
  return Buffer.concat([
    encodeWalFrame(walRecordType.crc, new Uint8Array(), 0),
    ...frames,
    Buffer.alloc(512),
  ]);
}

test.each([
  ['no damage', 'eseses', false],
  ['an unwritten end', 'eses00', false],
  ['a last write whose sectors arrived out of order', 'es0eeees', false],
  ['unsynced hard states before the last write', 'es0sssees', false],
  ['a sync after two damaged parts', 'es0ee0sse', true],
  ['a write that follows a sync after the damage', 'es0sese', true],
])('a WAL with %s (%s) has a hole: %s', async (_, layout, expected) => {
  const file = walOf(layout);
  const read = async (_name: string, offset: number, bytes: number) => file.subarray(offset, offset + bytes);
  expect(await hasWalHole({ segments: async () => ['0.wal'], read })).toBe(expected);
});
