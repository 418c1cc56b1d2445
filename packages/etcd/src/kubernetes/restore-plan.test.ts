import { expect, test } from 'vitest';
import { compressedObject, encryptedObject, storedObject } from '../testing/kubernetes-objects.js';
import { type CascadeTarget, parseObjectPath } from './key-layout.js';
import { findRegistryRoots, readLiveState } from './live-state.js';
import { readObject } from './objects.js';
import { planRestore } from './restore-plan.js';
import { type SourceObject, selectObjects } from './selection.js';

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

async function plan(source: State, live: State = {}, target = shop, presumed?: string[]) {
  const keys = readerOf({ ...namespace, ...crdOf('v1'), ...source }, target.root).entries('');
  const selected = await selectObjects(target, keys, () => 0, presumed && new Set(presumed));
  return planSelected(selected, { ...crdOf('v1'), ...live }, target.root);
}

/** Selects all of `source`, like `--objects`. */
function planAll(source: State, live: State = namespace, relation: SourceObject['relation'] = 'root') {
  const selected = Object.entries(source).map(([path, value]) => ({
    ...readObject(parseObjectPath(shop.root + path, shop.root)!, value),
    relation,
    hasLease: false,
    offset: 0,
  }));
  return planSelected(selected, live, shop.root);
}

/** In `order`, brackets enclose a transaction. */
async function planSelected(selected: readonly SourceObject[], live: State, root: string) {
  const state = await readLiveState(readerOf(live, root), root, selected);
  const result = planRestore(selected, state, ({ length }) => length <= 3);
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
  const { order, of, replaceable } = await plan(
    { ...database, ...workload, 'configmaps/shop/c': storedObject('ConfigMap/c') },
    live,
  );
  expect([order, replaceable]).toEqual(['c', [of('db')]]);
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
  expect((await plan(database, {}, dbs)).blocked.map(({ name }) => name)).toEqual(['db']);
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

const deployment = (name: string, scope = 'shop'): State => ({
  [`deployments/${scope}/${name}`]: storedObject(`Deployment/${name}`),
  [`replicasets/${scope}/${name}-1`]: storedObject(`ReplicaSet/${name}-1`, {
    owners: [`Deployment/${name}`],
  }),
});

test('CRDs come first, and Namespaces precede only webhooks and APIServices', async () => {
  const source = {
    'validatingwebhookconfigurations/hook': storedObject('Webhook/hook'),
    'apiregistration.k8s.io/apiservices/metrics': storedObject('APIService/metrics'),
    'namespaces/x': storedObject('Namespace/x'),
    'namespaces/y': storedObject('Namespace/y'),
    ...deployment('a', 'x'),
    ...deployment('b', 'y'),
    ...deployment('c'),
    ...database,
    'clusterroles/role': storedObject('ClusterRole/role'),
    ...crdOf('v1'),
  };
  const rest = '[c c-1] db role a b a-1 b-1 x y WAIT hook metrics';
  expect((await planAll(source)).order).toBe(`dbs.a.io WAIT ${rest}`);
  const reinstalled = storedObject('Crd/dbs/2', { spec: { versions: [{ name: 'v1' }] } });
  expect(await planAll(source, { ...namespace, [crdKey]: reinstalled })).toMatchObject({
    order: rest,
    replaceable: [],
  });
});

test('each family has its own transaction, and an encrypted Secret joins only custom resources', async () => {
  const source = {
    ...deployment('a'),
    ...deployment('b'),
    'secrets/shop/login': encryptedObject,
    'secrets/shop/sh.helm.release.v1.a.v1': encryptedObject,
  };
  const start = 'sh.helm.release.v1.a.v1 [a a-1] [b b-1]';
  expect((await planAll(source)).order).toBe(`${start} login`);
  expect((await planAll({ ...source, ...database }, { ...namespace, ...crdOf('v1') })).order).toBe(
    `${start} [login db]`,
  );
});

test('a ServiceAccount is not written concurrently with its token', async () => {
  const { groups } = await planAll({
    'secrets/shop/token': storedObject('Secret/token'),
    'serviceaccounts/shop/account': storedObject('ServiceAccount/account'),
  });
  expect(groups.map(({ decisions }) => decisions[0]?.object.name)).toEqual(['account', 'token']);
});

test('the contents of a skipped Namespace are skipped', async () => {
  const source = {
    'namespaces/shop': storedObject('Namespace/shop', { owners: ['Tenant/t'] }),
    ...deployment('a'),
  };
  expect(await planAll(source, {})).toMatchObject({ order: '', prerequisites: [] });
});

test('a CRD whose owner is also restored requires a stopped controller manager', async () => {
  const source = {
    [crdKey]: storedObject('Crd/dbs', { owners: ['Role/r'] }),
    'clusterroles/r': storedObject('Role/r'),
  };
  expect((await planAll(source)).hazard).toContain('before its owner');
});

test('IPAddresses, automatic APIServices and deleted volumes are skipped, and a terminating volume returns', async () => {
  const labels = { 'kube-aggregator.kubernetes.io/automanaged': 'true' };
  const { order } = await planAll(
    {
      'ipaddresses/10.0.0.1': storedObject('IPAddress/ip'),
      'apiregistration.k8s.io/apiservices/v1.a.io': storedObject('APIService/a', { labels }),
      'persistentvolumes/gone': storedObject('Volume/gone'),
      'persistentvolumes/bound': storedObject('Volume/bound'),
    },
    { 'persistentvolumes/bound': storedObject('Volume/bound', { isMarked: true }) },
  );
  expect(order).toBe('bound');
});

test.each([
  ['root', 'uninstalled', 'restore'],
  ['root', 'superseded', 'keep'],
  ['inside', 'uninstalled', 'keep'],
] as const)('for a Helm record (%s) that is now %s, the action is %s', async (relation, status, action) => {
  const record = (status: string): State => ({
    'secrets/shop/sh.helm.release.v1.a.v1': storedObject('Secret/a', { labels: { owner: 'helm', status } }),
  });
  const { objects } = await planAll(record('deployed'), { ...namespace, ...record(status) }, relation);
  expect(objects).toMatchObject([{ action, warning: null }]);
});

test('deleting a new object is advised only if the previous one can then return', async () => {
  const version = (suffix: string): State => ({
    'namespaces/shop': storedObject(`Namespace/shop${suffix}`),
    'serviceaccounts/shop/default': storedObject(`ServiceAccount/default${suffix}`),
    'deployments/shop/web': storedObject(`Deployment/web${suffix}`),
    'replicasets/shop/rs': storedObject(`ReplicaSet/rs${suffix}`, { owners: [`Deployment/web${suffix}`] }),
    'persistentvolumeclaims/shop/retained': storedObject(`Claim/retained${suffix}`, {
      spec: { volumeName: `v${suffix}` },
    }),
    'persistentvolumeclaims/shop/lost': storedObject(`Claim/lost${suffix}`, {
      spec: { volumeName: `w${suffix}` },
    }),
  });
  const volume = storedObject('Volume/v', { spec: { claimRef: { uid: 'Claim/retained' } } });
  const { replaceable } = await planAll(version(''), { ...version('/2'), 'persistentvolumes/v': volume });
  expect(replaceable.map(({ name }) => name)).toEqual(['web', 'retained']);
});

test('a restored node port has a warning', async () => {
  const spec = { type: 'LoadBalancer', ports: [{ nodePort: 30001 }] };
  const { of } = await planAll({ 'services/specs/shop/a': storedObject('Service/a', { spec }) });
  expect(of('a').warning).toMatch(/new address; its node port can be assigned again/);
});

test.each([
  ['is a volume', 'persistentvolumes/a', {}],
  ['was terminating', 'roles/shop/a', { isMarked: true }],
  ['has no namespace', 'roles/gone/a', {}],
  ['has lost its owner', 'roles/shop/a', { owners: ['Db/gone'] }],
])('deleting a new object is not advised if the previous one %s', async (_, path, parts) => {
  const live = { ...namespace, [path]: storedObject('Thing/a/2') };
  expect((await planAll({ [path]: storedObject('Thing/a', parts) }, live)).replaceable).toEqual([]);
});

test.each<[string, string, State]>([
  [
    'is encrypted',
    'restore',
    { 'networkpolicies/shop/p': encryptedObject, 'secrets/shop/p': encryptedObject },
  ],
  ['only shares its name with an encrypted object', 'skip', { 'secrets/shop/p': encryptedObject }],
  [
    'is terminating',
    'skip',
    { 'networkpolicies/shop/p': storedObject('NetworkPolicy/p', { isMarked: true }) },
  ],
])("if an object's remaining owner %s, the action is %s", async (_, action, live) => {
  const source = { 'roles/shop/r': storedObject('Role/r', { owners: ['NetworkPolicy/p', 'Db/gone'] }) };
  expect((await planAll(source, { ...namespace, ...live })).of('r').action).toBe(action);
});

test('a cluster-scoped custom resource and an encrypted one return', async () => {
  expect((await planAll({ 'a.io/dbs/db': storedObject('Db/db') }, crdOf('v1', 'Cluster'))).order).toBe('db');
  expect(
    (await planAll({ 'a.io/dbs/shop/db': encryptedObject }, { ...namespace, ...crdOf('v1') })).order,
  ).toBe('db');
});

test('a terminating Service does not conflict with its own address', async () => {
  const spec = { clusterIPs: ['fd00::1'], selector: { a: 'b' } };
  const service = (isMarked: boolean): State => ({
    'services/specs/shop/a': storedObject('Service/a', { spec, isMarked }),
  });
  expect((await planAll(service(false), { ...namespace, ...service(true) })).order).toBe('a');
});

test.each([
  ['Retain', 'v c', /^$/],
  ['Delete', 'c', /may have been reclaimed; the claim will be Lost/],
])('with the policy %s, the undo of a volume and its claim writes %s', async (policy, written, warning) => {
  const spec = { claimRef: { uid: 'Claim/c' }, persistentVolumeReclaimPolicy: policy };
  const { order, of } = await planAll({
    'persistentvolumeclaims/shop/c': storedObject('Claim/c', { spec: { volumeName: 'v' } }),
    'persistentvolumes/v': storedObject('Volume/v', { spec }),
  });
  expect(order).toBe(written);
  expect(of('c').warning ?? '').toMatch(warning);
});

test('a compressed object is as opaque as an encrypted one, and a risk unless a live one is compressed', async () => {
  const source = { 'roles/shop/a': compressedObject, 'roles/shop/small': storedObject('Role/small') };
  expect(await planAll(source)).toMatchObject({
    hazard: expect.stringContaining('unreadable'),
    risks: [expect.stringContaining('no live roles are compressed')],
  });
  expect((await planAll(source, { ...namespace, 'roles/shop/b': compressedObject })).risks).toEqual([]);
});

test('an encrypted Secret that may be terminating has a warning', async () => {
  const secret = { 'secrets/shop/s': encryptedObject };
  const stuck = { ...secret, 'namespaces/shop': storedObject('Namespace/shop', { isMarked: true }) };
  expect((await planAll(secret)).of('s').warning).toContain('returns as terminating');
  expect((await plan(secret, stuck)).of('s').warning).toContain('stays terminating');
});
