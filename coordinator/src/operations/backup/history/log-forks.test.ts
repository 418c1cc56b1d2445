import { expect, test } from 'vitest';
import { findLogForks, isAbandoned } from './log-forks.js';

/** Each letter is an entry, and a dot is one that changes no data. Spaces are indexes before the segment. */
async function kept(...uploads: string[]): Promise<string[]> {
  const segments = uploads.map((text, at) => ({
    text,
    after: text.search(/\S/),
    last: text.length,
    revision: 0,
    atMs: 0,
    modifiedAt: new Date(at * 1_000).toISOString(),
  }));
  const forks = await findLogForks(segments, async ({ text }) =>
    [...text.matchAll(/\w/g)].map((found) => ({ index: found.index + 1, data: Buffer.from(found[0]) })),
  );
  return segments
    .filter(({ last, modifiedAt }) => !isAbandoned(forks, last, modifiedAt))
    .map(({ text }) => text);
}

test('overlapping segments of one log are all kept', async () => {
  expect(await kept('ab', ' b.d', 'ab.de')).toEqual(['ab', ' b.d', 'ab.de']);
});

test('a lost branch is dropped, including the part that the cluster has not reached again', async () => {
  expect(await kept('ab', '  cd', '    ef', '  .X')).toEqual(['ab', '  .X']);
});

test("a second host's copy of the later branch does not displace the first", async () => {
  expect(await kept('abcd', 'aX', '  YZ', 'aXY')).toEqual(['aX', '  YZ', 'aXY']);
});

test('after two forks, the latest branch remains', async () => {
  expect(await kept('abcd', 'aX', '  YZ', '  1')).toEqual(['aX', '  1']);
});
