import { expect, test } from 'vitest';
import { encryptedObject, storedObject } from '../testing/kubernetes-objects.js';
import type { CascadeTarget } from './key-layout.js';
import { findRegistryRoots, readLiveState } from './live-state.js';
import { planRestore } from './restore-plan.js';
import { selectObjects } from './selection.js';

type State = Record<string, Buffer>;
const shop: CascadeTarget = { root: '/registry/', kind: 'namespace', name: 'shop' };
const dbs: CascadeTarget = { root: '/registry/', kind: 'crd', name: 'dbs.a.io' };
const crdKey = 'apiextensions.k8s.io/customresourcedefinitions/dbs.a.io';
const crdOf = (version: string, scope = 'Namespaced') => ({
  [crdKey]: storedObject('Crd/dbs', { spec: { scope, versions: [{ name: version }] } }),
});
const namespace = { 'namespaces/shop': storedObject('Namespace/shop') };
const database = { 'a.io/dbs/shop/db': storedObject('Db/db') };
const workload = {
  'replicasets/shop/rs': storedObject('ReplicaSet/rs', { owners: ['Deployment/web'] }),
  'deployments/shop/web': storedObject('Deployment/web', { owners: ['Db/db'] }),
};

function readerOf(state: State, root = '/registry/') {
  const all = Object.entries(state).map(([key, value]) => ({
    key: Buffer.from(key.startsWith('/') ? key : root + key),
    value,
    modRevision: '9',
    lease: '0',
  }));
  const under = (prefix: string) => all.filter(({ key }) => String(key).startsWith(prefix));
  return {
    read: async (key: string) => all.find((each) => String(each.key) === key),
    async *entries(prefix: string) {
      yield* under(prefix);
    },
    async *keys(prefix: string) {
      yield* under(prefix).map(({ key }) => String(key));
    },
  };
}

/** In `order`, brackets enclose a transaction. */
async function plan(source: State, live: State = {}, target = shop, presumed?: string[]) {
  const keys = readerOf({ ...namespace, ...crdOf('v1'), ...source }, target.root).entries('');
  const selected = await selectObjects(target, keys, () => 0, presumed && new Set(presumed));
  const state = await readLiveState(
    readerOf({ ...crdOf('v1'), ...live }, target.root),
    target.root,
    selected,
  );
  const result = planRestore(target, selected, state, ({ length }) => length <= 3);
  const order = result.groups.map(({ decisions, waits, isAtomic }) => {
    const names = decisions.map(({ object }) => object.name).join(' ');
    return `${waits ? 'WAIT ' : ''}${isAtomic ? `[${names}]` : names}`;
  });
  return {
    ...result,
    order: order.join(' ').trim(),
    of: (name: string) => result.objects.find((each) => each.name === name)!,
  };
}

test('owners precede their dependents, and only what the Namespace owns follows it', async () => {
  const { order, hazard } = await plan({
    ...workload,
    ...database,
    'secrets/shop/password': encryptedObject,
    'serviceaccounts/shop/account': storedObject('ServiceAccount/account'),
    'clusterroles/role': storedObject('ClusterRole/role', { owners: ['Namespace/shop'] }),
  });
  expect([order, hazard]).toEqual(['account db web WAIT password rs shop role', undefined]);
});

test("the selection follows the path, including OpenShift's second prefix", async () => {
  const paths = [
    'services/specs/shop/a',
    '/openshift.io/routes/shop/b',
    'secrets/shop-2/c',
    'secrets/x/shop',
    'a.io/shop/d',
    'minions/shop',
  ];
  const source = Object.fromEntries(paths.map((path) => [path, storedObject(`Thing/${path}`)]));
  expect((await plan(source, {}, { ...shop, root: '/kubernetes.io/' })).order).toBe('a b shop');
});

test('a custom prefix is detected', async () => {
  const reader = readerOf({
    '/a/b/namespaces/kube-system': encryptedObject,
    '/c/namespaces/kube-system': encryptedObject,
  });
  expect(await findRegistryRoots(reader, '')).toEqual(['/a/b/', '/c/']);
  expect(await findRegistryRoots(reader, '/c')).toEqual(['/c/']);
});

test('generated objects and volumes are skipped, manual ones return, and Jobs are listed', async () => {
  const { order, of } = await plan({
    'jobs/shop/job': storedObject('Job/job'),
    'pods/shop/owned': storedObject('Pod/owned', { owners: ['Job/job'] }),
    'pods/shop/bare': storedObject('Pod/bare'),
    'events/shop/event': storedObject('Event/event'),
    'configmaps/shop/leaving': storedObject('ConfigMap/leaving', { isMarked: true }),
    'services/specs/shop/web': storedObject('Service/web', { spec: { selector: { a: 'b' } } }),
    'services/endpoints/shop/web': storedObject('Endpoints/web'),
    'services/endpoints/shop/manual': storedObject('Endpoints/manual'),
    'persistentvolumes/pv': storedObject('PersistentVolume/pv', { owners: ['Namespace/shop'] }),
  });
  expect(order).toBe('job bare web manual shop');
  expect(of('job').warning).toContain('runs again');
});

test.each([
  [{ clusterIPs: ['fd00::1'] }, 'skip'],
  [{ healthCheckNodePort: 30001 }, 'skip'],
  [{ clusterIP: 'None', ports: [{ port: 80 }] }, 'restore'],
])('if another Service also has %j, the action is %s', async (spec, action) => {
  const { of } = await plan(
    { 'services/specs/shop/a': storedObject('Service/a', { spec }) },
    { 'services/specs/x/b': storedObject('Service/b', { spec }) },
  );
  expect(of('a').action).toBe(action);
});

test.each([
  ['Claim/c', 'Retain', /^null$/],
  ['Claim/c', 'Delete', /being reclaimed/],
  ['Claim/other', 'Retain', /another claim/],
])(
  'a volume for %s with the policy %s gives the warning %s',
  async (uid, persistentVolumeReclaimPolicy, warning) => {
    const { of } = await plan(
      { 'persistentvolumeclaims/shop/c': storedObject('Claim/c', { spec: { volumeName: 'v' } }) },
      {
        'persistentvolumes/v': storedObject('Volume/v', {
          spec: { claimRef: { uid }, persistentVolumeReclaimPolicy },
        }),
      },
    );
    expect(String(of('c').warning)).toMatch(warning);
  },
);

test('objects that were created again are kept, and their previous dependents are skipped', async () => {
  const live = {
    'namespaces/shop': storedObject('Namespace/shop/2'),
    'a.io/dbs/shop/db': storedObject('Db/db/2'),
  };
  const { order, of, hasRecreated } = await plan(
    { ...database, ...workload, 'configmaps/shop/c': storedObject('ConfigMap/c') },
    live,
  );
  expect([order, hasRecreated]).toEqual(['c', true]);
  expect(of('db')).toMatchObject({ action: 'keep', detail: 'UID Db/db/2, was Db/db' });
  expect(of('rs')).toMatchObject({ action: 'skip', detail: 'deployment/web' });
});

test('an owner outside the namespace is looked up', async () => {
  const source = { 'roles/shop/r': storedObject('Role/r', { owners: ['Tenant/t'] }) };
  expect((await plan(source)).order).toBe('shop');
  expect((await plan(source, { 'a.io/tenants/t': storedObject('Tenant/t') })).order).toBe('r shop');
});

test('an object is skipped unless its CRD and its namespace can hold it', async () => {
  expect((await plan(database, crdOf('v2'))).of('db').reason).toBe('its CRD lacks version v1');
  expect((await plan(database, crdOf('v1', 'Cluster'))).of('db').reason).toBe('its CRD has another scope');
  expect((await plan(database, {}, dbs)).prerequisites).toEqual([shop]);
  expect((await plan({ 'b.io/xs/shop/x': storedObject('X/x') })).of('x').reason).toBe(
    'crd xs.b.io is missing',
  );
});

test('an encryption key that no live value uses is a risk, and so is plaintext among encrypted values', async () => {
  const rotated = Buffer.from('k8s:enc:aescbc:v1:key2:ciphertext');
  const risks = async (value: Buffer, other: Buffer) =>
    (await plan({ 'secrets/shop/s': value }, { 'secrets/x/a': rotated, 'secrets/x/b': other })).risks.join();
  expect(await risks(encryptedObject, encryptedObject)).toBe('');
  expect(await risks(encryptedObject, rotated)).toContain('aescbc:v1:key1');
  expect(await risks(storedObject('Secret/s'), rotated)).toContain('identity');
});

test("a CRD's object shares a transaction with its dependents, and an unrelated Secret stays deleted", async () => {
  const source = {
    ...database,
    'secrets/shop/own': encryptedObject,
    'secrets/shop/unrelated': encryptedObject,
    'configmaps/shop/shared': storedObject('ConfigMap/shared', { owners: ['Db/db', 'Other/x'] }),
  };
  expect((await plan(source, namespace, dbs, ['/registry/secrets/shop/own'])).order).toBe('[own db]');
  expect((await plan(source, namespace, dbs)).of('own').action).toBe('skip');
});

test.each<[string, State, State]>([
  ['still terminating', database, { 'namespaces/shop': storedObject('Namespace/shop', { isMarked: true }) }],
  ['deeply nested', { ...database, ...workload }, namespace],
  [
    'too many',
    {
      ...database,
      'secrets/shop/a': encryptedObject,
      'secrets/shop/b': encryptedObject,
      'secrets/shop/c': encryptedObject,
    },
    namespace,
  ],
  ['unreadable', { 'deployments/shop/web': encryptedObject }, {}],
  ['missing', { ...database, 'roles/shop/r': storedObject('Role/r', { owners: ['Db/db', 'Db/gone'] }) }, {}],
  ['circular', { 'roles/shop/r': storedObject('Role/r', { owners: ['Role/r'] }) }, {}],
])('the controller manager must be stopped: %s', async (reason, source, live) => {
  expect((await plan(source, live)).hazard).toContain(reason);
});

test('a repeated run writes only the rest', async () => {
  expect((await plan({ ...database, ...workload }, database)).order).toBe('web WAIT rs shop');
});

test('control characters in an object are escaped', async () => {
  const { objects } = await plan({ 'roles/shop/\x1b': storedObject('\x1b/r', { owners: ['\x1b/\x1b'] }) });
  expect(objects[1]).toMatchObject({ kind: '\\x1b', name: '\\x1b', detail: '\\x1b/\\x1b' });
});

test('in an existing namespace, unrelated objects do not count toward the transaction', async () => {
  const source = {
    ...database,
    'roles/shop/r': storedObject('Role/r', { owners: ['Db/db'] }),
    'jobs/shop/j': storedObject('Job/j'),
    'configmaps/shop/c': storedObject('ConfigMap/c'),
  };
  expect((await plan(source, namespace)).order).toBe('c [db r] j');
});
