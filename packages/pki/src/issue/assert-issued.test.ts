import crypto from 'node:crypto';
import { beforeAll, describe, expect, test } from 'vitest';
import { parseCertificate } from '../read/read-certificate.js';
import { sampleAuthority, sampleLeaf } from '../testdata/samples.js';
import { assertIssuedAsRequested, type ExpectedCertificate } from './assert-issued.js';

describe('the self-check of an issued certificate', () => {
  let pem: string;
  let expected: ExpectedCertificate;

  beforeAll(async () => {
    const authority = await sampleAuthority();
    const leaf = await sampleLeaf(authority, {
      uris: ['etcd-agent://c/agent/n'],
      hosts: ['a.example', '10.0.0.1', 'x@a.example'],
    });
    const { x509, extensions } = parseCertificate(leaf.certificate);
    pem = leaf.certificate;
    expected = {
      issuer: parseCertificate(authority.certificate),
      publicKey: crypto.createPublicKey(leaf.key),
      serial: Buffer.from(x509.serialNumber, 'hex'),
      validity: { notBefore: new Date(x509.validFrom), notAfter: new Date(x509.validTo) },
      altNames: extensions.altNames,
      usages: extensions.usages,
      isCA: false,
    };
  });

  test('returns a certificate that matches the request', () => {
    expect(assertIssuedAsRequested(pem, expected)).toBe(pem);
  });

  test.each<[string, (expected: ExpectedCertificate) => Partial<ExpectedCertificate>]>([
    ['serial number', () => ({ serial: Uint8Array.of(1) })],
    ['notBefore', ({ validity }) => ({ validity: { ...validity, notBefore: new Date(0) } })],
    ['notAfter', ({ validity }) => ({ validity: { ...validity, notAfter: new Date(0) } })],
    ['DNS names', ({ altNames }) => ({ altNames: { ...altNames, dns: ['a.example', 'b.example'] } })],
    ['email addresses', ({ altNames }) => ({ altNames: { ...altNames, emails: [] } })],
    ['IP addresses', ({ altNames }) => ({ altNames: { ...altNames, ips: ['10.0.0.2'] } })],
    ['URIs', ({ altNames }) => ({ altNames: { ...altNames, uris: ['etcd-agent://c/coordinator/n'] } })],
    ['key usage', ({ usages }) => ({ usages: { ...usages, keyUsageBits: [0] } })],
    ['extended key usage', ({ usages }) => ({ usages: { ...usages, extended: [] } })],
    ['CA flag', () => ({ isCA: true })],
    ['issuer', () => ({ issuer: undefined })],
  ])('detects a mismatch in the %s', (what, change) => {
    expect(() => assertIssuedAsRequested(pem, { ...expected, ...change(expected) })).toThrow(what);
    expect(() => assertIssuedAsRequested(pem, { ...expected, ...change(expected) })).toThrow(
      expect.objectContaining({ code: 'selfCheckFailed' }),
    );
  });

  test('detects a wrong public key and a signature from another CA', async () => {
    const { publicKey } = crypto.generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    expect(() => assertIssuedAsRequested(pem, { ...expected, publicKey })).toThrow('(public key)');
    const sameName = parseCertificate((await sampleAuthority()).certificate);
    expect(() => assertIssuedAsRequested(pem, { ...expected, issuer: sameName })).toThrow('signature');
  });
});
