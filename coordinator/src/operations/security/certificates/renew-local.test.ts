import { keyMatches } from '@etcd-agent/pki';
import { expect, it, vi } from 'vitest';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { localSigner } from '../../../store/ca/issue.js';
import { revokeCertificate } from '../../../store/ca/ledger/ledger.js';
import { markOwnCa } from '../../../store/ca/own-ca.js';
import { UnsignedRequestsFailure } from '../../../store/ca/signer/sign-externally.js';
import { readAuthority, saveAuthority, saveCaBundle } from '../../../store/ca/signing-authority.js';
import { certifiedCluster, newTestCa } from '../../../testing/certified-cluster.js';
import {
  localCertificateFacts,
  renewLocalCertificates,
  replaceOperatorKey,
  storeRenewedOperatorCertificate,
} from './renew-local.js';

const nothing = { authorities: [], operator: false, coordinator: false };

it('a renewed CA keeps its key and the other trusted CAs', async () => {
  const { cluster, state } = await certifiedCluster();
  const before = await readAuthority(state, 'peer', new Date());
  const other = await newTestCa('previous');
  await saveCaBundle(state, 'peer', before.known + other.certificate);
  await renewLocalCertificates(cluster, { ...nothing, authorities: ['peer'] }, new Date());
  const after = await readAuthority(state, 'peer', new Date());
  expect(after.certificate).not.toBe(before.certificate);
  expect(after).toMatchObject({ key: before.key, known: after.certificate + other.certificate });
});

it('a user-supplied CA is never due for renewal by the coordinator', async () => {
  const { cluster, state, nodes } = await certifiedCluster();
  await markOwnCa(state, nodes[0].certificates.peerCa);
  const { etcd, peer } = (await localCertificateFacts(cluster, new Date())).authorities;
  expect([etcd.signsForMs > 0, peer.signsForMs]).toEqual([true, -Infinity]);
});

it('a revoked operator key is replaced instead of being certified again', async () => {
  const { cluster, state } = await certifiedCluster();
  const before = await readAdminCredentials(state);
  await revokeCertificate(state, 'etcd', before.cert);
  await storeRenewedOperatorCertificate(cluster, before.cert);
  const { cert, key } = await readAdminCredentials(state);
  expect(key).not.toBe(before.key);
  expect(keyMatches(cert, key)).toBe(true);

  vi.spyOn(localSigner, 'issue').mockResolvedValue(before.cert);
  await expect(renewLocalCertificates(cluster, { ...nothing, operator: true }, new Date())).rejects.toThrow(
    'revoked serial',
  );
  expect((await readAdminCredentials(state)).cert).toBe(cert);
});

it('a new operator key waits for an offline CA, and is used only once', async () => {
  const { cluster, state, directory } = await certifiedCluster();
  const authority = await readAuthority(state, 'etcd', new Date());
  await saveAuthority(state, 'etcd', { ...authority, key: JSON.stringify({ requests: directory }) });
  await expect(replaceOperatorKey({ ...cluster, state: state.draft() })).rejects.toThrow(
    UnsignedRequestsFailure,
  );
  const pending = await state.text('admin', 'etcd-client-next-key.pem');
  await saveAuthority(state, 'etcd', authority);
  await replaceOperatorKey(cluster);
  expect((await readAdminCredentials(state)).key).toBe(pending);
  expect(await state.text('admin', 'etcd-client-next-key.pem')).toBeUndefined();
});
