import { expect, test } from 'vitest';
import { encodeMessage } from '../protobuf.js';
import { boltFile } from '../testing/bolt-writer.js';
import { checkDatabase } from './check-database.js';

const pageBytes = 4096;
const revisionKey = (revision: number) => {
  const key = Buffer.alloc(17);
  key.writeUInt32BE(revision, 4);
  key.write('_', 8);
  return key;
};
const record = (revision: number, bytes = 10) =>
  encodeMessage(`key-${revision}`, 2n, BigInt(revision), 1n, 'v'.repeat(bytes));
const range = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** With the default revisions and small values, pages 4 to 12 are leaves, 13 to 15 are their parents, and 16 is the top. */
function database({ revisions = range(2, 28), value = record, meta = {}, lease = {} } = {}): Buffer {
  const keys = new Map(revisions.map((each) => [revisionKey(each).toString('latin1'), value(each)]));
  const buckets = new Map([
    ['key', keys],
    ['lease', new Map<string, Uint8Array>(Object.entries(lease))],
    ['meta', new Map(Object.entries({ consistent_index: Buffer.alloc(8), ...meta }))],
  ]);
  return boltFile(buckets, { pageBytes, perPage: 3, inlineMax: 3 });
}

const check = (bytes: Buffer, options = {}) =>
  checkDatabase(async (offset, length) => bytes.subarray(offset, offset + length), options);

function withPageCopied(from: number, to: number, file = database()): Buffer {
  file.copy(file, to * pageBytes + 8, from * pageBytes + 8, (from + 1) * pageBytes);
  return file;
}

const compactedAt = (revision: number) =>
  database({
    meta: {
      consistent_index: revisionKey(7).subarray(0, 8),
      scheduledCompactRev: revisionKey(revision),
      finishedCompactRev: revisionKey(revision),
    },
  });

/** The previous bucket list is page 3, with the raft index `index`, and its top page is page 13. */
function withStaleTopAfter(index: number, top = 12): Buffer {
  const file = withPageCopied(17, 3, compactedAt(28));
  file.writeUInt32LE(3, 3 * pageBytes);
  file.writeUInt32LE(13, file.indexOf('key', 3 * pageBytes) + 'key'.length);
  file.writeUInt32BE(index, file.indexOf('consistent_index') + 'consistent_index'.length + 4);
  return withPageCopied(top, 16, file);
}

/** Its first leaf spans pages 4 to 6. */
const largeLeaf = () =>
  database({ revisions: [2, 3, 4, 5], value: (each) => record(each, each === 4 ? 10_000 : 1) });

test.each([
  ['has every revision', database()],
  ['has the bucket list of an unfinished transaction', withStaleTopAfter(8)],
  ['had its newest keys deleted and compacted', withPageCopied(4, 16, compactedAt(28))],
  ['only has a stale page in its previous transaction', withStaleTopAfter(6, 15)],
  ['has no keys', database({ revisions: [] })],
  ['has large values', largeLeaf()],
  [
    'is being compacted',
    database({ revisions: [3, 7, 10, 11], meta: { scheduledCompactRev: revisionKey(9) } }),
  ],
  [
    'has a raised revision',
    database({ revisions: [2, 3, 900, 901], value: (each) => (each === 900 ? Buffer.of() : record(each)) }),
  ],
])('a database that %s is sound', async (_, file) => {
  expect(await check(file)).toEqual({ kind: 'sound', warnings: [] });
});

test.each([
  ['page 5 has the wrong page ID in its header', database().fill(0, 5 * pageBytes, 6 * pageBytes)],
  ['an entry extends past the end of page 5', database().fill(0x80, 5 * pageBytes + 27, 5 * pageBytes + 28)],
  ['the file is truncated before byte 73728', database().subarray(0, 5 * pageBytes)],
  ['page 5 does not begin with the key that its parent lists', withPageCopied(6, 5)],
  ['page 15 is at the wrong level of its tree', withPageCopied(10, 15)],
  ['page 13 is referenced twice', withPageCopied(16, 13)],
  ['page 17 should list the buckets, but holds other data', withPageCopied(4, 17)],
  ['page 16 does not belong to the key bucket', withPageCopied(17, 16)],
  ['revisions 2 to 25 are missing, because page 4 is detached from the tree', withPageCopied(12, 16)],
  [
    'the revisions after 4 are missing, because page 10 is detached from the tree',
    withPageCopied(4, 16, compactedAt(20)),
  ],
  ['the revisions before 26 are missing, although the previous transaction had them', withStaleTopAfter(6)],
  ['the record of revision 3 in page 4 is invalid', database({ value: () => record(2) })],
  ['an inline bucket does not belong to the lease bucket', database({ lease: { other: Buffer.of() } })],
  ['page 4 ends with data from another page', largeLeaf().fill(1, 6 * pageBytes, 7 * pageBytes)],
])('a database is damaged if %s', async (reason, file) => {
  expect(await check(file)).toEqual({ kind: 'damaged', reason });
});

test.each([
  ['inside a value', 5],
  ['that holds only the tail of a value', 6],
])('a zeroed block %s is reported with its key', async (_, block) => {
  const storedKey = revisionKey(4).toString('hex');
  expect(await check(largeLeaf().fill(0, block * pageBytes, (block + 1) * pageBytes))).toEqual({
    kind: 'sound',
    warnings: [],
    zeroed: { count: 1, records: [{ revision: 4, key: 'key-4', storedKey, digest: expect.any(String) }] },
  });
});

test.each([
  [4_096, true],
  [4_095, false],
])('%i zeros that a defragmentation has shifted are reported: %s', async (length, isReported) => {
  const from = 5 * pageBytes - 100;
  expect('zeroed' in (await check(largeLeaf().fill(0, from, from + length)))).toBe(isReported);
});

test('the zero that ends a Kubernetes object is not reported if it begins a block', async () => {
  for (const bytes of range(3_900, 4_100)) {
    const object = encodeMessage('key', 4n, 4n, 1n, `${'v'.repeat(bytes)}\x1a\0\x22\0`);
    const file = database({ revisions: [2, 3, 4, 5], value: (each) => (each === 4 ? object : record(each)) });
    expect(await check(file)).toEqual({ kind: 'sound', warnings: [] });
  }
});

test('skipped revisions, and a value that resembles a page, only cause a warning', async () => {
  expect(await check(database({ revisions: [2, 3, 9] }))).toEqual({
    kind: 'sound',
    warnings: ['revisions 4 to 8 are missing'],
  });
  const file = largeLeaf();
  database().copy(file, 5 * pageBytes, 5 * pageBytes, 6 * pageBytes);
  expect(await check(file)).toEqual({
    kind: 'sound',
    warnings: ['a value in page 4 appears to contain an earlier page'],
  });
});

test('a lost beginning of the history causes a warning if nothing proves it', async () => {
  expect(await check(withPageCopied(15, 16, compactedAt(19)))).toEqual({
    kind: 'sound',
    warnings: ['revision 20 updates a key that is missing'],
  });
});

test('the verdict is unknown for another format, a file without buckets yet, a timeout and a concurrent write', async () => {
  const damaged = withPageCopied(6, 5);
  const verdicts = [
    await check(Buffer.alloc(100_000, 'etcd of the future')),
    await check(boltFile(new Map(), { pageBytes, perPage: 3, inlineMax: 0 })),
    await check(damaged, { isLate: () => true }),
    await checkDatabase(async (offset, length) => {
      if (offset > pageBytes) damaged.fill(0, pageBytes, 2 * pageBytes);
      return damaged.subarray(offset, offset + length);
    }),
  ];
  expect(verdicts.map(({ kind }) => kind)).toEqual(['unknown', 'unknown', 'unknown', 'unknown']);
});
