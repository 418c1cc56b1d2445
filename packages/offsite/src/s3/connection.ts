/**
 * Opens connections to the endpoint: directly or through an HTTP proxy's CONNECT tunnel, with or without TLS.
 *
 * The `proxyEnv` option of Node.js 26.15 cannot replace this. It has no timeout for the TLS handshake in a tunnel: with
 * `timeout: 300`, a request to a frozen server still waited after 2 s, and `destroy()` left its socket open. It also
 * sends requests for http:// endpoints without CONNECT, which is the only method that the manual requires of a proxy.
 */
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { OffsiteError } from '../formats/offsite-error.js';

export interface HttpRoute {
  readonly origin: URL;
  readonly ca: string | undefined;
  readonly proxy: string | undefined;
  readonly proxyAuth: string | undefined;
  readonly connectMs: number;
}

/** Keeps connections for reuse. An idle connection does not keep the process alive. */
export class HttpRouteAgent extends Agent {
  readonly #opening = new Set<AbortController>();

  constructor(private readonly route: HttpRoute) {
    super({ keepAlive: true, timeout: 4_000 });
  }

  override createConnection(
    _options: unknown,
    done?: (error: Error | null, socket: Socket) => void,
  ): undefined {
    const opening = new AbortController();
    const timer = setTimeout(() => opening.abort(), this.route.connectMs);
    this.#opening.add(opening);
    open(this.route, opening.signal)
      .finally(() => {
        clearTimeout(timer);
        this.#opening.delete(opening);
      })
      .then((socket) => done?.(null, socket), done as (error: Error) => void);
  }

  override destroy(): void {
    for (const opening of this.#opening) opening.abort();
    super.destroy();
  }
}

async function open(route: HttpRoute, signal: AbortSignal): Promise<Socket> {
  const { origin, ca, proxy } = route;
  const host = hostOf(origin);
  let socket = proxy === undefined ? connect(portOf(origin), host) : await tunnel(route, proxy, signal);
  try {
    if (socket.connecting) await once(socket, 'connect', { signal });
    socket.setNoDelay(true);
    if (origin.protocol === 'http:') return socket;
    const names = isIP(host) === 0 ? { host, servername: host } : { host };
    socket = connectTls({ socket, ...names, ca, rejectUnauthorized: true });
    await once(socket, 'secureConnect', { signal });
    return socket;
  } catch (error) {
    socket.on('error', () => {}).destroy();
    if (!signal.aborted) throw connectionError(error);
    throw new OffsiteError(
      'timeout',
      `no connection after ${route.connectMs / 1000} s`,
      'The server is not responding, or a firewall drops the traffic. Check the endpoint, and whether this host needs a proxy.',
    );
  }
}

async function tunnel(route: HttpRoute, proxy: string, signal: AbortSignal): Promise<Socket> {
  const url = new URL(proxy);
  const target = `${route.origin.hostname}:${portOf(route.origin)}`;
  const login = route.proxyAuth && `Basic ${Buffer.from(route.proxyAuth).toString('base64')}`;
  const pending = request({
    host: hostOf(url),
    port: portOf(url),
    method: 'CONNECT',
    path: target,
    headers: { host: target, ...(login ? { 'proxy-authorization': login } : {}) },
    agent: false,
  }).end();
  const [{ statusCode = 0 }, socket] = (await once(pending, 'connect', { signal }).catch((error) => {
    pending.on('error', () => {}).destroy();
    throw new OffsiteError(
      'proxyFailed',
      `no response from the proxy ${url.host} (${signal.aborted ? 'timeout' : codeOf(error)})`,
      'Check the address of the proxy, and that this host can reach it.',
      true,
    );
  })) as [IncomingMessage, Socket];
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new OffsiteError(
    'proxyFailed',
    `the proxy ${url.host} refused the connection with HTTP ${statusCode}`,
    statusCode === 407
      ? 'The proxy requires a valid login. Set "proxy_auth = USER:PASSWORD" in the credentials file.'
      : `The proxy cannot reach ${target}, or does not allow CONNECT requests to it.`,
    statusCode >= 500,
    statusCode,
  );
}

/** Classifies a socket error. Only its code is reported, because its message can contain text from the server. */
export function connectionError(error: unknown): OffsiteError {
  const code = codeOf(error);
  if (/CERT|UNABLE_TO_|INVALID_(CA|PURPOSE)/.test(code))
    return new OffsiteError(
      'untrustedCertificate',
      `the server's certificate is not trusted (${code})`,
      certificateCauses[code] ?? "Set snapshots.s3.caFile to the CA that issued the server's certificate.",
    );
  if (/^(HPE_|ERR_SSL_|EPROTO)/.test(code))
    return new OffsiteError(
      'badResponse',
      `the server uses a different protocol (${code})`,
      'Check the port of the endpoint, and whether it must start with http:// or https://.',
    );
  return new OffsiteError(
    'unreachable',
    `the connection failed (${code})`,
    /ENOTFOUND|EAI_AGAIN/.test(code)
      ? 'The host name does not resolve. Check the endpoint and the DNS configuration of this host.'
      : 'The server is down or unreachable. Check the endpoint, its port, and whether this host needs a proxy.',
  );
}

const certificateCauses: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'The certificate has expired, or the clock of this host is wrong.',
  CERT_NOT_YET_VALID: 'The certificate is not valid yet. Check the clock of this host.',
  ERR_TLS_CERT_ALTNAME_INVALID:
    'The certificate is for another host. Use a name from the certificate in the endpoint.',
};

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? 'unknown error';
}

function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}

function portOf(url: URL): number {
  return Number(url.port || (url.protocol === 'https:' ? 443 : 80));
}
