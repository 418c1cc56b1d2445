/** Sends HTTPS requests to a member's non-gRPC endpoints, such as /metrics and /v2/keys. */
import { get } from 'node:https';

export interface HttpGetLimits {
  readonly msMax: number;
  readonly bytesMax: number;
}

/**
 * Fetches a URL and returns the response body, or an empty string if the status is not 200. Rejects on timeout or if
 * the response is too large.
 */
export function httpGetText(
  url: string,
  { ca, cert, key }: Readonly<Record<'ca' | 'cert' | 'key', string>>,
  { msMax, bytesMax }: HttpGetLimits,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const options = { ca, cert, key, agent: false, signal: AbortSignal.timeout(msMax) } as const;
    const request = get(url, options, (response) => {
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > bytesMax) request.destroy(new Error(`the response exceeds ${bytesMax} bytes`));
        else chunks.push(chunk);
      });
      response.on('end', () => resolve(response.statusCode === 200 ? Buffer.concat(chunks).toString() : ''));
      response.on('error', reject);
    });
    request.on('error', reject);
  });
}
