import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeMessage } from '../protobuf.js';
import { storedObject } from '../testing/kubernetes-objects.js';
import { deletionTimestampMsOf, encryptionKeyOf, readObjectContent } from './objects.js';

const metadata = encodeMessage('web', '', 'shop', '', 'uid', '', 1n, '', encodeMessage(130n), 30n);
const pod = Buffer.concat([
  Buffer.from('k8s\0'),
  encodeMessage(encodeMessage('v1', 'Pod'), encodeMessage(metadata)),
]);

test("an object was marked one grace period before its deletionTimestamp, and another application's value never is", () => {
  expect(deletionTimestampMsOf(pod)).toBe(100_000);
  expect(
    deletionTimestampMsOf(Buffer.from('{"metadata":{"deletionTimestamp":"2026-01-01"}}')),
  ).toBeUndefined();
});

test('a damaged value never throws, and a truncated one is opaque', async () => {
  const property = fc.property(
    fc.constantFrom(pod, storedObject('Service/a')),
    fc.nat(),
    fc.nat(255),
    (value, position, byte) => {
      const at = position % value.length;
      expect(() => readObjectContent(value.with(at, byte), 'services/specs')).not.toThrow();
      expect(readObjectContent(value.subarray(0, at))).toBeUndefined();
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

test('KMS v2 values have the same encryption key only if their key IDs match', () => {
  const encrypted = (keyId: string, data: string) =>
    Buffer.concat([Buffer.from('k8s:enc:kms:v2:vault:'), encodeMessage(data, keyId, 'seed')]);
  expect(encryptionKeyOf(encrypted('key/1', 'x'))).toBe('kms:v2:vault:key/1');
  expect(encryptionKeyOf(encrypted('key/1', 'y'.repeat(5_000)))).toBe('kms:v2:vault:key/1');
  expect(encryptionKeyOf(encrypted('key/2', 'x'))).toBe('kms:v2:vault:key/2');
  expect(encryptionKeyOf(encrypted('key/2', 'x'.repeat(99)).subarray(0, 50))).toBe('kms:v2:vault');
});
