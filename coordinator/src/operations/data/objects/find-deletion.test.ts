import { expect, it, vi } from 'vitest';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import * as log from '../history/read-log.js';
import { findObjectDeletion, findTargetObject } from './find-deletion.js';
import { createLiveObjectReader } from './live-reader.js';

const shop = { kind: 'namespace', name: 'shop' } as const;

it('selects a Kubernetes cluster only if the prefix matches exactly one', async () => {
  const { keyClient } = new FakeKeyspace({
    '/a/namespaces/kube-system': '',
    '/b/namespaces/kube-system': '',
  });
  const find = (prefix: string) => findTargetObject(createLiveObjectReader(keyClient), shop, prefix);
  expect(await find('/b')).toEqual({ ...shop, root: '/b/' });
  await expect(find('')).rejects.toThrow('several Kubernetes clusters');
  await expect(find('/c')).rejects.toThrow('no Kubernetes cluster');
});

it('selects the requested deletion only if the history contains all of it', async () => {
  const { context, cluster } = await certifiedCluster();
  const deletions = [
    { revision: 30, lastRevision: 35, cascade: { isComplete: true } },
    { revision: 20, lastRevision: 25, cascade: { isComplete: true } },
    { revision: 10, lastRevision: 15, cascade: { isComplete: false } },
  ];
  vi.spyOn(log, 'readKeyHistory').mockImplementation(async (_context, _cluster, { prefix, deletion }) => {
    const changes = deletions.filter(({ revision }) => revision === (deletion?.revision ?? revision));
    return { changes: prefix === '/registry/namespaces/shop' ? changes : [], warnings: [] } as never;
  });
  const find = (revision: number | null) =>
    findObjectDeletion(context, cluster, { ...shop, root: '/registry/' }, revision);
  expect((await find(null)).range).toEqual({ revision: '30', lastRevision: '35' });
  expect((await find(20)).range).toEqual({ revision: '20', lastRevision: '25' });
  await expect(find(10)).rejects.toThrow('began before the available history');
  await expect(find(5)).rejects.toThrow('found no deletion');
});
