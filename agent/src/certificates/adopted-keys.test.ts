import { expect, test } from 'vitest';
import { bareHost } from '../adopt/testing/layouts.js';
import { adoptedKeyOf, adoptedKeyPath, dropReplacedKeys, saveAdoptedKey } from './adopted-keys.js';
import { nodeCertificates, peerLeaf, serverLeaf, testCa, testIdentity } from './testing/test-pki.js';

test.each([
  ['etcd', 'peer'],
  ['peer', 'etcd'],
] as const)(
  'replacing the %s certificate deletes its imported key and keeps the %s key',
  async (replaced, kept) => {
    const { host } = bareHost();
    const leaves = { etcd: serverLeaf, peer: peerLeaf };
    for (const purpose of [replaced, kept])
      await saveAdoptedKey(
        host,
        purpose,
        leaves[purpose].certificate + testCa.certificate,
        leaves[purpose].key,
      );
    await dropReplacedKeys(host, { ...nodeCertificates, [replaced]: testIdentity.certificate });
    expect(await host.files.exists(adoptedKeyPath(host, replaced))).toBe(false);
    expect(await adoptedKeyOf(host, kept, nodeCertificates[kept])).toBe(leaves[kept].key);
    expect(await host.files.stat(adoptedKeyPath(host, kept))).toMatchObject({ mode: 0o600 });
  },
);
