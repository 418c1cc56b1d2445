import { expect, it } from 'vitest';
import { ChangeAuthors } from './authors.js';
import { ChangeList } from './change-list.js';

/** Each change has its own revision, starting at 1, and follows the previous one after `stepMs`. */
function list(changes: readonly string[], { limit = 50, stepMs = 1_000 } = {}) {
  const samples = [...changes, ''].map((_, revision) => ({
    atMs: revision * stepMs,
    revision,
    minIndex: 0,
    maxIndex: 0,
  }));
  const collector = new ChangeList(limit, samples);
  [...changes.entries()].reverse().every(([at, text]) => {
    const [operation, key] = text.split(' ') as ['create', string];
    return collector.add(
      { revision: at + 1, operation, key: Buffer.from(key), value: Buffer.alloc(0), hasLease: false },
      0,
    );
  });
  const { rows, more } = collector.summarize(new ChangeAuthors(collector.finish(), samples));
  return {
    more,
    rows: rows.map((row) => `${row.revision}-${row.lastRevision} ${row.operation} ${row.prefix} ${row.keys}`),
  };
}
const deletes = (names: string) => [...names].map((name) => `delete /ns/${name}`);

it('deletes in quick succession become one entry, even between other writes', () => {
  expect(list([...deletes('abc'), 'update /lease', ...deletes('defg')]).rows).toEqual([
    '1-8 delete /ns/ 7',
    '4-4 update /lease 1',
  ]);
});

it('a few deletes, or deletes that are far apart, are listed separately', () => {
  expect(list(deletes('abcd')).rows).toHaveLength(4);
  expect(list(deletes('abcdefg'), { stepMs: 6_000 }).rows).toHaveLength(7);
});

it('a queue that creates and deletes keys is not a mass delete', () => {
  expect(
    list([...'abcdefg'].flatMap((name) => [`create /q/${name}`, `delete /q/${name}`])).rows,
  ).toHaveLength(14);
});

it('the limit never cuts a mass delete, whose undo would then be partial', () => {
  expect(list([...deletes('abc'), 'update /x', 'update /x', ...deletes('def')], { limit: 1 })).toEqual({
    more: true,
    rows: ['1-8 delete /ns/ 6'],
  });
});

it('the batches of data delete are one entry, even if they have more keys than can be tracked', () => {
  const collector = new ChangeList(50, []);
  for (let at = 120_000; at > 0; at -= 1) {
    const key = Buffer.from(`/ns/${at}`);
    collector.add(
      { revision: Math.ceil(at / 50_000), operation: 'delete', key, value: key, hasLease: false },
      0,
    );
  }
  expect(collector.summarize(new ChangeAuthors(collector.finish(), [])).rows).toMatchObject([
    { keys: 120_000 },
  ]);
});

/** Returns the revision at which a quick search stops. Each revision has 32 MiB of other keys and takes 1 s. */
function stopOf(deletedAt: readonly number[], leased = 0): number | undefined {
  const samples = Array.from({ length: 101 }, (_, revision) => ({
    atMs: revision * 1_000,
    revision,
    minIndex: 0,
    maxIndex: 0,
  }));
  const collector = new ChangeList(50, samples);
  for (let revision = 100; revision > 0; revision -= 1) {
    const key = Buffer.from(`/ns/${revision}`);
    if (deletedAt.includes(revision))
      collector.add({ revision, operation: 'delete', key, value: key, hasLease: false }, leased);
    collector.advance({ revision, records: 1, bytes: 32 * 1024 ** 2 });
    if (collector.isFarBeyondDelete) return revision;
  }
  return undefined;
}

it('a quick search stops beyond a delete, but not within 5 s of it, where it could continue', () => {
  expect(stopOf([100, 20])).toBe(94);
  expect(stopOf([100, 95, 90, 20])).toBe(84);
});

it('a quick search continues until it finds a delete that can be undone', () => {
  expect(stopOf([20])).toBe(14);
  expect(stopOf([100], 1)).toBeUndefined();
});
