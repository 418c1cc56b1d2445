import { readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { FakeNode, readFile, writeFile } from '../member/testing/fake-node.js';
import { beginUpload, partialUploadPath, receiveUploadChunk } from './file-upload.js';

const sha256 = 'a'.repeat(64);
let node: FakeNode;
let incoming: string;
let part: string;
beforeEach(() => {
  node = new FakeNode();
  incoming = join(node.root, 'incoming');
  part = partialUploadPath(incoming, sha256);
});
const begin = () =>
  beginUpload(node.host.files, incoming, { sha256, bytes: 4 }, { verb: 'unpack', bytes: 10 });
const receive = (offset: number, text: string) =>
  receiveUploadChunk(node.host.files, incoming, { sha256, offset, attachment: Buffer.from(text) });

it('an upload must be begun, resumes at its offset and deletes abandoned uploads', async () => {
  await expect(receive(0, 'ab')).rejects.toThrow('no upload');
  expect(await begin()).toBe(0);
  await receive(0, 'ab');
  writeFile(partialUploadPath(incoming, 'b'.repeat(64)));
  expect(await begin()).toBe(2);
  await receive(2, 'cd');
  expect(await begin()).toBe(4);
  expect(readFile(part)).toBe('abcd');
  expect(readdirSync(incoming)).toHaveLength(1);
});

it.each([
  ['is too long', () => writeFile(part, 'abcde')],
  ['is a directory', () => writeFile(join(part, 'file'))],
  ['is a symlink', () => symlinkSync(node.database, part)],
])('a partial file that %s is discarded', async (_, arrange) => {
  node.writeData();
  await begin();
  arrange();
  expect(await begin()).toBe(0);
  expect(readdirSync(incoming)).toEqual([]);
  expect(readFile(node.database)).toBe('keys');
});

it('an upload needs space for the remaining bytes, for unpacking and for a 64 MiB margin', async () => {
  writeFile(part, 'a');
  let freeBytes = 3 + 10 + 64 * 1024 ** 2;
  node.host.files.freeBytes = async () => freeBytes;
  expect(await begin()).toBe(1);
  freeBytes -= 1;
  await expect(begin()).rejects.toThrow('is needed');
});
