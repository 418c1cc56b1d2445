import crypto from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodePem } from '../encoding/pem.js';
import { generateKey, type KeyRequest } from '../fields/key.js';
import { sampleKey } from '../testdata/samples.js';
import { createCsr, readCertificateRequest } from './certificate-request.js';

const subject = { CN: 'etcd0', names: [{ O: 'etcd' }] };
const p256: KeyRequest = { algo: 'ecdsa', size: 256 };

async function sampleRequest(request: KeyRequest = p256) {
  const key = await sampleKey(request);
  return { key, pem: await createCsr({ key, subject, hosts: ['10.0.0.1', 'etcd0.example'] }) };
}

function derOf(pem: string): Buffer {
  return Buffer.from(pem.replaceAll(/-----[^-]+-----|\s/g, ''), 'base64');
}

describe('a certificate request', () => {
  test.each<KeyRequest>([
    { algo: 'rsa', size: 2048 },
    { algo: 'rsa', size: 3072 },
    { algo: 'ecdsa', size: 256 },
    { algo: 'ecdsa', size: 384 },
  ])("carries the requester's public key: $algo $size", async (request) => {
    const { key, pem } = await sampleRequest(request);
    const read = await readCertificateRequest(pem);
    const spki = crypto.createPublicKey(key).export({ type: 'spki', format: 'der' });
    expect(read.key).toEqual(request);
    expect(derOf(read.publicKey).equals(spki)).toBe(true);
    expect(read.publicKeySha256).toBe(crypto.createHash('sha256').update(spki).digest('hex'));
  });

  test('over 16 KiB is rejected before it is parsed', async () => {
    const { pem } = await sampleRequest();
    await expect(readCertificateRequest(pem + ' '.repeat(16 * 1024))).rejects.toMatchObject({
      code: 'badRequest',
      message: expect.stringContaining('16384'),
    });
    await expect(readCertificateRequest('x'.repeat(10_000_000))).rejects.toMatchObject({
      code: 'badRequest',
    });
  });

  test('with a substituted public key is rejected because its signature does not match', async () => {
    const [mine, theirs] = await Promise.all([sampleRequest(), sampleRequest()]);
    const der = derOf(mine.pem);
    const spki = (pem: string) => crypto.createPublicKey(pem).export({ type: 'spki', format: 'der' });
    const at = der.indexOf(spki(mine.key));
    spki(theirs.key).copy(der, at);
    await expect(readCertificateRequest(encodePem('CERTIFICATE REQUEST', der))).rejects.toThrow(
      'not signed by its own key',
    );
  });

  test('with any byte changed is rejected', async () => {
    const { pem } = await sampleRequest();
    const original = await readCertificateRequest(pem);
    const der = derOf(pem);
    await fc.assert(
      fc.property(fc.nat(der.length - 1), fc.integer({ min: 1, max: 255 }), async (index, flip) => {
        const changed = Buffer.from(der);
        changed[index]! ^= flip;
        const read = await readCertificateRequest(encodePem('CERTIFICATE REQUEST', changed)).catch(
          (error: unknown) => error,
        );
        expect(read, `byte ${index}`).toMatchObject({ name: 'PkiError', code: 'badRequest' });
      }),
      { numRuns: 300 },
    );
    expect(original.key).toEqual(p256);
  });

  test('that is truncated is rejected', async () => {
    const der = derOf((await sampleRequest()).pem);
    for (let length = 0; length < der.length; length += 7) {
      const cut = encodePem('CERTIFICATE REQUEST', der.subarray(0, length));
      await expect(readCertificateRequest(cut)).rejects.toMatchObject({ code: 'badRequest' });
    }
  });

  test.each([
    ['empty', '', 'not PEM'],
    ['another PEM type', encodePem('CERTIFICATE', Buffer.from([0x30, 0])), 'CERTIFICATE REQUEST'],
    ['not base64', '-----BEGIN CERTIFICATE REQUEST-----\n!!\n-----END CERTIFICATE REQUEST-----', 'base64'],
    ['missing its END line', '-----BEGIN CERTIFICATE REQUEST-----\nMAA=', 'truncated'],
    ['an empty sequence', encodePem('CERTIFICATE REQUEST', Buffer.from([0x30, 0])), 'is damaged'],
    [
      'encoded with an indefinite length',
      encodePem('CERTIFICATE REQUEST', Buffer.from([0x30, 0x80, 0, 0])),
      'is damaged',
    ],
    ['a run of 100 SEQUENCE tags', encodePem('CERTIFICATE REQUEST', Buffer.alloc(100, 0x30)), 'is damaged'],
  ])('that is %s is rejected', async (_what, pem, why) => {
    await expect(readCertificateRequest(pem)).rejects.toThrow(why);
  });

  test('with trailing bytes is rejected', async () => {
    const der = derOf((await sampleRequest()).pem);
    const longer = encodePem('CERTIFICATE REQUEST', Buffer.concat([der, Buffer.of(0)]));
    await expect(readCertificateRequest(longer)).rejects.toThrow('trailing bytes');
  });

  test('is rejected as ambiguous if the text has two PEM blocks', async () => {
    const { pem } = await sampleRequest();
    await expect(readCertificateRequest(pem + pem)).rejects.toThrow('2 PEM blocks');
  });

  test('cannot be created from a corrupt private key, and the error does not leak the key', async () => {
    const key = await generateKey(p256);
    const broken = key.replace(/\n[^\n]{8}/, '\nAAAAAAAA');
    const error: unknown = await createCsr({ key: broken, subject }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'badKey' });
    const { message, cause, stack } = error as Error;
    expect(cause).toBeUndefined();
    for (const line of broken.split('\n').filter((text) => !/^(-----.*)?$/.test(text))) {
      expect(message + stack).not.toContain(line);
    }
  });

  test('cannot be created with an invalid subject or host', async () => {
    const key = await generateKey(p256);
    await expect(createCsr({ key, subject: { CN: 'node\n', names: [] } })).rejects.toMatchObject({
      code: 'badSubject',
    });
    await expect(createCsr({ key, subject, hosts: ['999.1.1.1'] })).rejects.toMatchObject({
      code: 'badHost',
    });
  });
});

describe('generated keys', () => {
  test('are encoded as PKCS#8, which Java clients need', async () => {
    expect(await generateKey(p256)).toMatch(/^-----BEGIN PRIVATE KEY-----\n/);
    expect(await generateKey({ algo: 'rsa', size: 2048 })).toMatch(/^-----BEGIN PRIVATE KEY-----\n/);
  });

  test('with an unsupported algorithm or size are rejected, and the error names both', async () => {
    for (const request of [
      { algo: 'rsa', size: 1024 },
      { algo: 'ecdsa', size: 521 },
      { algo: 'dsa', size: 2048 },
    ]) {
      await expect(generateKey(request as KeyRequest)).rejects.toMatchObject({
        code: 'badKeyRequest',
        message: expect.stringContaining(`${request.algo} ${request.size}`),
      });
    }
  });
});
