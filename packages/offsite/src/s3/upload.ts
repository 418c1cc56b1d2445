/** Uploads objects. Each part of a multipart upload is kept in memory, so that it can be signed and retried. */
import { ByteReader, type ByteSource } from '../byte-reader.js';
import type { S3Client, S3Request } from './client.js';
import { childText, escapeXml, parseXmlRoot } from './xml.js';

const mebibyte = 1024 * 1024;
const partBytesMin = 8 * mebibyte;
/** S3's limit. */
const partsMax = 10_000;
/** Two parts of the minimum size. Above 75 GiB, parts are larger and are sent one at a time. */
const bufferBytesMax = 16 * mebibyte;
const abortMsMax = 5_000;

/** Leaves a margin of 2% for the encryption overhead. */
export function planMultipartUpload(sizeBytes: number): { partBytes: number; concurrency: number } {
  const partBytes = Math.max(partBytesMin, Math.ceil((sizeBytes * 1.02) / partsMax / mebibyte) * mebibyte);
  return { partBytes, concurrency: Math.max(1, Math.floor(bufferBytesMax / partBytes)) };
}

/** Returns the ETag. Requiring one prevents a web server that accepts any request from passing as storage. */
export function putObject(client: S3Client, key: string, body: Uint8Array, query = {}): Promise<string> {
  const request = { action: 'write', subject: key, method: 'PUT', key, query, body } as const;
  return client.call(request, (_, { etag }) => (etag && etag.length <= 256 ? etag : undefined));
}

/** Returns the number of bytes stored. An object that fits into one part takes one PUT, unless `forceMultipart` is set. */
export async function uploadObject(
  client: S3Client,
  key: string,
  source: ByteSource,
  sizeBytes: number,
  { forceMultipart = false } = {},
) {
  const { partBytes, concurrency } = planMultipartUpload(sizeBytes);
  const reader = new ByteReader(source);
  const post = { action: 'write', subject: key, method: 'POST', key } as const;
  let uploadId: string | undefined;
  try {
    const first = await reader.fill(Buffer.allocUnsafe(partBytes));
    if (!forceMultipart && (await reader.atEnd()))
      return await putObject(client, key, first).then(() => first.length);
    uploadId = await client.call(
      { ...post, query: { uploads: '' } },
      (xml) => childText(parseXmlRoot(xml), 'UploadId') || undefined,
    );
    const { etags, storedBytes } = await sendParts(client, { key, uploadId, first, reader, concurrency });
    await client.call({ ...post, query: { uploadId }, ...completion(etags) }, (xml) =>
      parseXmlRoot(xml)?.name === 'CompleteMultipartUploadResult' ? true : undefined,
    );
    return storedBytes;
  } catch (error) {
    // If this fails too, a later `abortStaleUploads` removes the parts.
    const brief = client.with({ signal: AbortSignal.timeout(abortMsMax), attempts: 1 });
    if (uploadId !== undefined) await abortUpload(brief, key, uploadId).catch(() => {});
    throw error;
  } finally {
    await reader.close();
  }
}

export async function abortUpload(client: S3Client, key: string, uploadId: string): Promise<void> {
  const action = 'abort the upload of';
  await client.call({ action, subject: key, method: 'DELETE', key, query: { uploadId } }, () => true);
}

interface Multipart {
  readonly key: string;
  readonly uploadId: string;
  readonly first: Buffer;
  readonly reader: ByteReader;
  readonly concurrency: number;
}

/** Reads the next part while earlier parts are in transit. The first failure cancels the other parts. */
async function sendParts(parent: S3Client, { key, uploadId, first, reader, concurrency }: Multipart) {
  const failure = new AbortController();
  const signal = AbortSignal.any([failure.signal, ...(parent.options.signal ? [parent.options.signal] : [])]);
  const client = parent.with({ signal });
  const etags: string[] = [];
  /** Each promise returns its buffer for reuse. */
  const inTransit: Promise<Buffer>[] = [];
  let storedBytes = 0;
  try {
    for (let part = first, number = 1; part.length > 0; number += 1) {
      if (number > partsMax) throw new Error(`${key} is larger than its declared size`);
      const body = part;
      const sending = putObject(client, key, body, { partNumber: String(number), uploadId }).then(
        (etag) => (etags[number - 1] = etag),
        (error) => failure.abort(error),
      );
      inTransit.push(sending.then(() => body));
      storedBytes += body.length;
      const reusable = inTransit.length >= concurrency ? await inTransit.shift() : undefined;
      signal.throwIfAborted();
      part = await reader.fill(reusable ?? Buffer.allocUnsafe(first.length));
    }
  } catch (error) {
    failure.abort(error);
  }
  await Promise.all(inTransit);
  signal.throwIfAborted();
  return { etags, storedBytes };
}

function completion(etags: readonly string[]): Pick<S3Request, 'body' | 'headers'> {
  const parts = etags.map(
    (etag, index) => `<Part><PartNumber>${index + 1}</PartNumber><ETag>${escapeXml(etag)}</ETag></Part>`,
  );
  return {
    headers: { 'content-type': 'application/xml' },
    body: Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`),
  };
}
