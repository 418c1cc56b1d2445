import { chownSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { setSymlinkGuard } from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import * as binaries from '../member/binary/etcd-binary.js';
import { createEtcdSymlink } from '../member/testing/etcd-symlink.js';
import { prepareBinary } from './binary.js';
import { bareHost } from './testing/layouts.js';

afterEach(() => vi.restoreAllMocks());

/** A host whose unit runs etcd 3.5.16. The binary is only an ELF header, and is never executed. */
async function hostWithBinary({ etcdBinary = 'auto', kind = 'unit', version = '3.5.16' }) {
  const { fake, host } = bareHost({ 'bin/etcdctl': '', 'bin/unrelated': '' });
  const program = fake.path('bin/etcd');
  await host.files.writeAtomic(program, await host.files.readHead(process.execPath, 64), { mode: 0o700 });
  Object.assign(host, {
    config: { ...host.config, etcdBinary, etcdUser: '' },
    services: { kind: 'process' },
  });
  vi.spyOn(binaries, 'binaryVersionAt').mockImplementation(async (_, path) =>
    path === program ? '3.5.16' : '3.4.0',
  );
  vi.spyOn(binaries, 'inspectEtcdBinary').mockResolvedValue({ kind: 'found', path: program, version });
  const prepare = () => prepareBinary(host, { program, launcher: { kind } as never }, version);
  return { prepare, program, current: binaries.currentEtcdLink(host) };
}

test('the running binary and its tools are copied and selected, and the original stays', async () => {
  const { prepare, program, current } = await hostWithBinary({});
  await prepare();
  expect(readFileSync(`${current}/etcd`)).toEqual(readFileSync(program));
  expect(readdirSync(current)).toContain('etcdctl');
});

test.each([
  ['the running version is no longer on disk', { version: '3.5.15' }],
  ['agent.yaml names a binary of another version', { etcdBinary: '/opt/etcd' }],
  ["the path belongs to a static pod's image", { kind: 'staticPod' }],
])('no binary is selected if %s', async (_, situation) => {
  const { prepare, current } = await hostWithBinary(situation);
  await expect(prepare()).rejects.toMatchObject({ kind: 'refused' });
  expect(existsSync(current)).toBe(false);
});

test.runIf(process.getuid?.() === 0)("the copy of the etcd user's binary belongs to root", async () => {
  const { prepare, program, current } = await hostWithBinary({});
  chownSync(program, 77, 77);
  await prepare();
  expect(statSync(`${current}/etcd`)).toMatchObject({ uid: 0, gid: 0, mode: 0o100755 });
});

test.runIf(process.platform === 'linux')(
  "root's file is not copied through a symlink of the etcd user",
  async () => {
    const { prepare, program, current } = await hostWithBinary({});
    const uid = createEtcdSymlink('/bin/sh', `${program}utl`);
    setSymlinkGuard({ etcdUid: async () => uid, trustedDirectories: [] });
    await expect(prepare()).rejects.toThrow('owns this symlink');
    expect(existsSync(current)).toBe(false);
  },
);
