import { readCertificate, verifyChain } from '@etcd-agent/pki';
import { identityFromUris } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { revokeCertificate } from './ledger/ledger.js';
import {
  currentMonitorCertificates,
  isMonitorCertificateUsable,
  issueMonitorCredentials,
} from './monitor.js';
import { saveCaBundle } from './signing-authority.js';

it('a monitoring certificate has only the monitor role, and is reused only while it is current', async () => {
  const { state, nodes } = await certifiedCluster();
  const now = new Date();
  const { certificate, authority, notAfter } = await issueMonitorCredentials(
    state,
    'c1',
    { name: 'first' },
    now,
  );
  const second = await issueMonitorCredentials(state, 'c1', { name: 'second' }, now);
  expect(identityFromUris(readCertificate(certificate).uris)).toEqual({
    cluster: 'c1',
    role: 'monitor',
    name: 'first',
  });
  expect(verifyChain({ leaf: certificate, authority, now, usage: 'server auth' }).ok).toBe(false);

  await revokeCertificate(state, 'etcd', second.certificate);
  const isUsable = (pem: string) => isMonitorCertificateUsable(state, pem, now);
  expect(
    await Promise.all([certificate, second.certificate, nodes[0].identity.certificate].map(isUsable)),
  ).toEqual([true, false, false]);
  expect(await isMonitorCertificateUsable(state, certificate, new Date(notAfter.getTime() - 60_000))).toBe(
    false,
  );
  await saveCaBundle(state, 'agent', nodes[0].certificates.peerCa + authority);
  expect(await isUsable(certificate)).toBe(false);
  expect(await currentMonitorCertificates(state)).toMatchObject([{ name: 'first', isOnPreviousCa: true }]);
});
