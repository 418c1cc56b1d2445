import { serialsOf } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import { addApplication, certifiedCluster } from '../../../testing/certified-cluster.js';
import { clearRotation, saveRotation } from '../rotation-record.js';
import { revokeAbandonedCrossCertificates } from './abandoned.js';
import { readIssuedCertificates, saveIssuedCertificates, validCertificates } from './issued-certificates.js';
import {
  addRevocations,
  assertNotRevoked,
  readLedger,
  recordCertificates,
  revokeCertificate,
  revokeLedgerEntries,
  updateLedger,
} from './ledger.js';

it('adds revocations to the earlier ones, and keeps the record of issued certificates in step', async () => {
  const { cluster, state } = await certifiedCluster();
  const certificate = await addApplication(cluster, 'app');
  const other = await addApplication(cluster, 'other');
  await addRevocations(state, { etcd: ['01'], peer: ['02'] });
  await revokeCertificate(state, 'etcd', certificate + other);
  expect((await readLedger(state)).revoked).toEqual({
    etcd: ['01', ...serialsOf(certificate)],
    peer: ['02'],
  });
  expect(validCertificates(await readIssuedCertificates(state), new Date())).toMatchObject([
    { name: 'other' },
  ]);
  await expect(assertNotRevoked(state, 'etcd', other + certificate, 'other')).rejects.toThrow(
    'revoked serial',
  );
  await state.remove('ca', 'ledger.json');
  expect((await addRevocations(state)).etcd).toEqual(serialsOf(certificate));
});

it("does not revoke a serial number that an application or another node's chain uses", async () => {
  const { cluster, state, nodes } = await certifiedCluster();
  const shared = [await addApplication(cluster, 'app'), nodes[0].identity.certificate];
  await recordCertificates(state, { node: 'n0' }, [
    { list: 'etcd', pem: nodes[0].certificates.etcd + shared[1] },
  ]);
  await recordCertificates(
    state,
    { node: 'gone' },
    shared.map((pem) => ({ list: 'etcd', pem })),
  );
  expect(await revokeLedgerEntries(state, ({ node }) => node === 'gone')).toHaveLength(2);
  expect((await readLedger(state)).revoked).toEqual({ etcd: [], peer: serialsOf(shared.join('')) });
});

it('revokes an abandoned cross-certificate only after the abort, and once no application presents it', async () => {
  const { cluster, state, nodes } = await certifiedCluster();
  const leaf = await addApplication(cluster, 'app');
  const cross = nodes[0].identity.agentCa;
  const now = new Date().toISOString();
  await saveIssuedCertificates(state, [{ name: 'app', certificate: leaf + cross, issuedAt: now }]);
  await updateLedger(state, () => ({ abandoned: { etcd: serialsOf(cross), peer: ['02'] } }));
  const revoked = async () => {
    await revokeAbandonedCrossCertificates(state);
    return (await readLedger(state)).revoked;
  };
  await saveRotation(state, { startedAt: now, former: {}, stage: 'aborting' });
  expect(await revoked()).toEqual({ etcd: [], peer: [] });
  await clearRotation(state);
  expect(await revoked()).toEqual({ etcd: [], peer: ['02'] });
  await revokeCertificate(state, 'etcd', leaf);
  expect((await revoked()).etcd).toEqual(serialsOf(leaf + cross));
});
