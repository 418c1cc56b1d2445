import { expect, test, vi } from 'vitest';
import type { Source } from './bucket-source.js';
import { joinedSegments } from './from-bucket.js';

test('a log above 64 GiB is refused before the download, with the last revision that fits', () => {
  const chain = [10, 20, 30].map((revision) => ({ revision, sizeBytes: 30 * 1024 ** 3 }));
  const source = { base: { name: 'base' }, chain } as unknown as Source;
  expect(() => joinedSegments(source, vi.fn())).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ exit: 'refused', next: expect.stringContaining('--until 20') }),
    }),
  );
});
