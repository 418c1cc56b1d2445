import { urlHostAndPort } from '../../../store/topology/addresses.js';

/**
 * Returns the `hosts` line of Patroni's `etcd3` section. Patroni splits the string at its commas, and YAML would read an
 * unquoted IPv6 address in brackets as a list.
 */
export function patroniHostsSetting(clientURLs: readonly string[]): string {
  const hosts = clientURLs.map(urlHostAndPort).join(',');
  return hosts.includes('[') ? `hosts: '${hosts}'` : `hosts: ${hosts}`;
}
