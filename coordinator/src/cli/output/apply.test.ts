/** Tests the preview of how a topology change affects quorum. */
import { expect, it } from 'vitest';
import { quorumNotes } from './apply.js';

it.each([
  [3, 3, ['a'], ['while one member restarts, no other may fail']],
  [5, 5, ['a'], ['while one member restarts, 1 other may fail']],
  [3, 5, [], ['members: 3 -> 5; then 2 of them may fail']],
  [1, 2, [], ['members: 1 -> 2; then none of them may fail']],
  [3, 3, [], []],
  [0, 0, [], []],
])('%s members, then %s, restarted %j', (before, after, restarts, notes) => {
  expect(quorumNotes({ before, after }, restarts)).toEqual(notes);
});
