/** Posts one JSON document, with the S3 client's handling of CAs, proxies and time limits. Only the worker loads it. */
import { type HttpRoute, HttpRouteAgent, readUpTo, sendHttpRequest } from '@etcd-agent/offsite';

interface JsonPost extends Pick<HttpRoute, 'ca' | 'proxy' | 'proxyAuth'> {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly document: unknown;
  /** The limit for the connection, the request and the response together. */
  readonly timeoutMs: number;
  /** If false, the response body is not awaited. */
  readonly readsBody: boolean;
}

const bodyBytesMax = 16 * 1024;

/** Throws OffsiteError if there is no response. Never follows a redirect. */
export async function postJson(post: JsonPost): Promise<{ status: number; body: string }> {
  const { url, headers, document, timeoutMs, readsBody, ...route } = post;
  const agent = new HttpRouteAgent({ ...route, origin: url, connectMs: timeoutMs / 2 });
  const finished = new AbortController();
  try {
    const body = Buffer.from(JSON.stringify(document));
    const response = await sendHttpRequest(
      agent,
      { method: 'POST', url, headers: { ...headers, 'content-type': 'application/json' }, body },
      { idleMs: timeoutMs, requestMs: timeoutMs, signal: finished.signal },
    );
    return {
      status: response.status,
      body: readsBody ? String(await readUpTo(response.body, bodyBytesMax)) : '',
    };
  } finally {
    finished.abort();
    agent.destroy();
  }
}
