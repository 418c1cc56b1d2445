/** Downloads one file with the S3 client's transport, following redirects. Load this module on demand. */
import { rootCertificates } from 'node:tls';
import { type HttpResponse, HttpRouteAgent, OffsiteError, sendHttpRequest } from '@etcd-agent/offsite';
import { localDisk } from '../../base/local-disk.js';
import { proxyRoute } from './https-proxy.js';

/** `requestMs` applies to each 8 MiB, so a download fails below about 28 KB/s. */
export const downloadTimeouts = { connectMs: 10_000, idleMs: 15_000, requestMs: 300_000 };
const redirectsMax = 5;
const redirectStatuses = [301, 302, 303, 307, 308];

/**
 * The system's CAs on Debian and on Enterprise Linux, whose version 10 has only the last file. A company adds the CA of
 * its mirror or proxy there.
 */
const systemCaFiles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
];

/**
 * Yields the file's contents, or throws OffsiteError. Errors name only the host of a redirect, because the rest of its URL
 * can contain a token. `onProgress` is called only if the server announces the size.
 */
export async function* download(
  first: URL,
  bytesMax: number,
  onProgress: (done: number, total: number) => void = () => {},
): AsyncGenerator<Buffer> {
  const ca = await trustedCas();
  const { connectMs, ...limits } = downloadTimeouts;
  let url = first;
  for (let redirects = 0; redirects <= redirectsMax; redirects += 1) {
    const agent = new HttpRouteAgent({ origin: url, ca, connectMs, ...proxyRoute(url, process.env) });
    const finished = new AbortController();
    try {
      const request = { method: 'GET', url, headers: { 'user-agent': 'etcd-agent' }, body: new Uint8Array() };
      const response = await sendHttpRequest(agent, request, { ...limits, signal: finished.signal });
      if (!redirectStatuses.includes(response.status)) return yield* receive(response, bytesMax, onProgress);
      url = redirectTarget(url, response);
    } catch (error) {
      if (!(error instanceof OffsiteError) || url.host === first.host) throw error;
      const message = `after a redirect to ${url.host}, ${error.message}`;
      throw new OffsiteError(error.kind, message, '', error.retryable, error.proxyStatus);
    } finally {
      finished.abort();
      agent.destroy();
    }
  }
  throw new OffsiteError('badResponse', `the server redirected more than ${redirectsMax} times`, '');
}

function redirectTarget(from: URL, { headers: { location } }: HttpResponse): URL {
  if (location === undefined || !URL.canParse(location, from.href))
    throw new OffsiteError('badResponse', 'the server sent an invalid redirect', '');
  const target = new URL(location, from);
  if (target.protocol === 'https:' || target.origin === from.origin) return target;
  throw new OffsiteError('badResponse', `the server redirected to ${target.host} without HTTPS`, '');
}

async function* receive(
  { status, headers, body }: HttpResponse,
  bytesMax: number,
  onProgress: (done: number, total: number) => void,
): AsyncGenerator<Buffer> {
  if (status !== 200)
    throw new OffsiteError(
      status === 404 ? 'notFound' : 'serverError',
      `the server returned HTTP ${status}`,
      '',
    );
  const tooLarge = new OffsiteError('badResponse', `the file is larger than ${bytesMax / 2 ** 20} MiB`, '');
  const total = Number(headers['content-length'] ?? 0);
  if (total > bytesMax) throw tooLarge;
  let done = 0;
  try {
    for await (const chunk of body) {
      done += chunk.length;
      if (done > bytesMax) throw tooLarge;
      if (total > 0) onProgress(done, total);
      yield chunk;
    }
  } catch (error) {
    if (!(error instanceof OffsiteError) || error.kind !== 'unreachable') throw error;
    throw new OffsiteError('unreachable', `the download was truncated after ${done} bytes`, '');
  }
}

/** The CAs of Node.js and of the system, and those that the environment names. */
async function trustedCas(): Promise<string> {
  const files = [process.env.NODE_EXTRA_CA_CERTS, process.env.SSL_CERT_FILE, ...systemCaFiles];
  const texts = files.flatMap((file) => (file ? [localDisk.files.readText(file).catch(() => '')] : []));
  return [...rootCertificates, ...(await Promise.all(texts))].join('\n');
}
