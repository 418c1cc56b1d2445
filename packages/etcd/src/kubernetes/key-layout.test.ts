import { expect, test } from 'vitest';
import { isRoutineChange, parseObjectPath, storedNodePrefix } from './key-layout.js';

test.each([
  ['egressnetworkpolicy/shop/default', 'registry/egressnetworkpolicy', 'shop'],
  ['sdnsubnets/node1', 'registry/sdnsubnets', ''],
])("OpenShift's registry/%s is an object of %s", (key, resource, namespace) => {
  expect(parseObjectPath(`/openshift.io/registry/${key}`, '/kubernetes.io/')).toMatchObject({
    resource,
    namespace,
  });
});

test("the renewal of an API server's peer lease is routine", () => {
  const path = parseObjectPath('/registry/peerserverleases/apiserver-a', '/registry/')!;
  expect(isRoutineChange(path, 'update')).toBe(true);
});

test.each([
  ['/registry/nodes', '/registry/minions'],
  ['/kubernetes.io/nodes/a', '/kubernetes.io/minions/a'],
  ['/registry/nodesets/', undefined],
  ['/app/nodes/', undefined],
])('the Node hint for %s is %s', (prefix, stored) => {
  expect(storedNodePrefix(prefix)).toBe(stored);
});
