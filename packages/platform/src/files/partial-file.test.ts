import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fileHandlePrototype, recordSyncs } from '../testing/file-handles.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { PartialFile } from './partial-file.js';

const blockBytes = 1024 ** 2;

function setUp() {
  const directory = temporaryDirectory();
  const part = join(directory, 'part');
  const write = async (content: string | Buffer) => {
    const file = await PartialFile.begin(part);
    onTestFinished(() => file.close());
    await file.append(Buffer.from(content));
    await file.sync();
    return file;
  };
  return { directory, part, path: join(directory, 'file'), write };
}

test('a file of several blocks is published complete, private and synced', async () => {
  const { directory, path, write } = setUp();
  const synced = await recordSyncs(directory);
  const content = randomBytes(2 * blockBytes + 5);
  await (await write(content)).publish(path);
  expect(readFileSync(path).equals(content)).toBe(true);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readdirSync(directory)).toEqual(['file']);
  expect(synced).toEqual(['part', '.']);
});

test('an existing file is overwritten neither as the destination nor through a symlink', async () => {
  const { directory, part, path, write } = setUp();
  writeFileSync(path, 'kept');
  symlinkSync(path, part);
  await expect(PartialFile.resume(part, 1, () => {})).rejects.toMatchObject({ code: 'ELOOP' });
  const file = await write('new');
  await expect(file.publish(path)).rejects.toMatchObject({ code: 'EEXIST' });
  await file.discard();
  expect(readdirSync(directory)).toEqual(['file']);
  expect(readFileSync(path, 'utf8')).toBe('kept');
});

test("a writer neither publishes nor discards another writer's file", async () => {
  const { path, write } = setUp();
  const first = await write('first');
  const second = await write('second');
  await expect(first.publish(path)).rejects.toMatchObject({ code: 'EBUSY' });
  await first.discard();
  await second.publish(path);
  expect(readFileSync(path, 'utf8')).toBe('second');
});

test('a resumed file continues after the bytes that were kept', async () => {
  const { part } = setUp();
  const blocks: string[] = [];
  for (const [offset, text] of ['a', 'b'].entries()) {
    const file = await PartialFile.resume(part, offset, (block) => blocks.push(String(block)));
    await file.append(Buffer.from(text));
    await file.sync();
    await file.close();
  }
  expect([readFileSync(part, 'utf8'), blocks]).toEqual(['ab', ['a', 'b']]);
});

test.each([1, blockBytes + 1])(
  'a failed background write of a file of %i bytes is reported',
  async (bytes) => {
    vi.spyOn(await fileHandlePrototype(), 'write').mockRejectedValueOnce(new Error('disk full'));
    await expect(setUp().write(Buffer.alloc(bytes))).rejects.toThrow('disk full');
  },
);

test('a failed background sync is reported even if later syncs succeed', async () => {
  const prototype = await fileHandlePrototype();
  vi.spyOn(prototype, 'write').mockResolvedValue({ bytesWritten: blockBytes, buffer: '' });
  vi.spyOn(prototype, 'datasync').mockRejectedValueOnce(new Error('I/O error'));
  const file = await setUp().write('');
  const block = Buffer.alloc(blockBytes);
  for (let count = 0; count < 65; count += 1) await file.append(block);
  await expect(file.sync()).rejects.toThrow('I/O error');
});
