/** The smoke job must explain why it cannot boot a tar file. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { unpackImage } from '../hosts/lab/image.js';
import { createTar } from '../support/etcd-archive.js';

let home: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'image-'));
});
afterEach(() => rmSync(home, { recursive: true }));

it('rejects a missing file and a directory', async () => {
  await expect(unpackImage(join(home, 'typo.tar'), join(home, 'root'))).rejects.toThrow('not a file');
  await expect(unpackImage(home, join(home, 'root'))).rejects.toThrow('not a file');
});

it("rejects another file format with tar's message", async () => {
  writeFileSync(join(home, 'page.tar'), '<html>'.repeat(200));
  await expect(unpackImage(join(home, 'page.tar'), join(home, 'root'))).rejects.toThrow(/^tar: /m);
});

it.each([
  ['the output of docker save', ['manifest.json'], 'docker export'],
  ['a root file system in a subdirectory', ['rootfs/etc/os-release', 'rootfs/usr/bin/sh'], 'top level'],
  ['an image without systemd', ['etc/os-release', 'usr/bin/sh'], 'install systemd'],
])('rejects %s', async (_, files, advice) => {
  for (const file of files) write(join('content', file));
  await expect(unpackContent()).rejects.toThrow(advice);
});

it("rejects an image whose link would make the lab change this machine's files", async () => {
  write('content/usr/bin/sh');
  write('outside/hosts');
  symlinkSync(join(home, 'outside'), join(home, 'content', 'etc'));
  await expect(unpackContent()).rejects.toThrow('/etc links to an absolute path');
  expect(existsSync(join(home, 'outside', 'hosts'))).toBe(true);
});

function write(file: string): void {
  mkdirSync(dirname(join(home, file)), { recursive: true });
  writeFileSync(join(home, file), '');
}

function unpackContent(): Promise<unknown> {
  const { file } = createTar(join(home, 'image.tar.gz'), join(home, 'content'), '.');
  return unpackImage(file, join(home, 'root'));
}
