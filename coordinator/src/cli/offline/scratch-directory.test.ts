import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '../../operations/recovery/testing/test-state.js';
import { withScratchDirectory } from './scratch-directory.js';

it('each run has its own private directory, and deletes only that one, even after a failure', async () => {
  const parent = temporaryDirectory();
  writeFileSync(join(parent, 'mine.db'), '');
  await withScratchDirectory(parent, async ({ directory }) => {
    writeFileSync(join(directory, 'db'), '');
    await expect(withScratchDirectory(parent, () => Promise.reject(new Error('failed')))).rejects.toThrow(
      'failed',
    );
    expect(readdirSync(directory)).toEqual(['db']);
    expect(statSync(directory).mode & 0o777).toBe(0o700);
  });
  expect(readdirSync(parent)).toEqual(['mine.db']);
});
