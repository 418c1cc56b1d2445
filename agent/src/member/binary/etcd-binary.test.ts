import { chownSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { FakeNode } from '../testing/fake-node.js';
import { binaryVersionAt } from './etcd-binary.js';

test('detects the new version of a replaced binary that has the same size and mtime', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-program-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { host } = new FakeNode();
  const path = join(directory, 'etcd');
  const put = async (version: string) => {
    writeFileSync(path, `#!/bin/sh\necho "etcd Version: ${version}"\n`, { mode: 0o755 });
    utimesSync(path, 1, 1);
    // Wait long enough for the file timestamp to change.
    await systemClock.sleep(20);
  };
  await put('3.5.16');
  expect(await binaryVersionAt(host, path)).toBe('3.5.16');
  await put('3.5.30');
  expect(await binaryVersionAt(host, path)).toBe('3.5.30');
});

test.runIf(process.getuid?.() === 0)('a binary that belongs to the etcd user runs as that user', async () => {
  const { host, root } = new FakeNode();
  host.config = { ...host.config, etcdUser: 'etcd' };
  host.accounts = { lookupAccount: async () => ({ kind: 'account', uid: 77, gid: 77 }) } as never;
  const path = join(root, 'binary');
  writeFileSync(path, '#!/bin/sh\necho "etcd Version: 3.5.$(id -u)"\n', { mode: 0o700 });
  chownSync(path, 77, 77);
  expect(await binaryVersionAt(host, path)).toBe('3.5.77');
});
