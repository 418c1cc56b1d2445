/** Sends HTTPS requests to a member's non-gRPC endpoints, such as /metrics and /v2/keys. */
import { get as getHttps, type RequestOptions } from 'node:https';

export interface HttpGetLimits {
  readonly msMax: number;
  readonly bytesMax: number;
}

/**
 * Fetches a URL and returns the response body, or an empty string if the status is not 200. Rejects on timeout or if
 * the response is too large.
 */
export async function httpGetText(
  url: string,
  { ca, cert, key }: Readonly<Record<'ca' | 'cert' | 'key', string>>,
  limits: HttpGetLimits,
): Promise<string> {
  const { status, body } = await httpGet(getHttps, url, { ca, cert, key }, limits);
  return status === 200 ? body : '';
}

/** Rejects on timeout or if the response is too large. `get` is that of `node:http` or `node:https`. */
export function httpGet(
  get: typeof getHttps,
  url: string,
  tls: Pick<RequestOptions, 'ca' | 'cert' | 'key'>,
  { msMax, bytesMax }: HttpGetLimits,
): Promise<{ readonly status: number; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const options = { ...tls, agent: false, signal: AbortSignal.timeout(msMax) } as const;
    const request = get(url, options, (response) => {
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > bytesMax) request.destroy(new Error(`the response exceeds ${bytesMax} bytes`));
        else chunks.push(chunk);
      });
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }),
      );
      response.on('error', reject);
    });
    request.on('error', reject);
  });
}
