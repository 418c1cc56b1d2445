/** Parses etcd's listen URLs and detects port conflicts between them. */
import type { EndpointAddress } from '@etcd-agent/protocol';

export const metricsOption = 'ETCD_LISTEN_METRICS_URLS';

export function splitURLs(list = ''): string[] {
  return list === '' ? [] : list.split(',').map((url) => url.trim());
}

export function isUnixSocket(url: string): boolean {
  return /^unixs?:./.test(url);
}

/**
 * Parses a listen URL into a TCP host and port. Returns undefined if etcd would be unable to listen on the URL. A valid
 * URL has an IP address or localhost as its host, an explicit port, and no path.
 */
export function parseEndpoint(url: string): EndpointAddress | undefined {
  const [, host, port] = /^https?:\/\/(localhost|\d+(?:\.\d+){3}|\[[\da-fA-F:.]+\]):(\d+)$/.exec(url) ?? [];
  if (host === undefined || !URL.canParse(url)) return undefined;
  const canonical = new URL(url).hostname.replace(/^\[|\]$/g, '');
  return { host: host === 'localhost' ? '127.0.0.1' : canonical, port: Number(port) };
}

/**
 * Returns true if two listen addresses conflict. A wildcard address conflicts with any IPv4 or IPv6 address on the same
 * port, because Go opens a dual-stack socket.
 */
export function endpointsOverlap(a: EndpointAddress, b: EndpointAddress): boolean {
  return (
    a.port !== 0 && a.port === b.port && (a.host === b.host || isWildcardAddress(a) || isWildcardAddress(b))
  );
}

export function isWildcardAddress({ host }: EndpointAddress): boolean {
  return host === '0.0.0.0' || host === '::';
}
