import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { volumeSpace } from '../../host/host-usage.js';
import { probeDirectory } from '../../host/probe-directory.js';
import { sandboxRestrictionOn } from '../../host/sandbox-restriction.js';
import { appendAt, sha256OfFile, syncFile, withFileReader } from '../large-file.js';
import { PartialFile } from '../partial-file.js';
import { DirectoryUnavailableError, gatedFiles, setFileGate } from './file-gate.js';

function setUp() {
  const directory = mkdtempSync(join(realpathSync(tmpdir()), 'gate-'));
  const path = join(directory, 'file');
  writeFileSync(path, 'data');
  const gate = { isOpen: false };
  const refuse = () => Promise.reject(new DirectoryUnavailableError(directory, 'hung', ''));
  setFileGate({
    recheck: async () => {},
    covers: (each) => each === path,
    call: (_, action) => (gate.isOpen ? action() : refuse()),
    supervise: refuse,
    release: (_, close) => close(),
  });
  onTestFinished(() => {
    setFileGate(undefined);
    rmSync(directory, { recursive: true });
  });
  return { directory, path, gate };
}

const routes: Record<string, (path: string) => Promise<unknown>> = {
  remove: gatedFiles.remove,
  moveIn: (path) => gatedFiles.move(`${path}2`, path),
  moveOut: (path) => gatedFiles.move(path, `${path}2`),
  appendAt: (path) => appendAt(path, 4, Buffer.of(1)),
  begin: PartialFile.begin,
  resume: (path) => PartialFile.resume(path, 1, () => {}),
  syncFile,
  sha256OfFile,
  volumeSpace,
  sandboxRestrictionOn,
};

test.each(Object.entries(routes))('%s passes the gate', async (_, access) => {
  const { directory, path } = setUp();
  await expect(access(path)).rejects.toThrow(DirectoryUnavailableError);
  expect(readdirSync(directory)).toEqual(['file']);
});

test('each access to an open file passes the gate', async () => {
  const { path, gate } = setUp();
  gate.isOpen = true;
  await withFileReader(path, async (readAt) => {
    expect(Buffer.from(await readAt(1, 9)).toString()).toBe('ata');
    const partial = await PartialFile.begin(path);
    gate.isOpen = false;
    await expect(readAt(0, 1)).rejects.toThrow(DirectoryUnavailableError);
    await expect(partial.sync()).rejects.toThrow(DirectoryUnavailableError);
    await partial.discard();
  });
});

test.each(['backups', 'backups/a/b'])(
  'creating %s leaves nothing below a mount that disappears at the last moment',
  async (name) => {
    const { directory } = setUp();
    const backups = join(directory, 'backups');
    mkdirSync(backups);
    setFileGate({
      recheck: async () => {},
      covers: () => true,
      call: (_, action) => action().finally(() => rmSync(backups, { recursive: true, force: true })),
      supervise: () => expect.unreachable(),
      release: (_, close) => close(),
    });
    await expect(gatedFiles.makeDirectory(join(directory, name), { mode: 0o700 })).rejects.toMatchObject({
      code: 'ENOENT',
    });
  },
);

test.runIf(process.platform === 'linux')(
  'a probe uses the parent of a missing directory, and reports any other error',
  async () => {
    const { directory, path } = setUp();
    const limits = { timeoutMs: 60_000, signal: new AbortController().signal };
    expect(await probeDirectory(join(directory, 'a b/c'), limits)).toMatchObject({
      path: directory,
      isWritable: true,
    });
    for (const each of [path, join(path, 'a')])
      expect(await probeDirectory(each, limits)).toEqual({ kind: 'notDirectory' });
  },
);
