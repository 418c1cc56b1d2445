/** Lists seeded histories as the agent does, runs each printed undo as the coordinator does, and checks it against a model. */
import { createHash } from 'node:crypto';
import { loadChangeListing } from '@etcd-agent/agent';
import { loadDeleteUndo } from '@etcd-agent/coordinator';
import {
  prefixRange,
  type RaftRequest,
  type RequestedWrite,
  type RevisionSample,
  type StoredChange,
} from '@etcd-agent/etcd';
import { expect, test } from 'vitest';

const { ChangeAuthors, ChangeList, describeChangeRow, LeasedDeletes } = await loadChangeListing();
const { pairDeletedKeys, planKeyUndo, guardedPutFor, undoCommand } = await loadDeleteUndo();

const seeds = 100;

interface Entry {
  readonly value: string;
  readonly hasLease: boolean;
}

/** A key-value store that remembers what each delete destroyed. Raft indexes equal revisions. */
class Model {
  readonly live = new Map<string, Entry>();
  readonly states = [new Map<string, Entry>(), new Map<string, Entry>()];
  readonly destroyed: (Entry & { key: string; revision: number; user: string })[] = [];
  readonly changes: StoredChange[] = [];
  readonly requests = new Map<number, RaftRequest>();
  readonly samples: RevisionSample[] = [];

  constructor() {
    this.wait(2);
  }

  wait(seconds: number): void {
    const revision = this.states.length - 1;
    for (let passed = 0; passed < seconds; passed += 2)
      this.samples.push({
        atMs: this.samples.length * 2_000,
        revision,
        minIndex: revision,
        maxIndex: revision,
      });
  }

  put(key: string, hasLease = false): void {
    this.commit('app', [], [], { key, hasLease });
  }

  delete(user: string, key: string, renamedTo?: string): void {
    const put =
      renamedTo === undefined || renamedTo === key ? undefined : { key: renamedTo, hasLease: false };
    if (this.live.has(key))
      this.commit(user, [{ kind: 'deletes', key: Buffer.from(key), operand: Buffer.of() }], [key], put);
  }

  deletePrefix(user: string, prefix: string): void {
    const { from, end } = prefixRange(Buffer.from(prefix));
    this.commit(
      user,
      [{ kind: 'rangeDeletes', key: from, operand: end as Uint8Array }],
      this.keysUnder(prefix),
    );
  }

  expire(prefix: string): void {
    const keys = this.keysUnder(prefix).filter((key) => this.live.get(key)!.hasLease);
    this.commit('', [{ kind: 'leaseRevocations' }], keys);
  }

  keysUnder(prefix: string, state = this.live): string[] {
    return [...state.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  private commit(
    user: string,
    writes: RequestedWrite[],
    deleted: string[],
    put?: { key: string; hasLease: boolean },
  ): void {
    if (deleted.length === 0 && put === undefined) return;
    const revision = this.states.length;
    for (const key of deleted) {
      this.destroyed.push({ ...this.live.get(key)!, key, revision, user });
      this.live.delete(key);
      this.changes.push({
        revision,
        operation: 'delete',
        key: Buffer.from(key),
        value: Buffer.of(),
        hasLease: false,
      });
    }
    if (put !== undefined) {
      const { key, hasLease } = put;
      const operation = this.live.has(key) ? 'update' : 'create';
      this.live.set(key, { value: `v${revision}`, hasLease });
      this.changes.push({
        revision,
        operation,
        key: Buffer.from(key),
        value: Buffer.from(`v${revision}`),
        hasLease,
      });
    }
    this.requests.set(revision, { user: Buffer.from(user), writes });
    this.states.push(new Map(this.live));
  }
}

function listDeletes(model: Model, limit = 1_000) {
  model.wait(2);
  const leased = new LeasedDeletes();
  for (const change of model.changes) leased.add(change);
  const list = new ChangeList(limit, model.samples);
  model.changes.toReversed().every((change) => list.add(change, leased.at(change.revision)));
  const authors = new ChangeAuthors(list.finish(), model.samples);
  for (const [index, request] of model.requests) authors.add(index, request);
  return list
    .summarize(authors)
    .rows.filter(({ operation }) => operation === 'delete')
    .map((row) => describeChangeRow(row, 0, false))
    .map((row) => ({
      ...row,
      undo: undoCommand({ ...row, undo: planKeyUndo(row, { compacted: 0, ranges: [] }) }),
    }));
}

/** Returns the writes of a printed command in a cluster that has the keys in `live`. */
async function paste(model: Model, command: string, live: Map<string, Entry>): Promise<string[]> {
  const [, prefix, first, last = first] = /data restore (\S+)(?: --exact)? --deleted (\d+)(?:-(\d+))?$/.exec(
    command,
  )!;
  async function* read(state: Map<string, Entry>) {
    for (const key of model.keysUnder(prefix!, state)) {
      const { value, hasLease } = state.get(key)!;
      yield {
        key: Buffer.from(key),
        value: Buffer.from(value),
        lease: hasLease ? '7' : '0',
        modRevision: '1',
      };
    }
  }
  const writes: string[] = [];
  const before = read(model.states[Number(first) - 1]!);
  for await (const pair of pairDeletedKeys(before, read(model.states[Number(last)]!), read(live))) {
    const put = guardedPutFor(pair, false);
    if (put !== undefined) writes.push(`${put.key}=${put.value}`);
  }
  return writes.sort();
}

function randomHistory(seed: number): Model {
  let draws = 0;
  const below = (count: number) =>
    createHash('sha256').update(`${seed} ${draws++}`).digest().readUInt32BE() % count;
  const anyPrefix = () => ['/app/', '/app/a/', '/app/b/', '/app/a/1'][below(4)]!;
  const anyKey = () => `${anyPrefix()}${below(12)}`;
  const model = new Model();
  const background = [
    () => model.put(anyKey()),
    () => model.put(anyKey(), true),
    () => model.expire(anyPrefix()),
    () => model.delete('careful', anyKey()),
    () => model.delete('careful', anyKey(), anyKey()),
    () => model.wait(below(8)),
  ];
  const interfere = () => {
    while (below(2 + (seed % 4)) === 0) background[below(background.length)]!();
  };
  for (let round = 0; round < 3; round += 1) {
    for (let count = 0; count < 30; count += 1) model.put(anyKey(), below(6) === 0);
    interfere();
    if (below(3) === 0) model.deletePrefix('careless', anyPrefix());
    else
      for (const key of model.keysUnder(anyPrefix())) {
        model.delete('careless', key);
        interfere();
      }
    interfere();
  }
  return model;
}

test('every printed undo restores exactly the keys of its row, each with its last value', async () => {
  const texts = (lost: Model['destroyed']) => lost.map(({ key, value }) => `${key}=${value}`).sort();
  let massDeletes = 0;
  for (let seed = 1; seed <= seeds; seed += 1) {
    const model = randomHistory(seed);
    const restorable = model.destroyed.filter(({ hasLease }) => !hasLease);
    const rows = listDeletes(model).filter(({ undo }) => undo !== null);
    const restored: string[] = [];
    for (const row of rows) {
      const where = `seed ${seed}: ${row.undo}`;
      const lost = restorable.filter(
        ({ key, revision }) =>
          key.startsWith(row.key) && row.revision <= revision && revision <= row.lastRevision,
      );
      const writes = await paste(model, row.undo!, new Map());
      restored.push(...writes);
      expect(writes, where).toEqual(texts(lost));
      expect(writes.length, where).toBe(row.keys - row.leased!);
      expect(writes, where).not.toEqual([]);
      expect(await paste(model, row.undo!, model.live), where).toEqual(
        texts(lost.filter(({ key }) => !model.live.has(key))),
      );
      // An intended delete is never part of an accident's row.
      expect(new Set(lost.map(({ user }) => user)).size, where).toBe(1);
      if (row.revision < row.lastRevision) massDeletes += 1;
    }
    expect(restored.sort(), `seed ${seed}: each lost value has one undo`).toEqual(texts(restorable));
    const firstPage = listDeletes(model, 1 + (seed % 20)).filter(({ undo }) => undo !== null);
    expect(firstPage, `seed ${seed}: the limit changes no row`).toEqual(rows.slice(0, firstPage.length));
  }
  expect(massDeletes).toBeGreaterThan(seeds);
});

function modelWith(keys: readonly string[]): Model {
  const model = new Model();
  for (const key of keys) model.put(key);
  return model;
}
const numbered = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at);
const undoable = (model: Model) =>
  listDeletes(model).flatMap(({ undo, key, keys }) => (undo ? `${key} ${keys}` : []));

test('expiries neither connect two deletes nor split a mass delete', () => {
  const keys = numbered('/app/', 6);
  const model = modelWith(['/app/token', ...keys]);
  model.delete('root', '/app/token');
  for (const key of [...numbered('/absent/', 6), ...keys]) {
    model.put('/app/session', true);
    model.wait(2);
    model.expire('/app/');
    model.delete('root', key);
  }
  expect(undoable(model)).toEqual(['/app/ 6', '/app/token 1']);
});

test("a prefix delete is separate from the same user's deletes just before it", () => {
  const jobs = numbered('/app/job', 6);
  const model = modelWith([...jobs, ...numbered('/app/cache/', 100), ...numbered('/app/data', 100)]);
  for (const key of jobs) model.delete('root', key);
  model.deletePrefix('root', '/app/cache/');
  model.deletePrefix('root', '/app/');
  expect(undoable(model)).toEqual(['/app/ 100', '/app/cache/ 100', '/app/ 6']);
});

test("a mass delete excludes the same user's delete in another directory", () => {
  const keys = numbered('/app/users/', 8).toSpliced(4, 0, '/app/token');
  const model = modelWith(keys);
  for (const key of keys) model.delete('root', key);
  expect(undoable(model)).toEqual(['/app/users/ 8', '/app/token 1']);
});
