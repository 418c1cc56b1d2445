/** A company CA with its own algorithms and file formats, and server certificates without the default hosts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { clusterOf, expectExit, rotatingEtcd, runProgram } from '../support/index.js';

/** An Ed25519 root and a P-521 intermediate, in DER. */
const createCa = `
cd "$0"
printf '[req]\\ndistinguished_name=req\\n' > openssl.cnf
ca() { openssl req -x509 -nodes -days 365 -config openssl.cnf -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign "$@"; }
ca -subj /CN=Root -newkey ed25519 -keyout root.key -out root.pem
ca -subj /CN=Issuing -newkey ec -pkeyopt ec_paramgen_curve:P-521 -keyout ca.key -out ca.pem -CA root.pem -CAkey root.key
for name in ca root; do openssl x509 -in $name.pem -outform DER; done > chain.der
openssl pkey -in ca.key -outform DER -out key.der
`;

test('server certificates without localhost and the node name work for etcdctl and the JSON gateway, with a DER-encoded CA', async (context) => {
  const cluster = await clusterOf(context, {
    version: rotatingEtcd('3.5.30'),
    nodes: 1,
    address: '127.0.0.2',
  });
  const node = cluster.node('etcd0');
  const file = (name: string) => join(cluster.dir, name);
  const writePki = (more: string) =>
    cluster.writeTopology(
      cluster.topologyText(
        `{ key: { algo: ecdsa, size: 256 }, etcdCa: { cert: chain.der, key: ${file('key.der')} }${more} }`,
      ),
    );
  const hosts = () => {
    const { dns, ips } = readCertificate(readFileSync(join(node.confDir, 'etcd.pem'), 'utf8'));
    return [...dns, ...ips];
  };
  expectExit(await runProgram('sh', ['-ec', createCa, cluster.dir]), 0);
  writePki('');
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);

  writePki(', defaultHosts: []');
  expect((await cluster.must(['apply', '-f', cluster.topologyFile, '--yes'])).stderr).toContain(
    'certs renew',
  );
  expect(hosts()).toEqual(['etcd0', 'localhost', '127.0.0.2', '127.0.0.1']);
  await cluster.must(['certs', 'renew']);
  expect(hosts()).toEqual(['127.0.0.2']);
  // The gateway connects to etcd at startup.
  await cluster.must(['restart', 'etcd0', '--yes']);

  await cluster.must(['certs', 'client', 'app', '--out', file('app')]);
  const api = rotatingEtcd('3.5.30').startsWith('3.3.') ? 'v3beta' : 'v3';
  const put = () =>
    runProgram('curl', [
      ...['-fsS', '--noproxy', '*', '--cacert', file('root.pem')],
      ...['--cert', file('app/client.pem'), '--key', file('app/client-key.pem')],
      ...[
        '-d',
        JSON.stringify({ key: btoa('k'), value: btoa('from curl') }),
        `${node.clientURL}/${api}/kv/put`,
      ],
    ]);
  expectExit(await put(), 0);
  expect((await cluster.etcdctl(['get', 'k'])).stdout).toContain('from curl');

  await cluster.must(['certs', 'revoke', 'app', '--yes']);
  expect((await put()).code).not.toBe(0);
  await cluster.must(['snapshot', 'save', file('backup.db')]);
  await cluster.must(['status']);
});
