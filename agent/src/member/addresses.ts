/** Inspects the hosts in a member's URLs. */
import { isLocalAddress, type MemberSpec } from '@etcd-agent/protocol';
import { memoizeByText } from '../host/memoize-by-text.js';

/** Returns a URL's host, without the brackets around an IPv6 address. */
export const urlHostname = memoizeByText((url) => new URL(url).hostname.replace(/^\[|\]$/g, ''));

export function isDnsName(host: string): boolean {
  return !/^[\d.]+$|:/.test(host);
}

/** Whether this host has the member's peer address. A DNS name counts as local; dns-watch.ts checks names. */
export function hasLocalAddress({ etcd }: Pick<MemberSpec, 'etcd'>, local: readonly string[]): boolean {
  return etcd.initialAdvertisePeerURLs
    .map(urlHostname)
    .some((host) => isDnsName(host) || isLocalAddress(host, local));
}
