import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileError, linuxFiles, systemClock } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SnapshotMarks } from './snapshot-marks.js';

test('a mark survives a full disk and a restart, until it is removed', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'marks-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'a.snapshot.db');
  const stateOf = async (marks: SnapshotMarks): Promise<unknown[]> => {
    const listing = new Set((await readdir(dir)).map((name) => join(dir, name)));
    return [await marks.existIn(dir), marks.mayExist(path, listing), await marks.read(path)];
  };
  const marked = [true, true, { kind: 'wrong', wasVerified: true }];
  const files = { ...linuxFiles };
  const write = vi
    .spyOn(files, 'writeAtomic')
    .mockRejectedValue(new FileError('write', path, 'ENOSPC', 'full'));
  const marks = new SnapshotMarks(files, systemClock);
  await marks.add(path, { kind: 'wrong', reason: 'outvoted' }, true);
  expect(await stateOf(marks)).toMatchObject(marked);

  write.mockRestore();
  await marks.flush();
  expect(await stateOf(new SnapshotMarks(files, systemClock))).toMatchObject(marked);

  await marks.remove(path);
  expect(await stateOf(marks)).toEqual([false, false, undefined]);
});
