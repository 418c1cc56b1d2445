/**
 * Pigsty's layout: a YAML file named etcd.conf, one certificate for both ports, no CA key on the hosts, and
 * authentication with passwords. Without client-cert-auth, etcd requires a certificate but ignores its common name.
 */
import { join } from 'node:path';
import type { LabHost } from '../lab/host.js';
import {
  type ClusterLayout,
  clientUrls,
  copyToHost,
  initialCluster,
  mustEtcdctl,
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
User=etcd
ExecStart=/usr/bin/etcd --config-file /etc/etcd/etcd.conf
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`;

const tlsFiles = `
  cert-file: /etc/etcd/server.crt
  key-file: /etc/etcd/server.key
  trusted-ca-file: /etc/etcd/ca.crt`;

const memberName = ({ name }: LabHost) => `etcd-${Number(name.at(-1)) + 1}`;

export const pigstyLayout: ClusterLayout = async (lab) => {
  const ca = join(pkiDir, 'ca');
  await createCa(ca, '/O=pigsty/OU=ca/CN=pigsty-ca');
  const leaf = (name: string, ...names: string[]) =>
    createLeaf(ca, join(pkiDir, name), `/O=pigsty/CN=${name}`, [`DNS:${name}`, ...names]);
  const [server] = await lab.onAll(async (host) => {
    await replaceEtcd(host, '3.6.18', '/usr/bin');
    const files = await leaf(memberName(host), 'DNS:localhost', 'IP:127.0.0.1', `IP:${host.address}`);
    copyToHost(host, files.cacert, '/etc/etcd/ca.crt');
    copyToHost(host, files.cert, '/etc/etcd/server.crt');
    copyToHost(host, files.key, '/etc/etcd/server.key');
    host.write('/etc/systemd/system/etcd.service', unit);
    host.write(
      '/etc/etcd/etcd.conf',
      `name: ${memberName(host)}
data-dir: /data/etcd
listen-peer-urls: https://0.0.0.0:2380
listen-client-urls: https://0.0.0.0:2379
advertise-client-urls: https://${host.address}:2379
initial-advertise-peer-urls: https://${host.address}:2380
initial-cluster: ${initialCluster(lab, memberName)}
initial-cluster-token: etcd
initial-cluster-state: new
election-timeout: 1000
heartbeat-interval: 100
quota-backend-bytes: 17179869184
auto-compaction-mode: periodic
auto-compaction-retention: 24h
snapshot-count: 10000
client-transport-security:${tlsFiles}
peer-transport-security:${tlsFiles}
`,
    );
    await host.must(
      'sh',
      '-ec',
      'mkdir /data; install -d -m 700 -o etcd -g etcd /data/etcd; chown -R etcd:etcd /etc/etcd; chmod 750 /etc/etcd',
    );
    return { endpoints: clientUrls(lab), tls: files };
  });
  await startCluster(lab, 'etcd', server!);
  const root = { user: 'root', password: 'Etcd.Root' };
  const patroni = { user: 'pg-meta', password: 'not-a-secret' };
  for (const command of [
    `user add root:${root.password}`,
    `user add pg-meta:${patroni.password}`,
    'role add pg-meta',
    'role grant-permission pg-meta readwrite --prefix=true /pg/',
    'user grant-role pg-meta pg-meta',
    'auth enable',
  ])
    await mustEtcdctl(server!, ...command.split(' '));
  return {
    admin: { ...server!, login: root },
    application: { endpoints: clientUrls(lab), tls: await leaf('pg-meta-1'), login: patroni, gateway: true },
    dataDirs: ['/data/etcd'],
  };
};
