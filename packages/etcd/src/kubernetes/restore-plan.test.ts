import { expect, test } from 'vitest';
import { encrypted, stored } from '../testing/kubernetes-objects.js';
import type { Target } from './layout.js';
import { findRoots, readLiveState } from './live-state.js';
import { planRestore } from './restore-plan.js';
import { selectObjects } from './selection.js';

type State = Record<string, Buffer>;
const shop: Target = { root: '/registry/', kind: 'namespace', name: 'shop' };
const dbs: Target = { root: '/registry/', kind: 'crd', name: 'dbs.a.io' };
const crdKey = 'apiextensions.k8s.io/customresourcedefinitions/dbs.a.io';
const crdOf = (version: string, scope = 'Namespaced') => ({
  [crdKey]: stored('Crd/dbs', { spec: { scope, versions: [{ name: version }] } }),
});
const namespace = { 'namespaces/shop': stored('Namespace/shop') };
const database = { 'a.io/dbs/shop/db': stored('Db/db') };
const workload = {
  'replicasets/shop/rs': stored('ReplicaSet/rs', { owners: ['Deployment/web'] }),
  'deployments/shop/web': stored('Deployment/web', { owners: ['Db/db'] }),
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
    'secrets/shop/password': encrypted,
    'serviceaccounts/shop/account': stored('ServiceAccount/account'),
    'clusterroles/role': stored('ClusterRole/role', { owners: ['Namespace/shop'] }),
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
  const source = Object.fromEntries(paths.map((path) => [path, stored(`Thing/${path}`)]));
  expect((await plan(source, {}, { ...shop, root: '/kubernetes.io/' })).order).toBe('a b shop');
});

test('a custom prefix is detected', async () => {
  const reader = readerOf({
    '/a/b/namespaces/kube-system': encrypted,
    '/c/namespaces/kube-system': encrypted,
  });
  expect(await findRoots(reader, '')).toEqual(['/a/b/', '/c/']);
  expect(await findRoots(reader, '/c')).toEqual(['/c/']);
});

test('generated objects and volumes are skipped, manual ones return, and Jobs are listed', async () => {
  const { order, of } = await plan({
    'jobs/shop/job': stored('Job/job'),
    'pods/shop/owned': stored('Pod/owned', { owners: ['Job/job'] }),
    'pods/shop/bare': stored('Pod/bare'),
    'events/shop/event': stored('Event/event'),
    'configmaps/shop/leaving': stored('ConfigMap/leaving', { isMarked: true }),
    'services/specs/shop/web': stored('Service/web', { spec: { selector: { a: 'b' } } }),
    'services/endpoints/shop/web': stored('Endpoints/web'),
    'services/endpoints/shop/manual': stored('Endpoints/manual'),
    'persistentvolumes/pv': stored('PersistentVolume/pv', { owners: ['Namespace/shop'] }),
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
    { 'services/specs/shop/a': stored('Service/a', { spec }) },
    { 'services/specs/x/b': stored('Service/b', { spec }) },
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
      { 'persistentvolumeclaims/shop/c': stored('Claim/c', { spec: { volumeName: 'v' } }) },
      {
        'persistentvolumes/v': stored('Volume/v', {
          spec: { claimRef: { uid }, persistentVolumeReclaimPolicy },
        }),
      },
    );
    expect(String(of('c').warning)).toMatch(warning);
  },
);

test('objects that were created again are kept, and their previous dependents are skipped', async () => {
  const live = { 'namespaces/shop': stored('Namespace/shop/2'), 'a.io/dbs/shop/db': stored('Db/db/2') };
  const { order, of, hasRecreated } = await plan(
    { ...database, ...workload, 'configmaps/shop/c': stored('ConfigMap/c') },
    live,
  );
  expect([order, hasRecreated]).toEqual(['c', true]);
  expect(of('db')).toMatchObject({ action: 'keep', detail: 'UID Db/db/2, was Db/db' });
  expect(of('rs')).toMatchObject({ action: 'skip', detail: 'deployment/web' });
});

test('an owner outside the namespace is looked up', async () => {
  const source = { 'roles/shop/r': stored('Role/r', { owners: ['Tenant/t'] }) };
  expect((await plan(source)).order).toBe('shop');
  expect((await plan(source, { 'a.io/tenants/t': stored('Tenant/t') })).order).toBe('r shop');
});

test('an object is skipped unless its CRD and its namespace can hold it', async () => {
  expect((await plan(database, crdOf('v2'))).of('db').reason).toBe('its CRD lacks version v1');
  expect((await plan(database, crdOf('v1', 'Cluster'))).of('db').reason).toBe('its CRD has another scope');
  expect((await plan(database, {}, dbs)).prerequisites).toEqual([shop]);
  expect((await plan({ 'b.io/xs/shop/x': stored('X/x') })).of('x').reason).toBe('crd xs.b.io is missing');
});

test('an encryption key that no live value uses is a risk, and so is plaintext among encrypted values', async () => {
  const rotated = Buffer.from('k8s:enc:aescbc:v1:key2:ciphertext');
  const risks = async (value: Buffer, other: Buffer) =>
    (await plan({ 'secrets/shop/s': value }, { 'secrets/x/a': rotated, 'secrets/x/b': other })).risks.join();
  expect(await risks(encrypted, encrypted)).toBe('');
  expect(await risks(encrypted, rotated)).toContain('aescbc:v1:key1');
  expect(await risks(stored('Secret/s'), rotated)).toContain('identity');
});

test("a CRD's object shares a transaction with its dependents, and an unrelated Secret stays deleted", async () => {
  const source = {
    ...database,
    'secrets/shop/own': encrypted,
    'secrets/shop/unrelated': encrypted,
    'configmaps/shop/shared': stored('ConfigMap/shared', { owners: ['Db/db', 'Other/x'] }),
  };
  expect((await plan(source, namespace, dbs, ['/registry/secrets/shop/own'])).order).toBe('[own db]');
  expect((await plan(source, namespace, dbs)).of('own').action).toBe('skip');
});

test.each<[string, State, State]>([
  ['still terminating', database, { 'namespaces/shop': stored('Namespace/shop', { isMarked: true }) }],
  ['deeply nested', { ...database, ...workload }, namespace],
  [
    'too many',
    { ...database, 'secrets/shop/a': encrypted, 'secrets/shop/b': encrypted, 'secrets/shop/c': encrypted },
    namespace,
  ],
  ['unreadable', { 'deployments/shop/web': encrypted }, {}],
  ['missing', { ...database, 'roles/shop/r': stored('Role/r', { owners: ['Db/db', 'Db/gone'] }) }, {}],
  ['circular', { 'roles/shop/r': stored('Role/r', { owners: ['Role/r'] }) }, {}],
])('the controller manager must be stopped: %s', async (reason, source, live) => {
  expect((await plan(source, live)).hazard).toContain(reason);
});

test('a repeated run writes only the rest', async () => {
  expect((await plan({ ...database, ...workload }, database)).order).toBe('web WAIT rs shop');
});

test('control characters in an object are escaped', async () => {
  const { objects } = await plan({ 'roles/shop/\x1b': stored('\x1b/r', { owners: ['\x1b/\x1b'] }) });
  expect(objects[1]).toMatchObject({ kind: '\\x1b', name: '\\x1b', detail: '\\x1b/\\x1b' });
});

test('in an existing namespace, unrelated objects do not count toward the transaction', async () => {
  const source = {
    ...database,
    'roles/shop/r': stored('Role/r', { owners: ['Db/db'] }),
    'jobs/shop/j': stored('Job/j'),
    'configmaps/shop/c': stored('ConfigMap/c'),
  };
  expect((await plan(source, namespace)).order).toBe('c [db r] j');
});
