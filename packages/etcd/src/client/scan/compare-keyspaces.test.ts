import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareKeys } from '../../keys/key-range.js';
import { KeyRecord } from '../../keys/key-record.js';
import { encodeMessage } from '../../protobuf.js';
import { EtcdError, type MemberStatus } from '../admin.js';
import { compareKeyspaces, type KeyspaceSource } from './compare-keyspaces.js';

/** `storedKey` is the key in a damaged record, which differs from the one in etcd's index. */
type Changes = Record<string, { value?: string; revision?: bigint; storedKey?: string } | 'absent'>;

const names = Array.from({ length: 100 }, (_, at) => `key${100 + at}`);

/** A server at revision 20. Its history is compacted after `readsUntilCompaction` reads. */
function server(changes: Changes = {}, readsUntilCompaction = Number.POSITIVE_INFINITY): KeyspaceSource {
  const all = [...new Set([...names, ...Object.keys(changes)])].sort().flatMap((name) => {
    const change = changes[name] ?? {};
    if (change === 'absent') return [];
    const { value = 'value', revision = 10n, storedKey = name } = change;
    return {
      key: Buffer.from(name),
      record: new KeyRecord(encodeMessage(storedKey, 2n, revision, 1n, value)),
    };
  });
  let reads = 0;
  return {
    status: async () => ({ revision: '20' }) as MemberStatus,
    async records({ from, end }, limit, revision) {
      if (++reads > 1_000) throw new Error('the walk does not end');
      if (reads > readsUntilCompaction && revision !== '20')
        throw new EtcdError('compacted', '', 'compacted');
      const found = all.filter(
        ({ key }) => compareKeys(key, from) >= 0 && (end === 'toLast' || compareKeys(key, end) < 0),
      );
      return { keys: found.slice(0, limit).map(({ record }) => record), count: found.length, revision };
    },
  };
}

test('members share a group only if no key is changed, missing or added', async () => {
  const name = fc.constantFrom(...names);
  const change = fc.oneof(
    fc.constant<Changes>({}),
    name.map((key): Changes => ({ [key]: 'absent' })),
    name.map((key): Changes => ({ [key]: { value: 'Value' } })),
    name.map((key): Changes => ({ [`${key}+`]: {} })),
    name.map(
      (last): Changes => Object.fromEntries(names.filter((key) => key <= last).map((key) => [key, 'absent'])),
    ),
  );
  await fc.assert(
    fc.property(fc.array(change, { minLength: 2, maxLength: 5 }), async (changes) => {
      const texts = changes.map((each) => JSON.stringify(each));
      expect(await compareKeyspaces(changes.map((each) => server(each)))).toEqual(
        texts.map((text) => texts.indexOf(text)),
      );
    }),
  );
});

test.each(['a', 'z'])(
  'a record whose key has turned into "%s" is found at every position',
  async (storedKey) => {
    for (const name of names)
      expect(await compareKeyspaces([server({ [name]: { storedKey } }), server(), server()])).toEqual([
        0, 1, 1,
      ]);
  },
);

const later: Changes = { key150: { value: 'new', revision: 11n }, key160: 'absent', new: { revision: 12n } };

test.each<[string, Changes, number]>([
  ['a correct snapshot matches despite later writes', {}, 0],
  ['a wrong value in a snapshot is found', { key190: { value: 'Value' } }, 2],
  ['a key that a snapshot lacks is found', { key190: 'absent' }, 2],
  ['an earlier difference still counts', { a: {} }, 2],
])('after a compaction, %s', async (_, changes, group) => {
  const snapshot = { source: server(changes), revision: '10' };
  expect(await compareKeyspaces([server(later, 1), server(later, 2)], { snapshot })).toEqual([0, 0, group]);
});

test('a member that missed later writes does not make the others disagree with a snapshot', async () => {
  const members = [server({}, 0), server(later, 0), server(later, 0)];
  const snapshot = { source: server(), revision: '10' };
  expect(await compareKeyspaces(members, { snapshot })).toEqual([0, 0, 0, 0]);
});

test('the comparison fails if the snapshot cannot be read at its revision', async () => {
  const snapshot = { source: server({}, 0), revision: '10' };
  await expect(compareKeyspaces([server()], { snapshot })).rejects.toMatchObject({ kind: 'compacted' });
});
