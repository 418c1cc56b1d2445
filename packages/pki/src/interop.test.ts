/**
 * Compares our certificates and requests with those from real cfssl and verifies them with real openssl. Large keys are
 * tested in interop-rsa.test.ts.
 */
import { describe, expect, test } from 'vitest';
import { readCfsslConfigJson, readCsrJson } from './cfssl/cfssl-json.js';
import type { KeyRequest } from './fields/key.js';
import { knownKeyUsages } from './fields/usages.js';
import { crossCertify } from './issue/authority.js';
import { createCsr, readCertificateRequest } from './issue/certificate-request.js';
import { issueCertificate } from './issue/issue.js';
import { readCertificate } from './read/read-certificate.js';
import { verifyChain } from './read/verify-chain.js';
import { compareWithCfssl, fixture, gencertWithPki } from './testdata/compare-with-cfssl.js';
import {
  p256,
  rsa2048,
  sampleAuthority,
  sampleKey,
  sampleLeaf,
  sampleSubjectNames,
} from './testdata/samples.js';
import {
  cfssl,
  cfsslText,
  createOrSkip,
  gencert,
  openssl,
  readScratchFile,
  useCfssl,
  useScratchDirectory,
  writeScratchFile,
} from './testdata/tools.js';

useScratchDirectory();

describe('interoperability with cfssl', () => {
  useCfssl();

  test.each<{ what: string; ca: object; csr: object; config: object; profile?: string }>([
    {
      what: 'ECDSA P-384 over P-256, several names, a CA with expiry and pathlen',
      ca: {
        key: { algo: 'ecdsa', size: 384 },
        CN: 'c a@b_*&',
        names: [
          { O: 'b*', OU: 'x&y', C: 'CN' },
          { O: 'Müller GmbH', L: '北京' },
          { O: 'a', ST: '', L: "it's (a) +,-./:=?" },
          { O: 'a' },
        ],
        ca: { expiry: '24h30m', pathlen: 1 },
      },
      csr: {
        key: { algo: 'ecdsa', size: 256 },
        CN: 'Zoë',
        names: [{ O: '北京某某科技有限公司' }],
        hosts: ['*.a.example', 'ops@example.com', '::1', 'a_b', '10.0.0.1', '::ffff:1.2.3.4'],
      },
      config: { signing: { default: { usages: ['client auth', 'signing', 'server auth'], expiry: '1h' } } },
    },
    {
      what: 'RSA 2048 over ECDSA, a profile with backdate, no hosts, a CA with path length 0',
      ca: { key: rsa2048, CN: 'ca', ca: { pathlenzero: true } },
      csr: { CN: 'x', names: [{ O: 'only' }] },
      config: {
        signing: {
          default: { expiry: '1h' },
          profiles: { p: { usages: ['signing'], expiry: '2h1m1.5s', backdate: '1h' } },
        },
      },
      profile: 'p',
    },
    {
      what: 'every usage that cfssl knows for a leaf',
      ca: { CN: 'ca' },
      csr: { CN: 'x' },
      config: {
        signing: {
          default: {
            usages: knownKeyUsages.filter((word) => !['cert sign', 'crl sign', 's/mime'].includes(word)),
            expiry: '1h',
          },
        },
      },
    },
  ])('the same files produce the same certificate fields: $what', async ({ ca, csr, config, profile }) => {
    await compareWithCfssl({
      caCsr: JSON.stringify(ca),
      csr: JSON.stringify(csr),
      config: JSON.stringify(config),
      ...(profile === undefined ? {} : { profile }),
    });
  });

  test('each key usage name maps to the same extension value', async () => {
    const words = [
      'signing',
      'digital signature',
      // Each cfssl version knows one spelling, and ignores the other.
      'content committment,content commitment',
      'key encipherment',
      'data encipherment',
    ] as const;
    const files = { caCsr: '{"CN":"ca"}', csr: '{"CN":"x"}' };
    for (const usage of [...words, 'key agreement', 'encipher only', 'decipher only', 's/mime'] as const) {
      const config = JSON.stringify({ signing: { default: { usages: usage.split(','), expiry: '1h' } } });
      const fromCfssl = gencert({ ...files, config });
      const fromPki = await gencertWithPki({ ...files, config });
      const usagesOf = (pem: string) =>
        openssl('x509', '-in', writeScratchFile('u.pem', pem), '-noout', '-ext', 'keyUsage,extendedKeyUsage');
      expect(usagesOf(fromPki.certificate), usage).toBe(usagesOf(fromCfssl.leaf.cert));
    }
  });

  test('the output of cfssl print-defaults is parsed', () => {
    expect(readCsrJson(cfsslText('print-defaults', 'csr'), 'csr')).toMatchObject({
      hosts: ['example.net', 'www.example.net'],
    });
    expect([...readCfsslConfigJson(cfsslText('print-defaults', 'config'), 'config').profiles.keys()]).toEqual(
      ['www', 'client'],
    );
  });

  test('cfssl certinfo reports the expected fields for our certificate', async () => {
    const authority = await sampleAuthority({ at: new Date() });
    const { certificate } = await sampleLeaf(authority, {
      now: new Date(),
      hosts: ['10.0.0.1', 'etcd0.example'],
    });
    const read = readCertificate(certificate);
    expect(cfssl('certinfo', '-cert', writeScratchFile('leaf.pem', certificate))).toMatchObject({
      subject: {
        common_name: 'etcd',
        country: 'CN',
        organization: 'etcd',
        organizational_unit: 'etcd Security',
      },
      issuer: { common_name: 'etcd-root-ca' },
      sans: ['etcd0.example', '10.0.0.1'],
      serial_number: BigInt(`0x${read.serial}`).toString(),
      sigalg: 'ECDSAWithSHA256',
      not_before: read.notBefore.toISOString().replace('.000', ''),
      not_after: read.notAfter.toISOString().replace('.000', ''),
    });
    expect(cfssl('certinfo', '-cert', writeScratchFile('ca.pem', authority.certificate))).toMatchObject({
      subject: { common_name: 'etcd-root-ca' },
    });
  });

  test.each([rsa2048, p256])(
    'cfssl signs our request with our CA, and we accept the result: $algo',
    async (kind) => {
      const authority = await sampleAuthority({ key: kind, at: new Date() });
      const key = await sampleKey(kind);
      const request = await createCsr({
        key,
        subject: { CN: 'x', names: sampleSubjectNames },
        hosts: ['x.example', '10.0.0.1'],
      });
      const signed = cfssl(
        ...[
          'sign',
          '-ca',
          writeScratchFile('ca.pem', authority.certificate),
          '-ca-key',
          writeScratchFile('ca-key.pem', authority.key),
        ],
        ...[
          '-config',
          writeScratchFile('config.json', fixture('etcd-gencert.json')),
          writeScratchFile('x.csr', request),
        ],
      ) as { cert: string };
      const verdict = verifyChain({
        leaf: signed.cert,
        authority: authority.certificate,
        now: new Date(),
        usage: 'client auth',
      });
      expect(verdict).toMatchObject({
        ok: true,
        certificate: { dns: ['x.example'], ips: ['10.0.0.1'], key: kind },
      });
    },
  );

  test.each([rsa2048, p256])(
    'we issue a certificate for a request and a CA created by cfssl: $algo',
    async (key) => {
      const { ca, leaf } = gencert({
        caCsr: JSON.stringify({ CN: 'ca', key }),
        config: fixture('etcd-gencert.json'),
        csr: JSON.stringify({ CN: 'x', key, hosts: ['x.example'] }),
      });
      const { publicKey } = await readCertificateRequest(leaf.csr);
      const authority = { certificate: ca.cert, key: ca.key };
      const subject = { CN: 'node', names: sampleSubjectNames };
      const common = {
        hosts: ['10.0.0.1'],
        uris: [],
        usages: ['signing', 'server auth'] as const,
        expiry: '1h',
      };
      const certificate = await issueCertificate({
        authority,
        publicKey,
        subject,
        ...common,
        now: new Date(),
      });
      openssl(
        'verify',
        '-x509_strict',
        '-CAfile',
        writeScratchFile('ca.pem', ca.cert),
        writeScratchFile('leaf.pem', certificate),
      );
    },
  );
});

describe('interoperability with openssl', () => {
  const kinds: KeyRequest[] = [rsa2048, p256];
  test.each(kinds.flatMap((ca) => kinds.map((leaf) => ({ ca, leaf }))))(
    'a $leaf.algo leaf from a $ca.algo CA passes strict purpose, host name and IP checks',
    async ({ ca, leaf }) => {
      const authority = await sampleAuthority({ key: ca, at: new Date() });
      const { certificate, key } = await sampleLeaf(authority, {
        key: leaf,
        now: new Date(),
        hosts: ['10.0.0.1', 'n.example'],
      });
      const caPath = writeScratchFile('ca.pem', authority.certificate);
      const leafPath = writeScratchFile('leaf.pem', certificate);
      const verify = (...more: string[]) =>
        openssl('verify', '-x509_strict', '-CAfile', caPath, ...more, leafPath);
      expect(verify('-purpose', 'sslserver', '-verify_ip', '10.0.0.1')).toContain(': OK');
      expect(verify('-purpose', 'sslclient', '-verify_hostname', 'n.example')).toContain(': OK');
      expect(() => verify('-verify_ip', '10.0.0.2')).toThrow('IP address mismatch');
      expect(openssl('pkey', '-check', '-noout', '-in', writeScratchFile('key.pem', key))).toContain(
        'is valid',
      );
    },
  );

  test('a leaf from a new CA verifies against the previous CA through a cross-certificate', async () => {
    const [previous, next] = await Promise.all([
      sampleAuthority({ at: new Date() }),
      sampleAuthority({ CN: 'next', at: new Date() }),
    ]);
    const { certificate } = await sampleLeaf(next, { now: new Date() });
    const cross = await crossCertify(previous, next.certificate, new Date());
    const trusted = writeScratchFile('ca.pem', previous.certificate);
    const leaf = writeScratchFile('leaf.pem', certificate);
    const verify = ['verify', '-x509_strict', '-CAfile', trusted] as const;
    expect(openssl(...verify, '-untrusted', writeScratchFile('cross.pem', cross), leaf)).toContain(': OK');
    expect(() => openssl(...verify, leaf)).toThrow('unable to get local issuer certificate');
  });

  test.each([...kinds, { algo: 'ecdsa', size: 384 } as const])(
    'our request verifies: $algo $size',
    async (kind) => {
      const request = await createCsr({
        key: await sampleKey(kind),
        subject: { CN: 'x', names: sampleSubjectNames },
        hosts: ['a.example', '::1'],
      });
      const shown = openssl(
        'req',
        '-verify',
        '-text',
        '-noout',
        '-nameopt',
        'RFC2253',
        '-in',
        writeScratchFile('x.csr', request),
      );
      expect(shown).toContain('CN=x,OU=etcd Security,O=etcd,L=Beijing,ST=Beijing,C=CN');
      expect(shown).toContain('DNS:a.example, IP Address:0:0:0:0:0:0:0:1');
    },
  );

  test.each([
    ['RSA 2048', 'rsa:2048'],
    ['P-384 with SHA-512', 'ec -pkeyopt ec_paramgen_curve:P-384 -sha512'],
  ])('a request from openssl is accepted: %s', async (_what, options) => {
    openssl(...words(`req -new -newkey ${options} -nodes -keyout k.pem -out r.pem -subj /CN=x`));
    await expect(readCertificateRequest(readScratchFile('r.pem'))).resolves.toMatchObject({
      publicKeySha256: expect.any(String),
    });
  });

  test.for<[string, string, string]>([
    ['RSA 1024', 'RSA 1024', 'rsa:1024'],
    ['P-521', 'EC secp521r1', 'ec -pkeyopt ec_paramgen_curve:P-521'],
    ['Ed25519', 'ED25519', 'ed25519'],
    ['RSA-PSS', 'RSA-PSS 2048', 'rsa-pss -pkeyopt rsa_keygen_bits:2048'],
    ['an RSA exponent of 3', 'public exponent 3', 'rsa:2048 -pkeyopt rsa_keygen_pubexp:3'],
    ['SHA-1', 'not ecdsa with SHA-2', 'ec -pkeyopt ec_paramgen_curve:P-256 -sha1'],
    [
      'explicit curve parameters',
      'unsupported key encoding',
      'ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:explicit',
    ],
  ])('a request from openssl with %s is rejected', async ([, why, options], { skip }) => {
    createOrSkip(skip, () =>
      openssl(...words(`req -new -newkey ${options} -nodes -keyout k.pem -out r.pem -subj /CN=x`)),
    );
    await expect(readCertificateRequest(readScratchFile('r.pem'))).rejects.toThrow(why);
  });

  test('a request from openssl with a compressed EC point, which Go cannot parse, is rejected', async () => {
    openssl(...words('ecparam -name prime256v1 -genkey -noout -out plain.pem'));
    openssl(...words('ec -in plain.pem -conv_form compressed -out k.pem'));
    openssl(...words('req -new -key k.pem -out r.pem -subj /CN=x'));
    await expect(readCertificateRequest(readScratchFile('r.pem'))).rejects.toThrow(
      'unsupported key encoding',
    );
  });
});

function words(line: string): string[] {
  return line.split(' ');
}
