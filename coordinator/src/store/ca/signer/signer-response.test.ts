import { readCertificate } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { caKeyId } from '../signing-authority.js';
import { checkSignedCertificate, findLeafForKey, type RequestedCertificate } from './signer-response.js';

it('accepts a signed certificate only with the requested name, every host and enough lifetime', async () => {
  const {
    nodes: [{ certificates, address }],
  } = await certifiedCluster();
  const { subject, notAfter } = readCertificate(certificates.peer);
  const problem = (change: Partial<RequestedCertificate>) =>
    checkSignedCertificate(
      certificates.peer,
      { known: certificates.peerCa, chain: '' },
      { subject, hosts: [address.address], usages: ['client auth'], now: new Date(), ...change },
    )?.why;
  expect(problem({})).toBeUndefined();
  expect(problem({ subject: { CN: 'app', names: [] } })).toContain('common name');
  expect(problem({ hosts: [address.address, 'other.example'] })).toContain('not valid for other.example');
  expect(problem({ now: new Date(notAfter.getTime() - 2 * 86_400_000) })).toContain('too soon');
  expect(findLeafForKey(Buffer.from(certificates.peer), caKeyId(certificates.etcd))).toMatchObject({
    kind: 'otherKey',
  });
});
