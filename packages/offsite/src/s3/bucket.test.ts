/** Responses that a correct server does not send. test/integration/s3-client.test.ts uses a real server. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { CredentialProcess } from '../formats/credential-process.js';
import { stateBackupPrefix } from '../formats/layout.js';
import { claimOwnership } from '../owner.js';
import { probeBucket } from '../probe.js';
import { Bucket, type BucketOptions } from './bucket.js';
import { bucketUrl } from './client.js';
import { planMultipartUpload } from './upload.js';

const credentials = {
  accessKeyId: 'ACCESSKEY',
  secretAccessKey: 'secret/key',
  sessionToken: 'session+token',
};
const body = Buffer.from('body');
const errorXml = (code: string, more = '') => `<Error><Code>${code}</Code>${more}</Error>`;

type Handler = (request: IncomingMessage, response: ServerResponse) => unknown;

async function serve(handler: Handler, options: BucketOptions = {}, source?: CredentialProcess) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    handler(request, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const destination = { endpoint, bucket: 'bucket', prefix: '', region: 'us-east-1' };
  return {
    requests,
    endpoint,
    bucket: new Bucket(destination, source ?? credentials, { attempts: 2, ...options }),
  };
}

test('a write signs its checksums and the session token', async () => {
  const { bucket, requests } = await serve((_, response) => response.setHeader('etag', '"1"').end());
  await bucket.put('key', body);
  expect(requests[0]?.headers).toMatchObject({
    'content-md5': createHash('md5').update(body).digest('base64'),
    'x-amz-content-sha256': createHash('sha256').update(body).digest('hex'),
    'x-amz-security-token': credentials.sessionToken,
    authorization: expect.stringContaining(
      'content-md5;host;x-amz-content-sha256;x-amz-date;x-amz-security-token',
    ),
  });
});

test.for([
  [400, errorXml('AuthorizationHeaderMalformed', '<Region>eu-west-1</Region>'), 'wrongRegion', 1],
  [301, errorXml('PermanentRedirect'), 'wrongRegion', 1],
  [400, errorXml('ExpiredToken'), 'wrongCredentials', 1],
  [507, errorXml('XMinioStorageFull'), 'bucketFull', 1],
  [400, errorXml('BadDigest'), 'serverError', 2],
  [502, '<html>Bad Gateway</html>', 'serverError', 2],
  [200, errorXml('InternalError'), 'serverError', 2],
  [200, '<html>Sign in</html>', 'badResponse', 1],
  [404, '<html>Not Found</html>', 'badResponse', 1],
] as const)(
  'an upload answered with HTTP %i and the body %s fails with the error kind %s after %i attempts',
  async ([status, text, kind, attempts]) => {
    const { bucket, requests } = await serve((_, response) => response.writeHead(status).end(text));
    await expect(bucket.put('key', body)).rejects.toMatchObject({ kind });
    expect(requests).toHaveLength(attempts);
  },
);

test('a redirect is not followed', async () => {
  const other = await serve((_, response) => response.end());
  const { bucket } = await serve((_, response) =>
    response.writeHead(307, { location: other.endpoint }).end(),
  );
  await expect(bucket.put('key', body)).rejects.toMatchObject({ kind: 'badResponse' });
  expect(other.requests).toEqual([]);
});

test('an error repeats neither secrets nor control characters from the server', async () => {
  const message = `<Message>\u001b[2J&#27;${Object.values(credentials).join(' ')} ${'x'.repeat(9_000)}</Message>`;
  const { bucket } = await serve((_, response) =>
    response.writeHead(403).end(errorXml('AccessDenied', message)),
  );
  const error = await bucket.put('key', body).catch((caught) => caught);
  for (const secret of Object.values(credentials)) expect(inspect(error)).not.toContain(secret);
  expect(error.message).toMatch(/^[ -~]{1,500}$/);
});

test.for([
  [200, 'badResponse'],
  [403, 'accessDenied'],
] as const)(
  'an endless response with status %i fails instead of being read indefinitely',
  async ([status, kind]) => {
    const { bucket } = await serve((_, response) => {
      const write = () => response.write(Buffer.alloc(1 << 20));
      response.writeHead(status).on('drain', write);
      write();
    });
    await expect(bucket.list('')).rejects.toMatchObject({ kind });
    await expect(bucket.get('key', 100)).rejects.toMatchObject({
      kind: status === 200 ? 'damagedObject' : kind,
    });
  },
);

test('a response that trickles in reaches the total time limit', async () => {
  const trickle: Handler = (_, response) => {
    const timer = setInterval(() => response.write(' '), 10);
    response.on('close', () => clearInterval(timer));
  };
  const { bucket } = await serve(trickle, { requestMs: 100, attempts: 1 });
  await expect(bucket.list('')).rejects.toMatchObject({ kind: 'timeout' });
});

test.for([
  '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
  '<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken></ListBucketResult>',
  '<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>',
  '<ListBucketResult><Contents>',
])('an incomplete listing is an error: %s', async (text) => {
  const { bucket, requests } = await serve((_, response) => response.end(text));
  await expect(bucket.list('')).rejects.toMatchObject({ kind: 'badResponse' });
  expect(requests.length).toBeLessThanOrEqual(2);
});

test('credentials are renewed within an upload, when they age and when the server rejects them', async () => {
  let nowMs = 0;
  let runs = 0;
  const run = async () => {
    runs += 1;
    const keys = { Version: 1, AccessKeyId: 'id', SecretAccessKey: 'secret', SessionToken: `token${runs}` };
    return {
      kind: 'exited',
      code: 0,
      stdout: JSON.stringify({ ...keys, Expiration: new Date(nowMs + 900_000) }),
    } as const;
  };
  const respond: Handler = ({ url, headers }, response) => {
    if (headers['x-amz-security-token'] === 'token2')
      return response.writeHead(400).end(errorXml('ExpiredToken'));
    if (!url!.includes('uploads'))
      return response
        .setHeader('etag', '"1"')
        .end('<CompleteMultipartUploadResult></CompleteMultipartUploadResult>');
    nowMs += 500_000;
    return response.end(
      '<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>',
    );
  };
  const source = new CredentialProcess({ command: 'program', run, nowMs: () => nowMs });
  const { bucket, requests } = await serve(respond, { attempts: 1 }, source);
  await bucket.putMultipart('key', body);
  expect(requests.map(({ headers }) => headers['x-amz-security-token'])).toEqual([
    'token1',
    'token2',
    'token3',
    'token3',
  ]);
});

test('a revoked session is renewed once, and a lasting denial runs the program only once a minute', async () => {
  let nowMs = 0;
  let runs = 0;
  let accepted = 'token1';
  const run = async () => {
    runs += 1;
    const output = { Version: 1, AccessKeyId: 'id', SecretAccessKey: 'secret', SessionToken: `token${runs}` };
    return { kind: 'exited', code: 0, stdout: JSON.stringify(output) } as const;
  };
  const respond: Handler = ({ headers }, response) =>
    headers['x-amz-security-token'] === accepted
      ? response.setHeader('etag', '"1"').end()
      : response.writeHead(403).end(errorXml('AccessDenied'));
  const source = new CredentialProcess({ command: 'program', run, nowMs: () => nowMs });
  const { bucket, requests } = await serve(respond, { attempts: 1 }, source);
  await bucket.put('key', body);

  nowMs = 60_000;
  accepted = 'token2';
  await Promise.all([bucket.put('a', body), bucket.put('b', body)]);
  expect(runs).toBe(2);

  accepted = 'none';
  requests.length = 0;
  for (nowMs of [60_000, 119_999, 120_000, 179_999])
    await expect(bucket.put('key', body)).rejects.toMatchObject({ kind: 'accessDenied' });
  expect(requests.map(({ headers }) => headers['x-amz-security-token'])).toEqual([
    'token2',
    'token2',
    'token3',
    'token3',
  ]);
});

test('a listing continues with a marker if the server sends no continuation token', async () => {
  const keys = Array.from({ length: 2_500 }, (_, at) => `log/${10_000 + at}`);
  const { bucket } = await serve(({ url }, response) => {
    const marker = new URLSearchParams(url!.split('?')[1]).get('marker') ?? '';
    const rest = keys.filter((key) => key > marker);
    const contents = rest
      .slice(0, 1_000)
      .map(
        (key) =>
          `<Contents><Key>${key}</Key><Size>1</Size><LastModified>2026-01-01</LastModified></Contents>`,
      );
    response.end(
      `<ListBucketResult><IsTruncated>${rest.length > 1_000}</IsTruncated>${contents.join('')}</ListBucketResult>`,
    );
  });
  expect((await bucket.list('log/')).map(({ key }) => key)).toEqual(keys);
});

test('a bounded listing starts after a key, and stops after the page that has enough', async () => {
  const { bucket, requests } = await serve((_, response) => {
    const page: number = requests.length;
    const contents = ['a', 'b'].map(
      (name) =>
        `<Contents><Key>log/${page}${name}</Key><Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>`,
    );
    response.end(
      `<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>${page}</NextContinuationToken>${contents.join('')}</ListBucketResult>`,
    );
  });
  const listed = await bucket.list('log/', { startAfter: 'log/0', isEnough: ({ key }) => key === 'log/2a' });
  expect(listed.map(({ key }) => key)).toEqual(['log/1a', 'log/1b', 'log/2a', 'log/2b']);
  expect(requests[0]?.url).toContain('start-after=log%2F0');
});

test('a download does not resume on an object that has been replaced', async () => {
  const { bucket } = await serve(({ headers }, response) =>
    headers.range === undefined
      ? response
          .writeHead(200, { etag: 'old', 'content-length': 4 })
          .write('bo', () => response.socket?.end())
      : response.writeHead(206, { etag: 'new', 'content-range': 'bytes 2-3/4' }).end('dy'),
  );
  await expect(buffer(bucket.download('key'))).rejects.toMatchObject({ kind: 'badResponse' });
});

test("cleanup aborts a multipart upload only if it matches the key filter and is stale by the server's clock", async () => {
  const upload = (key: string, day: number) =>
    `<Upload><Key>${key}</Key><UploadId>id</UploadId><Initiated>2020-01-0${day}T00:00:00Z</Initiated></Upload>`;
  const uploads = [upload('old', 1), upload('new', 3)].join('');
  const { bucket, requests } = await serve((_, response) =>
    response
      .setHeader('date', 'Fri, 03 Jan 2020 01:00:00 GMT')
      .end(`<ListMultipartUploadsResult>${uploads}</ListMultipartUploadsResult>`),
  );
  expect(await bucket.abortStaleUploads('', 86_400_000)).toBe(1);
  expect(requests.filter(({ method }) => method === 'DELETE').map(({ url }) => url)).toEqual([
    '/bucket/old?uploadId=id',
  ]);
});

test('a key cannot address the bucket itself or another bucket', async () => {
  const { bucket, requests } = await serve((_, response) => response.end());
  await expect(bucket.delete('')).rejects.toThrow();
  await expect(bucket.put('../other/key', body)).rejects.toThrow();
  expect(requests).toEqual([]);
});

test.for([1, 8, 77, 100, 500])(
  'a snapshot of %i GiB fits into 10,000 parts and 64 MiB of buffers',
  (gibibytes) => {
    const { partBytes, concurrency } = planMultipartUpload(gibibytes * 2 ** 30);
    expect(partBytes * 10_000).toBeGreaterThan(gibibytes * 2 ** 30 * 1.001);
    expect(partBytes * concurrency).toBeLessThanOrEqual(64 * 2 ** 20);
  },
);

test('Amazon S3 is addressed by virtual host, unless the bucket name has a dot', () => {
  const urlOf = (endpoint: string, bucket: string) =>
    bucketUrl({ endpoint, bucket, prefix: '', region: 'r' }).href;
  expect(urlOf('https://s3.r.amazonaws.com', 'abc')).toBe('https://abc.s3.r.amazonaws.com/');
  expect(urlOf('https://s3.r.amazonaws.com', 'a.c')).toBe('https://s3.r.amazonaws.com/a.c/');
  expect(urlOf('https://s3.test:9000/', 'abc')).toBe('https://s3.test:9000/abc/');
});

test.for([
  ['oss-cn-hangzhou.aliyuncs.com', undefined, 'abc.oss-cn-hangzhou.aliyuncs.com/'],
  ['cos.ap-beijing.myqcloud.com', undefined, 'abc.cos.ap-beijing.myqcloud.com/'],
  ['obs.cn-north-4.myhuaweicloud.com', undefined, 'abc.obs.cn-north-4.myhuaweicloud.com/'],
  ['tos-s3-cn-beijing.volces.com', undefined, 'abc.tos-s3-cn-beijing.volces.com/'],
  ['cos.ap-beijing.myqcloud.com', 'path', 'cos.ap-beijing.myqcloud.com/abc/'],
  ['oss.aliyuncs.com.test', undefined, 'oss.aliyuncs.com.test/abc/'],
] as const)('the endpoint %s with the addressing %s has the bucket URL %s', ([host, addressing, url]) => {
  const destination = { endpoint: `https://${host}`, bucket: 'abc', prefix: '', region: 'r', addressing };
  expect(bucketUrl(destination).href).toBe(`https://${url}`);
});

test.for([
  [403, 'SecondLevelDomainForbidden', 'addressing to virtual', 'wrongAddressing', 1],
  [403, 'PathStyleDomainForbidden', 'addressing to virtual', 'wrongAddressing', 1],
  [403, 'VirtualHostDomainRequired', 'addressing to virtual', 'wrongAddressing', 1],
  [403, 'InvalidPathAccess', 'addressing to virtual', 'wrongAddressing', 1],
  [403, 'InvalidObjectState', 'archive storage class', 'archived', 1],
  [403, 'AllAccessDisabled', 'disabled the account', 'accessDenied', 1],
  [400, 'KMS.DisabledException', 'KMS key', 'badResponse', 1],
  [400, 'KMS.ThrottlingException', 'overloaded', 'serverError', 2],
  [409, 'OperationAborted', 'overloaded', 'serverError', 2],
  [200, 'ServiceUnavailable', 'overloaded', 'serverError', 2],
  [200, 'AccessDenied', 's3:PutObject', 'accessDenied', 1],
  [200, 'InvalidPart', 'error code', 'badResponse', 1],
  [501, 'NotImplemented', 'error code', 'badResponse', 1],
] as const)('the cause of HTTP %i %s mentions "%s"', async ([status, code, cause, kind, attempts]) => {
  const { bucket, requests } = await serve((_, response) => response.writeHead(status).end(errorXml(code)));
  await expect(bucket.put('key', body)).rejects.toMatchObject({
    kind,
    likelyCause: expect.stringContaining(cause),
  });
  expect(requests).toHaveLength(attempts);
});

test('a denied KMS action is named even if the quoted message is truncated before it', async () => {
  const message = `<Message>User: ${'x'.repeat(200)} is not authorized to perform: kms:Decrypt</Message>`;
  const { bucket } = await serve((_, response) =>
    response.writeHead(403).end(errorXml('AccessDenied', message)),
  );
  await expect(bucket.get('key', 100)).rejects.toMatchObject({
    kind: 'accessDenied',
    likelyCause: expect.stringContaining('kms:Decrypt'),
  });
});

test('an archived owner marker does not stop uploads and is not overwritten', async () => {
  const { bucket, requests } = await serve((_, response) =>
    response.writeHead(403).end(errorXml('InvalidObjectState')),
  );
  expect(await claimOwnership(bucket, 'test', 'me')).toBe('unknown');
  expect(requests).toHaveLength(1);
});

/** Allows only s3:PutObject. A bucket with a KMS key denies parts if the credentials lack kms:Decrypt. */
function writeOnly({ deniesParts }: { deniesParts: boolean }): Handler {
  return ({ method, url = '' }, response) => {
    if (method === 'POST')
      return response.end(
        url.includes('?uploads')
          ? '<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>'
          : '<CompleteMultipartUploadResult/>',
      );
    return method === 'PUT' && !(deniesParts && url.includes('partNumber'))
      ? response.setHeader('etag', '"1"').end()
      : response.writeHead(403).end(errorXml('AccessDenied'));
  };
}

test('the destination test passes with only s3:PutObject', async () => {
  const { bucket } = await serve(writeOnly({ deniesParts: false }));
  expect(await probeBucket(bucket, 'test', 'me')).toEqual({ read: false, list: false, delete: false });
});

test('the destination test fails and names the KMS actions if multipart uploads are denied', async () => {
  const { bucket, requests } = await serve(writeOnly({ deniesParts: true }));
  await expect(probeBucket(bucket, 'test', 'me')).rejects.toMatchObject({
    kind: 'accessDenied',
    likelyCause: expect.stringContaining('kms:GenerateDataKey and kms:Decrypt'),
  });
  expect(requests.find(({ method }) => method === 'DELETE')?.url).toContain('uploadId=id');
});

test('the destination test does not require multipart uploads for state backups', async () => {
  const { bucket } = await serve(writeOnly({ deniesParts: true }));
  await expect(
    probeBucket(bucket, 'test', 'me', stateBackupPrefix(bucket.destination, 'test')),
  ).resolves.toBeDefined();
});
