import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { ensureNodeKey, keyPath, readCompletePems, readKey } from './stored-pems.js';
import { peerLeaf, serverLeaf, testCa } from './testing/test-pki.js';

test.each([
  ['keeps a key of the requested type', serverLeaf.key, 256, true],
  ['replaces a key of another size', serverLeaf.key, 384, false],
  ['replaces a damaged key', 'damaged', 256, false],
] as const)('a certificate request %s', async (_, existing, size, isKept) => {
  const { host } = bareHost();
  writeFileSync(keyPath(host, 'peer'), existing, { mode: 0o600 });
  const key = await ensureNodeKey(host, 'peer', { algo: 'ecdsa', size });
  expect([key === existing, await readKey(host, 'peer')]).toEqual([isKept, key]);
  expect(await host.files.stat(keyPath(host, 'peer'))).toMatchObject({ mode: 0o600 });
});

test('the stored PEM files are unusable if any one of them is damaged', async () => {
  const files = {
    'agent/certificates/etcd-root-ca.pem': testCa.certificate,
    'agent/certificates/peer-ca.pem': testCa.certificate,
    'agent/certificates/etcd.pem': serverLeaf.certificate,
    'agent/certificates/peer.pem': peerLeaf.certificate,
    'agent/keys/etcd-key.pem': serverLeaf.key,
    'agent/keys/peer-key.pem': peerLeaf.key,
  };
  const { fake, host } = bareHost(files);
  expect(await readCompletePems(host)).toMatchObject({ etcdKey: serverLeaf.key, peerKey: peerLeaf.key });
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(fake.path(name), 'damaged');
    expect(await readCompletePems(host), name).toBeUndefined();
    writeFileSync(fake.path(name), text);
  }
});
