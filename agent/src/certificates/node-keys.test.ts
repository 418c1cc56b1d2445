import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { keyMatches, readCertificateRequest } from '@etcd-agent/pki';
import { describe, expect, test } from 'vitest';
import { writeFile } from '../member/testing/fake-node.js';
import { fakeAgent } from '../rpc/testing/fake-agent.js';
import { saveAdoptedKey } from './adopted-keys.js';
import {
  checkCertificates,
  installCertificates,
  installCertificatesWithoutBackup,
  installedCertificates,
  requestCertificates,
} from './node-keys.js';
import { keyPath } from './stored-pems.js';
import {
  newLeaf,
  nodeCertificates,
  otherCa,
  peerLeaf,
  saveNodeKeys,
  serverLeaf,
} from './testing/test-pki.js';

const leaves = { etcd: serverLeaf, peer: peerLeaf };

/** The node has its own keys, and etcd has a key that the agent did not write. */
async function setUp() {
  const { host } = fakeAgent();
  await saveNodeKeys(host);
  writeFile(host.paths.etcdKey, 'foreign');
  const backups = () =>
    readdirSync(dirname(host.paths.etcdKey)).filter((name) => name.startsWith('etcd-key.pem.before'));
  return { host, backups, installedKey: () => readFileSync(host.paths.etcdKey, 'utf8') };
}

test('a request reuses the stored keys, and contains none of them', async () => {
  const { host } = await setUp();
  const requests = await requestCertificates(host, { key: { algo: 'ecdsa', size: 256 } });
  for (const purpose of ['etcd', 'peer'] as const) {
    const { publicKey } = await readCertificateRequest(requests[purpose]);
    expect(keyMatches((await newLeaf({ publicKey })).certificate, leaves[purpose].key)).toBe(true);
  }
  expect(JSON.stringify(requests)).not.toContain('PRIVATE KEY');
});

describe.each(['etcd', 'peer'] as const)('the %s certificate', (purpose) => {
  const { key } = leaves[purpose];

  test.each<[string, Parameters<typeof newLeaf>[0], string]>([
    ['has another key', {}, 'does not match'],
    ['has another CA', { key, authority: otherCa }, 'is not usable'],
    ['is not valid yet', { key, now: new Date(Date.now() + 3_600_000) }, 'is not usable'],
    ['is only for servers', { key, usages: ['signing', 'server auth'] }, 'is not usable'],
    ['is only for clients', { key, usages: ['signing', 'client auth'] }, 'is not usable'],
  ])('is refused before any write if it %s', async (_, request, reason) => {
    const { host, backups, installedKey } = await setUp();
    const issued = { ...nodeCertificates, [purpose]: (await newLeaf(request)).certificate };
    for (const install of [installCertificates, installCertificatesWithoutBackup])
      await expect(install(host, issued)).rejects.toThrow(`the ${purpose} certificate ${reason}`);
    expect([installedKey(), backups(), await installedCertificates(host)]).toEqual([
      'foreign',
      [],
      undefined,
    ]);
  });

  test('is refused without its key', async () => {
    const { host } = await setUp();
    rmSync(keyPath(host, purpose));
    await expect(checkCertificates(host, nodeCertificates)).rejects.toThrow(
      `no private key for the ${purpose}`,
    );
  });

  test('is verified against its own CA', async () => {
    const { host } = await setUp();
    const issued = { ...nodeCertificates, [`${purpose}Ca`]: otherCa.certificate };
    await expect(checkCertificates(host, issued)).rejects.toThrow(`the ${purpose} certificate is not usable`);
  });
});

test.each([
  ['etcd', 'server auth', true],
  ['etcd', 'client auth', false],
  ['peer', 'server auth', false],
] as const)('an adopted %s certificate with only %s is accepted: %s', async (purpose, usage, isAccepted) => {
  const { host } = await setUp();
  const { certificate, key } = await newLeaf({ usages: ['signing', usage] });
  await saveAdoptedKey(host, purpose, certificate, key);
  const [result] = await Promise.allSettled([
    checkCertificates(host, { ...nodeCertificates, [purpose]: certificate }),
  ]);
  expect(result.status).toBe(isAccepted ? 'fulfilled' : 'rejected');
});

test("the first installation backs up etcd's key, and later ones leave no copy of the agent's", async () => {
  const { host, backups, installedKey } = await setUp();
  await installCertificates(host, nodeCertificates);
  await installCertificates(host, nodeCertificates);
  expect([installedKey(), backups().length]).toEqual([serverLeaf.key, 1]);
  expect(readFileSync(`${host.paths.etcdKey}.before-etcd-agent`, 'utf8')).toBe('foreign');
  expect(await installedCertificates(host)).toEqual(nodeCertificates);
});

test('if the backup fails, the key is not replaced, and the next attempt backs it up', async () => {
  const { host, backups, installedKey } = await setUp();
  const writeAtomic: typeof host.files.writeAtomic = (path, ...rest) =>
    path.includes('.before-') ? Promise.reject(new Error('ENOSPC')) : host.files.writeAtomic(path, ...rest);
  const full = { ...host, files: { ...host.files, writeAtomic } };
  await expect(installCertificates(full, nodeCertificates)).rejects.toThrow('ENOSPC');
  expect(installedKey()).toBe('foreign');
  await installCertificates(host, nodeCertificates);
  expect(backups()).toHaveLength(1);
});

test('an installation without a backup creates the revocation lists', async () => {
  const { host, backups, installedKey } = await setUp();
  await installCertificatesWithoutBackup(host, nodeCertificates);
  expect([installedKey(), backups()]).toEqual([serverLeaf.key, []]);
  for (const path of [host.paths.etcdCrl, host.paths.peerCrl])
    expect(await host.files.exists(path)).toBe(true);
});
