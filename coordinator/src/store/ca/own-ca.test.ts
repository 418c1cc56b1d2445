import { createPrivateKey } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAuthority, crossCertify, renewAuthority } from '@etcd-agent/pki';
import { expect, it, onTestFinished } from 'vitest';
import { testDirectory } from '../../testing/certified-cluster.js';
import { MemoryStateDir } from '../state/memory-state.js';
import { isOwnCa, readCaKey, readOwnCa, syncOwnCas } from './own-ca.js';
import { clearRotation, saveRotation } from './rotation-record.js';
import { readAuthority, saveAuthority } from './signing-authority.js';

const newCa = (CN: string) =>
  createAuthority({
    subject: { CN, names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '87600h',
    now: new Date(),
  });
const [issuing, root, other] = await Promise.all([newCa('Issuing'), newCa('Root'), newCa('Other')]);
const key = createPrivateKey(issuing.key);

function read(content: string | Buffer | undefined): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'ca-key-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  if (content !== undefined) writeFileSync(join(dir, 'key'), content);
  return readCaKey(join(dir, 'key'), issuing.certificate + root.certificate);
}

it('returns a DER key as PEM', async () => {
  expect(await read(key.export({ type: 'sec1', format: 'der' }))).toBe(issuing.key);
});

it.each([
  ['ENOENT', 'what', undefined],
  [
    'encrypted',
    'what',
    key.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' }),
  ],
  ['belongs to "Root"', 'cause', root.key],
  ['does not match any certificate', 'cause', other.key],
])('an unusable CA key is rejected with its cause: %s', async (text, part, content) => {
  await expect(read(content)).rejects.toMatchObject({
    parts: { exit: 'usage', [part]: expect.stringContaining(text) },
  });
});

it('switches only to a CA under the same root, not during a rotation, and keeps the other trusted roots', async () => {
  const draft = new MemoryStateDir('state', {}).draft();
  await saveAuthority(draft, 'etcd', { ...root, certificate: root.certificate + other.certificate });
  const chain = (await crossCertify(root, issuing.certificate, new Date())) + root.certificate;
  const sync = (certificates: string) =>
    syncOwnCas(draft, { etcd: { certificates, key: { requests: '/requests' } } });
  expect(await sync(issuing.certificate)).toEqual([]);
  await saveRotation(draft, { startedAt: new Date().toISOString(), former: {} });
  expect(await sync(chain)).toEqual([]);
  await clearRotation(draft);
  expect(await sync(chain)).toEqual(['etcd']);
  expect(await readAuthority(draft, 'etcd', new Date())).toMatchObject({
    known: chain + other.certificate,
    trusted: root.certificate + other.certificate,
  });
  expect(await isOwnCa(draft, chain)).toBe(true);
  expect(await sync(chain)).toEqual([]);
});

it('refuses an expired CA', async () => {
  const { certificate: certificates } = await renewAuthority(root, '1h', new Date('2020-01-01'));
  await expect(
    readOwnCa(new MemoryStateDir('state', {}), { certificates, key: { requests: '/requests' } }),
  ).rejects.toThrow('unusable');
});

it('during a rotation, the current CA can move from a signer to a key file and keeps its cross-certificate', async () => {
  const file = join(testDirectory(), 'key');
  writeFileSync(file, root.key);
  const draft = new MemoryStateDir('state', {}).draft();
  const cross = await crossCertify(other, root.certificate, new Date());
  await saveAuthority(draft, 'etcd', { ...root, key: JSON.stringify({ requests: '/requests' }) }, cross);
  await saveRotation(draft, { startedAt: new Date().toISOString(), former: {} });
  await syncOwnCas(draft, { etcd: { certificates: root.certificate, key: { file } } });
  expect(await readAuthority(draft, 'etcd', new Date())).toMatchObject({ key: root.key, chain: cross });
});
