/**
 * A cluster built by hand from a CentOS 7 runbook: one cfssl certificate for all members and clients, the CA key on
 * every host, and a plaintext port on localhost. It runs etcd 3.3, the oldest version that an agent manages.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mustRun } from '../lab/commands.js';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { checkoutDir } from '../lab/paths.js';
import {
  clientUrls,
  copyToHost,
  initialCluster,
  pkiDir,
  replaceEtcd,
  startCluster,
  type UnmanagedCluster,
} from './layout.js';

/** Like CentOS's unit, it repeats three variables as flags, which etcd 3.4 would reject. */
const unit = `[Unit]
Description=Etcd Server
After=network-online.target

[Service]
Type=notify
User=etcd
WorkingDirectory=/var/lib/etcd/
EnvironmentFile=-/etc/etcd/etcd.conf
ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\\"\${ETCD_NAME}\\" --data-dir=\\"\${ETCD_DATA_DIR}\\" --listen-client-urls=\\"\${ETCD_LISTEN_CLIENT_URLS}\\""
Restart=on-failure
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`;

/** The first two members are named after each other's hosts. */
const memberName = ({ name }: LabHost) => ({ etcd0: 'etcd1', etcd1: 'etcd0' })[name as string] ?? name;

/** The runbook's 4096-bit RSA keys are slow to generate, so the default is ECDSA. */
export async function runbookLayout(lab: Lab, keys: 'rsa' | 'ecdsa' = 'ecdsa'): Promise<UnmanagedCluster> {
  await createCertificates(keys);
  const tls = (prefix: string) => `${prefix}_CERT_FILE="/etc/etcd/etcd.pem"
${prefix}_KEY_FILE="/etc/etcd/etcd-key.pem"
${prefix}_CLIENT_CERT_AUTH="true"
${prefix}_TRUSTED_CA_FILE="/etc/etcd/etcd-root-ca.pem"
${prefix}_AUTO_TLS="true"`;
  await lab.onAll(async (host) => {
    await replaceEtcd(host, '3.3.25', '/usr/bin');
    host.write('/usr/lib/systemd/system/etcd.service', unit);
    host.write(
      '/etc/etcd/etcd.conf',
      `#[Member]
ETCD_DATA_DIR="/var/lib/etcd/default.etcd"
ETCD_LISTEN_PEER_URLS="https://${host.address}:2380"
ETCD_LISTEN_CLIENT_URLS="https://${host.address}:2379,http://localhost:2379"
ETCD_NAME="${memberName(host)}"
ETCD_HEARTBEAT_INTERVAL=500
ETCD_ELECTION_TIMEOUT=2500
#[Clustering]
ETCD_INITIAL_ADVERTISE_PEER_URLS="https://${host.address}:2380"
ETCD_ADVERTISE_CLIENT_URLS="https://${host.address}:2379"
ETCD_INITIAL_CLUSTER="${initialCluster(lab, memberName)}"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-cluster"
ETCD_INITIAL_CLUSTER_STATE="new"
#[Security]
${tls('ETCD')}
${tls('ETCD_PEER')}
`,
    );
    for (const name of ['etcd.pem', 'etcd-key.pem', 'etcd-root-ca.pem', 'etcd-root-ca-key.pem'])
      copyToHost(host, join(pkiDir, name), `/etc/etcd/${name}`);
    await host.must(
      'sh',
      '-ec',
      'install -d -o etcd -g etcd /var/lib/etcd; chown -R etcd:etcd /etc/etcd; chmod -R 755 /etc/etcd',
    );
  });
  const client = {
    endpoints: clientUrls(lab),
    tls: {
      cacert: join(pkiDir, 'etcd-root-ca.pem'),
      cert: join(pkiDir, 'etcd.pem'),
      key: join(pkiDir, 'etcd-key.pem'),
    },
  };
  await startCluster(lab, 'etcd', client);
  return { admin: client, application: client, dataDirs: ['/var/lib/etcd/default.etcd'] };
}

async function createCertificates(keys: 'rsa' | 'ecdsa'): Promise<void> {
  mkdirSync(pkiDir, { recursive: true });
  for (const name of ['etcd-root-ca-csr.json', 'etcd-csr.json', 'etcd-gencert.json']) {
    const json = JSON.parse(readFileSync(join(checkoutDir, 'packages/pki/src/testdata', name), 'utf8'));
    if ('key' in json && keys === 'ecdsa') json.key = { algo: 'ecdsa', size: 256 };
    writeFileSync(join(pkiDir, name), JSON.stringify(json));
  }
  const script = `cd "$0"; PATH=$1:$PATH
    cfssl gencert --initca=true etcd-root-ca-csr.json | cfssljson --bare etcd-root-ca
    cfssl gencert --ca etcd-root-ca.pem --ca-key etcd-root-ca-key.pem --config etcd-gencert.json etcd-csr.json |
      cfssljson --bare etcd`;
  await mustRun('bash', ['-eo', 'pipefail', '-c', script, pkiDir, join(checkoutDir, '.cache/cfssl/usr/bin')]);
}
