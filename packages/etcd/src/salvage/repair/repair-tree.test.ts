import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BoltFile, type ReadAt } from '../../disk/bolt.js';
import { readStoredAuth } from '../../disk/stored-auth.js';
import { PageWriter, requiredBuckets } from '../../edit/page-writer.js';
import { checkDatabase } from '../../integrity/check-database.js';
import { encodeMessage, ProtobufMessage } from '../../protobuf.js';
import { countKeys } from '../count-keys.js';
import { surveyDatabase } from '../survey-database.js';
import { repairTree } from './repair-tree.js';

/** Without a value, it is a deletion. The first write has revision 2 and raft index 102. */
interface Write {
  readonly key: string;
  readonly value?: string;
  readonly expects?: number;
  readonly lease?: bigint;
}

const indexOffset = 100;
const field = (number: number, value: Uint8Array | bigint) => encodeMessage(...Array(number - 1), value);
const request = (number: number, body: Uint8Array) =>
  Buffer.concat([field(number, body), field(100, field(1, 1n))]);
const uint64 = (value: number) => Buffer.from(value.toString(16).padStart(16, '0'), 'hex');
const revisionKey = (revision: number) => Buffer.concat([uint64(revision), Buffer.from('_'), uint64(0)]);
const readerOf =
  (bytes: Buffer): ReadAt =>
  async (offset, length) =>
    bytes.subarray(offset, offset + length);

/** Revisions 2 to 41. With the default size, each leaf has an even revision and the next one. */
function history(changes: Readonly<Record<number, Write>> = {}, count = 40): Write[] {
  return Array.from(
    { length: count },
    (_, at) => changes[at + 2] ?? { key: `k${at + 2}`, value: valueAt(at + 2) },
  );
}

function valueAt(revision: number): string {
  return `<${revision}>`.padEnd(1500, '.');
}

function database(
  writes: readonly Write[],
  { compacted = 0, pageBytes = 4096, removed = [] as number[] } = {},
): Buffer {
  const parts: Uint8Array[] = [];
  const pages = new PageWriter(pageBytes, (offset, bytes) => {
    parts[offset / pageBytes] = bytes;
  });
  const records = writes.map(({ key, value, lease }, at): [Buffer, Uint8Array] =>
    value === undefined
      ? [Buffer.concat([revisionKey(at + 2), Buffer.from('t')]), encodeMessage(key)]
      : [revisionKey(at + 2), encodeMessage(key, BigInt(at + 2), BigInt(at + 2), 1n, value, lease)],
  );
  const content: Record<string, [string | Buffer, Uint8Array][]> = {
    key: records.filter((_, at) => !removed.includes(at + 2)),
    auth: [['authEnabled', Uint8Array.of(1)]],
    authRoles: [],
    authUsers: [['root', encodeMessage('root', '<password>', 'root')]],
    meta: [
      ['consistent_index', uint64(indexOffset + writes.length + 1)],
      ['finishedCompactRev', revisionKey(compacted)],
      ['scheduledCompactRev', revisionKey(compacted)],
    ],
  };
  for (const name of new Set([...Object.keys(content), ...requiredBuckets])) {
    for (const [key, value] of content[name] ?? []) pages.add({ key: Buffer.from(key), value });
    pages.finishBucket(name);
  }
  pages.finish();
  return Buffer.concat(parts.filter(Boolean));
}

function logOf(writes: readonly Write[]): Uint8Array[] {
  return writes.map(({ key, value, expects }) => {
    const compare =
      expects !== undefined
        ? Buffer.concat([encodeMessage(0n, 2n, key), field(6, BigInt(expects))])
        : undefined;
    return request(6, encodeMessage(compare, field(value === undefined ? 3 : 2, encodeMessage(key, value))));
  });
}

function zeroPageWith(file: Buffer, text: string): Buffer {
  const offset = Math.floor(file.indexOf(text) / 4096) * 4096;
  return file.fill(0, offset, offset + 4096);
}

/** The log begins with the entry of revision `from`. */
async function repair(damaged: Buffer, log: readonly Uint8Array[], from = 2, more = {}) {
  const entries = log.map((data, at) => ({ data, index: indexOffset + at + 2 })).slice(from - 2);
  const output = Buffer.alloc(2 * damaged.length + 65_536);
  const result = await repairTree({
    name: 'own',
    keepsZeros: false,
    keepsUnlogged: false,
    copies: [],
    ...more,
    readAt: readerOf(damaged),
    writeAt: (offset, bytes) => output.set(bytes, offset),
    async *readLog() {
      if (entries.length > 0)
        yield {
          history: '',
          after: entries[0]!.index - 1,
          last: entries.at(-1)!.index,
          samples: [],
          entries,
        };
    },
  });
  if (result.kind === 'refused') throw new Error(result.reason);
  expect(await checkDatabase(readerOf(output))).toMatchObject({ kind: 'sound' });
  const file = await BoltFile.open(readerOf(output));
  const read = async (name: string) => {
    const values: ProtobufMessage[] = [];
    await file.forEach((await file.bucket(name))!, ({ value }) => values.push(new ProtobufMessage(value)));
    return values;
  };
  return {
    ...result,
    revisions: new Map((await read('key')).map((each) => [each.text(1), each.number(3)])),
    values: new Map((await read('key')).map((each) => [each.text(1), each.text(5)])),
    leases: (await read('lease')).map((each) => [each.number(1), each.number(2)]),
    auth: await readStoredAuth(readerOf(output)),
  };
}

test.each([4096, 16_384, 65_536])(
  'a file with pages of %i bytes and no meta page loses nothing',
  async (pageBytes) => {
    const writes = history({}, 402);
    const result = await repair(database(writes, { pageBytes }).fill(0, 0, 2 * pageBytes), logOf(writes));
    expect(result).toMatchObject({ base: { revision: 403, index: 503 }, lost: [], warnings: [] });
    expect(result.revisions.size).toBe(402);
    expect(result.auth).toEqual({ enabled: true, users: [{ name: 'root', roles: ['root'] }] });
  },
);

test('a hole that the log bridges ends the tree', async () => {
  const result = await repair(zeroPageWith(database(history()), '<20>'), logOf(history()));
  expect(result).toMatchObject({ base: { revision: 19, index: 119 }, lost: [], warnings: [] });
});

test('a value that contradicts the log ends the tree', async () => {
  const file = database(history());
  file.write('!', file.indexOf('<21>') + 50);
  expect(await repair(file, logOf(history()))).toMatchObject({ base: { revision: 20 }, lost: [] });
});

test.each([
  { situation: 'below the compaction', compacted: 30, from: 2, warnings: 0 },
  { situation: 'before the log', compacted: 0, from: 30, warnings: 1 },
  { situation: 'without a log', compacted: 0, from: 99, warnings: 2 },
])('a hole $situation is a lost range', async ({ compacted, from, warnings }) => {
  const result = await repair(
    zeroPageWith(database(history(), { compacted }), '<20>'),
    logOf(history()),
    from,
  );
  expect(result).toMatchObject({ base: { revision: 41, index: 141 }, lost: [{ first: 20, last: 21 }] });
  expect(result.revisions.size).toBe(38);
  expect(result.warnings).toHaveLength(warnings);
});

test.each([{ key: 'k5' }, { key: 'k5', expects: 5 }, { key: 'k5', value: 'new' }])(
  'a key is not revived if the record of %j is lost',
  async (write) => {
    const writes = history({ 21: write });
    const result = await repair(zeroPageWith(database(writes, { compacted: 30 }), '<20>'), logOf(writes), 10);
    expect([result.revisions.has('k5'), result.revisions.has('k6')]).toEqual([false, true]);
  },
);

test.each([2, 10])('a failed creation does not cast doubt on a key if the log begins at %i', async (from) => {
  const writes = history({ 35: { key: 'k2' } });
  const log = logOf(writes.with(33, { key: 'k5', value: 'other', expects: 0 }));
  const { revisions } = await repair(zeroPageWith(database(writes, { compacted: 30 }), '<20>'), log, from);
  expect(revisions.get('k5')).toBe(5);
});

test('a lost record that a later transaction expects gets a placeholder', async () => {
  const log = logOf([...history(), { key: 'k20', value: 'new', expects: 20 }]);
  const { revisions } = await repair(zeroPageWith(database(history(), { compacted: 30 }), '<20>'), log);
  expect([revisions.get('k20'), revisions.get('k21')]).toEqual([20, undefined]);
});

test('a later write of the same value does not locate a record that is older than the log', async () => {
  const writes = history({ 35: { key: 'k19', value: valueAt(19) } });
  const result = await repair(zeroPageWith(database(writes), '<20>'), logOf(writes), 30);
  expect(result.base).toMatchObject({ revision: 41, index: 141 });
});

test('a tree that ends before the log is not replayed across the gap', async () => {
  const result = await repair(zeroPageWith(database(history()), '<40>'), logOf(history({}, 50)), 45);
  expect(result).toMatchObject({
    base: { revision: 39, index: 143 },
    lost: [
      { first: 40, last: 40 },
      { first: 41, last: null },
    ],
  });
});

test('without a log, no revision after the last readable one is claimed to exist', async () => {
  const { lost } = await repair(zeroPageWith(database(history()), 'authUsers'), []);
  expect(lost).toEqual([{ unit: 'revisions', first: 42, last: null }]);
});

test('the leases are those at the start of the replay', async () => {
  const writes = history({ 5: { key: 'k5', value: valueAt(5), lease: 3n } });
  const log = [...logOf(writes), request(9, encodeMessage(2n)), request(8, encodeMessage(60n, 4n))];
  log[0] = request(8, encodeMessage(60n, 1n));
  const { leases, warnings } = await repair(database(writes), log);
  expect(Object.fromEntries(leases)).toEqual({ 1: 60, 2: 300, 3: 300 });
  expect(warnings).toEqual(['lost leases (1) were recreated with a TTL of 300 s']);
});

test('the replay does not begin before a change of permissions that the database has', async () => {
  const writes = history({ 30: { key: 'k2' } });
  const log = logOf(writes).with(28, request(1200, encodeMessage('role')));
  const result = await repair(zeroPageWith(database(writes), '<20>'), log);
  expect(result).toMatchObject({ base: { index: 141 }, lost: [{ first: 20, last: 21 }] });
});

test.each(['<password>', 'authEnabled', 'authUsers'])('losing the page with %s is reported', async (text) => {
  const { warnings, auth } = await repair(zeroPageWith(database(history()), text), logOf(history()));
  expect(auth.enabled).toBe(false);
  expect(warnings.join()).toMatch(/authentication is OFF.*before you start the clients/);
});

test('a branch that refers to itself loses only that child', async () => {
  const file = database(history(), { compacted: 30 });
  const root = 22;
  file.writeUInt32LE(root, root * 4096 + 24);
  expect((await repair(file, logOf(history()))).lost).toMatchObject([{ first: 2, last: 3 }]);
});

test('a free branch whose child has been reused for the root is not preferred to that root', async () => {
  const file = database(history(), { compacted: 30 });
  const root = 22;
  const stale = Buffer.from(file.subarray(root * 4096, (root + 1) * 4096));
  stale.writeUInt32LE(file.length / 4096, 0);
  stale.writeUInt32LE(root, 24);
  stale.writeUInt32LE(0, 40);
  const result = await repair(Buffer.concat([file, stale]), []);
  expect(result).toMatchObject({ base: { revision: 41 }, lost: [] });
});

test.each([
  { sign: 'its parent', kept: ['parent', 'sibling'], compacted: 400, holes: ['<350>', '<360>'] },
  { sign: 'a sibling', kept: ['sibling'], compacted: 400, holes: ['<350>', '<360>'] },
  { sign: "the list's compaction", kept: [], compacted: 30, holes: [] },
])("a subtree in the root's page is recognized by $sign", async ({ kept, compacted, holes }) => {
  const writes = history({}, 402);
  const file = holes.reduce(zeroPageWith, database(writes, { compacted }));
  const [sibling, subtree, root] = Array.from({ length: file.length / 4096 }, (_, id) =>
    file.subarray(id * 4096, (id + 1) * 4096),
  ).filter((page) => page[8] === 1) as [Buffer, Buffer, Buffer];
  const parent = kept.includes('parent') ? Buffer.from(root) : Buffer.alloc(4096);
  parent.writeUInt32LE(file.length / 4096);
  subtree.copy(root, 8, 8);
  subtree.fill(0);
  if (!kept.includes('sibling')) sibling.fill(0);
  const log = [...logOf(writes), request(7, encodeMessage(400n))];
  const { revisions } = await repair(Buffer.concat([file, parent]), log, 390);
  expect(revisions.size).toBe(402 - 2 * holes.length);
});

test.each([0, 100_000])('%i zero bytes are refused', async (bytes) => {
  await expect(repair(Buffer.alloc(bytes), [])).rejects.toThrow('no page with keys is readable');
});

test('damaged page headers give a valid database', async () => {
  const sound = database(history(), { compacted: 20 });
  const log = logOf(history());
  const change = fc.tuple(fc.nat(sound.length / 4096 - 1), fc.nat(90), fc.nat(255));
  const property = fc.property(fc.array(change, { minLength: 4, maxLength: 8 }), async (changes) => {
    const file = Buffer.from(sound);
    for (const [page, offset, byte] of changes) file[page * 4096 + offset] = byte;
    await repair(file, log).catch((error: Error) => expect(error.message).toMatch(/^no (page|record)/));
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

const compactedFile = (writes = history()) => database(writes, { compacted: 30 });
const copyOf = (name: string, file: Buffer, more = {}) => ({
  name,
  readAt: readerOf(file),
  isBackup: false,
  isIndependent: true,
  hasWarnings: false,
  ...more,
});
const fill = (damaged: Buffer, copies: object[] = [], writes = history()) =>
  repair(damaged, logOf(writes), 35, { copies });

/** Appends the leaves of an earlier version that contain these texts. */
function withFreeLeaves(file: Buffer, earlier: Buffer, ...texts: string[]): Buffer {
  const leaves = texts.map((text, at) => {
    const offset = Math.floor(earlier.indexOf(text) / 4096) * 4096;
    const leaf = Buffer.from(earlier.subarray(offset, offset + 4096));
    leaf.writeUInt32LE(file.length / 4096 + at);
    return leaf;
  });
  return Buffer.concat([file, ...leaves]);
}

function withoutBranches(file: Buffer): Buffer {
  for (let offset = 0; offset < file.length; offset += 4096)
    if (file[offset + 8] === 1) file.fill(0, offset, offset + 4096);
  return file;
}

test('members with the same history and compaction recover a range between them', async () => {
  const copies = [
    copyOf('b', zeroPageWith(compactedFile(), '<22>')),
    copyOf('c', zeroPageWith(compactedFile(), '<20>')),
  ];
  const result = await fill(zeroPageWith(zeroPageWith(compactedFile(), '<20>'), '<22>'), copies);
  expect(result).toMatchObject({ lost: [], warnings: [] });
  expect(result.fills).toEqual([{ sources: new Set(['b', 'c']), first: 20, last: 23, isUnverified: false }]);
  expect(result.revisions.size).toBe(40);
});

test('a range that every member has lost stays lost', async () => {
  const damaged = zeroPageWith(compactedFile(), '<20>');
  expect(await fill(damaged, [copyOf('b', damaged)])).toMatchObject({
    lost: [{ first: 20, last: 21 }],
    fills: [],
  });
});

test.each([
  ['has another compaction', copyOf('b', database(history(), { compacted: 10 }))],
  ['has a warning', copyOf('b', compactedFile(), { hasWarnings: true })],
  ['shares no later record', copyOf('b', compactedFile(history({}, 20)))],
])('a copy that %s fills a range, which still counts as lost', async (_, copy) => {
  const result = await fill(zeroPageWith(compactedFile(), '<20>'), [copy]);
  const range = { first: 20, last: 21 };
  expect(result).toMatchObject({ lost: [range], fills: [{ ...range, isUnverified: true }] });
  expect(result.revisions.size).toBe(40);
});

test.each([2, 19, 39])('a copy whose history forks at revision %i fills nothing', async (fork) => {
  const forked = history().map((write, at) => (at + 2 < fork ? write : { ...write, value: valueAt(-at) }));
  const result = await fill(zeroPageWith(compactedFile(), '<20>'), [copyOf('b', compactedFile(forked))]);
  expect(result).toMatchObject({ contradicting: ['b'], fills: [] });
});

test('a member goes before the detached leaves, and those before the backup', async () => {
  const earlier = database(history());
  const damaged = withFreeLeaves(zeroPageWith(compactedFile(), '<20>'), earlier, '<20>');
  const backup = copyOf('backup', earlier, { isBackup: true });
  expect((await fill(damaged, [backup, copyOf('b', earlier)])).fills[0]?.sources).toEqual(new Set(['b']));
  expect((await fill(damaged, [backup])).fills[0]?.sources).toEqual(new Set(['own']));
});

test('a file that has lost its branches and buckets returns the keys of every leaf, as unverified', async () => {
  const result = await fill(compactedFile().subarray(0, 22 * 4096));
  expect(result).toMatchObject({
    base: { revision: 41, index: 141 },
    lost: [{ last: 41 }],
    fills: [{ isUnverified: true, last: 41 }],
  });
  expect(result.revisions.size).toBe(40);
});

test('a free leaf revives no key outside a lost range, or that a later leaf skips', async () => {
  const file = () =>
    withFreeLeaves(
      database(history(), { compacted: 30, removed: [5, 6, 10, 11] }),
      database(history()),
      '<5>',
      '<10>',
    );
  expect((await fill(zeroPageWith(file(), '<20>'))).revisions.has('k10')).toBe(false);
  const { revisions } = await fill(withoutBranches(file()));
  expect([revisions.has('k4'), revisions.has('k5')]).toEqual([true, false]);
});

test('a backup revives no key between leaves that are adjacent in the file', async () => {
  const damaged = zeroPageWith(
    withoutBranches(database(history(), { compacted: 30, removed: [10, 11] })),
    '<20>',
  );
  const { revisions } = await fill(damaged, [copyOf('backup', database(history()), { isBackup: true })]);
  expect([revisions.has('k10'), revisions.has('k20')]).toEqual([false, true]);
});

test('a filled key is left out if its lease has expired, or if the log deletes it', async () => {
  const writes = history({
    20: { key: 'k20', value: valueAt(20), lease: 7n },
    36: { key: 'k21', expects: 21 },
  });
  const damaged = zeroPageWith(database(writes, { compacted: 37, removed: [36] }), '<20>');
  const { revisions } = await fill(damaged, [copyOf('b', database(writes))], writes);
  expect([revisions.has('k20'), revisions.has('k21')]).toEqual([false, false]);
});

test('a value with a block of zeros is replaced or confirmed by another copy, or else named', async () => {
  const value = '<large>'.padEnd(24_000, '.');
  const writes = history({ 20: { key: 'k20', value } });
  const damaged = compactedFile(writes);
  const block = Math.ceil(damaged.indexOf('<large>') / 4096) * 4096;
  damaged.fill(0, block, block + 4096);
  const replaced = await fill(damaged, [
    copyOf('b', damaged),
    copyOf('backup', database(writes), { isBackup: true }),
  ]);
  expect([replaced.lost, replaced.warnings, replaced.values.get('k20')]).toEqual([[], [], value]);
  expect(await fill(damaged, [copyOf('b', damaged)])).toMatchObject({ lost: [], warnings: [] });
  for (const keepsZeros of [true, false]) {
    const copies = [copyOf('b', damaged, { isIndependent: false })];
    const { warnings, values } = await repair(damaged, logOf(writes), 35, { copies, keepsZeros });
    expect(warnings).toEqual(['the value of k20 at revision 20 has a block of zeros']);
    expect(values.has('k20')).toBe(keepsZeros);
  }
});

test('a result with no lost range has every record, whichever blocks the members have lost', async () => {
  const writes = history({}, 240).map((write, at) =>
    at % 7 === 0 ? { ...write, value: write.value!.repeat(7) } : write,
  );
  const sound = database(writes, { compacted: 230 });
  const blocks = fc.array(fc.nat(sound.length / 4096 - 1), { minLength: 6, maxLength: 20 });
  let complete = 0;
  const property = fc.property(blocks, blocks, async (ownLost, otherLost) => {
    const [own, other] = [ownLost, otherLost].map((each) =>
      each.reduce((file, at) => file.fill(0, at * 4096, (at + 1) * 4096), Buffer.from(sound)),
    );
    const result = await repair(own!, logOf(writes), 225, {
      copies: [copyOf('b', other!, { isIndependent: false })],
    });
    const expected = new Map(writes.slice(0, result.base.revision - 1).map(({ key, value }) => [key, value]));
    expect([...result.values].filter(([key, value]) => expected.get(key) !== value)).toEqual([]);
    if (result.lost.length > 0) return;
    complete += 1;
    expect(result.values.size).toBe(expected.size);
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
  expect(complete).toBeGreaterThan(0);
});

test.each([{}, { 41: { key: 'k2' } }])(
  'a survey finds the last revision of a file without a header: %j',
  async (changes) => {
    const { newest } = await surveyDatabase(readerOf(database(history(changes)).fill(0, 0, 8192)));
    expect(newest?.revision).toBe(41);
  },
);

test('a key is counted once, unless its last record is a deletion', async () => {
  const puts = Array.from({ length: 4_000 }, (_, at) => ({ key: `k${at % 2_000}`, value: 'v' }));
  const writes = [...puts, { key: 'k1' }, { key: 'k2' }, { key: 'k2', value: 'again' }];
  expect(await countKeys(readerOf(database(writes)))).toBe(1_999);
});
