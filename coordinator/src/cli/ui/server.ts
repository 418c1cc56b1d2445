/** The HTTP server of `coordinator ui`: the page's files and one stream of server-sent events, on loopback only. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { LiveStatusDocument } from '../../cluster/live/document.js';
import { UiAccessControl } from './access.js';

export interface UiOptions {
  /** 0 selects a free port. */
  readonly port: number;
  readonly assets: ReadonlyMap<string, { readonly type: string; readonly body: Buffer }>;
  readonly source: { subscribe(listener: (document: LiveStatusDocument) => void): () => void };
}

export interface UiServer {
  readonly port: number;
  /** Returns a URL that signs in one browser. It replaces any unused link. */
  newLink(): string;
  close(): Promise<void>;
}

export const uiLimits = {
  /** One stream per open tab. */
  streamsMax: 16,
  connectionsMax: 128,
  requestMsMax: 10_000,
  /** A client that has not read for this many documents, about a minute, is disconnected. */
  skippedMax: 30,
} as const;

const securityHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};

/** Rejects with the system error if the port cannot be opened. */
export async function startUiServer({ port, assets, source }: UiOptions): Promise<UiServer> {
  const access = new UiAccessControl();
  const streams = new Set<ServerResponse>();
  const { requestMsMax } = uiLimits;
  const timeouts = {
    headersTimeout: requestMsMax,
    requestTimeout: requestMsMax,
    connectionsCheckingInterval: requestMsMax,
  };
  const server = createServer(timeouts, (request, response) => {
    const decision = access.decide(request);
    if (decision.kind === 'refuse') return reply(response, decision.status, decision.why);
    if (decision.kind === 'signIn') {
      const { location, cookie } = decision;
      return void response.writeHead(303, { ...securityHeaders, location, 'set-cookie': cookie }).end();
    }
    if (decision.file === 'events') {
      if (streams.size >= uiLimits.streamsMax) return reply(response, 503, 'Too many pages are open.');
      const unsubscribe = stream(response, source);
      streams.add(response);
      // A pipelined response that never got the socket emits no `close` event, so listen on the socket.
      return void request.socket.once('close', () => {
        streams.delete(response);
        unsubscribe();
      });
    }
    const asset = assets.get(decision.file);
    if (asset === undefined) return reply(response, 404, 'Not found.');
    response.writeHead(200, { ...securityHeaders, 'content-type': asset.type }).end(asset.body);
  });
  server.maxConnections = uiLimits.connectionsMax;
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const bound = (server.address() as AddressInfo).port;
  return {
    port: bound,
    newLink: () => `http://127.0.0.1:${bound}${access.newLink()}`,
    async close() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

/** Each document is complete, so a slow client skips documents instead of accumulating them in memory. */
function stream(response: ServerResponse, source: UiOptions['source']): () => void {
  response.writeHead(200, { ...securityHeaders, 'content-type': 'text/event-stream' }).flushHeaders();
  let skipped = 0;
  return source.subscribe((document) => {
    skipped = response.writableNeedDrain ? skipped + 1 : 0;
    if (skipped === 0) response.write(`data: ${JSON.stringify(document)}\n\n`);
    else if (skipped > uiLimits.skippedMax) response.destroy();
  });
}

function reply(response: ServerResponse, status: number, text: string): void {
  const headers = { ...securityHeaders, 'content-type': 'text/plain; charset=utf-8', connection: 'close' };
  response.writeHead(status, status === 405 ? { ...headers, allow: 'GET' } : headers).end(`${text}\n`);
}
