/** Loopback servers between a client and the S3 server: a front that adds TLS and faults, and an HTTP proxy. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { freePorts } from './ports.js';
import { virtualHostDomain } from './s3-server.js';

/**
 * - `hang` never responds.
 * - `full` rejects writes as a bucket over its quota does.
 * - `denied` rejects requests as a bucket policy does.
 * - `skew` rejects requests as Amazon S3 does if the client's clock is 20 minutes behind.
 * - `cut` closes the connection during the response body.
 */
type S3Fault = 'none' | 'hang' | 'full' | 'denied' | 'skew' | 'unavailable' | 'cut';

export interface S3FaultProxy {
  readonly endpoint: string;
  /** The PEM certificate to trust. It is empty without TLS. */
  readonly ca: string;
  /** Applies to the following requests. A function chooses a fault for each request. */
  fault: S3Fault | ((request: IncomingMessage) => S3Fault);
  /** `METHOD /path?query` of every request so far. */
  readonly requests: string[];
  stop(): Promise<void>;
}

export async function startS3FaultProxy(
  upstream: string,
  options: { tls?: boolean } = {},
): Promise<S3FaultProxy> {
  const pem = options.tls ? selfSignedCertificate() : undefined;
  const server = pem ? createTlsServer({ key: pem, cert: pem }) : createServer();
  const { port, stop } = await listenOnFreePort(server);
  const front: S3FaultProxy = {
    endpoint: `${pem ? 'https' : 'http'}://127.0.0.1:${port}`,
    ca: pem?.slice(pem.indexOf('-----BEGIN CERTIFICATE')) ?? '',
    fault: 'none',
    requests: [],
    stop,
  };
  server.on('request', (incoming: IncomingMessage, response: ServerResponse) => {
    const { method, url } = incoming;
    front.requests.push(`${method} ${url}`);
    const fault = typeof front.fault === 'function' ? front.fault(incoming) : front.fault;
    if (fault === 'hang') return;
    if (fault === 'unavailable') return reject(response, 503, 'SlowDown');
    if (fault === 'full' && method === 'PUT') return reject(response, 403, 'QuotaExceeded');
    if (fault === 'denied') return reject(response, 403, 'AccessDenied');
    if (fault === 'skew') return reject(response, 403, 'RequestTimeTooSkewed', Date.now() + 20 * 60_000);
    const { expect: _, ...headers } = incoming.headers;
    const forwarded = request(upstream, { method, path: url, headers, agent: false }, (upstreamResponse) => {
      const { connection: _connection, ...upstreamHeaders } = upstreamResponse.headers;
      response.writeHead(upstreamResponse.statusCode ?? 502, upstreamHeaders);
      if (fault !== 'cut') return void pipeline(upstreamResponse, response, () => {});
      upstreamResponse.once('data', (chunk: Buffer) => {
        upstreamResponse.destroy();
        response.write(chunk.subarray(0, -1), () => response.destroy());
      });
    });
    forwarded.on('error', () => response.destroy());
    response.on('close', () => forwarded.destroy());
    incoming.pipe(forwarded);
  });
  return front;
}

export interface ConnectProxy {
  readonly url: string;
  /** `HOST:PORT` of every CONNECT request so far. */
  readonly requests: string[];
  stop(): Promise<void>;
}

/** Tunnels to the requested port on 127.0.0.1, whatever the requested host. `auth` is `USER:PASSWORD`. */
export async function startConnectProxy({ auth }: { auth?: string } = {}): Promise<ConnectProxy> {
  const requests: string[] = [];
  const server = createServer().on('connect', ({ url = '', headers }: IncomingMessage, client: Socket) => {
    requests.push(url);
    client.on('error', () => {});
    if (auth && headers['proxy-authorization'] !== `Basic ${Buffer.from(auth).toString('base64')}`)
      return void client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    const target = connect(Number(url.split(':').pop()), '127.0.0.1', () => {
      client.write('HTTP/1.1 200 Connection established\r\n\r\n');
      pipeline(client, target, client, () => {});
    });
    target.on('error', () => client.end('HTTP/1.1 502 Bad Gateway\r\n\r\n'));
  });
  const { port, stop } = await listenOnFreePort(server);
  return { url: `http://127.0.0.1:${port}`, requests, stop };
}

export async function listenOnFreePort(server: Server): Promise<{ port: number; stop(): Promise<void> }> {
  const [port] = (await freePorts(1)) as [number];
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => sockets.add(socket.on('close', () => sockets.delete(socket))));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    port,
    async stop() {
      const closed = new Promise((resolve) => server.close(resolve));
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}

function reject(response: ServerResponse, status: number, code: string, nowMs = Date.now()): void {
  response.writeHead(status, { 'content-type': 'application/xml', date: new Date(nowMs).toUTCString() });
  response.end(`<?xml version="1.0" encoding="UTF-8"?><Error><Code>${code}</Code></Error>`);
}

/** Returns the key, followed by the certificate. */
export function selfSignedCertificate(address = '127.0.0.1'): string {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', '-'];
  const names = [
    '-subj',
    '/CN=S3 test',
    '-addext',
    `subjectAltName=IP:${address},DNS:*.${virtualHostDomain}`,
  ];
  return execFileSync('openssl', ['req', '-x509', '-days', '2', ...key, ...names], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
}
