/** Verifies our CRLs with openssl. The bootstrap tests verify them with real etcd. */
import { expect, test } from 'vitest';
import { readCertificate } from '../read/read-certificate.js';
import { p256, rsa2048, sampleAuthority } from '../testdata/samples.js';
import { openssl, useScratchDirectory, writeScratchFile } from '../testdata/tools.js';
import { createRevocationList, revokedSerials } from './revocation-list.js';

useScratchDirectory();

test.each([p256, rsa2048])('openssl accepts a CRL from a CA with key %j', async (key) => {
  const authority = await sampleAuthority({ key });
  const now = new Date();
  const serial = Buffer.from('7f00000000000000000000000000000000000001', 'hex');
  for (const revoked of [[], [{ serial, at: now }]]) {
    const der = await createRevocationList(authority, revoked, now);
    const pem = `-----BEGIN X509 CRL-----\n${der.toString('base64').replace(/.{64}/g, '$&\n')}\n-----END X509 CRL-----\n`;
    const ca = writeScratchFile('ca.pem', authority.certificate);
    const text = openssl('crl', '-in', writeScratchFile('crl.pem', pem), '-CAfile', ca, '-noout', '-text');
    expect(text).toContain(readCertificate(authority.certificate).subject.CN);
    expect(text.includes('No Revoked Certificates')).toBe(revoked.length === 0);
    if (revoked.length > 0) expect(text).toContain(serial.toString('hex').toUpperCase());
  }
});

test.each([[[]], [['00', '01', '80', 'ff'.repeat(20)]]])(
  'the revoked serial numbers %j are read back from a CRL, and a truncated CRL yields no result',
  async (serials) => {
    const at = new Date();
    const entries = serials.map((serial) => ({ serial: Buffer.from(serial, 'hex'), at }));
    const der = await createRevocationList(await sampleAuthority(), entries, at);
    expect(revokedSerials(der)).toEqual(serials);
    expect(revokedSerials(der.subarray(0, -1))).toBeUndefined();
  },
);

test('a CRL without fields or with a damaged date is malformed', async () => {
  expect(revokedSerials(Buffer.from('30023000', 'hex'))).toBeUndefined();
  const at = new Date('2027-01-02T03:04:05Z');
  const der = await createRevocationList(
    await sampleAuthority(),
    [{ serial: Buffer.of(10), at }],
    new Date(),
  );
  expect(revokedSerials(der)).toEqual(['0a']);
  der.write('2721', der.indexOf('270102030405Z'));
  expect(revokedSerials(der)).toBeUndefined();
});
