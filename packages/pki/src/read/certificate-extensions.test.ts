/** Damaged extensions are rejected with a DerError, or yield only values that the certificate contains. */
import { X509Certificate } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DerError } from '../encoding/der-read.js';
import { describeNameConstraints, readExtensions } from './certificate-extensions.js';

const oids = {
  keyId: '551d0e',
  keyUsage: '551d0f',
  altNames: '551d11',
  basicConstraints: '551d13',
  extendedUsage: '551d25',
};

test('damaged alternative names yield only printable names that the extension contains', async () => {
  const names = damaged(
    0x30,
    damaged(0x81, Buffer.from('a@example.org')),
    damaged(0x82, Buffer.from('etcd0.example')),
    damaged(0x86, Buffer.from('etcd-agent://prod/agent/etcd0')),
    damaged(0x87, hex('7f000001')),
  );
  await checkUnlessRejected(names, (value) => {
    const { emails, dns, uris, ips } = readExtensions(certificateWith(oids.altNames, value)).altNames;
    const encoded = [
      ...emails.map((name) => element(0x81, Buffer.from(name))),
      ...dns.map((name) => element(0x82, Buffer.from(name))),
      ...uris.map((name) => element(0x86, Buffer.from(name))),
      ...ips.map((ip) => element(0x87, Buffer.from(ip.split('.').map(Number)))),
    ];
    expect(encoded.filter((name) => !value.includes(name))).toEqual([]);
    expect([...emails, ...dns, ...uris].join('')).toMatch(/^[ -~]*$/);
  });
});

test('a damaged extended key usage yields the same usages as in OpenSSL', async () => {
  const usages = damaged(
    0x30,
    damaged(0x06, hex('2b06010505070301')),
    damaged(0x06, hex('2b06010505070302')),
  );
  await checkUnlessRejected(usages, (value) => {
    const der = certificateWith(oids.extendedUsage, value);
    expect(readExtensions(der).usages.extended).toEqual(new X509Certificate(der).keyUsage);
  });
});

test('a damaged key usage yields no usage from its padding bits', async () => {
  await checkUnlessRejected(damaged(0x03, hex('05a0')), (value) => {
    const { keyUsageBits } = readExtensions(certificateWith(oids.keyUsage, value)).usages;
    const [, , padding, ...bytes] = value;
    const digits = bytes.flatMap((byte) => [...byte.toString(2).padStart(8, '0')]);
    expect(padding).toBeLessThan(8);
    expect(keyUsageBits).toEqual(
      [...digits.keys()].filter((at) => digits[at] === '1' && at < digits.length - padding!),
    );
  });
});

test('a damaged path length yields only the number that it encodes', async () => {
  await checkUnlessRejected(damage(hex('01')), (integer) => {
    const value = element(0x30, hex('0101ff'), element(0x02, integer));
    const { pathLength } = readExtensions(certificateWith(oids.basicConstraints, value));
    expect(pathLength).toBe(
      Number(BigInt.asIntN(8 * integer.length, BigInt(`0x${integer.toString('hex')}`))),
    );
  });
});

test('damaged name constraints yield only printable text', async () => {
  const permitted = damaged(0xa0, damaged(0x30, damaged(0x82, Buffer.from('example.org'))));
  const excluded = damaged(0xa1, damaged(0x30, damaged(0x87, hex('0a000000ff000000'))));
  await checkUnlessRejected(damaged(0x30, permitted, excluded), (value) => {
    expect(describeNameConstraints(value).text).toMatch(/^[ -~]*$/);
  });
});

test('a certificate that is damaged anywhere yields only a key identifier that it contains', async () => {
  await checkUnlessRejected(damage(certificateWith(oids.keyId, hex('040401020304'))), (der) => {
    const { subjectKeyId } = readExtensions(der);
    if (subjectKeyId !== undefined) expect(der.includes(element(0x04, subjectKeyId))).toBe(true);
  });
});

/** Runs `check` on seeded inputs. The parser must accept some of them and reject others. */
async function checkUnlessRejected(
  inputs: fc.Arbitrary<Buffer>,
  check: (input: Buffer) => void,
): Promise<void> {
  const outcomes = new Set<string>();
  const property = fc.property(inputs, (input) => {
    try {
      check(input);
      outcomes.add('accepted');
    } catch (error) {
      if (!(error instanceof DerError)) throw error;
      outcomes.add('rejected');
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
  expect(outcomes).toEqual(new Set(['accepted', 'rejected']));
}

/** An element whose content is sometimes damaged. Its length stays correct, so that the parser reaches the damage. */
function damaged(tag: number, ...parts: (Buffer | fc.Arbitrary<Buffer>)[]): fc.Arbitrary<Buffer> {
  const intact = fc
    .tuple(...parts.map((part) => (Buffer.isBuffer(part) ? fc.constant(part) : part)))
    .map((each): Buffer => Buffer.concat(each));
  return fc.oneof(intact, intact, intact.chain(damage)).map((content) => element(tag, content));
}

/** Flips a bit, truncates, or inserts bytes. */
function damage(bytes: Buffer): fc.Arbitrary<Buffer> {
  const offset = fc.noBias(fc.nat(bytes.length - 1));
  const inserted = fc.oneof(fc.uint8Array({ maxLength: 8 }), fc.constantFrom(hex('00'), hex('80')));
  return fc.oneof(
    fc.tuple(offset, fc.nat(7)).map(([at, bit]) => Buffer.from(bytes.with(at, bytes[at]! ^ (1 << bit)))),
    offset.map((at) => bytes.subarray(0, at)),
    fc
      .tuple(offset, inserted)
      .map(([at, other]) => Buffer.concat([bytes.subarray(0, at), other, bytes.subarray(at)])),
  );
}

/** Encodes a certificate with one extension and a placeholder for its key and signature. */
function certificateWith(oid: string, value: Buffer): Buffer {
  const versionAndSerial = hex('a003020102020101');
  const ed25519 = hex('300506032b6570');
  const name = element(0x30);
  const time = element(0x17, Buffer.from('260301120000Z'));
  const key = element(0x30, ed25519, element(0x03, Buffer.alloc(33)));
  const extension = element(0x30, element(0x06, hex(oid)), element(0x04, value));
  const extensions = element(0xa3, element(0x30, extension));
  const signed = element(
    0x30,
    versionAndSerial,
    ed25519,
    name,
    element(0x30, time, time),
    name,
    key,
    extensions,
  );
  return element(0x30, signed, ed25519, element(0x03, Buffer.alloc(2)));
}

/** Encodes a DER element with at most 255 bytes of content. */
function element(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const length = content.length < 0x80 ? [content.length] : [0x81, content.length];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}

function hex(digits: string): Buffer {
  return Buffer.from(digits, 'hex');
}
