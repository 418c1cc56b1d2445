/** restore-plan.test.ts covers the other decisions. */
import { expect, test } from 'vitest';
import { storedObject } from '../testing/kubernetes-objects.js';
import { parseObjectPath } from './key-layout.js';
import { readObject } from './objects.js';
import { decideRestoreActions } from './restore-decisions.js';

const objectAt = (path: string, ...stored: Parameters<typeof storedObject>) => ({
  ...readObject(parseObjectPath(`/registry/${path}`, '/registry/')!, storedObject(...stored)),
  relation: 'root' as const,
  hasLease: false,
  offset: 0,
  modRevision: '9',
});
const namespace = objectAt('namespaces/shop', 'Namespace/shop');
const secret = objectAt('secrets/shop/a', 'Secret/a');
const orphan = objectAt('secrets/shop/a', 'Secret/a', { owners: ['Job/gone'] });
const service = (name: string) =>
  objectAt(`services/specs/shop/${name}`, `Service/${name}`, { spec: { clusterIP: '10.0.0.1' } });

test.each([
  ['a missing object is restored', secret, [], { action: 'restore' }],
  ['a leased object is skipped', { ...secret, hasLease: true }, [], { action: 'skip' }],
  [
    'an object in a terminating namespace is skipped',
    secret,
    [objectAt('namespaces/shop', 'Namespace/shop', { isMarked: true })],
    { action: 'skip' },
  ],
  ['a root without its owner is blocked', orphan, [], { action: 'skip', isBlocked: true }],
  ['an existing object is kept even without its owner', orphan, [orphan], { action: 'keep' }],
  [
    'an unreadable object does not overwrite a terminating one',
    { ...secret, content: undefined },
    [objectAt('secrets/shop/a', 'Secret/a', { isMarked: true })],
    { action: 'keep' },
  ],
  [
    'a new object that has an owner is not replaceable',
    secret,
    [objectAt('secrets/shop/a', 'Secret/new', { owners: ['Namespace/shop'] })],
    { action: 'keep', isReplaceable: false },
  ],
  [
    'a new Service is not replaceable if the previous address is taken',
    service('a'),
    [objectAt('services/specs/shop/a', 'Service/new'), service('b')],
    { action: 'keep', isReplaceable: false },
  ],
])('%s', (_, source, live, expected) => {
  const objects = new Map([namespace, ...live].map((object) => [object.key, object]));
  expect(decideRestoreActions([source], objects)).toMatchObject([expected]);
});
