import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { encodePem } from '../encoding/pem.js';
import { type Authority, createAuthority, crossCertify, renewAuthority } from '../issue/authority.js';
import { now, p256, sampleAuthority, sampleLeaf, sampleSubjectNames } from '../testdata/samples.js';
import { certificateSha256, keyMatches, readCertificate } from './read-certificate.js';
import { chainToRoot, isIssuedBy, verifyChain } from './verify-chain.js';

const verdict = (
  leaf: string,
  authority: Authority,
  more: { at?: string; usage?: 'server auth' | 'client auth' } = {},
) =>
  verifyChain({
    leaf,
    authority: authority.certificate,
    now: more.at === undefined ? now : new Date(more.at),
    usage: more.usage ?? 'server auth',
  });

describe('verifyChain', () => {
  test('accepts a valid leaf from the trusted CA and returns the parsed certificate', async () => {
    const authority = await sampleAuthority();
    const { certificate } = await sampleLeaf(authority);
    expect(verdict(certificate, authority)).toMatchObject({
      ok: true,
      certificate: { subject: { CN: 'etcd' } },
    });
    expect(verdict(certificate, authority, { usage: 'client auth' }).ok).toBe(true);
  });

  test('checks the validity period to the second', async () => {
    const authority = await sampleAuthority();
    const { certificate } = await sampleLeaf(authority, { expiry: '1h' });
    const at = (time: string) => {
      const result = verdict(certificate, authority, { at: time });
      return result.ok ? 'ok' : result.kind;
    };
    expect(at('2026-03-01T11:54:59.999Z')).toBe('notYetValid');
    expect(at('2026-03-01T11:55:00.000Z')).toBe('ok');
    expect(at('2026-03-01T12:55:00.999Z')).toBe('ok');
    expect(at('2026-03-01T12:55:01.000Z')).toBe('expired');
    expect(verdict(certificate, authority, { at: '2027-01-01T00:00:00Z' })).toMatchObject({
      message: expect.stringMatching(/^the certificate expired at 2026-03-01T12:55.*clock says 2027-01-01/),
    });
  });

  test('names the CA certificate if that is the one that expired', async () => {
    const authority = await sampleAuthority({ expiry: '10h' });
    const { certificate } = await sampleLeaf(authority);
    expect(verdict(certificate, authority, { at: '2026-03-02T12:00:00Z' })).toMatchObject({
      kind: 'expired',
      message: expect.stringMatching(/^the CA certificate expired/),
    });
  });

  test('rejects a leaf from another CA, even one with the same name', async () => {
    const [mine, sameName, other] = await Promise.all([
      sampleAuthority(),
      sampleAuthority(),
      sampleAuthority({ CN: 'other-ca' }),
    ]);
    const forged = await sampleLeaf(sameName);
    const foreign = await sampleLeaf(other);
    expect(verdict(forged.certificate, mine)).toMatchObject({
      kind: 'foreign',
      message: expect.stringContaining('different key'),
    });
    expect(verdict(foreign.certificate, mine)).toMatchObject({
      kind: 'foreign',
      message: expect.stringContaining('"other-ca"'),
    });
  });

  test('rejects a leaf or a CA with a modified signature', async () => {
    const authority = await sampleAuthority();
    const { certificate } = await sampleLeaf(authority);
    const corrupted = { ...authority, certificate: corruptSignature(authority.certificate) };
    expect(verdict(corruptSignature(certificate), authority)).toMatchObject({ ok: false, kind: 'foreign' });
    expect(verdict(certificate, corrupted)).toMatchObject({
      kind: 'foreign',
      message: expect.stringContaining('not a root'),
    });
  });

  test('rejects a leaf used as a CA, and a CA used as a leaf', async () => {
    const authority = await sampleAuthority();
    const leaf = await sampleLeaf(authority);
    expect(verdict(leaf.certificate, { certificate: leaf.certificate, key: '' })).toMatchObject({
      kind: 'foreign',
    });
    expect(verdict(authority.certificate, authority)).toMatchObject({ kind: 'usage' });
  });

  test('rejects a certificate without the required usage', async () => {
    const authority = await sampleAuthority();
    const client = await sampleLeaf(authority, { usages: ['signing', 'client auth'] });
    expect(verdict(client.certificate, authority)).toMatchObject({
      kind: 'usage',
      message: expect.stringContaining('"server auth"'),
    });
    expect(verdict(client.certificate, authority, { usage: 'client auth' }).ok).toBe(true);
    const noSigning = await sampleLeaf(authority, { usages: ['key encipherment', 'server auth'] });
    expect(verdict(noSigning.certificate, authority)).toMatchObject({ kind: 'usage' });
  });

  test('returns "malformed" if the leaf or the CA is not a valid certificate', async () => {
    const authority = await sampleAuthority();
    const { certificate, key } = await sampleLeaf(authority);
    for (const bad of [
      '',
      'x',
      key,
      certificate.slice(0, 200),
      certificate.replace(/M/g, 'N'),
      certificate + key,
      certificate + certificate.slice(0, 200),
    ]) {
      expect(verdict(bad, authority)).toMatchObject({ ok: false, kind: 'malformed' });
      expect(verdict(certificate, { certificate: bad, key: '' })).toMatchObject({
        ok: false,
        kind: 'malformed',
      });
    }
    expect(verdict(certificate + certificate, authority)).toMatchObject({ ok: false, kind: 'malformed' });
  });

  test('rejects a certificate with an unknown critical extension', () => {
    const dir = mkdtempSync(join(tmpdir(), 'pki-'));
    try {
      const args =
        'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout k.pem -out c.pem -days 3650 -subj /CN=x';
      execFileSync('openssl', [...args.split(' '), '-addext', '1.2.3.4=critical,DER:0500'], {
        cwd: dir,
        stdio: 'pipe',
      });
      const certificate = readFileSync(join(dir, 'c.pem'), 'utf8');
      expect(verdict(certificate, { certificate, key: '' })).toMatchObject({
        kind: 'malformed',
        message: expect.stringContaining('1.2.3.4'),
      });
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});

describe('certificate inspection', () => {
  test('checks whether a private key matches the certificate', async () => {
    const authority = await sampleAuthority();
    const [one, other] = await Promise.all([sampleLeaf(authority), sampleLeaf(authority)]);
    expect(keyMatches(one.certificate, one.key)).toBe(true);
    expect(keyMatches(one.certificate, other.key)).toBe(false);
    expect(() => keyMatches(one.certificate, 'x')).toThrow(expect.objectContaining({ code: 'badKey' }));
  });

  test('computes the fingerprint from the DER, not from the PEM text', async () => {
    const { certificate } = await sampleLeaf(await sampleAuthority());
    expect(certificateSha256(`# a comment\n${certificate}\n`)).toBe(certificateSha256(certificate));
    expect(certificateSha256(certificate)).toMatch(/^[0-9a-f]{64}$/);
    expect(readCertificate(certificate).fingerprint256).toBe(certificateSha256(certificate));
  });

  test.each(['\0', '\n', '\xff'])('rejects a SAN that contains the byte %j', async (byte) => {
    const { certificate } = await sampleLeaf(await sampleAuthority(), { hosts: ['good-example.evil'] });
    const der = Buffer.from(certificate.replaceAll(/-----[^-]+-----|\s/g, ''), 'base64');
    der.write(byte, der.indexOf('-example.evil'), 'latin1');
    expect(() => readCertificate(encodePem('CERTIFICATE', der))).toThrow('not printable ASCII');
  });

  test('keeps multiple values of a subject attribute separate', async () => {
    const subject = { CN: 'x', names: [{ ...sampleSubjectNames[0], O: 'one, two' }, { O: 'three+four' }] };
    const { certificate } = await sampleLeaf(await sampleAuthority(), { subject });
    const organizations = readCertificate(certificate).subject.names.map((name) => name.O);
    expect(organizations.sort()).toEqual(['one, two', 'three+four']);
  });
});

function corruptSignature(pem: string): string {
  const der = Buffer.from(pem.replaceAll(/-----[^-]+-----|\s/g, ''), 'base64');
  der[der.length - 1]! ^= 1;
  return encodePem('CERTIFICATE', der);
}

test('certificates issued before and after a CA renewal verify against either CA certificate', async () => {
  const previous = await sampleAuthority();
  const renewed = await renewAuthority(previous, '175200h', new Date('2035-01-01T00:00:00Z'));
  const { certificate: before } = await sampleLeaf(previous, { expiry: '87600h' });
  const { certificate: after } = await sampleLeaf(renewed, { now: new Date('2035-01-01T00:00:00Z') });
  expect(verdict(before, renewed, { at: '2035-01-01T00:00:00Z' })).toMatchObject({ ok: true });
  expect(verdict(after, previous, { at: '2035-01-01T00:00:00Z' })).toMatchObject({ ok: true });
  expect(readCertificate(renewed.certificate).notAfter.getUTCFullYear()).toBe(2054);
});

describe('verifyChain with several CAs', () => {
  const later = (ca: Authority) => renewAuthority(ca, '175200h', now);

  test('accepts a cross-signed chain if the previous CA, the new CA or both are trusted', async () => {
    const previous = await sampleAuthority();
    const next = await sampleAuthority({ CN: 'etcd-root-ca G2' });
    const { certificate } = await sampleLeaf(next);
    const chain = certificate + (await crossCertify(previous, next.certificate, now));
    for (const trusted of [
      previous.certificate,
      next.certificate,
      next.certificate + previous.certificate,
      previous.certificate + next.certificate,
    ])
      expect(verdict(chain, { certificate: trusted, key: '' })).toMatchObject({ ok: true });
    expect(verdict(certificate, previous)).toMatchObject({ ok: false, kind: 'foreign' });
    expect(verdict(chain, await sampleAuthority())).toMatchObject({ ok: false, kind: 'foreign' });
    // The first path leads to an expired CA; the second is valid.
    expect(
      verdict(
        chain,
        { certificate: previous.certificate + (await later(next)).certificate, key: '' },
        { at: '2036-06-01T00:00:00Z' },
      ),
    ).toMatchObject({ kind: 'expired', message: expect.stringContaining('the certificate expired') });
  });

  test('reports a wrong chain order, an expired intermediate CA and a path length violation', async () => {
    const root = await sampleAuthority();
    const next = await sampleAuthority({ CN: 'between' });
    const { certificate } = await sampleLeaf(next, { expiry: '87600h' });
    const cross = await crossCertify(root, next.certificate, now);
    expect(verdict(cross + certificate, root)).toMatchObject({
      kind: 'malformed',
      message: expect.stringContaining('order'),
    });
    expect(verdict(certificate + cross, await later(root), { at: '2036-03-01T00:00:00Z' })).toMatchObject({
      kind: 'expired',
      message: expect.stringContaining('intermediate CA certificate expired'),
    });
    const single = await createAuthority({
      ...{ subject: { CN: 'single', names: [] }, key: p256, expiry: '87600h', now },
      pathLength: 0,
    });
    await expect(crossCertify(single, next.certificate, now)).rejects.toThrow('path length 0');
  });
});

describe('a chain with an intermediate CA', () => {
  const newCa = (CN: string, pathLength?: number) =>
    createAuthority({ subject: { CN, names: [] }, key: p256, expiry: '24h', now, pathLength });

  test('is accepted only if each certificate signed the previous one, within the path length', async () => {
    const [root, first, second] = await Promise.all([newCa('root', 1), newCa('first'), newCa('second')]);
    const upper = await crossCertify(root, first.certificate, now);
    const lower = await crossCertify(first, second.certificate, now);
    const { certificate: leaf } = await sampleLeaf(second);
    expect(verdict((await sampleLeaf(first)).certificate + upper, root).ok).toBe(true);
    expect(verdict(leaf + upper, root)).toMatchObject({ kind: 'foreign' });
    expect(verdict(leaf + lower + upper, root)).toMatchObject({
      message: expect.stringContaining('path length 1'),
    });
    expect(verdict(upper, root)).toMatchObject({ message: expect.stringContaining('a leaf is expected') });

    expect(chainToRoot(lower + root.certificate + upper)).toEqual([lower, upper, root.certificate]);
    expect(() => chainToRoot(leaf + second.certificate)).toThrow('is not a CA');
  });

  test('does not lead to a CA with the same name and another key', async () => {
    const [root, namesake, issuing] = await Promise.all([newCa('root'), newCa('root'), newCa('issuing')]);
    const intermediate = await crossCertify(root, issuing.certificate, now);
    expect(isIssuedBy(intermediate, namesake.certificate + root.certificate)).toBe(true);
    expect(isIssuedBy(intermediate, namesake.certificate)).toBe(false);
    expect(isIssuedBy('damaged', root.certificate)).toBe(false);
    expect(() => chainToRoot(intermediate + namesake.certificate)).toThrow('is missing');
  });
});

test('a certificate without extended key usages is accepted only from an existing cluster', async () => {
  const authority = await sampleAuthority();
  const { certificate: unrestricted } = await sampleLeaf(authority, { usages: ['signing'] });
  const { certificate: serverOnly } = await sampleLeaf(authority, { usages: ['signing', 'server auth'] });
  const isAccepted = (leaf: string, isExisting: boolean) =>
    verifyChain({ leaf, authority: authority.certificate, now, usage: 'client auth', isExisting }).ok;
  expect([
    isAccepted(unrestricted, true),
    isAccepted(unrestricted, false),
    isAccepted(serverOnly, true),
  ]).toEqual([true, false, false]);
});
