/** Unusable company CAs, and interrupted rotations. The operator checks every command with etcdctl and curl. */

import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { expect, test } from 'vitest';
import { expectExit } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { rotateCaArgs, setUpOperator } from '../worlds/careless/certificates/fixture.js';
import { type Ca, createSigner } from '../worlds/careless/certificates/openssl.js';

function signerOf(root: Ca) {
  return { cert: join(root.dir, 'cert.pem'), signer: [createSigner(root, 'serverAuth,clientAuth')] };
}

test("bootstrap stops on a certificate that only Go's TLS rejects, and a running cluster refuses unusable company CAs", async () => {
  const { cluster, operator, company, expectRefused } = await setUpOperator();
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

  expectExit(await operator.site.run(operator.nameCas({})), 0);
  await expectRefused(rotateCaArgs(), /path length constraint of 1/);
  for (const [trait, reason] of [
    ['serverAuth only', /clientAuth/],
    ['SHA-1', /SHA-?1/i],
  ] as const) {
    const { setting } = await company(1, trait, 0, first.root);
    const apply = operator.nameCas({ etcdCa: setting });
    await expectRefused((await operator.attempt(apply)) ? ['certs', 'renew', '--due'] : apply, reason);
    await operator.issue('app');
  }
});

const killPoints = rotatingSample(['Install the agent', 'Install the etcd', 'Restart '], 3);

test.each(killPoints)('a killed CA rotation can be aborted', async (step) => {
  const { site, cluster, operator, company, expectRefused } = await setUpOperator();
  await operator.mustBootstrap(1);
  const key = () => readFileSync(join(cluster.stateDir, 'ca', 'etcd-root-ca-key.pem'), 'utf8');
  const previousKey = key();
  expectExit(
    await operator.site.run(
      operator.nameCas({ etcdCa: (await company(2, 'signer without its certificate')).setting }),
    ),
    0,
  );
  await expectRefused(rotateCaArgs(), /Level 1 CA/);

  expectExit(await operator.site.run(operator.nameCas({ etcdCa: (await company(2)).setting })), 0);
  const running = site.start(rotateCaArgs());
  running.onLine((line) => {
    if (line.startsWith(step)) running.kill('SIGKILL');
  });
  expect((await running.ended).signal).toBe('SIGKILL');
  await operator.inspector.settle();
  // Resuming must change nothing before it is confirmed.
  if (step === 'Install the agent') await expectRefused(['certs', 'rotate-ca'], /--yes/);
  await operator.must(rotateCaArgs('--abort'));
  expect([key(), operator.stage]).toEqual([previousKey, undefined]);
});

test('certs renew rolls back a certificate that fails once installed on a member, and replaces a revoked operator key', async () => {
  const { cluster, operator, company } = await setUpOperator();
  const etcdCa = signerOf((await company(1)).root);
  await operator.mustBootstrap(3, { etcdCa });
  const stateDir = join(cluster.dir, 'outdated');
  cpSync(cluster.stateDir, stateDir, { recursive: true });
  const read = (file: string) => readFileSync(join(stateDir, 'admin', file), 'utf8');
  const revokedKey = read('etcd-client-key.pem');
  const { serial } = readCertificate(read('etcd-client.pem'));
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
