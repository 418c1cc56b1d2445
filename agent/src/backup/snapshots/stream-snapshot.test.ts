import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as etcd from '@etcd-agent/etcd';
import { expect, test, vi } from 'vitest';
import { trackSyncs } from '../../member/testing/track-syncs.js';
import { BackupNode } from '../testing/backup-node.js';
import { streamSnapshot } from './stream-snapshot.js';

function setUp(failure?: Error) {
  const node = new BackupNode();
  const part = join(node.directory, 'snapshot.part');
  const client = {
    isOpen: true,
    async *snapshot() {
      yield { pieces: [Buffer.from('a'), Buffer.from('b')] };
      if (failure !== undefined) throw failure;
      yield { pieces: [Buffer.from('c')] };
    },
    close() {
      this.isOpen = false;
    },
  };
  vi.spyOn(etcd, 'connectSnapshotClient').mockResolvedValue(client as never);
  const stream = () => streamSnapshot({ endpoint: '', ca: '', cert: '', key: '' }, part);
  return { node, part, client, stream };
}

test('a streamed snapshot is complete and synced', async () => {
  const { part, client, stream } = setUp();
  const isSynced = await trackSyncs();
  await stream();
  expect([readFileSync(part, 'utf8'), isSynced(part), client.isOpen]).toEqual(['abc', true, false]);
});

test('an interrupted stream leaves no file or connection', async () => {
  const { node, client, stream } = setUp(new Error('connection reset'));
  await expect(stream()).rejects.toThrow('connection reset');
  expect([node.listFiles(), client.isOpen]).toEqual([[], false]);
});
