/**
 * The age format (https://age-encryption.org/v1). The library writes and verifies the header, including all public-key
 * operations. The payload uses the ChaCha20-Poly1305 in Node.js, which is over ten times as fast as the library's.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { ByteReader, type ByteSource } from '../byte-reader.js';
import { OffsiteError } from '../formats/offsite-error.js';

const chunkBytes = 64 * 1024;
const tagBytes = 16;
const nonceBytes = 16;
/** Enough for 600 recipients. */
const headerBytesMax = 64 * 1024;

export async function* encrypt(source: ByteSource, recipients: readonly string[]): AsyncGenerator<Buffer> {
  const { header, fileKey } = await createHeader(recipients);
  const nonce = randomBytes(nonceBytes);
  const key = payloadKey(fileKey, nonce);
  const reader = new ByteReader(source);
  const buffer = Buffer.alloc(chunkBytes);
  try {
    yield Buffer.concat([header, nonce]);
    for (let index = 0, isLast = false; !isLast; index += 1) {
      const chunk = await reader.fill(buffer);
      isLast = await reader.atEnd();
      const cipher = createCipheriv('chacha20-poly1305', key, chunkNonce(index, isLast), {
        authTagLength: tagBytes,
      });
      yield cipher.update(chunk);
      cipher.final();
      yield cipher.getAuthTag();
    }
  } finally {
    await reader.close();
  }
}

/**
 * Yields only authenticated data, but truncation is detected at the end: discard the output if this throws.
 * @param name Names the source in errors.
 * @throws {OffsiteError} `wrongKey` or `damagedObject`
 */
export async function* decrypt(
  source: ByteSource,
  identities: readonly string[],
  name = 'the backup',
): AsyncGenerator<Buffer> {
  const reader = new ByteReader(source);
  const buffer = Buffer.alloc(chunkBytes + tagBytes);
  try {
    const fileKey = await readHeader(reader, identities, name);
    const key = payloadKey(fileKey, await reader.fill(Buffer.alloc(nonceBytes)));
    for (let index = 0, isLast = false; !isLast; index += 1) {
      const ciphertext = await reader.fill(buffer);
      isLast = await reader.atEnd();
      const chunk = decryptChunk(key, chunkNonce(index, isLast), ciphertext);
      // The format allows an empty chunk only in an empty file.
      if (chunk === undefined || (chunk.length === 0 && index > 0))
        throw damagedDataError(`${name} is truncated or altered after ${index * chunkBytes} bytes`);
      yield chunk;
    }
  } finally {
    await reader.close();
  }
}

export function damagedDataError(message: string): OffsiteError {
  return new OffsiteError(
    'damagedObject',
    message,
    'The object was damaged or replaced after the upload. Use another backup, and check who can write to the bucket.',
  );
}

/** Encrypts an empty file and keeps its header. An extra recipient, which adds no stanza, receives the file key. */
async function createHeader(recipients: readonly string[]): Promise<{ header: Uint8Array; fileKey: Buffer }> {
  if (recipients.length === 0) throw new Error('encryption requires at least one recipient');
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  let fileKey: Buffer | undefined;
  encrypter.addRecipient({
    wrapFileKey(key) {
      fileKey = Buffer.from(key);
      return [];
    },
  });
  const empty = await encrypter.encrypt(new Uint8Array(0));
  if (fileKey === undefined) throw new Error('the age library did not provide a file key');
  return { header: empty.subarray(0, -(nonceBytes + tagBytes)), fileKey };
}

async function readHeader(reader: ByteReader, identities: readonly string[], name: string) {
  const start = await reader.fill(Buffer.alloc(headerBytesMax));
  const macLine = start.indexOf('\n--- ');
  const end = macLine === -1 ? 0 : start.indexOf('\n', macLine + 1) + 1;
  if (end === 0) throw damagedDataError(`${name} is truncated or is not an age file`);
  reader.unread(start.subarray(end));
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  // The library tries identities in order, so it reaches this one only if no other matches.
  let isWrongKey = false;
  decrypter.addIdentity({
    unwrapFileKey() {
      isWrongKey = true;
      return null;
    },
  });
  return decrypter.decryptHeader(start.subarray(0, end)).catch(() => {
    if (!isWrongKey) throw damagedDataError(`${name} has an altered age header`);
    throw new OffsiteError(
      'wrongKey',
      `${name} is not encrypted to the given private key`,
      'The key belongs to another cluster, or was created after this backup. Use the recovery file that was current when the backup was taken.',
    );
  });
}

function decryptChunk(key: Buffer, nonce: Buffer, ciphertext: Buffer): Buffer | undefined {
  if (ciphertext.length < tagBytes) return undefined;
  const decipher = createDecipheriv('chacha20-poly1305', key, nonce, { authTagLength: tagBytes });
  decipher.setAuthTag(ciphertext.subarray(-tagBytes));
  const chunk = decipher.update(ciphertext.subarray(0, -tagBytes));
  try {
    decipher.final();
    return chunk;
  } catch {
    // Node.js reports a wrong authentication tag as a plain Error without a code.
    return undefined;
  }
}

function payloadKey(fileKey: Uint8Array, nonce: Uint8Array): Buffer {
  return Buffer.from(hkdfSync('sha256', fileKey, nonce, 'payload', 32));
}

/** An 11-byte big-endian counter, followed by a flag for the last chunk. */
function chunkNonce(index: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(index, 5, 6);
  nonce[11] = isLast ? 1 : 0;
  return nonce;
}
