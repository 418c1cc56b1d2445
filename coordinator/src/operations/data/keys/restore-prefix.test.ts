/** Revision 2 has the old values. Revision 3 deletes all keys, and revision 4 writes new ones. */
import type { KeyRange } from '@etcd-agent/etcd';
import { expect, it, vi } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import * as failoverKeyClientModule from './failover-key-client.js';
import { keysAtRevision } from './key-difference.js';
import { keyRangesToRestore, RestorePrefixChange } from './restore-prefix.js';
import type { KeyRestoreRequest } from './restore-request.js';
import { SnapshotKeyReader } from './snapshot-key-reader.js';

async function setUp(request: Partial<KeyRestoreRequest> = {}) {
  const world = await certifiedCluster();
  const keys = new FakeKeyspace({
    '/a': 'old',
    '/ab': 'old',
    '/ac': 'old',
    '/b': 'old',
    '/etcd-agent/lock': 'old',
  });
  await keys.deletePrefix('/');
  keys.put({ '/ab': 'new', '/ad': 'new' });
  vi.spyOn(failoverKeyClientModule, 'openKeyClient').mockResolvedValue(keys.keyClient);
  const change = new RestorePrefixChange(
    world.context,
    { prefix: '/a', withSiblings: true, overwrite: false, source: { revision: '2' }, ...request },
    () => {},
    false,
  );
  return { ...world, keys, change };
}

it.each<[Partial<KeyRestoreRequest>, string[]]>([
  [{}, ['/a', '/ac']],
  [{ overwrite: true }, ['/a', '/ab', '/ac']],
  [{ overwrite: true, exact: true }, ['/a']],
  [{ prefix: '' }, ['/a', '/ac', '/b']],
])('the request %j restores only %j', async (request, restored) => {
  const { run, scope, change, keys } = await setUp(request);
  const observed = await change.observe(scope);
  expect(change.plan(observed)).toBe(restored.length);
  expect(change.outline(restored.length, observed).confirmation!.name).toBe(request.overwrite && 'c1');
  await run(change);
  expect(keys.values).toEqual({
    '/ab': 'new',
    '/ad': 'new',
    ...Object.fromEntries(restored.map((key) => [key, 'old'])),
  });
});

it('keeps the writes made after the comparison was shown, even with --overwrite', async () => {
  const { run, outline, change, keys } = await setUp({ overwrite: true });
  await outline(change);
  keys.put({ '/a': 'later', '/ab': 'later' });
  expect(await run(change)).toMatchObject({ created: 1, conflicts: 2 });
  expect(keys.values).toEqual({ '/a': 'later', '/ab': 'later', '/ac': 'old', '/ad': 'new' });
});

it('refuses if the cluster was replaced after the comparison', async () => {
  const { run, outline, change, state, record } = await setUp();
  await outline(change);
  await state.writeJson({ ...record, clusterId: 'a'.repeat(16) }, 'bootstrap.json');
  await expect(run(change)).rejects.toThrow('the cluster was replaced');
});

it('undoes only the selected deletion, and skips leased keys', async () => {
  const { run, change, keys } = await setUp({
    prefix: '',
    source: { revision: '6' },
    deleted: { revision: '7', lastRevision: '7' },
  });
  keys.put({ '/aa': 'new', '/z': 'new' });
  keys.put({ '/ad/leader': 'new' }, '7');
  await keys.deletePrefix('/ad');
  await keys.deletePrefix('/');
  await run(change);
  expect(keys.values).toEqual({ '/ad': 'new' });
});

it('restores the value from before Kubernetes marked an object for deletion', async () => {
  const { run, change, keys } = await setUp({
    source: { revision: '6' },
    deleted: { revision: '7', lastRevision: '7' },
  });
  const marked = JSON.stringify({
    apiVersion: 'v1',
    kind: 'Thing',
    metadata: { uid: '1', deletionTimestamp: '2026-01-01T00:00:00Z' },
  });
  keys.put({ '/ab': marked, '/ae': marked });
  keys.put({ '/ab': marked });
  await keys.deletePrefix('/a');
  await run(change);
  expect(keys.values).toEqual({ '/ab': 'new', '/ad': 'new' });
});

it('writes nothing from a snapshot that changed after the comparison', async () => {
  const source = { file: 'saved.db', path: 'saved.db', recoveryFile: undefined, credentialsFile: undefined };
  const { run, change, keys } = await setUp({ source });
  const saved = new FakeKeyspace({ '/a': 'old' });
  vi.spyOn(SnapshotKeyReader, 'open').mockResolvedValue({
    file: { backend: { revision: '2', members: [] } },
    keys: (range: KeyRange) => keysAtRevision(saved.keyClient, range, '0'),
    requireUnchanged() {
      throw new Error('modified');
    },
  } as unknown as SnapshotKeyReader);
  await expect(run(change)).rejects.toThrow('modified');
  expect(keys.revision).toBe('4');
});

it.each([[{ source: { revision: '9' } }], [{ prefix: '/none' }]])(
  'refuses %j, which selects no keys',
  async (request) => {
    const { run, change } = await setUp(request);
    await expect(run(change)).rejects.toThrow(Failure);
  },
);

it("refuses to restore an agent's key", () => {
  expect(() => keyRangesToRestore('/etcd-agent/lock', true)).toThrow('belong to the agents');
});

it('undoes a deletion from two snapshots, with the values from just before it', async () => {
  const source = {
    file: 'archive',
    path: 'before',
    afterPath: 'after',
    recoveryFile: undefined,
    credentialsFile: undefined,
  };
  const { run, change, keys } = await setUp({ source, deleted: { revision: '3', lastRevision: '3' } });
  const before = new FakeKeyspace({ '/a': 'old', '/ac': 'old', '/ae': 'old' });
  before.put({ '/a': 'too late' });
  const after = new FakeKeyspace({ '/ac': 'old' });
  vi.spyOn(SnapshotKeyReader, 'open').mockImplementation(
    async (path) =>
      ({
        file: { backend: { revision: '3', members: [] } },
        keys: (range: KeyRange, revision = '0') =>
          keysAtRevision((path === 'after' ? after : before).keyClient, range, revision),
        requireUnchanged() {},
      }) as unknown as SnapshotKeyReader,
  );
  expect(change.audit(await run(change)).outcome).toBe('ok');
  expect(keys.values).toEqual({ '/a': 'old', '/ab': 'new', '/ad': 'new', '/ae': 'old' });
});

it.each([
  [false, 1],
  [true, 2],
])('with --overwrite set to %s, the operator confirms %i steps', async (overwrite, steps) => {
  const { outline, change } = await setUp({ overwrite });
  expect((await outline(change)).steps).toHaveLength(steps);
});

/** Revision 6 has `before`, and the next ones replace it with `live`. */
async function setUpWith(
  request: Partial<KeyRestoreRequest>,
  before: Record<string, string>,
  live: Record<string, string>,
) {
  const world = await setUp({ withSiblings: false, overwrite: true, source: { revision: '6' }, ...request });
  await world.keys.deletePrefix('/');
  world.keys.put(before);
  await world.keys.deletePrefix('/');
  world.keys.put(live);
  return world;
}

it.each([
  ['/size', { '/size': '1', '/size-max': '1' }, '/size --exact --revision 6 --overwrite\n'],
  ['/db1', { '/db1/a': '1', '/db10/a': '1' }, '/db1/ --revision 6 --overwrite\n'],
  ['/db2', { '/db2': '1', '/db2/a': '1', '/db20/a': '1' }, '/db2/ --revision'],
])('refuses to write the siblings of %s', async (prefix, before, narrower) => {
  const { run, change, keys } = await setUpWith({ prefix }, before, {});
  await expect(run(change)).rejects.toMatchObject({
    parts: { exit: 'refused', next: expect.stringContaining(narrower) },
  });
  expect(keys.values).toEqual({});
});

it('accepts siblings that would not be written', async () => {
  const before = { '/size': '1', '/size-max': '1' };
  const { run, change, keys } = await setUpWith({ prefix: '/size' }, before, { ...before, '/size': '2' });
  await run(change);
  expect(keys.values).toEqual(before);
});

const patroni = {
  '/db/config': '{"ttl":30}',
  '/db/failover': '{"leader":"pg1"}',
  '/db/failsafe': '{"pg1":"http://pg1:8008/patroni"}',
  '/db/history': '[[1,100,"no recovery target specified"]]',
  '/db/initialize': '7312345678901234567',
  '/db/note': 'old',
  '/db/status': '{"optime":100}',
  '/db/sync': '{"leader":"pg1","sync_standby":"pg2"}',
};

it.each(['/db/', ''])(
  "under %j, keeps Patroni's current keys, and restores no election key",
  async (prefix) => {
    const live = {
      '/db/config': '{"ttl":40}',
      '/db/history': '[[1,100,""],[2,200,""]]',
      '/db/initialize': '7412345678901234567',
      '/db/status': '{"optime":200}',
      '/db/sync': '{"leader":"pg1","sync_standby":"pg3"}',
    };
    const { run, change, keys } = await setUpWith({ prefix }, patroni, live);
    await run(change);
    expect(keys.values).toEqual({ ...live, '/db/note': 'old' });
  },
);

it('restores a deleted Patroni cluster paused, and without its election keys', async () => {
  const { run, change, keys, scope } = await setUpWith({ prefix: '/db/', overwrite: false }, patroni, {});
  expect((await change.observe(scope)).comparison.pausedPatroni).toEqual(['/db/']);
  await run(change);
  const { '/db/sync': _, '/db/failover': __, '/db/failsafe': ___, ...others } = patroni;
  expect(keys.values).toEqual({ ...others, '/db/config': '{"ttl":30,"pause":true}' });
});

it("writes one of Patroni's keys with --exact", async () => {
  const live = { ...patroni, '/db/config': '{"ttl":40}' };
  const { run, change, keys } = await setUpWith({ prefix: '/db/config', exact: true }, patroni, live);
  await run(change);
  expect(keys.values).toEqual(patroni);
});

it("overwrites another application's config, but not Stolon's cluster data", async () => {
  const stolon = (version: number) => ({ '/x/clusterdata': `{"formatVersion":${version},"keepers":{}}` });
  const before = { '/x/config': '{"ttl":30}', ...stolon(1) };
  const { run, change, keys } = await setUpWith({ prefix: '/x/' }, before, {
    '/x/config': '{"ttl":40}',
    ...stolon(2),
  });
  await run(change);
  expect(keys.values).toEqual({ ...before, ...stolon(2) });
});

it.each<[Partial<KeyRestoreRequest>, object[], boolean]>([
  [{}, [], true],
  [{ force: true }, [], false],
  [{ deleted: { revision: '7', lastRevision: '7' } }, [], false],
  [{ deleted: { revision: '7', lastRevision: '7' } }, [{ kind: 'Owner', name: 'a', uid: '2' }], true],
])(
  'under a running API server, %j with the owners %j is refused: %s',
  async (request, ownerReferences, isRefused) => {
    const object = JSON.stringify({
      apiVersion: 'v1',
      kind: 'Thing',
      metadata: { uid: '1', ownerReferences },
    });
    const { run, change, keys } = await setUpWith(
      { prefix: '/registry/things/', ...request },
      { '/registry/things/a': object },
      {},
    );
    keys.put({ '/registry/masterleases/a': '' }, '7');
    if (isRefused) await expect(run(change)).rejects.toThrow('API server is running');
    else expect(await run(change)).toMatchObject({ created: 1 });
  },
);
