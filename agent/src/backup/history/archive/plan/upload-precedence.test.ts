import { historyLimits } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { mergeUploadedRanges, uploadDelayMs } from './upload-precedence.js';

const nodes = ['a', 'b', 'c', 'd', 'e'];
const delays = (...active: string[]) => nodes.map((node) => uploadDelayMs(node, nodes.toReversed(), active));

test('the first agent by name uploads at once, and the others take over in order', () => {
  expect(delays()).toEqual([0, 9_000, 13_000, 17_000, 17_000]);
});

test('a successor uploads without a delay until an earlier agent is active', () => {
  expect(delays('c')).toEqual([0, 9_000, 0, 17_000, 17_000]);
  expect(delays('c', 'b')).toEqual([0, 0, 13_000, 17_000, 17_000]);
  expect(delays('b', 'a')).toEqual(delays());
});

const range = (after: number, last: number) => ({ after, last });

test('confirmed ranges are joined if they touch or overlap, but not across a gap', () => {
  expect(mergeUploadedRanges([])).toEqual([]);
  expect(mergeUploadedRanges([range(10, 12), range(3, 7), range(0, 5), range(7, 9)])).toEqual([
    range(0, 9),
    range(10, 12),
  ]);
});

test('with too many gaps to report, only the oldest ones are dropped', () => {
  const ranges = Array.from({ length: historyLimits.uploadedRangesMax + 1 }, (_, at) =>
    range(2 * at, 2 * at + 1),
  );
  expect(mergeUploadedRanges(ranges)).toEqual([range(0, 3), ...ranges.slice(2)]);
});
