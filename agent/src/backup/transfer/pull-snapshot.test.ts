import { createHash, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileChunkBytesMax, LinkError } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { Snapshots } from '../snapshots/snapshots.js';
import { BackupNode } from '../testing/backup-node.js';
import { pullSnapshot } from './pull-snapshot.js';

const content = randomBytes(3 * fileChunkBytesMax);
const file = { sha256: createHash('sha256').update(content).digest('hex'), bytes: content.length };
const request = { ...file, from: { name: 'n1', address: '127.0.0.1', port: 1, certificateSha256: '' } };

function setUp() {
  const clock = { now: () => new Date(), monotonicMs: () => 0 };
  return { snapshots: new Snapshots({ ...new BackupNode().host, clock } as never), clock };
}

test('a copy from a peer that dies halfway resumes where it stopped', async () => {
  const { snapshots } = setUp();
  const served: number[] = [];
  const peerUpTo = (limit: number) => async () =>
    ({
      async call(_method: string, { offset }: { offset: number }) {
        if (offset >= limit) throw new LinkError('closed', 'reset');
        served.push(offset / fileChunkBytesMax);
        return { attachment: content.subarray(offset, offset + fileChunkBytesMax) };
      },
      close() {},
    }) as never;
  const received = 2 * fileChunkBytesMax;
  expect(await pullSnapshot(snapshots, request, peerUpTo(received))).toEqual({
    kind: 'interrupted',
    received,
    why: 'reset',
  });
  expect(await snapshots.locate(file.sha256)).toBeUndefined();
  expect(await pullSnapshot(snapshots, request, peerUpTo(file.bytes))).toEqual({ kind: 'stored' });
  expect(served).toEqual([0, 1, 2]);
  expect(readFileSync((await snapshots.locate(file.sha256))!).equals(content)).toBe(true);
});

test('an upload postpones scheduled snapshots between its chunks, until it is abandoned', async () => {
  const { snapshots, clock } = setUp();
  await snapshots.beginUpload(file);
  await snapshots.receivePiece({ sha256: file.sha256, offset: 0, attachment: content.subarray(0, 10) });
  expect(snapshots.activity()).toBe('transferring a snapshot');
  clock.monotonicMs = () => 60_000;
  expect(snapshots.activity()).toBeUndefined();
});

const peerSending = (read: () => Buffer) => async () =>
  ({ call: async () => ({ attachment: read() }), close() {} }) as never;
const small = content.subarray(0, 512);
const smallRequest = { ...request, sha256: createHash('sha256').update(small).digest('hex'), bytes: 512 };
const failing = () => {
  throw new Error('disk full');
};

test.each([
  ['has other content', () => Buffer.alloc(512)],
  ['fails for a local reason', failing],
])('a copy that %s leaves no file', async (_, read) => {
  const { snapshots } = setUp();
  const store = await snapshots.store();
  await expect(pullSnapshot(snapshots, smallRequest, peerSending(read))).rejects.toThrow();
  expect([await store.list(), readdirSync(store.uploadDir)]).toEqual([[], []]);
});

test('a stored copy is replaced only if it is damaged', async () => {
  const { snapshots } = setUp();
  const pull = (read: () => Buffer) => pullSnapshot(snapshots, smallRequest, peerSending(read));
  await pull(() => small);
  expect(await pull(failing)).toEqual({ kind: 'stored' });
  const path = (await snapshots.locate(smallRequest.sha256))!;
  writeFileSync(path, 'damaged');
  await pull(() => small);
  expect(readFileSync(path)).toEqual(small);
});
