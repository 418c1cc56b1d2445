import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { listSegments } from './layout.js';
import { SegmentStore } from './segment-store.js';
import { linuxArchiveHost } from './worker.js';

const [abandoned, current] = ['a', 'b'].map((digit) => `${digit.repeat(36)}-${digit.repeat(16)}`) as [
  string,
  string,
];
const base = (history: string, index: number) => ({
  history,
  index,
  revision: 0,
  name: `${history}${index}`,
  file: '',
  sha256: '',
  at: '',
});
let dir: string;
let store: SegmentStore;
const remaining = () =>
  Promise.all(
    [abandoned, current].map(async (history) =>
      (await listSegments(dir, history)).map(({ last }) => last).join(),
    ),
  );
const withFree = (bytes: number) => {
  vi.spyOn(linuxFiles, 'freeBytes').mockResolvedValue(bytes);
  return store.requireSpace(1e9);
};

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'segment-store-'));
  for (const history of [abandoned, current]) {
    store = await SegmentStore.open(linuxArchiveHost, dir, history);
    for (const after of [0, 10, 20])
      await store.write({ history, after, last: after + 10, samples: [], entries: [] });
  }
});

afterEach(() => {
  vi.restoreAllMocks();
  rmSync(dir, { recursive: true });
});

it('segments are kept from the oldest snapshot of their history onward', async () => {
  await store.prune([base(abandoned, 10)]);
  expect(await remaining()).toEqual(['20,30', '10,20,30']);
  await store.prune([base(current, 19), base(current, 25)]);
  expect(await remaining()).toEqual(['', '20,30']);
  expect([store.contiguousAfter(30), store.contiguousAfter(35)]).toEqual([10, 35]);
});

it('low disk space pauses the archive without deleting a segment', async () => {
  await withFree(1e9);
  await expect(withFree(1e9 - 1)).rejects.toThrow('minFreeBytes need');
  expect(await remaining()).toEqual(['10,20,30', '10,20,30']);
});

const failNextRead = (code: string) =>
  vi.spyOn(linuxFiles, 'readRange').mockRejectedValueOnce(new FileError('read', dir, code, code));

it('a temporary lack of file descriptors leaves no gap in the archive', async () => {
  const segment = store.current[1]!;
  failNextRead('EMFILE');
  await expect(store.read(segment)).rejects.toThrow('EMFILE');
  expect(store.contiguousAfter(30)).toBe(0);
  expect(await store.read(segment)).toBeDefined();
});

it.each(['ENOENT', 'EIO'])('a segment that fails with %s becomes a gap', async (code) => {
  failNextRead(code);
  expect(await store.read(store.current[1]!)).toBeUndefined();
  expect(store.contiguousAfter(30)).toBe(20);
});

it("a snapshot of one history keeps no segment of another, and an abandoned history's snapshot keeps its own", async () => {
  await store.prune([base(abandoned, 0), base(current, 20)]);
  expect(await remaining()).toEqual(['10,20,30', '30']);
  await store.prune([base(abandoned, 20), base(current, 30)]);
  expect(await remaining()).toEqual(['30', '']);
  await store.prune([base(current, 30)]);
  expect([await remaining(), store.bytes]).toEqual([['', ''], 0]);
});

it('without any snapshot, the current history keeps every segment', async () => {
  await store.prune([base(abandoned, 0)]);
  await store.prune([]);
  expect(await remaining()).toEqual(['', '10,20,30']);
});
