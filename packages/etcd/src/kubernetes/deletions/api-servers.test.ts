import { expect, test } from 'vitest';
import { storedObject } from '../../testing/kubernetes-objects.js';
import { findWatchedPrefixes } from './api-servers.js';

const renewTime = '2026-01-01T00:00:00Z';

test.each([
  ['/registry/pods/', '/registry/masterleases/a', 0, ['/registry/pods/']],
  ['/', '/registry/masterleases/a', 0, ['/registry/']],
  ['/a/b', '/a/b/masterleases/a', 0, ['/a/b/']],
  ['/app/', '/registry/masterleases/a', 0, []],
  ['/openshift.io', '/kubernetes.io/masterleases/a', 0, ['/openshift.io/']],
  ['/a/b/pods', '/a/b/leases/kube-system/apiserver-a', 10, ['/a/b/pods']],
  ['/a/b/pods', '/a/b/leases/kube-system/apiserver-a', 90, []],
])('under %s, with %s renewed %i s ago, an API server watches %j', async (prefix, key, seconds, watched) => {
  async function* read(under: string) {
    if (key.startsWith(under)) yield { value: storedObject('Lease/a', { spec: { renewTime } }), lease: '7' };
  }
  expect(await findWatchedPrefixes(read, [prefix], Date.parse(renewTime) + seconds * 1_000)).toEqual(watched);
});
