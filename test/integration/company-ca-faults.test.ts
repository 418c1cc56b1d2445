/** Unusable and compromised company CAs, and interrupted rotations. The operator checks every command with etcdctl and curl. */
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { expect, onTestFinished, test } from 'vitest';
import { pasteNext } from '../support/advice.js';
import { expectExit, rotatingEtcd, waitFor } from '../support/index.js';
import { createHierarchy } from '../worlds/careless/certificates/hierarchy.js';
import { type Ca, createSigner, openssl } from '../worlds/careless/certificates/openssl.js';
import { Operator } from '../worlds/careless/certificates/operator.js';
import { Site } from '../worlds/careless/site.js';

const rotateCa = (...more: string[]) => ['certs', 'rotate-ca', '--yes', ...more];

async function setUp() {
  const transcript: string[] = [];
  const site = await Site.create(rotatingEtcd('3.5.30'), (line) => transcript.push(line));
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(transcript.slice(-12).join('\n'));
    return site.close();
  });
  const { cluster } = site;
  const operator = new Operator(site);
  const company = (depth: number, name?: string, level = 0, root?: Ca) =>
    createHierarchy(cluster.dir, { depth, traits: name === undefined ? [] : [{ name, level }] }, root);
  async function expectRefused(args: readonly string[], reason: RegExp) {
    const { outcome, changes } = await operator.run(args);
    expect(outcome.code).not.toBe(0);
    expect(outcome.stderr).toMatch(reason);
    expect(changes).toEqual([]);
  }
  return { site, cluster, operator, company, expectRefused };
}

function signerOf(root: Ca) {
  return { cert: join(root.dir, 'cert.pem'), signer: [createSigner(root, 'serverAuth,clientAuth')] };
}

test("bootstrap stops on a certificate that only Go's TLS rejects, and a running cluster refuses unusable company CAs", async () => {
  const { cluster, operator, company, expectRefused } = await setUp();
  const { root } = await company(1);
  const etcdCa = signerOf(root);
  // OpenSSL does not parse this extension during a handshake.
  appendFileSync(join(root.dir, 'leaf'), 'authorityInfoAccess = DER:05:00\n');
  expect(await operator.bootstrap(1, { etcdCa })).toBe('bootstrap');
  expectExit(await cluster.bootstrap(), 6, 'x509: invalid authority info access', 'apply -f');

  const first = await company(2, 'exact pathlen');
  expectExit(await operator.site.run(operator.nameCas({ etcdCa: first.setting })), 0);
  expectExit(await cluster.bootstrap(), 0);
  await operator.inspector.settle();
  await operator.issue('app');

  await operator.must(operator.nameCas({}));
  await expectRefused(rotateCa(), /path length constraint of 1/);
  for (const [trait, reason] of [
    ['serverAuth only', /clientAuth/],
    ['SHA-1', /SHA-?1/i],
  ] as const) {
    const { setting } = await company(1, trait, 0, first.root);
    const apply = operator.nameCas({ etcdCa: setting });
    await expectRefused((await operator.attempt(apply)) ? ['certs', 'renew', '--due'] : apply, reason);
  }
  await operator.issue('app');
});

test('a CA rotation killed at any stage can be aborted, and resuming it changes nothing before confirmation', async () => {
  const { site, cluster, operator, company, expectRefused } = await setUp();
  await operator.mustBootstrap(1);
  const key = () => readFileSync(join(cluster.stateDir, 'ca', 'etcd-root-ca-key.pem'), 'utf8');
  const previousKey = key();
  await operator.must(
    operator.nameCas({ etcdCa: (await company(2, 'signer without its certificate')).setting }),
  );
  await expectRefused(rotateCa(), /Level 1 CA/);

  await operator.must(operator.nameCas({ etcdCa: (await company(2)).setting }));
  for (const step of ['Install the agent', 'Install the etcd', 'Restart ']) {
    const running = site.start(rotateCa());
    running.onLine((line) => {
      if (line.startsWith(step)) running.kill('SIGKILL');
    });
    expect((await running.ended).signal).toBe('SIGKILL');
    await operator.inspector.settle();
    if (step === 'Install the agent') await expectRefused(['certs', 'rotate-ca'], /--yes/);
    await operator.must(rotateCa('--abort'));
    expect([key(), operator.stage]).toEqual([previousKey, undefined]);
  }

  // A node that joins during the overlap has never had certificates from the previous CAs.
  await operator.must(rotateCa());
  await operator.issue('updated');
  const unlisted = await operator.clients.copyOperator();
  const topology = site.inForce();
  expectExit(
    await site.run([
      ...site.write({ ...topology, nodes: [...topology.nodes, ...site.takeSpares(2)] }),
      '--yes',
    ]),
    0,
  );
  await cluster.installTokens(['etcd1', 'etcd2']);
  await cluster.startAgents(cluster.nodes.slice(1, 3));
  expectExit(await cluster.bootstrap(), 0);
  await operator.inspector.settle();
  await operator.must(rotateCa('--abort'));
  await operator.must(['restart', '--pending', '--yes']);
  expect(key()).toBe(previousKey);
  operator.clients.release(operator.clients.valid.slice(1));
  await operator.must(['certs', 'revoke', 'updated', '--yes']);
  operator.clients.denied.push(unlisted);
  await operator.clients.expectDenied();
  await operator.expectHealthy();
});

test('rotate-ca --stolen locks out all previous certificates, with a new CA under the same root or to and from an external signer', async () => {
  const { operator, company } = await setUp();
  const { clients } = operator;
  const first = await company(2);
  await operator.mustBootstrap(1, { etcdCa: first.setting });
  for (const next of [await company(1, undefined, 0, first.root), await company(2, 'signer'), undefined]) {
    await operator.must(operator.nameCas({ etcdCa: next?.setting }));
    await clients.copyOperator();
    clients.denied.push(...clients.valid.splice(0));
    await operator.must(rotateCa('--stolen'));
    await operator.issue('app');
    await clients.expectDenied();
  }
  await operator.expectHealthy();
});

test('certs renew rolls back a certificate that fails once installed on a member, and replaces a revoked operator key', async () => {
  const { cluster, operator, company } = await setUp();
  const etcdCa = signerOf((await company(1)).root);
  await operator.mustBootstrap(3, { etcdCa });
  const stateDir = join(cluster.dir, 'outdated');
  cpSync(cluster.stateDir, stateDir, { recursive: true });
  const read = (file: string) => readFileSync(join(stateDir, 'admin', file), 'utf8');
  const [revokedKey, { serial }] = [read('etcd-client-key.pem'), readCertificate(read('etcd-client.pem'))];
  await cluster.must(['certs', 'revoke', '--operator', '--yes']);

  // The signer repeats a serial number that only the members know to be revoked.
  const script = readFileSync(etcdCa.signer[0]!, 'utf8');
  writeFileSync(etcdCa.signer[0]!, `${script.trimEnd()} -set_serial 0x${serial}\n`);
  const installed = () =>
    cluster.nodes.slice(0, 3).map(({ confDir }) => readFileSync(join(confDir, 'etcd.pem'), 'utf8'));
  const before = installed();
  expectExit(await cluster.coordinator(['certs', 'renew'], { stateDir }), 3, 'rolled back');
  expect(installed()).toEqual(before);
  await operator.clients.expectAccepted();

  writeFileSync(etcdCa.signer[0]!, script);
  await cluster.must(['certs', 'renew'], { stateDir });
  expect(read('etcd-client-key.pem')).not.toBe(revokedKey);
  await cluster.must(['health'], { stateDir });
});

test('peer certificates without the clientAuth usage are reported as a TLS failure, not as a lost quorum', async () => {
  const { cluster, operator, company } = await setUp();
  const { root, setting } = await company(1);
  await operator.mustBootstrap(3, { peerCa: setting });
  writeFileSync(join(root.dir, 'leaf'), 'extendedKeyUsage = serverAuth\nsubjectAltName = IP:127.0.0.1\n');
  const nodes = cluster.nodes.slice(0, 3);
  for (const { confDir, stateDir } of nodes) {
    const file = join(stateDir, 'certificates', 'peer.pem');
    await openssl(root.dir, 'req -new -config config -subj /CN=peer -out peer.csr -key', [
      join(confDir, 'peer-key.pem'),
    ]);
    await openssl(
      root.dir,
      'x509 -req -CA cert.pem -CAkey key.pem -days 365 -extfile leaf -in peer.csr -out peer.pem',
    );
    for (const copy of [file, join(confDir, 'peer.pem')])
      writeFileSync(copy, readFileSync(join(root.dir, 'peer.pem')));
  }
  for (const node of nodes) await node.killEtcd();
  const exitsWith = (code: number) =>
    waitFor(
      `exit code ${code}`,
      async () => (await cluster.coordinator(['status'])).code === code,
      120_000,
      500,
    );
  await exitsWith(7);
  expectExit(await cluster.coordinator(['recover', '--dry-run']), 7, 'peer port');
  let explained = '';
  const reportsNoQuorum = async () => {
    explained = (await cluster.coordinator(['explain', nodes[0]!.name])).stdout;
    return explained.includes('waiting (quorumLost)');
  };
  await waitFor('the agent to report failing reads', reportsNoQuorum, 60_000, 500);
  expect(explained).toContain('certs renew');
  const status = await cluster.coordinator(['status']);
  expect(explained + status.stdout + status.stderr).not.toMatch(
    /NO QUORUM|(coordinator|--state \S+) recover/,
  );
  expectExit(await pasteNext(status), 0);
  await exitsWith(0);
});
