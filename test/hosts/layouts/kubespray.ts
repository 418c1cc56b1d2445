/**
 * Kubespray's layout: etcd runs as root from /usr/local/bin, each host has its own certificates, and every host has the
 * CA key. The separate WAL directory is not a Kubespray default.
 */
import { join } from 'node:path';
import type { LabHost } from '../lab/host.js';
import {
  type ClusterLayout,
  clientUrls,
  copyToHost,
  initialCluster,
  pkiDir,
  replaceEtcd,
  startCluster,
} from './layout.js';
import { createCa, createLeaf } from './openssl.js';

const unit = `[Unit]
Description=etcd
After=network.target

[Service]
Type=notify
User=root
EnvironmentFile=/etc/etcd.env
ExecStart=/usr/local/bin/etcd
NotifyAccess=all
Restart=always
RestartSec=10s
LimitNOFILE=40000

[Install]
WantedBy=multi-user.target
`;

const ssl = '/etc/ssl/etcd/ssl';
const dataDir = '/var/lib/etcd';
const walDir = '/var/lib/etcd-wal';
/** Members are numbered from 1, so each has the name of the next host. */
const memberName = ({ name }: LabHost) => `etcd${Number(name.at(-1)) + 1}`;

export const kubesprayLayout: ClusterLayout = async (lab) => {
  const ca = join(pkiDir, 'ca');
  await createCa(ca, '/CN=etcd-ca');
  const names = [
    ...['DNS:localhost', 'DNS:etcd.kube-system.svc.cluster.local', 'IP:127.0.0.1'],
    ...lab.hosts.flatMap(({ name, address }) => [`DNS:${name}`, `IP:${address}`]),
  ];
  const leaf = (name: string) => createLeaf(ca, join(pkiDir, name), `/CN=etcd-${name}`, names);
  const [admin] = await lab.onAll(async (host) => {
    await replaceEtcd(host, '3.5.16', '/usr/local/bin');
    const files = { member: await leaf(`member-${host.name}`), admin: await leaf(`admin-${host.name}`) };
    for (const [role, { cert, key }] of Object.entries(files)) {
      copyToHost(host, cert, `${ssl}/${role}-${host.name}.pem`);
      copyToHost(host, key, `${ssl}/${role}-${host.name}-key.pem`);
    }
    copyToHost(host, `${ca}.crt`, `${ssl}/ca.pem`);
    copyToHost(host, `${ca}.key`, `${ssl}/ca-key.pem`);
    const tls = (prefix: string) => `${prefix}_TRUSTED_CA_FILE=${ssl}/ca.pem
${prefix}_CERT_FILE=${ssl}/member-${host.name}.pem
${prefix}_KEY_FILE=${ssl}/member-${host.name}-key.pem`;
    host.write('/etc/systemd/system/etcd.service', unit);
    host.write(
      '/etc/etcd.env',
      `ETCD_DATA_DIR=${dataDir}
ETCD_WAL_DIR=${walDir}
ETCD_ADVERTISE_CLIENT_URLS=https://${host.address}:2379
ETCD_INITIAL_ADVERTISE_PEER_URLS=https://${host.address}:2380
ETCD_INITIAL_CLUSTER_STATE=new
ETCD_METRICS=basic
ETCD_LISTEN_CLIENT_URLS=https://${host.address}:2379,https://127.0.0.1:2379
ETCD_ELECTION_TIMEOUT=5000
ETCD_HEARTBEAT_INTERVAL=250
ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd
ETCD_LISTEN_PEER_URLS=https://${host.address}:2380
ETCD_NAME=${memberName(host)}
ETCD_PROXY=off
ETCD_INITIAL_CLUSTER=${initialCluster(lab, memberName)}
ETCD_AUTO_COMPACTION_RETENTION=8
ETCD_SNAPSHOT_COUNT=100000
ETCD_QUOTA_BACKEND_BYTES=2147483648
ETCD_MAX_REQUEST_BYTES=1572864
ETCD_LOG_LEVEL=info
ETCD_MAX_SNAPSHOTS=5
ETCD_MAX_WALS=5
ETCD_ENABLE_V2=true
ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=True
ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s

${tls('ETCD')}
ETCD_CLIENT_CERT_AUTH=true
${tls('ETCD_PEER')}
ETCD_PEER_CLIENT_CERT_AUTH=True

ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
ETCDCTL_CACERT=${ssl}/ca.pem
ETCDCTL_KEY=${ssl}/admin-${host.name}-key.pem
ETCDCTL_CERT=${ssl}/admin-${host.name}.pem
`,
    );
    await host.must(
      'sh',
      '-ec',
      'chown -R etcd /etc/ssl/etcd; chmod -R 700 /etc/ssl/etcd; chmod 640 /etc/etcd.env',
    );
    return { endpoints: clientUrls(lab), tls: files.admin };
  });
  await startCluster(lab, 'etcd', admin!);
  const application = { endpoints: clientUrls(lab), tls: await leaf('node-master') };
  return { admin: admin!, application, dataDirs: [dataDir, walDir] };
};
