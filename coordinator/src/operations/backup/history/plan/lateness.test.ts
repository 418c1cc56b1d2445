import { expect, test } from 'vitest';
import { recoveryPointLateness } from './lateness.js';

/** The revision is also the true time of the upload, in seconds. */
function upload(revision: number, behindMs = 0) {
  return { revision, atMs: revision * 1_000 - behindMs, uploadedMs: revision * 1_000 };
}

test('a state that reached the bucket before the requested time is not late, whatever the clock said', () => {
  expect(recoveryPointLateness([upload(100, 40_000)], 105_000, 105_000)).toBeUndefined();
});

test('with a correct clock, an earlier sample in a later segment is not late', () => {
  expect(recoveryPointLateness([upload(100), upload(106)], 102_000, 103_500)).toBeUndefined();
});

test("a clock that is behind is reported even if the previous uploader's clock was correct", () => {
  const uploads = [upload(100), upload(120, 40_000), upload(146, 40_000)];
  expect(recoveryPointLateness(uploads, 104_000, 105_000)).toEqual({ lateMsMax: 40_000, safeRevision: 100 });
});

test('no revision is called safe if even the snapshot may be too late', () => {
  expect(recoveryPointLateness([upload(120, 40_000)], 105_000, 105_000)).toEqual({
    lateMsMax: 16_000,
    safeRevision: undefined,
  });
});
