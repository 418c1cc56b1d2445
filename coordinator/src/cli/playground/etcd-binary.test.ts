import { chmodSync, chownSync, linkSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { testDirectory } from '../../testing/certified-cluster.js';
import { findEtcdBinary, findTrustedEtcd } from './etcd-binary.js';

test('--etcd accepts an executable file and rejects its directory', () => {
  expect(findEtcdBinary(process.execPath)).toBe(process.execPath);
  expect(() => findEtcdBinary(dirname(process.execPath))).toThrow('is not an executable file');
  expect(() => findEtcdBinary(`${process.execPath}-typo`)).toThrow('does not exist');
});

describe.runIf(process.getuid?.() === 0)("root's playground", () => {
  const nobody = 65_534;
  const withoutAccount = 600_260_513;
  afterEach(() => vi.unstubAllEnvs());

  /** Unpacks a release archive that belongs to `owner` in a directory with the given mode. */
  function unpack(owner: number, mode: number): { dir: string; etcd: string } {
    const dir = testDirectory();
    chmodSync(dir, mode);
    const etcd = join(dir, 'release', 'etcd');
    mkdirSync(dirname(etcd), { mode: 0o755 });
    for (const path of [etcd, `${etcd}utl`]) writeFileSync(path, '', { mode: 0o755 });
    for (const path of [dirname(etcd), etcd, `${etcd}utl`]) chownSync(path, owner, owner);
    return { dir, etcd };
  }
  const find = (etcd?: string) => findTrustedEtcd(etcd, undefined, '/bin/sh');
  const expectRefused = (etcd: string) => expect(find(etcd)).rejects.toThrow('another user can change it');

  test.each(['etcd', 'etcdutl'])(
    "refuses another user's %s, unless it also runs that user's coordinator",
    async (name) => {
      const { etcd } = unpack(0, 0o755);
      expect(await find(etcd)).toBe(etcd);
      const file = join(dirname(etcd), name);
      chownSync(file, nobody, nobody);
      await expectRefused(etcd);
      expect(await findTrustedEtcd(etcd, undefined, file)).toBe(etcd);
    },
  );

  test('accepts a binary whose owner has no account, unless others can write to it', async () => {
    const { etcd } = unpack(withoutAccount, 0o755);
    expect(await find(etcd)).toBe(etcd);
    chmodSync(etcd, 0o757);
    await expectRefused(etcd);
  });

  test('accepts that owner only if the binary was named, now or at the previous start', async () => {
    const { etcd } = unpack(withoutAccount, 0o755);
    vi.stubEnv('PATH', `${dirname(etcd)}:${process.env.PATH}`);
    vi.stubEnv('ETCD_BIN', '');
    // The PATH is read when the module loads.
    vi.resetModules();
    const reloaded = await import('./etcd-binary.js');
    await expect(reloaded.findTrustedEtcd(undefined, undefined, '/bin/sh')).rejects.toThrow(
      'unless you name it',
    );
    expect(await findTrustedEtcd(undefined, etcd, '/bin/sh')).toBe(etcd);
    vi.stubEnv('ETCD_BIN', etcd);
    expect(await find()).toBe(etcd);
  });

  test.each(['700', '550'])(
    "accepts another user's binary in a directory that only root can enter (mode %s)",
    async (mode) => {
      const { etcd } = unpack(nobody, Number.parseInt(mode, 8));
      expect(await find(etcd)).toBe(etcd);
    },
  );

  test("refuses it if its owner can reach it through the directory's group or a link", async () => {
    const { dir, etcd } = unpack(nobody, 0o750);
    const open = unpack(nobody, 0o755);
    symlinkSync(open.etcd, join(dir, 'symlink'));
    await expectRefused(join(dir, 'symlink'));
    linkSync(open.etcd, join(dir, 'hardlink'));
    await expectRefused(join(dir, 'hardlink'));
    chownSync(dir, 0, nobody);
    await expectRefused(etcd);
  });
});
