import { kubernetes } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { chooseLatestDeletion, type DeletedMember, selectMembers } from './select-named.js';

const options = { root: '/registry/', from: undefined, deleted: undefined };
const match = (name: string, first: number, earlier?: number) => ({
  name,
  first,
  last: first,
  isComplete: true,
  isGroupable: true,
  previous: earlier ? { first: earlier, last: earlier } : null,
});

function choose(found: Record<string, ReturnType<typeof match>[]>) {
  const results = Object.values(found).map((matches) => ({ matches, similar: [] }));
  return chooseLatestDeletion({ ...options, only: Object.keys(found) }, { results, historyAfter: 3 });
}

it('refuses a kind that several API groups have, unless it is a full name', () => {
  const custom = [match('service.a.io/x/s', 9), match('service.b.io/x/s', 8)];
  expect(() => choose({ 'service/x/s': custom })).toThrow('several API groups');
  expect(choose({ 'Service/x/s': [...custom, match('service/x/s', 7)] }).deleted.revision).toBe('7');
  expect(() => choose({ 'service/x/s': [] })).toThrow('found no deletion');
});

it('combines names only if their range has no earlier deletion of one of them', () => {
  const both = (earlier: number) => choose({ 'a/a': [match('a/a', 5)], 'b/b': [match('b/b', 9, earlier)] });
  expect(both(4)).toMatchObject({
    deleted: { revision: '5', lastRevision: '9' },
    warnings: [expect.stringContaining('--deleted 4 --only b/b')],
  });
  expect(() => both(7)).toThrow('a command each');
});

it('does not combine a namespace with a separate deletion', () => {
  const found = { 'a/a': [match('a/a', 5)], 'namespace/shop': [match('namespace/shop', 9)] };
  expect(() => choose(found)).toThrow('a command each');
});

function member(uid: string, metadata: object, root?: string): DeletedMember {
  const path = kubernetes.parseObjectPath(`/registry/secrets/x/${uid}`, options.root)!;
  const value = Buffer.from(JSON.stringify({ kind: 'Secret', metadata: { uid, ...metadata } }));
  const name = kubernetes.objectName(path, 'secret');
  const source = { relation: root ? 'dependent' : 'root', hasLease: false, offset: 0 } as const;
  return {
    name,
    root: root ?? name,
    isUnrelated: false,
    object: { ...kubernetes.readObject(path, value), ...source },
  };
}

it.each([
  [['helm-release/x/shop'], 5],
  [['helm-release/x/shop', 'secret/x/b'], 2],
  [['secrets/x/child'], 2],
])('--only %j selects %i objects', (only, count) => {
  const annotations = { 'meta.helm.sh/release-name': 'shop', 'meta.helm.sh/release-namespace': 'x' };
  const members = [
    member('sh.helm.release.v1.shop.v1', {}),
    member('a', { annotations }),
    member('b', { annotations }),
    member('child', { ownerReferences: [{ uid: 'a' }] }, 'secret/x/a'),
    member('grandchild', { ownerReferences: [{ uid: 'child' }] }, 'secret/x/a'),
    member('other', {}),
  ];
  expect(selectMembers(members, { ...options, only }).size).toBe(count);
});
