import { expect, it, vi } from 'vitest';
import { readStateFiles } from '../../../store/state/state-files.js';
import { certifiedCluster, newTestCa } from '../../../testing/certified-cluster.js';
import * as rehearseLocallyModule from './rehearse-locally.js';
import { currentTrustedRoots } from './rehearse-locally.js';
import { replaceUnusedAuthorities } from './replace-unused.js';

it('replaces only the changed CA, in a draft that keeps its key, and only if the new chain verifies', async () => {
  const { cluster, state } = await certifiedCluster();
  const { certificate } = await newTestCa('company');
  const { topology } = cluster;
  const own = { peer: { certificates: certificate, key: { requests: '/requests' } } };
  const target = { ...topology, pkiSettings: { ...topology.pkiSettings, own } };
  const before = await readStateFiles(state);
  vi.spyOn(rehearseLocallyModule, 'findChainVerificationError')
    .mockResolvedValue(undefined)
    .mockResolvedValueOnce('bad chain');
  await expect(replaceUnusedAuthorities(cluster, target)).rejects.toThrow('pre-installation test');
  const draft = await replaceUnusedAuthorities(cluster, target);
  expect(await readStateFiles(state)).toEqual(before);

  await draft.commit();
  expect(await currentTrustedRoots(state)).toEqual({
    etcd: before['ca/etcd-root-ca.pem'],
    peer: certificate,
  });
  const backup = (await state.names('ca')).find((name) => name.startsWith('unused-peer'))!;
  expect(JSON.parse((await state.text('ca', backup))!).key).toBe(before['ca/peer-ca-key.pem']);
});
