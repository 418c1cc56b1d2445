import { expect, test } from 'vitest';
import { HistoryFile } from '../../testing/history-file.js';
import { compressedObject, encryptedObject, storedObject } from '../../testing/kubernetes-objects.js';
import { LogFilter } from '../log-filter.js';
import { isBackgroundDeletion, rootsByImportance } from './group-deletions.js';
import { objectName } from './object-names.js';

/** A step without a value is a delete. Revisions count from 1. */
type Step = [path: string, value?: Buffer];
const pause = Array.from({ length: 5 }, (): Step => ['minions/busy', encryptedObject]);
const json = (kind: string, metadata: object, more = {}) =>
  Buffer.from(JSON.stringify({ apiVersion: 'v1', kind, metadata: { uid: kind, ...metadata }, ...more }));

async function filterOf(steps: Step[], prefix = '/registry/', stepMs = 1_250) {
  const { readAt } = new HistoryFile(
    steps.map(([path, value], at) => ({
      key: `/registry/${path}`,
      value,
      isCreation: steps.slice(0, at).findLast(([other]) => other === path)?.[1] === undefined,
    })),
  );
  const filter = new LogFilter(prefix, (older, newer, ms = 5_000) => (newer - older) * stepMs > ms);
  await filter.open(readAt);
  await filter.readPast(readAt, 0);
  return filter;
}

/** Lists the rows, oldest first. Each has the revision of the value that its undo restores for each key. */
async function rowsOf(steps: Step[], prefix?: string, stepMs?: number) {
  const filter = await filterOf(steps, prefix, stepMs);
  return filter
    .deletions(0, steps.length)
    .reverse()
    .map((deletion) => ({
      roots: [...new Set(rootsByImportance(deletion).map(({ path, kind }) => objectName(path, kind)))].join(),
      restores: Object.fromEntries(
        filter
          .deletedObjects(deletion)
          .filter(({ isUnrelated }) => !isUnrelated)
          .map(({ key, value }) => [key.slice('/registry/'.length), value?.revision]),
      ),
    }));
}

const web: Step[] = [
  ['deployments/x/web', storedObject('Deployment/web', { release: 'shop' })],
  ['replicasets/x/web-1', storedObject('ReplicaSet/web-1', { owners: ['Deployment/web'] })],
];
const secret: Step = ['secrets/x/leaked', storedObject('Secret/leaked')];

test('dependents follow their root across a pause, and a delete during the pause stays separate', async () => {
  expect(
    await rowsOf([
      ...web,
      secret,
      ['deployments/x/web'],
      ...pause,
      ['secrets/x/leaked'],
      ['replicasets/x/web-1'],
    ]),
  ).toEqual([
    { roots: 'deployment/x/web', restores: { 'deployments/x/web': 1, 'replicasets/x/web-1': 2 } },
    { roots: 'secret/x/leaked', restores: { 'secrets/x/leaked': 3 } },
  ]);
});

test('routine deletions neither join nor extend an accident, and a Node has its own row', async () => {
  const finished = json('Job', {}, { status: { conditions: [{ type: 'Complete', status: 'True' }] } });
  const others: Step[] = [
    web[1]!,
    ['jobs/x/j', finished],
    ['leases/x/l', storedObject('Lease/l')],
    ['minions/n', storedObject('Node/n')],
  ];
  const steps: Step[] = [secret, ['roles/x/r', storedObject('Role/r')], ...others];
  steps.push(['secrets/x/leaked'], ...others.map(([path]): Step => [path]), ['roles/x/r']);
  expect((await rowsOf(steps)).map(({ restores }) => restores)).toEqual([
    { 'secrets/x/leaked': 1 },
    { 'minions/n': 6 },
    { 'roles/x/r': 2 },
  ]);
  expect(await rowsOf(steps, '/registry/jobs/')).toEqual([{ roots: 'job/x/j', restores: { 'jobs/x/j': 4 } }]);
});

test('roots in quick succession are one row, without a routine deletion between them, and keep their last edits', async () => {
  const role: Step = ['roles/x/r', storedObject('Role/r')];
  expect(
    await rowsOf([...web, secret, role, ['secrets/x/leaked'], ['replicasets/x/web-1'], role, ['roles/x/r']]),
  ).toEqual([{ roots: 'secret/x/leaked,role/x/r', restores: { 'secrets/x/leaked': 3, 'roles/x/r': 7 } }]);
});

test('a ReplicaSet that is pruned after an undo is not part of the accident', async () => {
  const next: Step = [
    'replicasets/x/web-2',
    storedObject('ReplicaSet/web-2', { owners: ['Deployment/web'] }),
  ];
  expect(await rowsOf([web[0]!, ['deployments/x/web'], web[0]!, next, [next[0]]])).toEqual([
    { roots: 'deployment/x/web', restores: { 'deployments/x/web': 1 } },
  ]);
});

test('an object that is still terminating has a row, with its value from before the mark', async () => {
  const claim = (isMarked: boolean): Step => [
    'persistentvolumeclaims/x/c',
    storedObject('Claim/c', { isMarked }),
  ];
  expect(await rowsOf([claim(false), claim(true), claim(true)])).toEqual([
    { roots: 'claim/x/c', restores: { 'persistentvolumeclaims/x/c': 1 } },
  ]);
});

test("another application's keys under the prefix are not objects", async () => {
  expect(await rowsOf([['a/b', Buffer.from('text')], ['a/b']])).toEqual([]);
});

test.each(['readable', 'encrypted'])(
  'a %s Helm release returns as deployed, without its pruned version',
  async (form) => {
    const key = (version: number) => `secrets/x/sh.helm.release.v1.shop.v${version}`;
    const record = (version: number, status: string): Step => [
      key(version),
      form === 'encrypted' ? encryptedObject : json('Secret', { labels: { owner: 'helm', status } }),
    ];
    const upgraded: Step[] = [
      web[0]!,
      record(1, 'superseded'),
      record(2, 'deployed'),
      [key(1)],
      record(3, 'pending-upgrade'),
      record(2, 'superseded'),
      record(3, 'deployed'),
    ];
    expect(
      await rowsOf([...upgraded, record(3, 'uninstalling'), ['deployments/x/web'], [key(2)], [key(3)]]),
    ).toEqual([
      {
        roots: 'helm-release/x/shop,deployment/x/web',
        restores: { 'deployments/x/web': 1, [key(2)]: 6, [key(3)]: 7 },
      },
    ]);
    const hook = [record(3, 'uninstalling'), ...pause, record(3, 'uninstalling')];
    const [hooked] = await rowsOf([
      ...upgraded,
      ...pause,
      ...pause,
      ...hook,
      ['deployments/x/web'],
      [key(3)],
    ]);
    expect(hooked!.restores[key(3)]).toBe(7);
    expect((await rowsOf([...upgraded, ['deployments/x/web'], [key(3)]]))[0]!.restores[key(3)]).toBe(7);
  },
);

/** Lists the revisions that the undo of each row restores. */
async function restoredBy(...steps: Step[]): Promise<string[]> {
  return (await rowsOf(steps)).map(({ restores }) => Object.values(restores).sort().join());
}
const deleted = ([path]: Step): Step => [path];

test("a Namespace's contents follow it across a pause, with their values from before the first delete", async () => {
  const namespace: Step = ['namespaces/x', storedObject('Namespace/x')];
  const mark: Step = ['namespaces/x', storedObject('Namespace/x', { isMarked: true })];
  const role: Step = ['roles/x/r', storedObject('Role/r')];
  const recreated: Step = [secret[0], storedObject('Secret/leaked/2')];
  const accident = [
    role,
    deleted(role),
    mark,
    ...pause,
    deleted(secret),
    recreated,
    deleted(secret),
    deleted(namespace),
  ];
  expect(await restoredBy(namespace, secret, ...accident, namespace, secret, deleted(secret))).toEqual([
    '1,2,3',
    '16',
  ]);
});

test("a Service's Endpoints follow it, unless the Service has returned", async () => {
  const service: Step = ['services/specs/x/s', storedObject('Service/s')];
  const endpoints: Step = ['services/endpoints/x/s', storedObject('Endpoints/s')];
  const start = [service, endpoints, deleted(service), ...pause];
  expect(await restoredBy(...start, deleted(endpoints))).toEqual(['1,2']);
  expect((await restoredBy(...start, service, deleted(endpoints)))[0]).toBe('1');
});

test('a dependent follows its last owner, even if it was created late or the owner was created again', async () => {
  const [owner, dependent] = web as [Step, Step];
  expect(await restoredBy(owner, deleted(owner), dependent, deleted(dependent))).toEqual(['1,3']);
  expect(await restoredBy(...web, deleted(owner), owner, deleted(dependent))).toEqual(['1,2']);
  const shared: Step = [
    dependent[0],
    storedObject('ReplicaSet/web-1', { owners: ['Deployment/web', 'Secret/leaked'] }),
  ];
  const start = [owner, secret, shared, deleted(owner), ...pause];
  expect(await restoredBy(...start, deleted(secret), deleted(shared))).toEqual(['1', '2,3']);
  expect(await restoredBy(...start, deleted(shared))).toEqual(['1']);
});

test('only an encrypted object joins a cascade that is still running', async () => {
  const during = (other: Step) =>
    restoredBy(...web, other, deleted(web[0]!), ...pause, deleted(web[1]!), deleted(other));
  expect(await during([secret[0], encryptedObject])).toEqual(['1,2,3']);
  expect(await during(secret)).toEqual(['1,2', '3']);
});

test('a ReplicaSet without an owner is not a routine deletion', async () => {
  const bare: Step = ['replicasets/x/bare', storedObject('ReplicaSet/bare')];
  expect(await restoredBy(bare, deleted(bare))).toEqual(['1']);
});

test("a deleted Namespace's Pod returns if it has no owner", async () => {
  const pod: Step = ['pods/x/bare', storedObject('Pod/bare')];
  const namespace = (isMarked: boolean): Step => ['namespaces/x', storedObject('Namespace/x', { isMarked })];
  expect(
    await restoredBy(namespace(false), pod, secret, deleted(secret), namespace(true), deleted(pod)),
  ).toEqual(['1,2,3']);
});

const helmRecord = (name: string): Step => [`secrets/x/sh.helm.release.v1.${name}`, encryptedObject];

test.each(['other.v3', 'shop.v1', 'shop.v2'])(
  'a deleted Helm record shop.v2 does not count as pruned if %s follows',
  async (next) => {
    const record = helmRecord('shop.v2');
    expect(await restoredBy(record, deleted(record), helmRecord(next))).toEqual(['1']);
  },
);

test('an encrypted Helm record that was deleted without an uninstall keeps its last value', async () => {
  const record = helmRecord('shop.v1');
  const both = [deleted(secret), deleted(record)];
  expect(await restoredBy(record, record, record, deleted(record))).toEqual(['3']);
  expect(await restoredBy(secret, record, ...both)).toEqual(['1,2']);
  expect(await restoredBy(secret, record, record, record, ...pause, ...both)).toEqual(['1,4']);
});

const repeat = (length: number, steps: (at: number) => Step[]): Step[] =>
  Array.from({ length }, (_, at) => steps(at)).flat();
const idle = (length: number) => repeat(length, () => [pause[0]!]);
const thing = (path: string): Step => [path, storedObject(`Thing/${path}`)];

test.each<[string, (at: number) => string, boolean]>([
  ['Pods in their own namespaces', (at) => `pods/ci-${at}/run`, true],
  ['custom resources', (at) => `a.io/handles/h${at}`, true],
  ['siblings of the accident', (at) => `roles/x/r${at}`, true],
  ['a stock of old Pods', (at) => `pods/ci/p${at}`, false],
])('steady deletions of %s neither join nor link two deletions', async (_, pathOf, isReplaced) => {
  const accident = [thing('roles/x/a'), thing('configmaps/x/b')];
  const stock = repeat(isReplaced ? 2 : 30, (at) => [thing(pathOf(at))]);
  const byUser: Record<number, Step> = { 8: secret, 20: accident[0]!, 21: accident[1]! };
  const work = repeat(30, (at) => [
    isReplaced ? thing(pathOf(at + 2)) : pause[0]!,
    [pathOf(at)],
    byUser[at] ? deleted(byUser[at]) : pause[0]!,
  ]);
  const rows = await rowsOf([secret, ...accident, ...idle(100), ...stock, ...work]);
  expect(rows).toContainEqual({ roots: 'secret/x/leaked', restores: { [secret[0]]: 1 } });
  expect(rows).toContainEqual({
    roots: 'thing/x/a,thing/x/b',
    restores: { 'roles/x/a': 2, 'configmaps/x/b': 3 },
  });
});

test('Deployments that a script deletes slowly are not routine', async () => {
  const deployments = repeat(8, (at) => [thing(`deployments/x/d${at}`)]);
  const steps = [...deployments, ...idle(100), ...deployments.map(deleted), ...idle(50)];
  const found = (await filterOf(steps, '/registry/', 1_500)).deletions(0, steps.length);
  expect(new Set(found.map(isBackgroundDeletion))).toEqual(new Set([false]));
});

test.each([
  ['a slow series of unrelated objects', 10, 1_000, 5],
  ['a slow delete -f', 0, 1_000, 1],
  ['a fast series', 30, 300, 1],
])(
  '%s has a bounded number of roots in a row, unless it is one command',
  async (_, spacing, stepMs, rows) => {
    const created = repeat(20, (at) => [thing(`roles/n${at}/r`), ...idle(spacing)]);
    const series = repeat(20, (at) => [[`roles/n${at}/r`], ...idle(2)]);
    expect(await rowsOf([...created, ...series], undefined, stepMs)).toHaveLength(rows);
  },
);

test('a delete -f that alternates between kinds for two minutes is one row', async () => {
  const objects = repeat(600, (at) => [thing(`kind${at % 12}s/x/o${at}`)]);
  expect(await rowsOf([...objects, ...objects.map(deleted)], undefined, 200)).toHaveLength(1);
});

test('an object that was created during a deletion is not part of it', async () => {
  const hook = thing('roles/x/hook');
  expect(await restoredBy(secret, deleted(secret), hook, deleted(hook))).toEqual(['1', '3']);
});

const readableRecord = (status: string): Step => [
  helmRecord('shop.v1')[0],
  json('Secret', { labels: { owner: 'helm', status } }),
];
const opaqueRecord = helmRecord('shop.v1');

test.each<[string, Step[], Step]>([
  ['readable', ['pending-install', 'deployed'].map(readableRecord), readableRecord('uninstalling')],
  ['encrypted', [opaqueRecord, opaqueRecord], opaqueRecord],
  ['older than the encryption', ['pending-install', 'deployed'].map(readableRecord), opaqueRecord],
  ['encrypted and was restored', [pause[0]!, opaqueRecord], opaqueRecord],
])('a long uninstall returns as deployed and alone if its record is %s', async (_, installed, mark) => {
  const uninstall = [
    mark,
    ...pause,
    deleted(web[0]!),
    ...idle(30),
    deleted(secret),
    ...idle(30),
    deleted(mark),
  ];
  expect(await rowsOf([...installed, web[0]!, secret, ...pause, ...uninstall])).toMatchObject([
    { roots: 'helm-release/x/shop,deployment/x/web', restores: { [mark[0]]: 2 } },
    { roots: 'secret/x/leaked' },
  ]);
});

test('a release from before encryption returns as it was restored, or as it was encrypted since', async () => {
  const start = [web[0]!, readableRecord('deployed')];
  const uninstall = [opaqueRecord, deleted(web[0]!), deleted(opaqueRecord)];
  expect(await restoredBy(...start, ...uninstall)).toEqual(['1,2']);
  expect(await restoredBy(...start, opaqueRecord, ...idle(800), ...uninstall)).toEqual(['1,3']);
});

test('a name finds its latest deletion, also once the object is compressed', async () => {
  const compressed: Step = [web[0]![0], compressedObject];
  const filter = await filterOf([web[0]!, deleted(compressed), compressed, deleted(compressed)]);
  const latest = { matches: [{ first: 4, last: 4, previous: { first: 2 } }] };
  expect(filter.findNamed(['deployment/x/web', 'deployments/x/web', 'deployment/x/wbe'])).toMatchObject([
    latest,
    latest,
    { matches: [], similar: ['deployment/x/web'] },
  ]);
});

test('an object that is deleted, created again and deleted with its Namespace has two rows', async () => {
  const namespace = (isMarked: boolean): Step => ['namespaces/x', storedObject('Namespace/x', { isMarked })];
  const steps = [namespace(false), secret, deleted(secret), secret, namespace(true), deleted(secret)];
  expect(await restoredBy(...steps)).toEqual(['2', '1,4']);
  expect((await filterOf(steps)).findNamed(['secret/x/leaked'])).toMatchObject([
    { matches: [{ first: 5, last: 5, previous: { first: 3, last: 3 } }] },
  ]);
});

test('an object that its controller creates again during a deletion returns in its first state', async () => {
  const owned: Step = ['configmaps/x/c', storedObject('ConfigMap/c', { owners: ['Deployment/web'] })];
  const original = thing(owned[0]);
  expect(
    await restoredBy(web[0]!, original, deleted(original), owned, deleted(web[0]!), deleted(owned)),
  ).toEqual(['1,2']);
});

test('a short kind finds its object, and a misspelled one suggests roots before dependents', async () => {
  const service: Step = ['services/specs/x/s', storedObject('Service/s')];
  const endpoints: Step = ['services/endpoints/x/s', storedObject('Endpoints/s')];
  const filter = await filterOf([service, endpoints, deleted(service), deleted(endpoints)]);
  expect(filter.findNamed(['svc/x/s', 'srv/x/s'])).toMatchObject([
    { matches: [{ name: 'service/x/s' }] },
    { similar: ['service/x/s', 'endpoints/x/s'] },
  ]);
});
