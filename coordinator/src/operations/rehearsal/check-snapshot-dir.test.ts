import { expect, it } from 'vitest';
import type { CommandContext } from '../../base/context.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { requireUsableSnapshotDir } from './check-snapshot-dir.js';

function testDirectory(isReadableByOthers: boolean) {
  const progress = { phase: (_: string, act: () => unknown) => act() } as CommandContext['progress'];
  const link = { nodeAddress: { name: 'n0' }, call: async () => ({ isReadableByOthers }) };
  return requireUsableSnapshotDir({ progress }, { snapshots: { dir: '/mnt/share' } } as never, [
    link as unknown as NodeLink,
  ]);
}

it('refuses a new snapshot directory that other users can read, and names the mount options', async () => {
  await expect(testDirectory(true)).rejects.toMatchObject({
    parts: { exit: 'refused', next: expect.stringContaining('file_mode=0600') },
  });
  await testDirectory(false);
});
