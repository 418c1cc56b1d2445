import type { ByteSource } from '../byte-reader.js';
import type { CredentialProcess } from '../formats/credential-process.js';
import type { Credentials } from '../formats/credentials.js';
import type { S3Destination } from '../formats/destination.js';
import { isOffsiteError, OffsiteError } from '../formats/offsite-error.js';
import { S3Client, type S3ClientOptions } from './client.js';
import { readUpTo } from './http-request.js';
import {
  type ListBounds,
  listObjects,
  listUnfinishedUploads,
  objectPages,
  type StoredObject,
} from './listing.js';
import { abortUpload, putObject, uploadObject } from './upload.js';

export type BucketOptions = Partial<S3ClientOptions>;

const defaults: S3ClientOptions = { connectMs: 10_000, idleMs: 30_000, requestMs: 600_000, attempts: 4 };

/**
 * The objects of one bucket. Keys include the destination's prefix. Methods reject with an `OffsiteError`, or with the
 * reason of the `signal` option.
 */
export class Bucket {
  readonly #client: S3Client;

  constructor(
    readonly destination: S3Destination,
    credentials: Credentials | CredentialProcess,
    options: BucketOptions = {},
  ) {
    this.#client = new S3Client(destination, credentials, { ...defaults, ...options });
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await putObject(this.#client, key, bytes);
  }

  /** Like `put`, but sends the same requests as a large upload. `bytes` must not be empty. */
  async putMultipart(key: string, bytes: Uint8Array): Promise<void> {
    await uploadObject(this.#client, key, [bytes], bytes.length, { forceMultipart: true });
  }

  /**
   * Streams an object and returns its size. If the source or a request fails, no object is created.
   * @param sizeBytes The approximate size, which determines the size of the parts.
   */
  upload(key: string, source: ByteSource, sizeBytes: number): Promise<number> {
    return uploadObject(this.#client, key, source, sizeBytes);
  }

  async get(key: string, bytesMax: number): Promise<Buffer> {
    const bytes = await readUpTo(this.download(key), bytesMax);
    if (bytes.length <= bytesMax) return bytes;
    throw new OffsiteError(
      'damagedObject',
      `s3://${this.destination.bucket}/${key} is larger than the limit of ${bytesMax} bytes`,
      'Another program wrote this object. Use another backup, and check who can write to the bucket.',
    );
  }

  /** Streams an object. An interrupted transfer resumes at the same offset, unless the object has changed. */
  async *download(key: string): AsyncGenerator<Buffer> {
    const request = { action: 'read', subject: key, method: 'GET', key } as const;
    let offset = 0;
    let etag: string | undefined;
    for (let attempt = 1; ; attempt += 1) {
      try {
        const range = offset > 0 ? { range: `bytes=${offset}-` } : {};
        const { headers, body } = await this.#client.send({ ...request, headers: range });
        if (
          offset > 0 &&
          (headers.etag !== etag || !headers['content-range']?.startsWith(`bytes ${offset}-`))
        ) {
          await readUpTo(body, 0);
          throw new OffsiteError(
            'badResponse',
            'the interrupted download cannot be resumed',
            'The object was replaced, or the server does not support ranges. Try again.',
          );
        }
        etag = headers.etag;
        for await (const chunk of body) {
          offset += chunk.length;
          yield chunk;
        }
        return;
      } catch (error) {
        await this.#client.backOffOrThrow(request, error, attempt);
      }
    }
  }

  /** Returns every object whose key starts with `prefix`. */
  list(prefix: string, bounds?: ListBounds): Promise<StoredObject[]> {
    return listObjects(this.#client, prefix, bounds);
  }

  /** Like `list`, for any number of objects. */
  pages(prefix: string): AsyncGenerator<StoredObject[]> {
    return objectPages(this.#client, prefix);
  }

  /** Succeeds if the object does not exist. */
  async delete(key: string): Promise<void> {
    // Without a key, the request would delete the bucket.
    if (key === '') throw new Error('the key to delete is empty');
    await this.#client
      .call({ action: 'delete', subject: key, method: 'DELETE', key }, () => true)
      .catch(ignoreNotFound);
  }

  /** Removes the parts that killed uploads left behind, and returns the number of uploads. */
  async abortStaleUploads(prefix: string, olderThanMs: number): Promise<number> {
    const uploads = await listUnfinishedUploads(this.#client, prefix);
    const stale = uploads.filter(({ ageMs = 0 }) => ageMs >= olderThanMs);
    for (const { key, uploadId } of stale)
      await abortUpload(this.#client, key, uploadId).catch(ignoreNotFound);
    return stale.length;
  }
}

function ignoreNotFound(error: unknown): void {
  if (!isOffsiteError(error) || error.kind !== 'notFound') throw error;
}
