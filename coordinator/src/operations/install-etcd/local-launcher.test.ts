import { chmodSync, chownSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { testDirectory } from '../../testing/certified-cluster.js';
import { scratchLauncher } from './local-launcher.js';

function launcherFor(uid: number, mode: number) {
  const scratch = testDirectory();
  const binary = join(scratch, 'etcd');
  writeFileSync(binary, '');
  chownSync(binary, uid, uid);
  chmodSync(binary, mode);
  return scratchLauncher(scratch, ['/bin/sh', binary]);
}

describe.runIf(process.getuid?.() === 0)("root's offline commands", () => {
  test.each([0, 4321])(
    'run a binary of UID %i unprivileged, and lend it only their own files',
    async (uid) => {
      const { user, lendsOnlyFrom } = await launcherFor(uid, 0o755);
      expect(user?.name).toMatch(/^(etcd|nobody)$/);
      expect(lendsOnlyFrom).toBeDefined();
    },
  );

  test('run a private binary as root only if no other user can change it', async () => {
    expect((await launcherFor(0, 0o700)).user).toBeUndefined();
    await expect(launcherFor(4321, 0o700)).rejects.toThrow('another user can change it');
  });
});
