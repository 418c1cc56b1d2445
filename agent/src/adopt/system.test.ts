import { statSync } from 'node:fs';
import { setSymlinkGuard } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { createEtcdSymlink } from '../member/testing/etcd-symlink.js';
import { trackSyncs } from '../member/testing/track-syncs.js';
import { linuxAdoptionSystem } from './system.js';
import { bareHost } from './testing/layouts.js';

test('a change of owner is synced to disk', async () => {
  const { fake, host } = bareHost({ db: 'keys' });
  const wasSynced = await trackSyncs();
  await linuxAdoptionSystem(host).chown(fake.path('db'), statSync(fake.path('db')));
  expect(wasSynced(fake.path('db'))).toBe(true);
});

test("etcd's symlink to a file of root is not followed", async () => {
  const { fake, host } = bareHost();
  const uid = createEtcdSymlink('/', fake.path('link'));
  setSymlinkGuard({ etcdUid: async () => uid, trustedDirectories: [] });
  // An ID of -1 leaves the owner unchanged, even if the guard fails.
  await expect(linuxAdoptionSystem(host).chown(fake.path('link'), { uid: -1, gid: -1 })).rejects.toThrow(
    'owns this symlink but not its target',
  );
});
