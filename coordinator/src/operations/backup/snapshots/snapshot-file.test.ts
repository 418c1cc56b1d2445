import { expect, it, onTestFinished, vi } from 'vitest';
import { localDisk } from '../../../base/local-disk.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { checkSnapshotFile } from './snapshot-file.js';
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
