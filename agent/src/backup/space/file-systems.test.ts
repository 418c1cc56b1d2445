import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { readDiskUsage } from './file-systems.js';

test('the usage includes a WAL behind a symbolic link', async () => {
  const { files, host } = new BackupNode();
  const dataDir = join(host.paths.snapshotsDir, 'data');
  for (const path of ['member/snap', 'linked']) mkdirSync(join(dataDir, path), { recursive: true });
  createFile(join(dataDir, 'member/snap/db'), Buffer.alloc(4096, 1));
  createFile(join(dataDir, 'linked/0.wal'), Buffer.alloc(65_536, 1));
  symlinkSync(join(dataDir, 'linked'), join(dataDir, 'member/wal'));
  const usage = await readDiskUsage(files, { etcd: { dataDir } } as MemberSpec);
  expect(usage).toMatchObject({ databaseBytes: 4096, hasWalDisk: false });
  expect(usage?.walBytes).toBeGreaterThanOrEqual(65_536);
});
