/** Translates a loopback cluster's paths and ports into those of real hosts, for the output that the manual shows. */
import type { TestCluster } from '../test-cluster.js';

export function asOnRealHosts(cluster: TestCluster, printed: string): string {
  const replacements = cluster.nodes.flatMap(({ address, ports, stateDir, dataDir, confDir }, at) => {
    const host = `10.0.0.${at + 1}`;
    return [
      [`${address}:${ports.client}`, `${host}:2379`],
      [`${address}:${ports.peer}`, `${host}:2380`],
      [`${address}:${ports.agent}`, `${host}:2400`],
      [`${address} port ${ports.agent}`, `${host} port 2400`],
      [stateDir, '/var/lib/etcd-agent'],
      [dataDir, '/var/lib/etcd/default.etcd'],
      [confDir, '/etc/etcd'],
    ] as const;
  });
  const common = [
    [` --state ${cluster.stateDir}`, ''],
    [cluster.topologyFile, 'cluster.yaml'],
    [cluster.stateDir, '/var/lib/etcd-coordinator'],
    [cluster.dir, '/root'],
  ] as const;
  return [...replacements, ...common].reduce(
    // In a table, the next column must stay in place.
    (text, [own, shown]) =>
      text.replaceAll(`${own}  `, `${shown.padEnd(own.length)}  `).replaceAll(own, shown),
    printed,
  );
}
