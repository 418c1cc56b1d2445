import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import * as platform from '@etcd-agent/platform';
import { expect, test, vi } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { runRestoreTool } from './restore-snapshot.js';

test.each([
  ['a snapshot below a private directory', 'the original', 0o700, false],
  ['a snapshot in a public directory', 'a copy', 0o755, false],
  ["another node's snapshot", 'a copy', 0o700, true],
])("to restore %s, etcd's user gets access to %s", async (_, expected, mode, isShared) => {
  const node = new BackupNode();
  const file = createFile(join(node.directory, 'backups', 'snapshot'), 'keys');
  const dataDir = join(node.directory, '.etcd-agent-data');
  // The real modes depend on the umask and on TMPDIR.
  node.files.stat = async (path) => ({
    ...(await platform.linuxFiles.stat(path)),
    mode: path === node.directory ? mode : 0o755,
  });
  chmodSync(file, 0o600);
  let isCopied: boolean | undefined;
  vi.spyOn(platform, 'runWithStallTimeout').mockImplementation(async (launcher, { directory }) => {
    isCopied = await platform.isInputCopied(file, launcher.user, launcher.lendsOnlyFrom);
    createFile(join(directory!, 'output', 'member', 'db'));
    return { kind: 'exited', code: 0 } as never;
  });
  const launcher = { user: { owner: { uid: 54321 } } };
  await runRestoreTool(node.files, launcher as never, node.tool, { file, dataDir, isShared } as never);
  expect(isCopied ? 'a copy' : 'the original').toBe(expected);
});
