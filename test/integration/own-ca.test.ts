/**
 * Certificates issued by a company CA: with its private key, through a signer program, or by manually signed requests.
 */

import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority, crossCertify, readCertificate, splitCertificates } from '@etcd-agent/pki';
import { beforeAll, expect, type TestContext, test } from 'vitest';
import {
  clusterForTest,
  createWorkspace,
  describeOutcome,
  expectExit,
  rotatingEtcdVersion,
  runProgram,
  type TestCluster,
} from '../support/index.js';
import {
  type ClientTlsFiles,
  issueClientCertificate,
  probeReadAccess,
} from '../worlds/loopback/client-access.js';
import { caKey, expectWithdrawn, nodeKeys } from '../worlds/loopback/key-copies.js';

/** A company's PKI files: a root and an intermediate signing CA. */
interface CorporatePki {
  readonly dir: string;
  readonly root: string;
  /** Both certificates, with the signing CA first. */
  readonly chain: string;
  readonly key: string;
  /** A script that signs the CSR on its stdin with openssl and copies the requested SANs. */
  readonly sign: string;
}

let corporatePki: CorporatePki;

beforeAll(async () => {
  const dir = createWorkspace('company');
  const authority = (CN: string) =>
    createAuthority({
      ...{ subject: { CN, names: [{ O: 'Company' }] }, key: { algo: 'ecdsa', size: 256 } as const },
      ...{ expiry: '87600h', now: new Date() },
    });
  const [root, issuing, later] = await Promise.all(
    ['Company Root', 'Company Servers', 'Company Servers 2'].map(authority),
  );
  const [issuingCertificate, next] = await Promise.all(
    [issuing!, later!].map(({ certificate }) => crossCertify(root!, certificate, new Date())),
  );
  const file = (name: string, text: string, mode = 0o600) => {
    writeFileSync(join(dir, name), text, { mode });
    return join(dir, name);
  };
  corporatePki = {
    dir,
    root: root!.certificate,
    chain: file('chain.pem', issuingCertificate! + root!.certificate),
    key: file('issuing-key.pem', issuing!.key),
    sign: '',
  };
  file('root.pem', corporatePki.root);
  file('issuing.pem', issuingCertificate!);
  file('chain-2.pem', next! + root!.certificate);
  file('issuing-2-key.pem', later!.key);
  file(
    'extensions',
    'extendedKeyUsage = serverAuth, clientAuth\nkeyUsage = digitalSignature, keyEncipherment\n',
  );
  const sign = file(
    'sign',
    `#!/bin/sh
set -e
cd ${dir}
request=$(mktemp); cat > "$request"
echo "$ETCD_CERTIFICATE" >> signed
openssl x509 -req -in "$request" -CA issuing.pem -CAkey issuing-key.pem -days 30 -copy_extensions copy -extfile extensions 2>/dev/null
rm "$request"
`,
  );
  chmodSync(sign, 0o755);
  corporatePki = { ...corporatePki, sign };
});

const pki = (how: string, more = '') =>
  `{ key: { algo: ecdsa, size: 256 }, etcdCa: { cert: ${corporatePki.chain}, ${how} }${more} }`;

const cluster = (context: TestContext, how: string, more = '') =>
  clusterForTest(context, { nodes: 1, version: rotatingEtcdVersion('3.5.30'), pki: pki(how, more) });

/** Connects as a client that trusts only the company root, like the company's other applications. */
async function isAccepted(target: TestCluster, files: ClientTlsFiles): Promise<boolean> {
  const [access] = await probeReadAccess(target, {
    ...files,
    ETCDCTL_CACERT: join(corporatePki.dir, 'root.pem'),
  });
  return access === 'ok';
}

const serverOf = ({ nodes }: TestCluster) => readFileSync(join(nodes[0]!.confDir, 'etcd.pem'), 'utf8');

test('an intermediate CA issues the certificates, and clients that trust the root connect until revoked', async (context) => {
  const target = await cluster(context, `key: ${corporatePki.key}`);
  await target.prepare();
  expectExit(await target.bootstrap(), 0);
  expect(readCertificate(serverOf(target)).issuerCN).toBe('Company Servers');
  const app = await issueClientCertificate(target, 'app');
  expect(await isAccepted(target, app)).toBe(true);
  // Switching to another intermediate under the same root needs no restart.
  const pids = target.etcdPids();
  const { stdout } = await target.must(['topology']);
  target.writeTopology(stdout.replace('chain.pem', 'chain-2.pem').replace('issuing-key', 'issuing-2-key'));
  expectExit(await target.coordinator(['apply', '-f', target.topologyFile, '--no-converge']), 0);
  expectExit(await target.coordinator(['certs', 'renew', '--due']), 0);
  expect(readCertificate(serverOf(target)).issuerCN).toBe('Company Servers 2');
  expect(await isAccepted(target, app)).toBe(true);
  expect(target.etcdPids()).toEqual(pids);
  expect((await target.must(['certs', 'renew', '--due'])).stdout).toContain('no certificate was renewed');
  expectExit(await target.coordinator(['certs', 'revoke', 'app', '--yes']), 3, 'restart --pending');
  expect(await isAccepted(target, app)).toBe(false);
  expectExit(await target.coordinator(['status']), 0);
  // The separate peer CA can be rotated, but the company's CA cannot.
  const refused = await target.coordinator(['certs', 'rotate-ca', 'etcd', '--yes']);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  const rotated = await target.coordinator(['certs', 'rotate-ca', '--yes'], { timeoutMs: 120_000 });
  expectExit(rotated, 0);
  expect(rotated.stdout).toContain('rotated the CAs: peer, agent');
  // A compromised intermediate is revoked, because its root stays trusted.
  await expectWithdrawn(target, [caKey(target, 'client')], async () => {
    target.writeTopology(stdout);
    await target.must(['apply', '-f', target.topologyFile, '--no-converge']);
    await target.must(['certs', 'rotate-ca', 'etcd', '--stolen', '--yes'], { timeoutMs: 120_000 });
  });
});

test('a signer program signs every certificate, and invalid output from it is rejected', async (context) => {
  const signer = join(createWorkspace('signer'), 'sign');
  const write = (script: string) => writeFileSync(signer, script, { mode: 0o755 });
  const target = await cluster(context, `signer: [${signer}]`);
  await target.prepare();
  const good = readFileSync(corporatePki.sign, 'utf8');
  for (const [script, why] of [
    ['#!/bin/sh\necho no such role >&2; exit 3\n', 'code 3: no such role'],
    ['#!/bin/sh\nyes\n', 'more than 65536 bytes'],
    [`#!/bin/sh\ncat ${corporatePki.dir}/issuing.pem\n`, 'for a different key'],
    [good.replace(' -copy_extensions copy', ''), 'it is not valid for'],
    [good.replace('-days 30', '-days 1'), 'three daily renewal attempts'],
  ] as const) {
    write(script);
    const outcome = await target.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(1);
    expect(outcome.stderr).toContain(why);
  }
  write(good);
  expectExit(await target.bootstrap(), 0);
  expect(await isAccepted(target, await issueClientCertificate(target, 'app'))).toBe(true);
  const before = serverOf(target);
  expectExit(await target.coordinator(['certs', 'renew']), 0);
  expect(serverOf(target)).not.toBe(before);
  expectExit(await target.coordinator(['status']), 0);
  // Switch to another signer. The members still trust the same root.
  const { stdout } = await target.must(['topology']);
  target.writeTopology(stdout.replace(signer, corporatePki.sign));
  expectExit(await target.coordinator(['apply', '-f', target.topologyFile, '--no-converge']), 0);
  writeFileSync(signer, '#!/bin/sh\nexit 1\n');
  expectExit(await target.coordinator(['certs', 'renew']), 0);
  const signed = new Set(readFileSync(join(corporatePki.dir, 'signed'), 'utf8').split('\n'));
  for (const name of ['operator', 'etcd0-server', 'etcd0-agent', 'client-app'])
    expect(signed).toContain(name);
});

test('bootstrap writes CSRs to a directory and resumes after they are manually signed', async (context) => {
  const requests = join(createWorkspace('requests'), 'etcd');
  const target = await cluster(context, `requests: ${requests}`);
  await target.prepare();
  const waits = await target.bootstrap();
  expect(waits.code, describeOutcome(waits)).toBe(6);
  expect(waits.stderr).toContain('3 certificate requests');
  const signAll = async () => {
    for (const name of readdirSync(requests).filter((each) => each.endsWith('.csr'))) {
      const request = readFileSync(join(requests, name), 'utf8');
      const { stdout } = await runProgram(corporatePki.sign, [], { stdin: request });
      writeFileSync(join(requests, name.replace(/csr$/, 'pem')), stdout);
    }
  };
  await signAll();
  expectExit(await target.bootstrap(), 0);
  const app = join(target.dir, 'app');
  expect((await target.coordinator(['certs', 'client', 'app', '--out', app])).code).toBe(6);
  await signAll();
  expect(await isAccepted(target, await issueClientCertificate(target, 'app'))).toBe(true);
  // A new DNS name requires a new CSR for the same key.
  const { stdout } = await target.must(['topology']);
  target.writeTopology(stdout.replace('name: etcd0,', 'name: etcd0, dns: [db0.example.org],'));
  const named = await target.coordinator(['apply', '-f', target.topologyFile, '--no-converge', '--yes']);
  expect(named.stderr, describeOutcome(named)).toContain('to be signed');
  await signAll();
  expectExit(await target.coordinator(['certs', 'renew']), 0);
  expect(readCertificate(serverOf(target)).dns).toContain('db0.example.org');
  await expectWithdrawn(target, nodeKeys(target.nodes[0]!), async () => {
    const revoke = ['certs', 'revoke', 'node/etcd0', '--yes'];
    expectExit(await target.coordinator(revoke), 6, '2 certificate requests');
    await signAll();
    expectExit(await target.coordinator(revoke), 3, 'restart --pending');
    await target.must(['restart', '--pending', '--yes']);
  });
});

test('a running cluster rotates to a company CA and back, and its clients keep working', async (context) => {
  const target = await clusterForTest(context, { nodes: 1, version: rotatingEtcdVersion('3.5.30') });
  await target.prepare();
  expectExit(await target.bootstrap(), 0);
  const app = await issueClientCertificate(target, 'app');
  const { stdout } = await target.must(['topology']);
  target.writeTopology(stdout.replace(/^pki: .*$/m, `pki: ${pki(`key: ${corporatePki.key}`)}`));
  const applied = await target.coordinator(['apply', '-f', target.topologyFile, '--no-converge']);
  expectExit(applied, 0);
  expect(applied.stderr).toContain('certs rotate-ca');
  expectExit(await target.coordinator(['certs', 'rotate-ca', '--yes'], { timeoutMs: 120_000 }), 0);
  expect(readCertificate(serverOf(target)).issuerCN).toBe('Company Servers');
  expect(
    splitCertificates(readFileSync(join(target.nodes[0]!.confDir, 'etcd-root-ca.pem'), 'utf8')),
  ).toHaveLength(2);
  expect(await probeReadAccess(target, app)).toEqual(['ok']);
  expect(await isAccepted(target, await issueClientCertificate(target, 'app'))).toBe(true);
  expectExit(await target.coordinator(['certs', 'rotate-ca', '--finish', '--yes']), 3, 'restart --pending');
  expectExit(await target.coordinator(['restart', '--pending', '--yes'], { timeoutMs: 120_000 }), 0);
  expect(await isAccepted(target, app)).toBe(true);
  expectExit(await target.coordinator(['status']), 0);

  // Rotate back to a generated CA, while clients trust only the company root.
  target.writeTopology(stdout);
  expectExit(await target.coordinator(['apply', '-f', target.topologyFile, '--no-converge']), 0);
  expectExit(await target.coordinator(['certs', 'rotate-ca', '--yes'], { timeoutMs: 120_000 }), 0);
  expect(readCertificate(serverOf(target)).issuerCN).not.toContain('Company Servers 2');
  expect(await isAccepted(target, app)).toBe(true);
});

test('init refuses a chain without its root, a chain in the wrong order and a mismatched key', async (context) => {
  const target = await cluster(context, `key: ${corporatePki.key}`);
  const init = () => target.coordinator(['init', '-f', target.topologyFile]);
  const text = readFileSync(target.topologyFile, 'utf8');
  target.writeTopology(text.replace('chain.pem', 'issuing.pem'));
  const rootless = await init();
  expect(rootless.code, describeOutcome(rootless)).toBe(2);
  expect(rootless.stderr).toContain(
    '"Company Servers" was signed by "Company Root", whose certificate is missing',
  );
  const reversed = join(target.dir, 'turned.pem');
  writeFileSync(reversed, corporatePki.root + readFileSync(join(corporatePki.dir, 'issuing.pem'), 'utf8'));
  target.writeTopology(text.replace(corporatePki.chain, reversed));
  expect((await init()).stderr).toContain('must begin with the signing CA');
  const other = join(target.dir, 'other-key.pem');
  const { key } = await createAuthority({
    ...{ subject: { CN: 'x', names: [] }, key: { algo: 'ecdsa', size: 256 }, expiry: '1h', now: new Date() },
  });
  writeFileSync(other, key);
  target.writeTopology(text.replace(corporatePki.key, other));
  const wrongKey = await init();
  expect(wrongKey.code, describeOutcome(wrongKey)).toBe(2);
  expect(wrongKey.stderr).toContain('does not match the first certificate');
});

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
  const cluster = await clusterForTest(context, {
    version: rotatingEtcdVersion('3.5.30'),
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
  expect(
    (await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes'])).stderr,
  ).toContain('certs renew');
  expect(hosts()).toEqual(['etcd0', 'localhost', '127.0.0.2', '127.0.0.1']);
  await cluster.must(['certs', 'renew']);
  expect(hosts()).toEqual(['127.0.0.2']);
  // The gateway connects to etcd at startup.
  await cluster.must(['restart', 'etcd0', '--yes']);

  await cluster.must(['certs', 'client', 'app', '--out', file('app')]);
  const api = rotatingEtcdVersion('3.5.30').startsWith('3.3.') ? 'v3beta' : 'v3';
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

  expectExit(await cluster.coordinator(['certs', 'revoke', 'app', '--yes']), 3, 'restart --pending');
  expect((await put()).code).not.toBe(0);
  await cluster.must(['snapshot', 'save', file('backup.db')]);
  await cluster.must(['status']);
});
