import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { replaceDuringTest, temporaryDirectory } from '../../../operations/recovery/testing/test-state.js';
import { publishOutput, requireSpace } from './output-file.js';

it('publishes the result as a private file', async () => {
  const directory = temporaryDirectory();
  const output = join(directory, 'output');
  writeFileSync(join(directory, 'result'), 'data', { mode: 0o644 });
  await publishOutput(join(directory, 'result'), output);
  expect(readFileSync(output, 'utf8')).toBe('data');
  expect(statSync(output).mode & 0o777).toBe(0o600);
});

it('refuses a salvage that would fill the disk', async () => {
  const directory = temporaryDirectory();
  await requireSpace(directory, 1);
  await expect(requireSpace(directory, 2 ** 60)).rejects.toThrow('not enough disk space');
});

it("syncs the output's directory once the file is in it", async () => {
  const directory = temporaryDirectory();
  const output = join(directory, 'output');
  const result = join(temporaryDirectory(), 'result');
  const handle = await open(result, 'w');
  await handle.close();
  let isDurable = false;
  replaceDuringTest<FileHandle>(Object.getPrototypeOf(handle), {
    async sync(this: FileHandle) {
      isDurable ||= existsSync(output) && (await this.stat()).ino === statSync(directory).ino;
    },
  });
  await publishOutput(result, output);
  expect(isDurable).toBe(true);
});
