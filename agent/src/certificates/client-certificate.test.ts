import { expect, test } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { clientCredentials, installAgentClientCertificate, storeLogin } from './client-certificate.js';
import { newLeaf, otherCa, peerLeaf, serverLeaf, testCa } from './testing/test-pki.js';

test("the agent's client certificate is replaced only by one that etcd will accept", async () => {
  const { key, certificate } = serverLeaf;
  const etcdCa = testCa.certificate;
  const { host } = bareHost({
    'agent/keys/etcd-client-key.pem': key,
    'agent/certificates/etcd-root-ca.pem': etcdCa,
  });
  const install = (client?: string) => installAgentClientCertificate(host, { client, etcdCa });
  await install(certificate);
  await install(undefined);
  const foreign = await newLeaf({ key, authority: otherCa });
  const serverOnly = await newLeaf({ key, usages: ['signing', 'server auth'] });
  for (const unusable of [peerLeaf, foreign, serverOnly])
    await expect(install(unusable.certificate)).rejects.toMatchObject({ kind: 'refused' });
  expect(await clientCredentials(host)).toEqual({ ca: etcdCa, cert: certificate, key });
});

test("the agent's etcd password is private, and can be deleted", async () => {
  const { fake, host } = bareHost();
  await storeLogin(host, 'agent:secret');
  expect(await host.files.readText(fake.path('agent/keys/etcd-login'))).toBe('agent:secret');
  expect(await host.files.stat(fake.path('agent/keys/etcd-login'))).toMatchObject({ mode: 0o600 });
  await storeLogin(host, null);
  expect(await host.files.list(host.paths.keysDir)).toEqual([]);
});
