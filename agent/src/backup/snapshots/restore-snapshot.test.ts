import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, test, vi } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import * as input from './restore-input.js';
import { type RestoreRequest, restoreSnapshot } from './restore-snapshot.js';

/** The restore tool writes its arguments to `member/args`, and then runs `ending`. */
function setUp(ending = '') {
  const node = new BackupNode();
  const script = `#!/bin/sh\nout="\${4#*=}/member"; mkdir -p "$out"; echo "$@" >"$out/args"\n${ending}`;
  writeFileSync(node.tool.path, script, { mode: 0o700 });
  const request: RestoreRequest = {
    file: createFile(join(node.directory, 'snapshot'), '12345'),
    dataDir: stagedDir(node),
    name: 'etcd0',
    initialCluster: node.spec.initialCluster,
    token: 'token',
    peerURLs: [],
    owner: undefined,
    checksum: 'right',
    bumpRevision: 0,
  };
  return { node, restore: (changes = {}) => restoreSnapshot(node.host, { ...request, ...changes }) };
}

test.each([
  [{}, ''],
  [{ checksum: 'none', bumpRevision: 1 }, ' --skip-hash-check --bump-revision=1 --mark-compacted'],
])(
  'a restore with %j gets only its own flags, and nothing from an interrupted attempt',
  async (changes, flags) => {
    const { node, restore } = setUp();
    createFile(`${stagedDir(node)}.part/output/member/stale`);
    await restore(changes);
    expect(readdirSync(stagedDir(node), { recursive: true })).toEqual(['member', 'member/args']);
    expect(readFileSync(join(stagedDir(node), 'member/args'), 'utf8')).toContain(`peer-urls=${flags}\n`);
  },
);

test.each([
  ['rejects the snapshot', 'exit 1', { kind: 'refused' }],
  ['runs out of space', 'echo no space left >&2; exit 1', { kind: 'failed' }],
  ['leaves a symlink', 'ln -s args "$out/link"', { code: 'ELOOP' }],
])('no data directory is left if the tool %s', async (_, ending, error) => {
  const { node, restore } = setUp(ending);
  await expect(restore()).rejects.toMatchObject(error);
  expect(node.listFiles(/^\.restore/)).toEqual([]);
});

test('a restore needs enough space, an unused destination, and a tool that can bump the revision if requested', async () => {
  const { node, restore } = setUp();
  node.tool.version = parseEtcdVersion('3.5.9')!;
  await expect(restore({ bumpRevision: 1 })).rejects.toThrow('cannot bump');
  node.freeBytes = 128 * 1024 ** 2 + 4;
  await expect(restore()).rejects.toMatchObject({ kind: 'failed', message: expect.stringContaining('free') });
  createFile(join(stagedDir(node), 'live'));
  await expect(restore()).rejects.toThrow('refusing to overwrite');
  expect(node.listFiles(/^\.restore/)).toEqual(['.restore-1/live']);
});

test("a snapshot on a share is not copied into etcd's reserve", async () => {
  const { node, restore } = setUp();
  vi.spyOn(input, 'prefersLocalCopy').mockResolvedValue(true);
  const copy = vi.spyOn(input, 'copyFromShare');
  const reserveBytes = 1024 ** 3;
  node.freeBytes = reserveBytes;
  await expect(restore({ reserveBytes })).rejects.toThrow('free');
  node.freeBytes = reserveBytes + 128 * 1024 ** 2 + 5;
  await restore({ reserveBytes });
  expect(copy).not.toHaveBeenCalled();
  node.freeBytes += 5;
  await restore({ reserveBytes, dataDir: `${stagedDir(node)}-copied` });
  expect(copy).toHaveBeenCalledOnce();
});

function stagedDir({ directory }: { directory: string }): string {
  return join(directory, '.restore-1');
}
