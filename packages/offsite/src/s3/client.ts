/** Signs, sends and retries S3 requests. It uses only the credentials and the proxy that it is given. */

import { createHash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsV4Signer } from 'aws4fetch';
import type { CredentialProcess } from '../formats/credential-process.js';
import type { Credentials } from '../formats/credentials.js';
import type { S3Destination } from '../formats/destination.js';
import { isOffsiteError, OffsiteError } from '../formats/offsite-error.js';
import { HttpRouteAgent } from './connection.js';
import { type HttpResponse, type HttpTimeouts, readUpTo, sendHttpRequest } from './http-request.js';
import { notS3EndpointAdvice, responseError } from './response-error.js';
import { parseXmlRoot } from './xml.js';

export interface S3ClientOptions extends HttpTimeouts {
  readonly connectMs: number;
  /** How often a request is sent if it keeps failing with a retryable error. */
  readonly attempts: number;
}

export interface S3Request {
  readonly action: keyof typeof permissions;
  /** The key or prefix that errors name. */
  readonly subject: string;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Omitted for requests to the bucket itself. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

/** `keys` signed the request, and must be removed from any text of the response that is reported. */
type SignedResponse = HttpResponse & { readonly keys: Credentials };

const permissions = {
  write: 's3:PutObject',
  read: 's3:GetObject',
  list: 's3:ListBucket',
  delete: 's3:DeleteObject',
  'list the unfinished uploads in': 's3:ListBucketMultipartUploads',
  'abort the upload of': 's3:AbortMultipartUpload',
};

/** A page of 1,000 keys of the maximum length takes less than 2 MiB. */
const responseBytesMax = 8 * 1024 * 1024;
const errorBytesMax = 64 * 1024;
const backoffMsFirst = 250;
const backoffMsMax = 10_000;

export class S3Client {
  readonly #credentials: Credentials | CredentialProcess;
  readonly #base: URL;
  readonly #agent: HttpRouteAgent;
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(
    private readonly destination: S3Destination,
    credentials: Credentials | CredentialProcess,
    readonly options: S3ClientOptions,
  ) {
    const { ca, proxy } = destination;
    const { proxyAuth } = credentials;
    this.#credentials = credentials;
    this.#base = bucketUrl(destination);
    this.#agent = new HttpRouteAgent({
      origin: this.#base,
      ca,
      proxy,
      proxyAuth,
      connectMs: options.connectMs,
    });
  }

  /** Returns a client for the same bucket with other limits. */
  with(options: Partial<S3ClientOptions>): S3Client {
    return new S3Client(this.destination, this.#credentials, { ...this.options, ...options });
  }

  /** Sends a request with retries. `parse` returns undefined if the response is not what S3 would send. */
  async call<T>(request: S3Request, parse: (text: string, headers: IncomingHttpHeaders) => T | undefined) {
    for (let attempt = 1; ; attempt += 1) {
      try {
        const { status, headers, body, keys } = await this.send(request);
        const bytes = await readUpTo(body, responseBytesMax);
        const text = bytes.length > responseBytesMax ? undefined : bytes.toString();
        // Completing a multipart upload can fail after the server has sent the status 200.
        if (text?.includes('<Error') && parseXmlRoot(text)?.name === 'Error')
          throw this.#errorOf(request, { status, headers, text }, keys);
        const result = text === undefined ? undefined : parse(text, headers);
        if (result !== undefined) return result;
        throw new OffsiteError('badResponse', 'the response is not a valid S3 response', notS3EndpointAdvice);
      } catch (error) {
        await this.backOffOrThrow(request, error, attempt);
      }
    }
  }

  /** Returns a successful response. The request is repeated only if the server rejects credentials that can be renewed. */
  async send(request: S3Request): Promise<SignedResponse> {
    const source = this.#credentials;
    if ('accessKeyId' in source) return this.#sendWith(source, request);
    const keys = await source.current();
    try {
      return await this.#sendWith(keys, request);
    } catch (error) {
      if (!isOffsiteError(error)) throw error;
      if (error.kind === 'accessDenied') {
        const renewed = await source.replaceDenied(keys);
        if (renewed !== undefined) return this.#sendWith(renewed, request);
      }
      if (error.kind !== 'wrongCredentials') throw error;
      source.invalidate();
      return this.#sendWith(await source.current(), request);
    }
  }

  async #sendWith(keys: Credentials, request: S3Request): Promise<SignedResponse> {
    const { method, key = '', query = {}, body = new Uint8Array(0) } = request;
    const url = new URL(this.#base);
    url.pathname += key.split('/').map(encodeSegment).join('/');
    url.search = Object.entries(query)
      .map(([name, value]) => `${name}=${encode(value)}`)
      .join('&');
    const { accessKeyId, secretAccessKey, sessionToken } = keys;
    const signed = await new AwsV4Signer({
      method,
      url: url.href,
      headers: {
        ...request.headers,
        'x-amz-content-sha256': createHash('sha256').update(body).digest('hex'),
        // Some servers do not compare the body with the signed hash, and Object Lock requires this header.
        ...(method === 'PUT' ? { 'content-md5': createHash('md5').update(body).digest('base64') } : {}),
      },
      accessKeyId,
      secretAccessKey,
      ...(sessionToken === undefined ? {} : { sessionToken }),
      service: 's3',
      region: this.destination.region,
      cache: this.#signingKeys,
    }).sign();
    const headers = Object.fromEntries(signed.headers);
    const response = await sendHttpRequest(this.#agent, { method, url, headers, body }, this.options);
    if (response.status >= 200 && response.status < 300) return { ...response, keys };
    const text = await readUpTo(response.body, errorBytesMax).then(String, () => '');
    throw this.#errorOf(request, { ...response, text }, keys);
  }

  /** Waits before the next attempt, or throws the error with the request's subject added. */
  async backOffOrThrow({ action, subject }: S3Request, error: unknown, attempt: number): Promise<void> {
    const { signal, attempts } = this.options;
    if (isOffsiteError(error) && error.retryable && attempt < attempts) {
      const backoffMs = Math.min(backoffMsFirst * 3 ** (attempt - 1), backoffMsMax);
      // Only an abort rejects the sleep, and its reason is thrown below.
      await sleep(backoffMs * (0.5 + Math.random()), undefined, { signal }).catch(() => {});
      if (!signal?.aborted) return;
    }
    if (signal?.aborted) this.#agent.destroy();
    signal?.throwIfAborted();
    if (!isOffsiteError(error)) throw error;
    const { bucket, endpoint } = this.destination;
    const message = `cannot ${action} s3://${bucket}/${subject} at ${endpoint}: ${error.message}`;
    throw new OffsiteError(error.kind, message, error.likelyCause, error.retryable);
  }

  #errorOf(
    request: S3Request,
    response: Parameters<typeof responseError>[0],
    credentials: Credentials,
  ): OffsiteError {
    return responseError(response, {
      permission: permissions[request.action],
      isMultipartWrite: request.method === 'POST' || request.query?.partNumber !== undefined,
      region: this.destination.region,
      credentials,
      nowMs: Date.now(),
    });
  }
}

/** Amazon S3 deprecates path-style requests. Alibaba OSS, Tencent COS, Huawei OBS and Volcengine TOS reject them. */
const virtualHostDomains = /\.(amazonaws\.com(\.cn)?|(aliyuncs|myqcloud|myhuaweicloud|volces)\.com)$/;

/** The URL to which keys are appended. A wildcard certificate does not cover a bucket name with dots. */
export function bucketUrl({ endpoint, bucket, addressing }: S3Destination): URL {
  const url = new URL(endpoint);
  const prefersVirtual = virtualHostDomains.test(url.hostname) && /^[a-z0-9-]+$/.test(bucket);
  const isAddress = isIP(url.hostname) !== 0 || url.hostname.startsWith('[');
  if (!isAddress && (addressing === 'virtual' || (addressing === undefined && prefersVirtual)))
    url.hostname = `${bucket}.${url.hostname}`;
  else url.pathname = `/${bucket}/`;
  return url;
}

function encodeSegment(segment: string): string {
  // A URL would resolve these segments, and the request would go to another object.
  if (segment === '.' || segment === '..')
    throw new OffsiteError(
      'notFound',
      'the key is not valid',
      'A key must not contain "." or ".." as a segment.',
    );
  return encode(segment);
}

/** RFC 3986 encoding, as in the signature. */
function encode(text: string): string {
  return encodeURIComponent(Buffer.from(text).toString()).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
