/** Tests diagnosing and signing with CA hierarchies created by openssl. */
import { expect, test } from 'vitest';
import { encodePem } from './encoding/pem.js';
import { crossCertify } from './issue/authority.js';
import { createRevocationList } from './issue/revocation-list.js';
import { authorityProblems } from './read/authority-problems.js';
import { chainToRoot, verifyChain } from './read/verify-chain.js';
import { type CaOptions, companyChain, ecKeyOptions } from './testdata/company-ca.js';
import { sampleAuthority, sampleLeaf } from './testdata/samples.js';
import { createOrSkip, openssl, useScratchDirectory, writeScratchFile } from './testdata/tools.js';

useScratchDirectory();

type Case = [string, { root?: CaOptions; issuing?: CaOptions }];
const issuingWith = (extensions: Record<string, string>) => ({ issuing: { extensions } });
const pss = (salt: string) => ({
  root: { key: 'RSA' },
  issuing: { flags: `-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:${salt}` },
});
const only = (text: string, fatal: boolean) => [{ problem: expect.stringContaining(text), fatal }];

function expectVerified(chain: string, root: string, ...flags: string[]): void {
  const shown = writeScratchFile('shown.pem', chain);
  expect(
    openssl(
      'verify',
      '-x509_strict',
      '-auth_level',
      '2',
      '-purpose',
      'sslserver',
      ...flags,
      '-trusted',
      writeScratchFile('trusted.pem', root),
      '-untrusted',
      shown,
      shown,
    ),
  ).toContain('OK');
  expect(verifyChain({ leaf: chain, authority: root, now: new Date(), usage: 'client auth' })).toMatchObject({
    ok: true,
  });
}

test.for<Case>([
  ['"Issuing" is signed with SHA-1', { issuing: { flags: '-sha1' } }],
  ['"Issuing" is signed with MD5', { root: { key: 'RSA' }, issuing: { flags: '-md5' } }],
  ['"Issuing" is signed with RSA-PSS parameters', pss('max')],
  ['"Root" has a weak or unsupported key (RSA 1024)', { root: { key: 'RSA -pkeyopt rsa_keygen_bits:1024' } }],
  ['unsupported key (EC secp256k1)', { issuing: { key: ecKeyOptions('secp256k1') } }],
  [
    'explicit curve parameters',
    { issuing: { key: `${ecKeyOptions('P-256')} -pkeyopt ec_param_enc:explicit` } },
  ],
  ['"Root" has path length 0', { root: { extensions: { basicConstraints: 'critical,CA:TRUE,pathlen:0' } } }],
  ['without clientAuth', issuingWith({ extendedKeyUsage: 'serverAuth' })],
  ['without serverAuth and clientAuth', issuingWith({ extendedKeyUsage: 'anyExtendedKeyUsage' })],
  ['"Root" is not a CA: its key usage lacks keyCertSign', { root: { extensions: { keyUsage: 'cRLSign' } } }],
  ['lack CA:TRUE', issuingWith({ basicConstraints: 'critical,CA:FALSE' })],
  ['unknown critical extension 1.2.3.4', issuingWith({ '1.2.3.4': 'critical,ASN1:NULL' })],
  ['negative serial', { issuing: { flags: '-set_serial -5' } }],
  ['"Root" expires within 3 days', { root: { flags: '-days 2' } }],
  ['no subject key identifier', issuingWith({ subjectKeyIdentifier: 'none' })],
  ['no authority key identifier', issuingWith({ authorityKeyIdentifier: 'none' })],
  ['a directory name', issuingWith({ nameConstraints: 'critical,permitted;dirName:directory' })],
])('a CA chain problem is fatal: %s', ([text, options], { skip }) => {
  const { chain } = createOrSkip(skip, () => companyChain(options));
  expect(authorityProblems(chain, new Date())).toMatchObject(only(text, true));
});

test.each<Case>([
  ['no key usage', issuingWith({ keyUsage: '' })],
  ['without cRLSign', issuingWith({ keyUsage: 'critical,keyCertSign' })],
  ['non-critical basic constraints', issuingWith({ basicConstraints: 'CA:TRUE' })],
  ["pins the root's serial", issuingWith({ authorityKeyIdentifier: 'keyid,issuer:always' })],
  [
    '(permitted: DNS:example.org; excluded: IP:127.0.0.0/8)',
    issuingWith({ nameConstraints: 'critical,permitted;DNS:example.org,excluded;IP:127.0.0.0/255.0.0.0' }),
  ],
])('a CA chain problem is a warning: %s', (text, options) => {
  expect(authorityProblems(companyChain(options).chain, new Date())).toMatchObject(only(text, false));
});

test('reports a CA outside its validity period, a missing root and a root that cannot sign', () => {
  const { root, issuing } = companyChain();
  expect(authorityProblems(root.certificate, new Date(0))).toMatchObject(only('not valid before', true));
  expect(authorityProblems(root.certificate, new Date('2999-01-01'))).toMatchObject(only('expired', true));
  expect(authorityProblems(issuing.certificate, new Date())).toMatchObject(only('is missing', true));
  const { chain } = companyChain({ root: { extensions: { keyUsage: 'cRLSign' } } });
  expect(() => chainToRoot(chain)).toThrow('lacks keyCertSign');
});

test.for<Case>([
  ['P-521', { root: { key: ecKeyOptions('P-521') }, issuing: { key: ecKeyOptions('P-521') } }],
  ['Ed25519', { root: { key: 'ED25519' }, issuing: { key: 'ED25519' } }],
  ['RSA-PSS', pss('digest')],
  ['a SHA-1 root that expires after 2050', { root: { key: 'RSA', flags: '-sha1 -days 20000' } }],
  [
    'a constrained root',
    {
      root: {
        extensions: {
          basicConstraints: 'critical,CA:TRUE,pathlen:1',
          extendedKeyUsage: 'serverAuth,clientAuth',
          subjectKeyIdentifier: '01:02:03',
        },
      },
    },
  ],
])(
  'signs certificates, CRLs and cross-certificates that openssl verifies strictly: %s',
  async ([, options], { skip }) => {
    const { root, issuing, chain } = createOrSkip(skip, () => companyChain(options));
    const now = new Date();
    expect(authorityProblems(chain, now)).toEqual([]);
    const clusterCa = await sampleAuthority({ at: now });
    const toCompany =
      (await sampleLeaf(issuing, { now })).certificate +
      issuing.certificate +
      (await crossCertify(clusterCa, root.certificate, now));
    const fromCompany =
      (await sampleLeaf(clusterCa, { now })).certificate +
      (await crossCertify(root, clusterCa.certificate, now));
    for (const shown of [toCompany, fromCompany])
      for (const trusted of [clusterCa, root]) expectVerified(shown, trusted.certificate);
    const crl = await createRevocationList(issuing, [{ serial: Uint8Array.of(1), at: now }], now);
    expectVerified(
      toCompany,
      root.certificate,
      '-crl_check',
      '-CRLfile',
      writeScratchFile('crl.pem', encodePem('X509 CRL', crl)),
    );
  },
);

test('a cross-signed root keeps its name constraints, and may have the name of the previous root', async () => {
  const previous = companyChain({ root: { key: ecKeyOptions('P-384') } }).root;
  const { root, issuing } = companyChain({
    root: { extensions: { nameConstraints: 'critical,permitted;DNS:example.org' } },
  });
  const now = new Date();
  const chain = issuing.certificate + (await crossCertify(previous, root.certificate, now));
  const inside = await sampleLeaf(issuing, { now, hosts: ['db.example.org'] });
  const outside = await sampleLeaf(issuing, { now });
  for (const { certificate } of [previous, root]) {
    expectVerified(inside.certificate + chain, certificate);
    expect(() => expectVerified(outside.certificate + chain, certificate)).toThrow('subtree violation');
  }
});
