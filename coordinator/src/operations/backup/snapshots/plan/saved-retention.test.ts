import { expect, test } from 'vitest';
import { type RetentionLimits, savedSnapshotsToPrune } from './saved-retention.js';

const dayMs = 86_400_000;
const nowMs = 1_000 * dayMs;

/** Each file is named by its age in days, and `?` marks an unverified one. */
test.each<[string, string[], RetentionLimits, string[]]>([
  ['--keep has no age limit', ['a/1', 'a/100', 'a/200'], { keep: 2 }, ['a/200']],
  ['--max-age has no count', [...'123456789'].map((age) => `a/${age}`), { maxAgeMs: 9 * dayMs }, []],
  [
    'both limits apply',
    ['a/1', 'a/2', 'a/3', 'b/1', 'b/9'],
    { keep: 2, maxAgeMs: 5 * dayMs },
    ['a/3', 'b/9'],
  ],
  ['each directory keeps its own', ['a/1', 'a/2', 'b/3', 'b/4'], { keep: 1 }, ['a/2', 'b/4']],
  ["a directory's newest verified snapshot never expires", ['a/1', 'b/9'], { maxAgeMs: dayMs }, []],
  ['an unverified snapshot stays within the count', ['a/1', 'a/2?', 'a/3?'], { keep: 2 }, ['a/3?']],
  ['an unverified snapshot displaces no verified one', ['a/1?', 'a/2?', 'a/3', 'a/4'], { keep: 2 }, []],
  ['nothing is deleted without a newer verified snapshot', ['a/1?', 'a/2?', 'b/0'], { keep: 1 }, []],
])('%s', (_, files, limits, expected) => {
  const saved = files.map((file) => ({
    file,
    at: new Date(nowMs - Number.parseInt(file.slice(2), 10) * dayMs).toISOString(),
    verified: file.endsWith('?') ? null : {},
  }));
  expect(savedSnapshotsToPrune(saved, limits, nowMs).map(({ file }) => file)).toEqual(expected);
});
