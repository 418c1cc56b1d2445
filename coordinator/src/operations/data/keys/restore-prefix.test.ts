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
    { prefix: '/a', overwrite: false, source: { revision: '2' }, ...request },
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
