import { EtcdError, isInRange, type RangePage } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { compareKeys, type KeyReader } from './compare-keys.js';
import { changesBetweenRevisions } from './source.js';

type Stored = RangePage['keys'][number];

const stored = (key: string, more: Partial<Stored> = {}): Stored => ({
  key: Buffer.from(key, 'latin1'),
  value: Buffer.from('value'),
  createRevision: '2',
  modRevision: '2',
  version: '1',
  lease: '0',
  ...more,
});

/** Serves the sorted keys of each revision, and rejects pages with more than `pageKeysMax` keys. */
function readerOf(revisions: Record<string, readonly Stored[]>, pageKeysMax = Infinity): KeyReader {
  return {
    async range({ from, end, limit = Infinity, revision = '' }) {
      const rest = revisions[revision]?.filter(({ key }) => isInRange(key, { from, end }));
      if (rest === undefined) throw new EtcdError('compacted', 'test', 'compacted');
      const keys = rest.slice(0, limit);
      if (keys.length > pageKeysMax) throw new EtcdError('tooLarge', 'test', 'too large');
      return { keys, more: rest.length > limit, count: rest.length, revision };
    },
  };
}

function compare(source: readonly Stored[], target: readonly Stored[], pageKeysMax?: number) {
  const reader = readerOf({ 1: source, 2: target }, pageKeysMax);
  return compareKeys({ reader, revision: '1' }, { reader, revision: '2' }, { note: () => {} });
}

it.each([
  ['value', { value: Buffer.from('other') }],
  ['lease', { lease: 'a' }],
  ['creation revision', { createRevision: '1' }],
  ['modification revision', { modRevision: '3' }],
  ['version', { version: '2' }],
])('a key whose %s differs between source and target counts as a difference', async (_field, change) => {
  expect(await compare([stored('a'), stored('b')], [stored('a'), stored('b', change)])).toMatchObject({
    keys: 2,
    differences: 1,
  });
});

it('missing and extra keys are named, with binary bytes escaped', async () => {
  const { examples } = await compare([stored('a\x1b'), stored('b')], [stored('b'), stored('\xff')]);
  expect(examples).toEqual(['a\\x1b: missing', '\\xff: unexpected']);
});

it('every page is compared, even if large values force smaller pages', async () => {
  const keys = Array.from({ length: 300 }, (_, at) => stored(String(1000 + at)));
  expect(await compare(keys, keys.slice(0, -1), 5)).toMatchObject({ keys: 300, differences: 1 });
});

it('a page may end with a key of 1 MB', async () => {
  const keys = ['a', 'b', 'c', 'd'.repeat(1e6), 'e'].map((key) => stored(key));
  expect(await compare(keys, keys)).toMatchObject({ keys: 5, differences: 0 });
});

it('etcd visits each key a few times, not once per page', async () => {
  const keys = Array.from({ length: 20_000 }, (_, at) => stored(`/app/${100_000 + at}`));
  const store = readerOf({ 1: keys, 2: [] });
  let visits = 0;
  const reader: KeyReader = {
    async range(query) {
      const page = await store.range(query);
      visits += page.count;
      return page;
    },
  };
  const found = await compareKeys({ reader, revision: '1' }, { reader, revision: '2' }, { note: () => {} });
  expect(found.keys).toBe(keys.length);
  expect(visits / keys.length).toBeLessThan(8);
});

const plain = stored('a');
const first = stored('b', { lease: '7' });
const second = stored('c', { lease: '7' });

it.each([
  ['an expired lease', '6', [plain], 'stopped'],
  ['an expired lease and a key that was created and deleted', '8', [plain], 'writing'],
  ['a deleted key', '6', [first, second], 'writing'],
  ['an updated key with a lease', '6', [plain, first, { ...second, modRevision: '6' }], 'writing'],
  ['a new key with a lease', '6', [plain, first, second, stored('d', { lease: '7' })], 'writing'],
])(
  'the source cluster counts as still being written to unless its only changes are expired leases: %s',
  async (_change, revision, keys, kind) => {
    const reader = readerOf({ 5: [plain, first, second], [revision]: keys });
    expect(await changesBetweenRevisions(reader, '5', revision)).toMatchObject({ kind });
  },
);

it('the source cluster counts as still being written to if its recent revisions were compacted and cannot be checked', async () => {
  expect(await changesBetweenRevisions(readerOf({ 6: [] }), '5', '6')).toMatchObject({ kind: 'writing' });
});

it.each([
  ['went back', '4', [plain, first, second]],
  ['advanced more than its expired leases explain', '7', [plain]],
])('a source whose revision %s counts as written to', async (_, revision, keys) => {
  const reader = readerOf({ 5: [plain, first, second], [revision]: keys });
  expect((await changesBetweenRevisions(reader, '5', revision)).kind).toBe('writing');
});
