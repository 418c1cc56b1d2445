import { expect, it } from 'vitest';
import { crc32c } from '../disk/crc32c.js';
import type { WalFiles } from '../disk/wal-entries.js';
import { encodeWalFrame, walRecordType } from '../disk/wal-record.js';
import { encodeMessage } from '../protobuf.js';
import { readWalRanges } from './wal-ranges.js';

/** Ten files with the entries 10 to 109. As in etcd, each entry is committed together with the next. */
function walFiles(opened: Set<number>): WalFiles {
  let crc = 0;
  const frame = (type: number, data: Uint8Array) => {
    crc = crc32c(data, crc);
    return encodeWalFrame(type, data, crc);
  };
  const hex = (number: number) => number.toString(16).padStart(16, '0');
  const files = new Map<string, Buffer>();
  for (let file = 1; file <= 10; file += 1) {
    const frames = [frame(walRecordType.crc, new Uint8Array())];
    for (let index = BigInt(10 * file); index < 10 * (file + 1); index += 1n) {
      frames.push(frame(walRecordType.entry, encodeMessage(0n, 2n, index, 'request')));
      frames.push(frame(walRecordType.state, encodeMessage(2n, 1n, index - 1n)));
    }
    files.set(`${hex(file)}-${hex(10 * file)}.wal`, Buffer.concat(frames));
  }
  return {
    segments: async () => [...files.keys()],
    async read(name, offset, bytes) {
      opened.add(Number.parseInt(name, 16));
      return files.get(name)!.subarray(offset, offset + bytes);
    },
  };
}

it.each([
  ['an old entry and the uncommitted last one', [12, 109], [12, 109], [1, 10]],
  ['an entry that the next file commits', [39], [39], [3, 4]],
  ['a purged entry and a recent one', [3, 100], [100], [10]],
])('a search for %s skips the other WAL files', async (_, needed, expected, files) => {
  const opened = new Set<number>();
  const found: number[] = [];
  await readWalRanges(
    walFiles(opened),
    ({ after, last }) => needed.some((index) => after < index && index <= last),
    ({ index }) => found.push(index),
  );
  expect(needed.filter((index) => found.includes(index))).toEqual(expected);
  expect([...opened]).toEqual(files);
});
