import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { adoptedKeyPath, saveAdoptedKey } from '../../certificates/adopted-keys.js';
import { installCertificates } from '../../certificates/node-keys.js';
import {
  newAuthority,
  newLeaf,
  nodeCertificates,
  saveNodeKeys,
  serverLeaf,
  testCa,
  testIdentity,
} from '../../certificates/testing/test-pki.js';
import { installConf } from '../../member/config/etcd-files.js';
import * as restart from '../../reconciler/restart-etcd.js';
import { fakeAgent } from '../testing/fake-agent.js';

afterEach(() => vi.restoreAllMocks());

const adopted = await newLeaf();
const expiringCa = await newAuthority('expiring', '1h');

/** An agent whose member uses an adopted certificate. A local HTTPS server stands in for one of etcd's ports. */
async function adoptedMember(
  purpose: 'etcd' | 'peer',
  accepts: (certificate: string, elapsedMs: number) => boolean,
) {
  const agent = fakeAgent();
  const { host, spec, time } = agent;
  const tls = {
    cert: serverLeaf.certificate,
    key: serverLeaf.key,
    ca: testCa.certificate,
    requestCert: true,
  };
  const server = createServer(tls, ({ socket }, response) => {
    if (accepts(String((socket as TLSSocket).getPeerX509Certificate()), time.elapsedMs)) response.end();
    else {
      time.elapsedMs += 4_000;
      socket.destroy();
    }
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const urls = {
    advertiseClientURLs: [`https://${address}`],
    listenClientURLs: [`https://${address}`],
    initialAdvertisePeerURLs: [`${purpose === 'peer' ? 'https' : 'http'}://${address}`],
  };
  await host.store.saveSpec({ ...spec, etcd: { ...spec.etcd, ...urls } });
  await saveNodeKeys(host);
  await saveAdoptedKey(host, purpose, adopted.certificate, adopted.key);
  writeFileSync(agent.fake.path('agent/keys/etcd-client-key.pem'), testIdentity.key);
  await installCertificates(host, {
    ...nodeCertificates,
    client: testIdentity.certificate,
    [purpose]: adopted.certificate,
  });
  return async (rollBack: boolean) => ({
    ...(await agent.call('pki.replace', { certificates: nodeCertificates, rollBack })),
    installed: readFileSync(host.paths[`${purpose}Cert`], 'utf8'),
    hasOldKey: existsSync(adoptedKeyPath(host, purpose)),
  });
}

test.each<[string, Parameters<typeof adoptedMember>[1]]>([
  [
    'accepts it after a delay',
    (certificate, elapsedMs) => certificate !== nodeCertificates.etcd || elapsedMs > 0,
  ],
  ['was already rejecting connections', () => false],
])('a new certificate stays and the old key is deleted if etcd %s', async (_, accepts) => {
  const replace = await adoptedMember('etcd', accepts);
  expect(await replace(true)).toEqual({ problem: null, installed: nodeCertificates.etcd, hasOldKey: false });
});

test('a new certificate that etcd rejects is rolled back', async () => {
  const replace = await adoptedMember('peer', (certificate) => certificate !== nodeCertificates.peer);
  const problem = expect.stringContaining('peer certificate');
  expect(await replace(true)).toEqual({ problem, installed: adopted.certificate, hasOldKey: true });
});

test('without a rollback, a rejected certificate is reported and the old key is kept', async () => {
  const replace = await adoptedMember('etcd', (certificate) => certificate !== nodeCertificates.etcd);
  expect(await replace(false)).toEqual({
    problem: expect.any(String),
    installed: nodeCertificates.etcd,
    hasOldKey: true,
  });
});

test.each([
  ['restarts a member whose loaded CA has expired', { hours: 2, isRunning: true, hasSpec: true }, 1],
  ['does not restart a member whose loaded CA is valid', { hours: 0, isRunning: true, hasSpec: true }, 0],
  ['does not start a stopped member', { hours: 2, isRunning: false, hasSpec: true }, 0],
  ['does not restart an unmanaged etcd', { hours: 2, isRunning: true, hasSpec: false }, 0],
])('installing certificates %s', async (_, { hours, isRunning, hasSpec }, count) => {
  const restarts = vi.spyOn(restart, 'restartEtcd').mockResolvedValue();
  const { fake, host, call, spec, time } = fakeAgent();
  const { paths } = host;
  for (const directory of [paths.runDir, paths.etcdConfigDir]) mkdirSync(directory);
  writeFileSync(paths.etcdCa, testCa.certificate);
  writeFileSync(paths.peerCa, expiringCa.certificate);
  const trust = createHash('sha256')
    .update(testCa.certificate + expiringCa.certificate)
    .digest('hex');
  writeFileSync(paths.startedWith, `1:1\n${trust}  -\n`);
  await saveNodeKeys(host);
  if (hasSpec) await host.store.saveSpec(spec);
  fake.running = isRunning ? 'agent' : undefined;
  time.elapsedMs = hours * 3_600_000;
  await call('pki.replace', { certificates: nodeCertificates, rollBack: false });
  expect(restarts).toHaveBeenCalledTimes(count);
});

test.each(['new', 'existing'] as const)(
  'the first revocation enables the lists in etcd.conf and keeps its cluster state (%s)',
  async (state) => {
    const { host, call, spec } = fakeAgent();
    await host.store.saveSpec(spec);
    await installConf(host, spec, state);
    await call('pki.revoke', { etcd: ['0a'], peer: [] });
    const conf = readFileSync(host.paths.etcdConf, 'utf8');
    expect(conf).toContain(host.paths.etcdCrl);
    expect(conf).toContain(`CLUSTER_STATE="${state}"`);
  },
);

test('a later revocation extends the lists and leaves etcd.conf unchanged', async () => {
  const { host, call, spec } = fakeAgent();
  await host.store.saveSpec(spec);
  mkdirSync(host.paths.etcdConfigDir);
  await call('pki.revoke', { etcd: ['1a'], peer: [] });
  expect(existsSync(host.paths.etcdConf)).toBe(false);
  await installConf(host, { ...spec, etcd: { ...spec.etcd, electionTimeout: 2_000 } }, 'existing');
  await call('pki.revoke', { etcd: ['1b'], peer: [] });
  expect((await call('pki.revocations', {})).lists?.etcd).toHaveLength(2);
  expect(readFileSync(host.paths.etcdConf, 'utf8')).toContain('ETCD_ELECTION_TIMEOUT="2000"');
});

test("login.set stores and deletes the agent's etcd password", async () => {
  const { fake, call } = fakeAgent();
  for (const login of ['agent:secret', null]) {
    await call('login.set', { login });
    expect(existsSync(fake.path('agent/keys/etcd-login'))).toBe(login !== null);
  }
});
