/** Classifies and normalizes node addresses, which are IP addresses or DNS names. */
import { isIP, isIPv6 } from 'node:net';

/** Returns IPv6 addresses in RFC 5952 form, and IPv4 addresses and DNS names unchanged. */
export function canonicalAddress(address: string): string {
  return isIPv6(address) ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

export function isDnsName(address: string): boolean {
  return isIP(address) === 0;
}

export function isLoopback(address: string): boolean {
  return isDnsName(address) ? address === 'localhost' : /^(127\.|::1$)/.test(canonicalAddress(address));
}

export function isWildcard(address: string): boolean {
  return ['0.0.0.0', '::'].includes(canonicalAddress(address));
}

/** Returns the IP address that etcd binds in order to serve `address`. etcd cannot bind a DNS name. */
export function bindAddress(address: string): string {
  if (!isDnsName(address)) return address;
  return isLoopback(address) ? '127.0.0.1' : '0.0.0.0';
}

export function isHttp(url: string): boolean {
  return url.startsWith('http:');
}

/** Returns the port of a URL of the form `scheme://host:port`. Unlike `URL.port`, it also returns 80 and 443. */
export function urlPort(url: string): number {
  return Number(url.split(':').at(-1));
}

/** Returns a URL's host, without the brackets around an IPv6 address. */
export function urlHost(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}

/** Unlike `URL.host`, the result also includes the ports 80 and 443. */
export function urlHostAndPort(url: string): string {
  return `${new URL(url).hostname}:${urlPort(url)}`;
}
