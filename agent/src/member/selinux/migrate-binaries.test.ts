import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Files, linuxFiles, type ServiceManager, silentLogger } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { findInstalledEtcd, installedEtcdFile } from '../install/install-file.js';
import { trackSyncs } from '../testing/track-syncs.js';
import { migrateBinaries } from './migrate-binaries.js';

const checksums = { '3.5.16': 'a'.repeat(64), '3.5.30': 'b'.repeat(64) };
const enforcing: Files = {
  ...linuxFiles,
  readText: async (path) => (path === '/sys/fs/selinux/enforce' ? '1' : linuxFiles.readText(path)),
};
let home: string;
let from: string;
let to: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'migrate-binaries-'));
  from = join(home, 'lib/etcd');
  to = join(home, 'libexec/etcd-agent/etcd');
  for (const [version, sha256] of Object.entries(checksums)) {
    mkdirSync(join(from, version), { recursive: true });
    writeFileSync(join(from, version, 'etcd'), version, { mode: 0o755 });
    writeFileSync(join(from, version, 'source.json'), JSON.stringify({ version, sha256 }));
  }
  symlinkSync('3.5.30', join(from, 'current'));
});
afterEach(() => rmSync(home, { recursive: true }));

function migrate(files: Files): Promise<void> {
  return migrateBinaries(
    { files, log: silentLogger, services: { kind: 'systemd' } as ServiceManager },
    from,
    to,
  );
}

async function expectComplete(directory: string): Promise<void> {
  expect(await installedEtcdFile(linuxFiles, directory)).toMatchObject({ version: '3.5.30' });
  // A rollback finds the previous binary by its checksum.
  const previous = await findInstalledEtcd(linuxFiles, directory, checksums['3.5.16']);
  const binary = join(directory, previous!.name, 'etcd');
  expect(readFileSync(binary, 'utf8')).toBe('3.5.16');
  expect(statSync(binary).mode).toBe(statSync(join(from, '3.5.16/etcd')).mode);
}

it('with SELinux enforcing, the active and previous etcd binaries are copied to the new directory, and the old one is kept', async () => {
  await migrate(enforcing);
  await expectComplete(to);
  await expectComplete(from);
});

it('does nothing if SELinux is disabled', async () => {
  await migrate({ ...linuxFiles, readText: () => linuxFiles.readText(join(home, 'missing')) });
  expect(existsSync(join(home, 'libexec/etcd-agent'))).toBe(false);
});

it('repeating the migration of etcd binaries does not change the active version in the new directory', async () => {
  await migrate(enforcing);
  rmSync(join(from, 'current'));
  symlinkSync('3.5.16', join(from, 'current'));
  await migrate(enforcing);
  await expectComplete(to);
});

it('keeps using the old directory if the active version cannot be copied', async () => {
  rmSync(join(from, '3.5.30/source.json'));
  await migrate(enforcing);
  expect(await linuxFiles.list(join(home, 'libexec/etcd-agent'))).toEqual([]);
});

it('never activates a partial copy, and resumes after a power failure before any write', async () => {
  let cutAt = 0;
  for (let interrupted = true; interrupted; cutAt++) {
    rmSync(join(home, 'libexec/etcd-agent'), { recursive: true, force: true });
    let writes = 0;
    const powered = <T>(write: () => Promise<T>): Promise<T> =>
      writes++ >= cutAt ? Promise.reject(new Error('power failure')) : write();
    await migrate({
      ...enforcing,
      makeDirectory: (path, options) => powered(() => linuxFiles.makeDirectory(path, options)),
      move: (source, target) => powered(() => linuxFiles.move(source, target)),
      removeTree: (path) => powered(() => linuxFiles.removeTree(path)),
    });
    interrupted = writes > cutAt;
    expect(existsSync(to)).toBe(!interrupted);
    await migrate(enforcing);
    await expectComplete(to);
  }
  expect(cutAt).toBeGreaterThan(5);
});

it('the copies are synced, and include nothing from an interrupted copy', async () => {
  mkdirSync(`${to}.new/incoming/partial`, { recursive: true });
  const wasSynced = await trackSyncs();
  await migrate(enforcing);
  expect(wasSynced(join(to, 'current/etcd'))).toBe(true);
  expect(existsSync(join(to, '3.5.16/partial'))).toBe(false);
});
