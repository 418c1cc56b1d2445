import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { localDisk } from '../../../base/local-disk.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { temporaryDirectory } from '../../recovery/testing/test-state.js';
import { checkSnapshotFile, readSnapshotBackend } from './snapshot-file.js';
import { resolveSnapshotDestination } from './take-snapshot.js';

it('a directory is not reported as a missing file', async () => {
  await expect(checkSnapshotFile(import.meta.dirname)).rejects.toMatchObject({
    parts: {
      exit: 'usage',
      what: expect.stringContaining('is a directory'),
      next: expect.stringContaining(import.meta.dirname),
    },
  });
});

it.each([
  ['the check', checkSnapshotFile],
  ['a direct read', readSnapshotBackend],
])(
  '%s of a compressed archive prints the commands that unpack it, and does not call it corrupt',
  async (_, read) => {
    const cwd = temporaryDirectory();
    writeFileSync(join(cwd, 'a.db'), 'snapshot');
    execFileSync('tar', ['-czf', 'a backup', 'a.db'], { cwd });
    for (const [file, format] of [
      ['a backup', 'compressed with gzip'],
      ['unpacked.db', 'a tar archive'],
    ] as const) {
      const { parts } = await read(join(cwd, file)).catch((error) => error);
      expect(parts).toMatchObject({ exit: 'usage', what: `${join(cwd, file)} is ${format}` });
      execFileSync('sh', ['-c', parts.next], { cwd });
    }
    expect(readFileSync(join(cwd, 'extracted.db'), 'utf8')).toBe('snapshot');
  },
);

function failStat(code: string): void {
  const stat = vi.spyOn(localDisk, 'stat').mockRejectedValue(Object.assign(new Error(code), { code }));
  onTestFinished(() => stat.mockRestore());
}

it.each([
  ['ENOENT', 'no such file: /backups/a.db'],
  ['EACCES', 'cannot access /backups/a.db (EACCES)'],
  ['EIO', 'cannot access /backups/a.db (EIO)'],
])('a snapshot file that fails with %s is reported as "%s"', async (code, what) => {
  failStat(code);
  await expect(checkSnapshotFile('/backups/a.db')).rejects.toMatchObject({ parts: { exit: 'usage', what } });
});

it.each([
  ['ENOENT', 'no such directory: /backups'],
  ['EACCES', 'cannot access /backups (EACCES)'],
])('a target directory that fails with %s is reported as "%s"', async (code, what) => {
  failStat(code);
  const request = { file: '/backups/a.db', directory: '/', from: undefined };
  await expect(resolveSnapshotDestination({} as Cluster, request)).rejects.toMatchObject({
    parts: { exit: 'usage', what },
  });
});
