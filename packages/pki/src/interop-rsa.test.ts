/**
 * Interoperability tests for RSA 3072 and the runbook's RSA 4096 files. Generating the keys, both here and in cfssl,
 * takes about a minute.
 */
import { expect, test } from 'vitest';
import { certificateFieldsOf, compareWithCfssl, fixture } from './testdata/compare-with-cfssl.js';
import { openssl, useCfssl, useScratchDirectory, writeScratchFile } from './testdata/tools.js';

useScratchDirectory();
useCfssl();

test('the three cfssl files of a manual etcd setup produce the same CA and certificate fields as with cfssl', async () => {
  const { made } = await compareWithCfssl({
    caCsr: fixture('etcd-root-ca-csr.json'),
    config: fixture('etcd-gencert.json'),
    csr: fixture('etcd-csr.json'),
  });
  // Also assert explicit values, so that the comparison cannot pass vacuously.
  expect(certificateFieldsOf(made.certificate)).toMatchObject({
    signatureAlgorithms: ['sha512WithRSAEncryption', 'sha512WithRSAEncryption'],
    key: ['rsaEncryption', '(4096 bit)', '65537 (0x10001)'],
    lifetimeSeconds: 87_600 * 3_600,
    extensions: [
      'X509v3 Key Usage critical',
      'X509v3 Extended Key Usage',
      'X509v3 Basic Constraints critical',
      'X509v3 Subject Key Identifier',
      'X509v3 Authority Key Identifier',
      'X509v3 Subject Alternative Name',
    ],
    structure: expect.stringContaining('[HEX DUMP]:030205A0'),
    usages: expect.stringContaining('DNS:localhost, IP Address:127.0.0.1, IP Address:192.168.124.22'),
  });
  expect(certificateFieldsOf(made.authority.certificate)).toMatchObject({ lifetimeSeconds: 43_800 * 3_600 });
  expect(made.notes).toEqual([expect.stringContaining('its CA ends at')]);
  openssl(
    'verify',
    '-x509_strict',
    '-CAfile',
    writeScratchFile('a.pem', made.authority.certificate),
    writeScratchFile('l.pem', made.certificate),
  );
}, 300_000);

test('RSA 3072 with an expiry after 2050 produces the same certificate fields as with cfssl', async () => {
  await compareWithCfssl({
    caCsr: JSON.stringify({ key: { algo: 'rsa', size: 3072 }, CN: 'ca', ca: { expiry: '876000h' } }),
    csr: JSON.stringify({ key: { algo: 'rsa', size: 2048 }, CN: 'x', hosts: ['x.example'] }),
    config: JSON.stringify({
      signing: { default: { usages: ['key encipherment', 'server auth'], expiry: '500000h' } },
    }),
  });
}, 300_000);
