import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { S3Client, S3Request } from './client.js';
import { planMultipartUpload, uploadObject } from './upload.js';

const { partBytes } = planMultipartUpload(0);

/** Uploads three parts to a server that is slow to receive the first. A part's ETag is its first byte. */
async function upload(failingPart?: string) {
  const server = { object: undefined as string | undefined, hasOpenUpload: false };
  const client = {
    options: {},
    with: () => client,
    async call({ method, query, body }: S3Request) {
      if (query?.partNumber === '1') await setImmediate();
      const text = Buffer.from(body?.subarray(0, 1_000) ?? []).toString();
      if (method === 'PUT' && query?.partNumber === failingPart) throw new Error('the bucket is full');
      if (method === 'PUT') return text[0];
      server.hasOpenUpload = query?.uploadId === undefined;
      if (text !== '') server.object = text.replace(/<[^>]*>/g, '');
      return 'upload';
    },
  };
  const parts = Readable.from([Buffer.alloc(partBytes, 'a'), Buffer.alloc(partBytes, 'b'), Buffer.from('c')]);
  const result = await uploadObject(client as unknown as S3Client, 'key', parts, 0).catch(String);
  return { ...server, result };
}

test('parts that finish out of order keep their position and content', async () => {
  expect(await upload()).toEqual({ object: '1a2b3c', hasOpenUpload: false, result: 2 * partBytes + 1 });
});

test.each(['1', '3'])('if part %s fails, the upload is aborted and creates no object', async (part) => {
  expect(await upload(part)).toEqual({
    object: undefined,
    hasOpenUpload: false,
    result: 'Error: the bucket is full',
  });
});
