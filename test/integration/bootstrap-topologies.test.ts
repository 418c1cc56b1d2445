/** Topology options carried through to etcd: IPv6, RSA and P-384 keys, and the runbook's three cfssl files. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { afterEach, expect, test } from 'vitest';
import {
  expectBootstrapped,
  expectExit,
  runProgram,
  type TestCluster,
  type TestNode,
  testCluster,
} from '../support/index.js';

let cluster: TestCluster;
afterEach(() => cluster.close());

test('a single IPv6 node with ECDSA P-384 keys bootstraps, and openssl verifies its certificates', async () => {
  cluster = await testCluster({ nodes: 1, pki: '{ key: { algo: ecdsa, size: 384 } }', address: '::1' });
  // This is the agent's default listen address.
  const [node] = cluster.nodes;
  node!.configure({ listen: `"[::]:${node!.ports.agent}"` });
  await cluster.prepare();
  await expectBootstrapped(cluster, await cluster.bootstrap());
  expect(await serverCertificateText(cluster)).toMatch(/384 bit/);
  await expectVerified(cluster);
});

test('a single node with RSA 2048 keys bootstraps with extra SANs, and its quota can be changed', async () => {
  cluster = await testCluster({ nodes: 1, pki: '{ key: { algo: rsa, size: 2048 } }' });
  const [node] = cluster.nodes;
  const more = "dns: ['*.example.org'], ips: [10.99.0.1], listenClient: [127.0.0.9]";
  cluster.writeTopology(
    cluster.topologyText('{ key: { algo: rsa, size: 2048 } }').replace(' }\n', `, ${more} }\n`),
  );
  await cluster.prepare();
  await expectBootstrapped(cluster, await cluster.bootstrap());
  expect(await serverCertificateText(cluster)).toMatch(/2048 bit/);
  await expectVerified(cluster);
  await expectVerified(cluster, '10.99.0.1');
  const { dns } = readCertificate(pemOf(cluster, 'etcd.pem'));
  expect(dns).toContain('*.example.org');
  const endpoint = { clientURL: `https://127.0.0.9:${node!.ports.client}` } as TestNode;
  expectExit(await cluster.etcdctl(['endpoint', 'health'], [endpoint]), 0);
  // Restarting the only member causes an outage, so a script must pass --yes.
  expect((await cluster.coordinator(['quota', 'set', '3GiB'])).code).not.toBe(0);
  expect(cluster.nodes[0]!.confValue('ETCD_QUOTA_BACKEND_BYTES')).toBeUndefined();
  const { stdout } = await cluster.must(['quota', 'set', '3GiB', '--yes', '-o', 'json']);
  expect(JSON.parse(stdout)).toMatchObject({
    restarted: ['etcd0'],
    members: [{ quotaBytes: 3 * 1024 ** 3 }],
  });
});

test('existing cfssl files (CA CSR, certificate CSR and signing config) set the certificate subject, issuer and expiry', async () => {
  cluster = await testCluster({
    nodes: 1,
    pki: '{ caCsr: etcd-root-ca-csr.json, csr: etcd-csr.json, config: etcd-gencert.json }',
  });
  // Only the key size differs from the runbook: 4096 bits take seconds each.
  const names = [{ C: 'CN', ST: 'Beijing', L: 'Beijing', O: 'etcd', OU: 'etcd Security' }];
  const key = { algo: 'rsa', size: 2048 };
  write('etcd-root-ca-csr.json', { key, names, CN: 'etcd-root-ca' });
  write('etcd-csr.json', { key, names, CN: 'etcd', hosts: ['127.0.0.1', 'localhost'] });
  const usages = ['signing', 'key encipherment', 'server auth', 'client auth'];
  write('etcd-gencert.json', { signing: { default: { usages, expiry: '87600h' } } });
  await cluster.prepare();
  await expectBootstrapped(cluster, await cluster.bootstrap());

  const { stdout } = await runProgram('openssl', [
    ...['x509', '-noout', '-subject', '-issuer', '-nameopt', 'RFC2253'],
    ...['-in', join(cluster.nodes[0]!.confDir, 'etcd.pem')],
  ]);
  const rest = 'OU=etcd Security,O=etcd,L=Beijing,ST=Beijing,C=CN';
  expect(stdout).toContain(`subject=CN=etcd,${rest}`);
  expect(stdout).toContain(`issuer=CN=etcd-root-ca,${rest}`);
  const { notBefore, notAfter } = readCertificate(pemOf(cluster, 'etcd.pem'));
  expect(Math.round((notAfter.getTime() - notBefore.getTime()) / 3_600_000)).toBe(87_600);
  await expectVerified(cluster);
});

test('init reports a missing cfssl file before creating anything', async () => {
  cluster = await testCluster({ nodes: 1, pki: '{ csr: nowhere.json }' });
  expectExit(await cluster.coordinator(['init', '-f', cluster.topologyFile]), 2, 'nowhere.json');
  expect(cluster.record()).toBeUndefined();
});

function write(name: string, value: unknown): void {
  writeFileSync(join(cluster.dir, name), JSON.stringify(value, null, 2));
}

function pemOf({ nodes }: TestCluster, name: string): string {
  return readFileSync(join(nodes[0]!.confDir, name), 'utf8');
}

/** Returns the output of `openssl x509 -text` for the server certificate. */
async function serverCertificateText({ nodes }: TestCluster): Promise<string> {
  const file = join(nodes[0]!.confDir, 'etcd.pem');
  return (await runProgram('openssl', ['x509', '-noout', '-text', '-in', file])).stdout;
}

/** Runs `openssl verify` on the server and peer certificates, for both server and client usage. */
async function expectVerified({ nodes }: TestCluster, address = nodes[0]!.address): Promise<void> {
  const { confDir } = nodes[0]!;
  for (const [leaf, ca] of [
    ['etcd.pem', 'etcd-root-ca.pem'],
    ['peer.pem', 'peer-ca.pem'],
  ] as const) {
    for (const purpose of ['sslserver', 'sslclient']) {
      const outcome = await runProgram('openssl', [
        ...['verify', '-x509_strict', '-purpose', purpose, '-verify_ip', address],
        ...['-CAfile', join(confDir, ca), join(confDir, leaf)],
      ]);
      expect(`${outcome.stdout}${outcome.stderr}`).toContain(`${leaf}: OK`);
    }
  }
}
