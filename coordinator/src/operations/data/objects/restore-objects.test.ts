import { EtcdError, type GuardedPut, kubernetes } from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { CommandContext } from '../../../base/context.js';
import type { AuditedSteps } from '../../runner/change.js';
import * as liveReader from './live-reader.js';
import type { ObjectSelection } from './read-objects.js';
import { RestoreObjectsChange } from './restore-objects.js';

beforeEach(() => {
  vi.spyOn(liveReader, 'createLiveObjectReader').mockImplementation(
    (client) => (client as unknown as { reader: never }).reader,
  );
});
afterEach(() => vi.restoreAllMocks());

type State = Record<string, Buffer>;
const root = '/registry/';
const marked = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const owned = { ownerReferences: [{ kind: 'Thing', name: 'web', uid: 'web' }] };
const object = (uid: string, metadata = {}): Buffer =>
  Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'Thing', metadata: { uid, ...metadata } }));
const namespace = { 'namespaces/shop': object('shop') };
const owner = { 'deployments/shop/web': object('web') };
const dependents = { 'replicasets/shop/a': object('a', owned), 'replicasets/shop/b': object('b', owned) };

/** Sets up the restore of `source` into an in-memory store, in which all of `live` has one revision. */
function setUp(source: State, live: State, overrides: object = {}) {
  const store = new Map<string, GuardedPut & { lease: string }>();
  let revision = 1;
  const put = (state: State): void => {
    revision += 1;
    for (const [path, value] of Object.entries(state))
      store.set(root + path, {
        key: Buffer.from(root + path),
        value,
        modRevision: String(revision),
        lease: '0',
      });
  };
  put(live);
  const transactions: string[] = [];
  const client = {
    ping: async () => {},
    read: async (key: Uint8Array | string) => store.get(String(key)),
    async putIfUnchanged(puts: readonly GuardedPut[]) {
      const conflicts = puts.filter(
        ({ key, modRevision }) => modRevision !== (store.get(String(key))?.modRevision ?? '0'),
      );
      if (conflicts.length > 0) return conflicts;
      put(
        Object.fromEntries(
          puts.map(({ key, value }) => [String(key).slice(root.length), Buffer.from(value)]),
        ),
      );
      transactions.push(puts.map(({ key }) => String(key).split('/').at(-1)).join('+'));
      return [];
    },
  };
  const keys = (prefix: string) => [...store.keys()].filter((key) => key.startsWith(prefix));
  const reader = {
    read: client.read,
    keys,
    entries: (prefix: string) => keys(prefix).map((key) => store.get(key)),
  };
  const selection = {
    target: { root, kind: 'objects', name: 'web' },
    cluster: { topology: { name: 'test', etcd: {} } },
    source: { revision: '1' },
    command: 'undo',
    keyClient: { reader, call: (run: (client: unknown) => unknown) => run(client) },
    spool: { load: (offset: number) => Object.values(source)[offset] },
    objects: Object.entries(source).map(([path, value], offset) => ({
      ...kubernetes.readObject(kubernetes.parseObjectPath(root + path, root)!, value),
      relation: 'root',
      offset,
    })),
    ...overrides,
  } as unknown as ObjectSelection;
  const context = {
    progress: { phase: (_: string, run: (report: unknown) => unknown) => run({ note: () => {} }) },
    cancellation: { abortable: (run: (signal: AbortSignal) => unknown) => run(new AbortController().signal) },
  } as unknown as CommandContext;
  const steps = { step: (_: string, run: () => unknown) => run() } as unknown as AuditedSteps;
  const change = new RestoreObjectsChange(context, selection, () => {});
  const execute = (plan: kubernetes.RestorePlan) => change.execute(plan, plan, steps);
  return { change, execute, put, client, transactions };
}

test.each<[string, State, string[]]>([
  ['a missing namespace', {}, ['web', 'a', 'b', 'shop']],
  ['an existing namespace', namespace, ['web+a+b', 'a', 'b']],
])('in %s, objects of one resource end with different revisions', async (_, live, expected) => {
  const { change, execute, transactions } = setUp({ ...namespace, ...owner, ...dependents }, live);
  expect(await execute(await change.observe())).toMatchObject({ overwritten: 0, conflicts: 0 });
  expect(transactions).toEqual(expected);
});

test("a controller's write during a rewrite is kept, and is not a conflict", async () => {
  const { change, execute, put, client, transactions } = setUp({ ...owner, ...dependents }, namespace);
  const { read } = client;
  vi.spyOn(client, 'read').mockImplementationOnce(async (key) => {
    const found = await read(key);
    put({ 'replicasets/shop/a': object('a') });
    return found;
  });
  expect(await execute(await change.observe())).toMatchObject({ created: 3, conflicts: 0 });
  expect(transactions).toEqual(['web+a+b', 'b']);
});

test('a repeated run rewrites the objects that share a revision, and the next has nothing to do', async () => {
  const all = { ...namespace, ...owner, ...dependents };
  const { change, execute, transactions } = setUp(all, all);
  const plan = await change.observe();
  expect(change.outline(plan).steps).toEqual(['rewrite objects that share a revision (2)']);
  expect(await execute(plan)).toMatchObject({ created: 0, overwritten: 0 });
  expect(transactions).toEqual(['a', 'b']);
  expect(change.outline(await change.observe()).steps).toEqual([]);
});

test.each<[string, State]>([
  ['a missing namespace', {}],
  ['an existing namespace', namespace],
])("in %s, nothing is written after an owner's write conflicts", async (_, live) => {
  const { change, execute, put, transactions } = setUp({ ...namespace, ...owner, ...dependents }, live);
  const plan = await change.observe();
  put({ 'deployments/shop/web': object('new') });
  expect(await execute(plan)).toMatchObject({ created: 0, conflicts: 1 });
  expect(transactions).toEqual([]);
});

test('a terminating owner does not count as present', async () => {
  const { change, put } = setUp(dependents, { ...namespace, ...owner });
  expect((await change.observe()).objects[0]?.action).toBe('restore');
  put({ 'deployments/shop/web': object('web', marked) });
  expect((await change.observe()).objects[0]?.action).toBe('skip');
});

test('an unsafe order is refused while the controller manager renews its Lease', async () => {
  const lease = { 'leases/kube-system/kube-controller-manager': object('lease') };
  const { change, put } = setUp(namespace, { ...lease, 'namespaces/shop': object('shop', marked) });
  const sleep = vi.spyOn(systemClock, 'sleep').mockImplementation(async () => put(lease));
  await expect(change.observe()).rejects.toThrow('controller manager is running');
  sleep.mockImplementation(async () => {});
  expect((await change.observe()).hazard).toContain('terminating');
});

test('a restore is refused while a newer namespace of the same name is terminating', async () => {
  const { change } = setUp(namespace, { 'namespaces/shop': object('new', marked) });
  await expect(change.observe()).rejects.toThrow('another namespace named shop');
});

test('the cluster name is required for a foreign snapshot, and if no Lease shows that the controllers are stopped', async () => {
  const required = async ({ change }: ReturnType<typeof setUp>) =>
    change.outline(await change.observe()).confirmation!.name;
  expect(await required(setUp(namespace, {}))).toBeUndefined();
  expect(await required(setUp(namespace, {}, { isFromOtherCluster: true }))).toBe('test');
  const { change } = setUp(namespace, { 'namespaces/shop': object('shop', marked) });
  expect((await change.observe()).risks.join()).toContain('has no Lease');
});

test.each([
  [{ options: { ETCD_MAX_TXN_OPS: '3' } }, true],
  [{ options: { ETCD_MAX_TXN_OPS: '2' } }, false],
  [{ maxRequestBytes: 400 }, false],
])('with the limits %j, an owner and two dependents are written atomically: %s', async (etcd, isAtomic) => {
  const { change } = setUp({ ...owner, ...dependents }, namespace, { cluster: { topology: { etcd } } });
  expect(
    (await change.observe()).groups.some((group) => group.isAtomic && group.decisions.length === 3),
  ).toBe(isAtomic);
});

test('a controller manager that starts after the first check is detected by the second', async () => {
  const lease = { 'leases/kube-system/kube-controller-manager': object('lease') };
  const { change, put } = setUp(namespace, { ...lease, 'namespaces/shop': object('shop', marked) });
  const sleep = vi.spyOn(systemClock, 'sleep').mockResolvedValue();
  await change.observe();
  put(lease);
  sleep.mockImplementation(async () => put(lease));
  await expect(change.observe()).rejects.toThrow('controller manager is running');
});

test('the namespace is not restored after one of its objects was too large', async () => {
  const { change, execute, client, transactions } = setUp({ ...namespace, ...owner }, {});
  vi.spyOn(client, 'putIfUnchanged').mockRejectedValueOnce(new EtcdError('tooLarge', '', ''));
  expect(change.audit(await execute(await change.observe())).outcome).toBe('failed');
  expect(transactions).toEqual([]);
});

test('a group that must wait for the watchers is written after the delay', async () => {
  const { change, execute, transactions } = setUp(namespace, {});
  vi.spyOn(systemClock, 'sleep').mockImplementation(async () => void transactions.push('delay'));
  const plan = await change.observe();
  await execute({ ...plan, groups: plan.groups.map((group) => ({ ...group, waits: true })) });
  expect(transactions[0]).toBe('delay');
});

test('no atomic group is written after an interruption', async () => {
  const { change, execute, transactions } = setUp({ ...owner, ...dependents }, namespace);
  const plan = await change.observe();
  vi.spyOn(AbortController.prototype, 'signal', 'get').mockReturnValueOnce(AbortSignal.abort());
  expect(await execute(plan)).toMatchObject({ interrupted: true });
  expect(transactions).toEqual([]);
});

test("a client's objects are not rewritten after they caused a conflict", async () => {
  const { change, execute, put, transactions } = setUp({ ...owner, ...dependents }, namespace);
  const plan = await change.observe();
  put(dependents);
  await execute(plan);
  expect(transactions).toEqual([]);
});
