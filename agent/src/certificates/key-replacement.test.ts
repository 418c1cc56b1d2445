import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { keyMatches, readCertificateRequest } from '@etcd-agent/pki';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fakeAgent } from '../rpc/testing/fake-agent.js';
import { clientCredentials } from './client-certificate.js';
import { finishKeyReplacement } from './key-replacement.js';
import { installCertificates } from './node-keys.js';
import { keyNames, readCertificateFile, readKey } from './stored-pems.js';
import { newIdentity, newLeaf, nodeCertificates, testIdentity } from './testing/test-pki.js';

const publicKeyOf = async (request: string) => (await readCertificateRequest(request)).publicKey;

async function setUp() {
  const { host, call } = fakeAgent();
  const sign = async (request: string) =>
    (await newLeaf({ publicKey: await publicKeyOf(request) })).certificate;
  const issue = async (newKeys?: true) => {
    const { etcd, peer, client } = await call('pki.request', { key: { algo: 'ecdsa', size: 256 }, newKeys });
    return {
      ...nodeCertificates,
      etcd: await sign(etcd),
      peer: await sign(peer),
      client: await sign(client!),
    };
  };
  const { keysDir } = host.paths;
  const storedKeys = () => readdirSync(keysDir).map((name) => readFileSync(`${keysDir}/${name}`, 'utf8'));
  const previous = await issue();
  await call('pki.replace', { certificates: previous, rollBack: false });
  return { host, call, issue, previous, storedKeys };
}

test('new keys reach the disk only with their certificates, and are never offered again', async () => {
  const { call, issue, storedKeys } = await setUp();
  const seen = storedKeys();
  const certificates = await issue(true);
  await issue(true);
  expect(storedKeys()).toEqual(seen);
  await call('pki.replace', { certificates, rollBack: true });
  seen.push(...storedKeys());
  await call('pki.replace', { certificates: await issue(true), rollBack: false });
  seen.push(...storedKeys());
  expect([seen.length, new Set(seen).size]).toEqual([9, 9]);
});

test('a rollback restores the previous keys', async () => {
  const { host, issue, previous, storedKeys } = await setUp();
  const before = storedKeys();
  await installCertificates(host, await issue(true));
  await installCertificates(host, previous);
  await finishKeyReplacement(host);
  expect(storedKeys()).toEqual(before);
});

test('a renewal after an unfinished replacement does not return to the previous keys', async () => {
  const { host, issue, storedKeys } = await setUp();
  const before = storedKeys();
  await installCertificates(host, await issue(true));
  const { etcd } = await issue();
  expect(before.filter((key) => keyMatches(etcd, key))).toEqual([]);
});

// The writes are: 3 new keys, 5 stored certificates, etcd's 6 files twice, and the 3 final keys.
test.each([1, 3, 4, 6, 8, 9, 10, 13, 20, 21, 22])(
  'every certificate has its key after an interruption at write %i',
  async (limit) => {
    const { host, call, issue, storedKeys } = await setUp();
    const { files, paths } = host;
    let writesLeft = Infinity;
    onTestFinished(() => void vi.restoreAllMocks());
    // These skip fsync, which would dominate the duration of the test.
    vi.spyOn(files, 'remove').mockImplementation(async (path) => rmSync(path, { force: true }));
    vi.spyOn(files, 'writeAtomic').mockImplementation(async (path, text) => {
      writesLeft -= 1;
      if (writesLeft < 0) throw new Error('power cut');
      writeFileSync(path, text);
    });
    const certificates = await issue(true);
    writesLeft = limit;
    await expect(call('pki.replace', { certificates, rollBack: false })).rejects.toThrow('power cut');
    writesLeft = Infinity;

    const restarted = { ...host };
    const { cert, key } = (await clientCredentials(restarted))!;
    expect(keyMatches(cert, key)).toBe(true);
    await finishKeyReplacement(restarted);
    for (const name of keyNames)
      expect(
        keyMatches((await readCertificateFile(host, `${name}.pem`))!, (await readKey(host, name))!),
      ).toBe(true);
    for (const name of ['etcd', 'peer'] as const)
      expect(
        keyMatches(await files.readText(paths[`${name}Cert`]), await files.readText(paths[`${name}Key`])),
      ).toBe(true);
    expect(storedKeys()).toHaveLength(3);
  },
);

test("the agent's own key is replaced together with its certificate, and is never offered again", async () => {
  const { host, call } = fakeAgent();
  await host.store.saveIdentity(testIdentity);
  const offered = async () => publicKeyOf((await call('link.request', {})).request);
  const publicKey = await offered();
  const { certificate, agentCa } = await newIdentity({ publicKey });
  await call('link.renew', { certificate, agentCa });
  expect(keyMatches(certificate, (await host.store.identity())!.key)).toBe(true);
  expect(await offered()).not.toBe(publicKey);
});
