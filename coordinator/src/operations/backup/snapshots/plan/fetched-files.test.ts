import { expect, test } from 'vitest';
import {
  fetchedFileName,
  fetchedFilesToPrune,
  partialDownloadFiles,
  partialDownloadName,
} from './fetched-files.js';

const ownId = 'aaaaaaaa-0000-4000-8000-000000000000';
const otherId = 'bbbbbbbb-0000-4000-8000-000000000000';
const saved = (day: number) => `prod-2026010${day}T000000Z-rev${10 - day}.snapshot.db`;
const fetched = (day: number, id = ownId) => fetchedFileName({ name: saved(day) }, id);

test.each([
  [1, [1, 2, 3]],
  [3, [1]],
  [4, []],
  [5, []],
])(
  'with five daily downloads, --keep %i deletes those of days %j, but never the one just verified or a newer one',
  (keep, days) => {
    const names = [3, 5, 1, 4, 2].map((day) => fetched(day));
    expect(fetchedFilesToPrune(names, ownId, fetched(4), keep)).toEqual(days.map((day) => fetched(day)));
  },
);

test('pruning downloaded snapshots keeps manual snapshots, renamed copies and files of another cluster with the same name', () => {
  const others = [saved(1), fetched(1, otherId), `keep-${fetched(1)}`, `${fetched(1)}.damaged-1`, 'notes'];
  expect(fetchedFilesToPrune([...others, fetched(4)], ownId, fetched(4), 1)).toEqual([]);
});

test("only this cluster's partial downloads are removed", () => {
  const partial = partialDownloadName(fetched(2), 'a1');
  const names = [fetched(1), partial, partialDownloadName(fetched(2, otherId), 'a1'), `.${saved(2)}.part`];
  expect(partialDownloadFiles(names, ownId)).toEqual([partial]);
});

test('a download from the same second as the verified one is kept, whatever its revision', () => {
  const withRevision = (day: number) => fetched(day).replace(/rev\d+/, 'rev12345');
  const names = [withRevision(3), withRevision(4), fetched(4)];
  expect(fetchedFilesToPrune(names, ownId, fetched(4), 1)).toEqual([withRevision(3)]);
});
