/** Streams the local etcd's metrics to a scraper, unchanged and still compressed, over a persistent connection. */
import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import { get } from 'node:https';
import { MetricsConnection, type MetricsTarget, metricsBytesMax } from '../../member/metrics-connection.js';

/** The deadline is below Prometheus's default timeout of 10 s. */
const defaultLimits = { msMax: 8_000, bytesMax: metricsBytesMax };

export class EtcdMetricsRelay {
  private readonly connection = new MetricsConnection();

  constructor(private readonly limits = defaultLimits) {}

  /** Once the body has begun, a failure closes the connection, so that the scraper discards the partial response. */
  relay(target: MetricsTarget, requestHeaders: IncomingHttpHeaders, response: ServerResponse): void {
    const { msMax, bytesMax } = this.limits;
    const fail = (status: 502 | 504, reason: string) => {
      if (!response.headersSent) sendTextResponse(response, status, reason);
      else if (!response.writableEnded) response.destroy();
      request.destroy();
    };
    const headers = only(requestHeaders, ['accept', 'accept-encoding']);
    const agent = this.connection.agentFor(target);
    const request = get(`${target.endpoint}/metrics`, { agent, headers }, (upstreamResponse) => {
      upstreamResponse.on('error', (error) => fail(502, error.message));
      if (upstreamResponse.statusCode !== 200)
        return fail(502, `etcd responded with status ${upstreamResponse.statusCode}`);
      response.writeHead(200, only(upstreamResponse.headers, ['content-type', 'content-encoding']));
      let bytes = 0;
      upstreamResponse.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > bytesMax) fail(502, `etcd's metrics exceed ${bytesMax} bytes`);
      });
      upstreamResponse.pipe(response);
    });
    request.on('error', (error) => fail(502, `cannot read etcd's metrics: ${error.message}`));
    const timer = setTimeout(() => fail(504, `etcd did not respond within ${msMax} ms`), msMax);
    response.on('close', () => {
      clearTimeout(timer);
      if (!response.writableFinished) request.destroy();
    });
  }

  close(): void {
    this.connection.close();
  }
}

export function sendTextResponse(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
}

function only(headers: IncomingHttpHeaders, names: readonly string[]): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => names.includes(name)));
}
