/** Recognizes a local age file, such as a snapshot that was copied from the bucket with another S3 client. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { sizeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { readDecryptionKeys } from './decryption-keys.js';
import type { LocatedSnapshot } from './located-snapshot.js';
import { readFailure } from './read-failure.js';

const magic = 'age-encryption.org/';

/** Returns undefined unless `path` is a readable age file. */
export async function locateEncryptedFile(
  path: string,
  recoveryFile: string | undefined,
): Promise<LocatedSnapshot | undefined> {
  const status = await stat(path).catch(() => undefined);
  if (status?.isFile() !== true) return undefined;
  if ((await text(createReadStream(path, { end: magic.length - 1 })).catch(() => '')) !== magic)
    return undefined;
  const { identities } = await readDecryptionKeys(recoveryFile, path);
  const { decrypt } = await import('@etcd-agent/offsite');
  return {
    ...{ name: path, bytes: status.size, sha256: undefined },
    title: `Decrypt ${sizeText(status.size)}`,
    async *read() {
      try {
        yield* decrypt(createReadStream(path), identities, 'the file');
      } catch (error) {
        throw readFailure(error, `cannot decrypt ${path}`);
      }
    },
    mismatch: () =>
      new Failure({
        exit: 'failed',
        what: `${path} changed while it was read`,
        ...refusals.snapshotDamaged(),
      }),
  };
}
