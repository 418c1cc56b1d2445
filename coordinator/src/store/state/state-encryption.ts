/**
 * Packs the state directory into a single encrypted file, so that the CAs can be moved to another host. Uses
 * AES-256-GCM with a key derived from a passphrase by scrypt.
 */
import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto';
import * as z from 'zod';
import { Failure } from '../../base/failure.js';
import { apiVersion } from '../../base/view.js';
import { parseJson } from './state-dir.js';

/** The scrypt cost parameters, chosen so that each passphrase guess takes 128 MiB of memory and about half a second. */
const work = { N: 2 ** 17, r: 8, p: 1 } as const;
const scryptBytesMax = 256 * 1024 ** 2;
/**
 * The minimum passphrase length. A single word is too weak, because anyone who obtains the exported file can run an
 * offline dictionary attack.
 */
export const passphraseCharsMin = 12;

const base64 = z.string().regex(/^[A-Za-z0-9+/=]+$/);
const encryptedStateSchema = z.strictObject({
  apiVersion: z.literal(apiVersion),
  kind: z.literal('SealedState'),
  cluster: z.string(),
  exportedAt: z.iso.datetime(),
  kdf: z.strictObject({
    name: z.literal('scrypt'),
    N: z.literal(work.N),
    r: z.literal(work.r),
    p: z.literal(work.p),
    salt: base64,
  }),
  cipher: z.strictObject({ name: z.literal('aes-256-gcm'), iv: base64, tag: base64 }),
  content: base64,
});

const pathSchema = z
  .string()
  .regex(/^[A-Za-z0-9_][A-Za-z0-9._-]*(\/[A-Za-z0-9_][A-Za-z0-9._-]*)?$/, 'is not a valid state file path');
const contentSchema = z.record(pathSchema, z.string());

/** File contents, keyed by path relative to the state directory. */
export type StateFiles = Readonly<Record<string, string>>;

interface SaltedKey {
  readonly passphrase: string;
  readonly salt: Buffer;
  readonly key: Buffer;
}

let preparedKey: SaltedKey | undefined;

/** Derives the key of the next encryption now. After a large transfer, scrypt's memory would add to that of the transfer. */
export async function prepareStateEncryption(passphrase: string): Promise<void> {
  preparedKey = await takeKey(passphrase);
}

/** Returns each key only once. */
async function takeKey(passphrase: string): Promise<SaltedKey> {
  const prepared = preparedKey;
  preparedKey = undefined;
  if (prepared?.passphrase === passphrase) return prepared;
  const salt = randomBytes(16);
  return { passphrase, salt, key: await deriveKey(passphrase, salt) };
}

export async function encryptStateFiles(
  files: StateFiles,
  cluster: string,
  passphrase: string,
  exportedAt = new Date().toISOString(),
): Promise<string> {
  const { salt, key } = await takeKey(passphrase);
  const iv = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', key, iv);
  cipher.setAAD(additional(cluster, exportedAt));
  const content = Buffer.concat([
    cipher.update(JSON.stringify(contentSchema.parse(files)), 'utf8'),
    cipher.final(),
  ]);
  const document: z.infer<typeof encryptedStateSchema> = {
    apiVersion,
    kind: 'SealedState',
    cluster,
    exportedAt,
    kdf: { name: 'scrypt', ...work, salt: salt.toString('base64') },
    cipher: { name: 'aes-256-gcm', iv: iv.toString('base64'), tag: cipher.getAuthTag().toString('base64') },
    content: content.toString('base64'),
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

/**
 * Decrypts a state export. Throws a Failure with exit status `usage` if the file is not an export. A wrong passphrase
 * or a modified file causes a Failure with exit status `identity`, and so does an export time other than `expectedAt`.
 */
export async function decryptStateFiles(
  text: string,
  passphrase: string,
  label: string,
  expectedAt?: string,
): Promise<StateFiles> {
  const parsed = encryptedStateSchema.safeParse(parseJson(text));
  if (!parsed.success) {
    throw new Failure({
      exit: 'usage',
      what: `${label} is not a state export`,
      cause: 'this is the wrong file, or it is truncated',
      next: 'on the host that has the state directory: coordinator state export FILE',
    });
  }
  const { kdf, cipher, content, cluster, exportedAt } = parsed.data;
  // The time is authenticated below, so an old export cannot be passed off under a newer name.
  if (expectedAt !== undefined && exportedAt !== expectedAt)
    throw new Failure({
      exit: 'identity',
      what: `${label} is a renamed copy of the backup from ${exportedAt}`,
    });
  const key = await deriveKey(passphrase, Buffer.from(kdf.salt, 'base64'));
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, Buffer.from(cipher.iv, 'base64'), {
      authTagLength: 16,
    });
    decipher.setAAD(additional(cluster, exportedAt));
    decipher.setAuthTag(Buffer.from(cipher.tag, 'base64'));
    const plain = Buffer.concat([decipher.update(Buffer.from(content, 'base64')), decipher.final()]).toString(
      'utf8',
    );
    return contentSchema.parse(JSON.parse(plain));
  } catch (error) {
    throw new Failure(
      {
        exit: 'identity',
        what: `${label} cannot be decrypted`,
        cause: 'the passphrase is wrong, or the file was altered',
        next: 'retry with the passphrase for that export, or export the state directory again',
      },
      { cause: error },
    );
  }
}

/** Returns undefined if the text is not an export. Only a decryption authenticates the time. */
export function exportTimeOf(text: string): string | undefined {
  return encryptedStateSchema.safeParse(parseJson(text)).data?.exportedAt;
}

function deriveKey(passphrase: string, salt: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(passphrase.normalize('NFC'), salt, 32, { ...work, maxmem: scryptBytesMax }, (error, key) =>
      error === null ? resolve(key) : reject(error),
    );
  });
}

function additional(cluster: string, exportedAt: string): Buffer {
  return Buffer.from(`etcd-agent sealed state\n${cluster}\n${exportedAt}`, 'utf8');
}
