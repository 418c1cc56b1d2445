import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { Decrypter, Encrypter } from 'age-encryption';
import { expect, test } from 'vitest';
import { generateAgeIdentity } from './identity.js';
import { decrypt, encrypt } from './streams.js';

const chunk = 64 * 1024;
const key = await generateAgeIdentity();
const otherKey = await generateAgeIdentity();

function* inPieces(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  for (let offset = 0; offset < bytes.length; offset += size) yield bytes.subarray(offset, offset + size);
}

test.for([0, 1, chunk - 1, chunk, chunk + 1, 2 * chunk])(
  'files are interoperable with the age library: %i bytes',
  async (size) => {
    const plain = randomBytes(size);
    const decrypter = new Decrypter();
    decrypter.addIdentity(key.identity);
    const ours = await buffer(encrypt(inPieces(plain, 1_000), [otherKey.recipient, key.recipient]));
    expect(plain.equals(await decrypter.decrypt(new Uint8Array(ours)))).toBe(true);

    const encrypter = new Encrypter();
    encrypter.addRecipient(key.recipient);
    const theirs = inPieces(await encrypter.encrypt(new Uint8Array(plain)), 77);
    expect(plain.equals(await buffer(decrypt(theirs, [otherKey.identity, key.identity])))).toBe(true);
  },
);

test('truncation, alteration, reordering and appended data are detected', async () => {
  const file = await buffer(encrypt([randomBytes(3 * chunk)], [key.recipient]));
  const encryptedChunkBytes = chunk + 16;
  const payload = file.length - 3 * encryptedChunkBytes;
  const part = (index: number) =>
    file.subarray(payload + index * encryptedChunkBytes, payload + (index + 1) * encryptedChunkBytes);
  const flipped = (offset: number) => file.map((byte, index) => (index === offset ? byte ^ 1 : byte));
  const lengths = [
    0,
    10,
    payload - 17,
    payload - 16,
    payload - 1,
    payload,
    payload + encryptedChunkBytes,
    file.length - 1,
  ];
  const variants = [
    ...lengths.map((length) => file.subarray(0, length)),
    ...[0, payload - 30, payload - 1, payload, file.length - 1].map(flipped),
    Buffer.concat([file.subarray(0, payload), part(1), part(0), part(2)]),
    Buffer.concat([file, Buffer.alloc(1)]),
  ];
  for (const [index, variant] of variants.entries())
    await expect(buffer(decrypt([variant], [key.identity])), `variant ${index}`).rejects.toMatchObject({
      kind: 'damagedObject',
    });
});

test('a wrong key is distinguished from damage', async () => {
  const file = encrypt([randomBytes(10)], [key.recipient]);
  await expect(buffer(decrypt(file, [otherKey.identity]))).rejects.toMatchObject({ kind: 'wrongKey' });
});

test('encryption without a recipient fails', async () => {
  await expect(buffer(encrypt([randomBytes(10)], []))).rejects.toThrow();
});
