import { chownSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../testing/certified-cluster.js';
import { findEtcdBinary, refuseUntrustedEtcd } from './etcd-binary.js';

test('--etcd accepts an executable file and rejects its directory', () => {
  expect(findEtcdBinary(process.execPath)).toBe(process.execPath);
  expect(() => findEtcdBinary(dirname(process.execPath))).toThrow('is not an executable file');
});

test.runIf(process.getuid?.() === 0).each(['etcd', 'etcdutl'])(
  "root's playground refuses another user's %s, unless it also runs that user's coordinator",
  async (name) => {
    const dir = testDirectory();
    const etcd = join(dir, 'etcd');
    for (const path of [etcd, `${etcd}utl`]) writeFileSync(path, '', { mode: 0o755 });
    await refuseUntrustedEtcd(etcd, '/bin/sh');
    chownSync(join(dir, name), 77, 77);
    await expect(refuseUntrustedEtcd(etcd, '/bin/sh')).rejects.toThrow('another user can change it');
    await refuseUntrustedEtcd(etcd, join(dir, name));
  },
);
