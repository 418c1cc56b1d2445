import { expect, test } from 'vitest';
import { encryptedObject, storedObject } from '../testing/kubernetes-objects.js';
import { DeletionCascades } from './cascades.js';
import { parseObjectPath } from './key-layout.js';
import { ObjectRemovals } from './removals.js';

/** A step without a value is a delete. Revisions count from 1. */
type Step = [path: string, value?: Buffer];
const crd = 'apiextensions.k8s.io/customresourcedefinitions/dbs.a.io';
const marked = storedObject('Target/t', { isMarked: true });
const intact = storedObject('Target/t');
const owned = storedObject('Role/r', { owners: ['Db/db'] });
const pause = Array.from({ length: 4 }, (): Step => ['minions/a', encryptedObject]);

/** Reads one file for each compacted revision, newest first. */
function analyze(steps: Step[], compactions = [0]) {
  const records = steps.map(([key, value], at) => {
    const deletedAt = steps.findLastIndex(([other, each], index) => index < at && other === key && !each);
    return {
      path: parseObjectPath(`/registry/${key}`, '/registry/')!,
      key: Buffer.from(key),
      value: value ?? Buffer.of(),
      operation: value ? ('update' as const) : ('delete' as const),
      revision: at + 1,
      createRevision: steps.findIndex(([other], index) => index > deletedAt && other === key) + 1,
      hasLease: false,
    };
  });
  const removals = new ObjectRemovals();
  for (const [file, compacted] of compactions.entries())
    for (const record of records.slice(0, compactions[file - 1]).reverse()) {
      const isSuperseded = records
        .slice(record.revision, compacted)
        .some(({ key }) => key.equals(record.key));
      if (!isSuperseded) removals.add(record.path, record, record.revision <= compacted);
    }
  const cascades = new DeletionCascades(removals, (older, newer, ms = 5_000) => (newer - older) * 1_500 > ms);
  return {
    found: removals.ofTargets.filter(({ isMarked }) => isMarked).map((origin) => cascades.describe(origin)),
    absorbed: records
      .filter(({ path, revision }) => cascades.originOf(path, revision))
      .map(({ revision }) => revision),
  };
}

const accident: Step[] = [
  [crd, intact],
  ['a.io/dbs/x/db', storedObject('Db/db')],
  ['roles/x/r', owned],
  ['roles/x/unrelated', storedObject('Role/unrelated')],
  ['secrets/x/own', encryptedObject],
  ['secrets/x/later', encryptedObject],
  ['secrets/y/elsewhere', encryptedObject],
  [crd, marked],
  [crd, marked],
  ['a.io/dbs/x/db'],
  [crd],
  ['roles/x/unrelated'],
  ['roles/x/r'],
  ['secrets/y/elsewhere'],
  ['secrets/x/own'],
  ...pause,
  ['secrets/x/later'],
  ['roles/x/r', owned],
  ['roles/x/r'],
];

test('a cascade runs from the mark to the last dependent, wherever a compaction cuts it', () => {
  for (let compacted = 0; compacted <= accident.length; compacted += 1)
    expect(analyze(accident, [compacted, 0]), `compacted at ${compacted}`).toMatchObject({
      found: [
        {
          revision: 8,
          lastRevision: 15,
          objects: 4,
          isComplete: true,
          presumedDependents: ['/registry/secrets/x/own'],
        },
      ],
      absorbed: [8, 9, 10, 11, 13],
    });
});

test('without an archive, a cascade is complete only if the value before the mark remains', () => {
  expect([7, 8, 9].map((compacted) => analyze(accident, [compacted]).found[0]!.isComplete)).toEqual([
    true,
    false,
    false,
  ]);
});

test('the cascade of a terminating namespace ends when the namespace is restored', () => {
  const steps: Step[] = [
    ['namespaces/x', intact],
    ['roles/x/a', owned],
    ['roles/x/b', owned],
    ['namespaces/x', marked],
    ['roles/x/a'],
  ];
  expect(analyze([...steps, ['roles/x/b']]).absorbed).toEqual([4, 5, 6]);
  expect(analyze([...steps, ['namespaces/x', intact], ['roles/x/b']]).absorbed).toEqual([4, 5]);
});

test('a namespace that is deleted directly in etcd has no cascade', () => {
  expect(analyze([['namespaces/x', intact], ['namespaces/x']]).absorbed).toEqual([]);
});

test('a cascade names the deletes immediately before it, and the previous deletion', () => {
  const roles: Step[] = [
    ['roles/x/a', intact],
    ['roles/x/b', intact],
    ['roles/x/a'],
    ...pause,
    ['roles/x/b'],
  ];
  const lifecycle: Step[] = [['namespaces/x', intact], ...roles, ['namespaces/x', marked], ['namespaces/x']];
  expect(analyze([...lifecycle, ...lifecycle]).found[0]).toMatchObject({
    revision: 21,
    preceding: { objects: 1, revision: 20 },
    previousRevision: 10,
  });
});

test('a trickle of other deletes extends a cascade by only a few objects', () => {
  const secrets = Array.from({ length: 20 }, (_, at): Step => [`secrets/x/s${at}`, encryptedObject]);
  const trickle = secrets.flatMap(([path]): Step[] => [pause[0]!, [path]]);
  expect(
    analyze([...secrets, ...accident.slice(0, 11), ...trickle]).found[0]!.presumedDependents,
  ).toHaveLength(3);
  const { found } = analyze([['namespaces/x', intact], ...secrets, ...trickle, ['namespaces/x', marked]]);
  expect(found[0]!.preceding.objects).toBe(3);
});

test('an object that was created again does not count as deleted before its namespace', () => {
  const replaced: Step[] = [['roles/x/a', intact], ['roles/x/a'], ['roles/x/a', intact]];
  const { found } = analyze([['namespaces/x', intact], ...replaced, ['namespaces/x', marked]]);
  expect(found[0]!.preceding.objects).toBe(0);
});
