/** Normalizes IP addresses for comparison. */
import { isIPv6 } from 'node:net';

/** Returns IPv6 addresses in RFC 5952 form and IPv4 addresses unchanged. */
export function canonicalAddress(address: string): string {
  return isIPv6(address) ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}
