import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EtcdError } from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { endCommand } from '../../../base/command-end.js';
import { snapshotBytes } from '../../recovery/testing/snapshot-bytes.js';
import { temporaryDirectory } from '../../recovery/testing/test-state.js';
import { downloadSnapshot, downloadUnnamedSnapshot } from './save-snapshot.js';
import { checkSnapshotFile } from './snapshot-file.js';

const altered = Buffer.concat([snapshotBytes.subarray(0, -32), Buffer.alloc(32)]);
let directory: string;
let file: string;
beforeEach(() => {
  directory = temporaryDirectory();
  file = join(directory, 'saved.db');
});

function save(bytes: Buffer, remainingBytes = 0) {
  return downloadSnapshot(
    {
      async *snapshot() {
        yield { pieces: [bytes], remainingBytes };
      },
      countKeys: () => Promise.reject(new EtcdError('compacted', '', 'compacted')),
    },
    { endpoint: '', node: 'etcd0', directory, nameOf: () => 'saved.db', onProgress() {} },
  );
}

it('keeps a complete snapshot even if its keys cannot be counted', async () => {
  const { sha256 } = await save(snapshotBytes);
  expect(readdirSync(directory)).toEqual(['saved.db']);
  expect(await checkSnapshotFile(file)).toMatchObject({ sha256, seal: 'right' });
});

it.each([
  ['has a wrong checksum', altered, 0, 'corrupt or truncated'],
  ['ends before its checksum', snapshotBytes.subarray(0, -32), 32, 'corrupt or truncated'],
  ['would fill the disk', snapshotBytes, 2 ** 60, 'bytes are free'],
])('leaves no file if the snapshot %s', async (_, bytes, remainingBytes, message) => {
  await expect(save(bytes, remainingBytes)).rejects.toThrow(message);
  expect(readdirSync(directory)).toEqual([]);
});

it('does not overwrite a file', async () => {
  writeFileSync(file, 'earlier');
  await expect(save(snapshotBytes)).rejects.toThrow('already exists');
  expect(readFileSync(file, 'utf8')).toBe('earlier');
});

it('a file that was altered after it was saved is not a valid snapshot', async () => {
  writeFileSync(file, altered);
  await expect(checkSnapshotFile(file)).rejects.toThrow('not a valid snapshot');
});

it('Ctrl-C removes a partial download', async () => {
  let remaining: string[] | undefined;
  const client = {
    async *snapshot() {
      yield { pieces: [snapshotBytes.subarray(0, 1)], remainingBytes: 1 };
      await endCommand(1_000);
      remaining = readdirSync(directory);
    },
    countKeys: async () => 0,
  };
  const request = { endpoint: '', node: 'etcd0', directory, nameOf: () => 'saved.db', onProgress() {} };
  await expect(downloadSnapshot(client, request)).rejects.toThrow('truncated');
  expect(remaining).toEqual([]);
});

it('an unnamed download is verified and readable, and is never in the directory', async () => {
  const download = (bytes: Buffer) =>
    downloadUnnamedSnapshot(
      {
        async *snapshot() {
          yield { pieces: [bytes], remainingBytes: 0 };
        },
      },
      { endpoint: '', node: 'etcd0', directory, onProgress() {} },
    );
  await expect(download(altered)).rejects.toThrow('corrupt or truncated');
  const { path, close } = await download(snapshotBytes);
  expect(readdirSync(directory)).toEqual([]);
  expect(await checkSnapshotFile(path)).toMatchObject({ seal: 'right' });
  await close();
});
