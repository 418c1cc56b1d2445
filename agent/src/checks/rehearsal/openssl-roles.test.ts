import {
  createAuthority,
  createCsr,
  generateKey,
  type IssueCertificateInput,
  issueCertificate,
  readCertificateRequest,
} from '@etcd-agent/pki';
import { opensslHandshakeError } from '@etcd-agent/platform';
import { expect, test } from 'vitest';

const p256 = { algo: 'ecdsa', size: 256 } as const;

test.each<[IssueCertificateInput['usages'], boolean]>([
  [['server auth', 'client auth'], true],
  [['server auth'], false],
  [['client auth'], false],
])(
  'one handshake for both roles accepts a certificate with the usages %j: %s',
  async (usages, isAccepted) => {
    const validity = { expiry: '1h', now: new Date() };
    const authority = await createAuthority({ subject: { CN: 'ca', names: [] }, key: p256, ...validity });
    const key = await generateKey(p256);
    const subject = { CN: 'etcd', names: [] };
    const { publicKey } = await readCertificateRequest(await createCsr({ key, subject, hosts: [] }));
    const cert = await issueCertificate({
      authority,
      publicKey,
      subject,
      hosts: ['127.0.0.1'],
      uris: [],
      usages: ['signing', ...usages],
      ...validity,
    });
    const rejection = await opensslHandshakeError({ cert, key }, 'both', authority.certificate);
    expect(rejection === undefined, rejection).toBe(isAccepted);
  },
);
