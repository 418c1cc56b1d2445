/** Environment variables that are never passed to etcd, regardless of where they are set. */

/**
 * Proxy variables to remove from etcd's environment. Otherwise etcd would send peer traffic through the proxy, and a
 * proxy that cannot reach the members would partition the cluster. These variables are often set system-wide for
 * package managers and containers, for example in systemd's `DefaultEnvironment=`.
 */
export const proxyVariables: readonly string[] = [
  'http_proxy',
  'https_proxy',
  'all_proxy',
  'no_proxy',
  'grpc_proxy',
  'no_grpc_proxy',
].flatMap((name) => [name, name.toUpperCase()]);

/**
 * Variables that would make etcd read another configuration file, join or create another cluster, or run as a proxy.
 * Our etcd.conf never uses them, so they are safe to unset.
 */
export const conflictingVariables: readonly string[] = [
  'ETCD_CONFIG_FILE',
  'ETCD_DISCOVERY',
  'ETCD_DISCOVERY_ENDPOINTS',
  'ETCD_DISCOVERY_SRV',
  'ETCD_FORCE_NEW_CLUSTER',
  'ETCD_PROXY',
];

/** Returns the names of the proxy variables that have a non-empty value. */
export function proxyVariablesIn(environment: Readonly<Record<string, string | undefined>>): string[] {
  return proxyVariables.filter((name) => (environment[name] ?? '') !== '');
}
