/** A bucket whose objects are in memory. */
import { OffsiteError, type OffsiteErrorKind } from '../formats/offsite-error.js';
import type { Bucket } from '../s3/bucket.js';

export function memoryBucket() {
  const objects = new Map<string, Buffer>();
  /** The error of each key whose reads and deletions fail. */
  const failures = new Map<string, OffsiteErrorKind>();
  const check = (key: string): void => {
    const kind = failures.get(key);
    if (kind !== undefined) throw new OffsiteError(kind, key, '');
  };
  const get = async (key: string): Promise<Buffer> => {
    check(key);
    return objects.get(key) ?? Promise.reject(new OffsiteError('notFound', key, ''));
  };
  const bucket: Partial<Bucket> = {
    destination: { endpoint: 'https://s3.invalid', bucket: 'bucket', prefix: '', region: 'us-east-1' },
    get,
    put: async (key, bytes) => void objects.set(key, Buffer.from(bytes)),
    async upload(key, source) {
      let bytes = Buffer.alloc(0);
      for await (const chunk of source) bytes = Buffer.concat([bytes, chunk]);
      objects.set(key, bytes);
      return bytes.length;
    },
    async *download(key) {
      yield await get(key);
    },
    list: async (prefix) =>
      [...objects]
        .filter(([key]) => key.startsWith(prefix))
        .map(([key, { length }]) => ({ key, sizeBytes: length, modifiedAt: '2026-02-01T00:00:00.000Z' })),
    async delete(key) {
      check(key);
      objects.delete(key);
    },
  };
  return { bucket: bucket as Bucket, objects, failures };
}
