import { expect, test } from 'vitest';
import { readInputFile } from './input-file.js';

test.each([
  [process.execPath, 'larger than 4'],
  ['/dev/zero', 'larger than 4'],
  ['/nonexistent', 'ENOENT'],
  ['/', 'EISDIR'],
])('%s is rejected with the reason', async (path, reason) => {
  await expect(readInputFile(path, (why) => new Error(why), 4 * 1024)).rejects.toThrow(reason);
});
