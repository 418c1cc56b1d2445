/** Debian's package with its own unit and etcd version, without TLS, as most Patroni guides set it up. */
import { etcdBinaries } from '../../support/etcd-binaries.js';
import { type ClusterLayout, clientUrls, copyToHost, initialCluster, startCluster } from './layout.js';

export const debianLayout: ClusterLayout = async (lab) => {
  for (const host of lab.hosts)
    host.write(
      '/etc/default/etcd',
      `DAEMON_ARGS="--auto-compaction-retention=1"
ETCD_LISTEN_PEER_URLS="http://${host.address}:2380"
ETCD_LISTEN_CLIENT_URLS="http://${host.address}:2379,http://localhost:2379"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://${host.address}:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://${host.address}:2379"
ETCD_INITIAL_CLUSTER="${initialCluster(lab, ({ name }) => name, 'http')}"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_INITIAL_CLUSTER_TOKEN="patroni"
`,
    );
  for (const host of lab.hosts) copyToHost(host, etcdBinaries('3.4.23').etcdctl, '/usr/bin/etcdctl');
  const client = { endpoints: clientUrls(lab, 'http') };
  await startCluster(lab, 'etcd', client);
  return { admin: client, application: client, dataDirs: ['/var/lib/etcd/default'] };
};
