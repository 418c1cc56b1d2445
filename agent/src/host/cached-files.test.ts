import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Files, linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { type ReadCache, withReadCache, withSingleStat } from './cached-files.js';

function world(aheadMs: number) {
  const dir = mkdtempSync(join(tmpdir(), 'kept-reads-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const read: string[] = [];
  const files: Files = {
    ...linuxFiles,
    readText: (path) => {
      read.push(path);
      return linuxFiles.readText(path);
    },
  };
  const clock = { now: () => new Date(Date.now() + aheadMs) };
  return { path: join(dir, 'etcd.conf'), read, kept: withReadCache(files, clock) };
}

test('an unmodified file is read once, and again after it is rewritten, replaced or deleted', async () => {
  const { path, read, kept } = world(60_000);
  writeFileSync(path, 'first');
  expect([await kept.readText(path), await kept.readText(path)]).toEqual(['first', 'first']);
  expect(read).toHaveLength(1);
  writeFileSync(path, 'second');
  expect(await kept.readText(path)).toBe('second');
  // Replace the file by renaming another file of the same size over it.
  writeFileSync(`${path}.new`, 'fourth');
  renameSync(`${path}.new`, path);
  expect(await kept.readText(path)).toBe('fourth');
  rmSync(path);
  await expect(kept.readText(path)).rejects.toMatchObject({ missing: true });
});

test('a recently modified file is not cached, because another write may keep the same timestamp', async () => {
  const { path, read, kept } = world(0);
  writeFileSync(path, 'first');
  for (const _ of [1, 2]) await kept.readText(path);
  expect(read).toHaveLength(2);
});

test('a directory is listed again after an entry is added', async () => {
  const { path, kept } = world(60_000);
  const directory = join(path, '..');
  expect(await kept.list(directory)).toEqual([]);
  writeFileSync(path, '');
  expect(await kept.list(directory)).toEqual(['etcd.conf']);
});

test('each poll calls stat once per path, and the next poll sees that a directory has moved', async () => {
  const directory = join(world(0).path, '..');
  const clock = { now: () => new Date(Date.now() + 60_000) };
  const cache: ReadCache = new Map();
  let calls = 0;
  const counted: Files = {
    ...linuxFiles,
    stat: (path) => {
      calls += 1;
      return linuxFiles.stat(path);
    },
  };
  const observe = async () => {
    const files = withReadCache(withSingleStat(counted), clock, cache);
    return (await files.stat(directory)).kind === 'missing' ? undefined : files.list(directory);
  };
  expect([await observe(), calls]).toEqual([[], 1]);
  renameSync(directory, `${directory}.moved`);
  const moved = await observe();
  renameSync(`${directory}.moved`, directory);
  expect([moved, calls]).toEqual([undefined, 2]);
});
