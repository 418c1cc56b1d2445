import { expect, test } from 'vitest';
import { readBackend } from '../disk/backend.js';
import { BoltFile, type ReadAt } from '../disk/bolt.js';
import { SnapshotDigest } from '../disk/snapshot-digest.js';
import { ProtobufMessage } from '../protobuf.js';
import { boltFile } from '../testing/bolt-writer.js';
import { HistoryFile } from '../testing/history-file.js';
import { withOverlay } from './append-entries.js';
import { editSnapshot } from './edit-snapshot.js';

const put = (key: string) => ({ kind: 'put', key: Buffer.from(key), value: Buffer.from('new') }) as const;
const remove = (key: string) => ({ kind: 'delete', key: Buffer.from(key) }) as const;

test.each([2, 100])(
  'with %i records per page, edits add one revision, and delete only existing keys',
  async (perPage) => {
    const created = [...'abcd'].map((key) => ({ key, value: 'old', isCreation: true }));
    const { readAt } = new HistoryFile([...created, { key: 'c' }, { key: 'd' }], perPage);
    const edited = await editSnapshot(readAt, [put('a'), remove('b'), put('c'), remove('d'), remove('e')]);
    const read = withOverlay(readAt, edited);
    const file = await BoltFile.open(read);
    const records: string[] = [];
    for await (const entry of file.entries((await file.bucket('key'))!)) {
      const key = Buffer.from(entry.key);
      const record = new ProtobufMessage(entry.value);
      const state = `${record.text(5)}, created at ${record.number(2)}, version ${record.number(4)}`;
      const revision = `${key.readBigUInt64BE(0)}.${key.readBigUInt64BE(9)}`;
      records.push(`${revision} ${record.text(1)}: ${key.length > 17 ? 'deleted' : state}`);
    }
    expect(records.slice(5)).toEqual([
      '6.0 d: deleted',
      '7.0 a: new, created at 1, version 2',
      '7.1 b: deleted',
      '7.2 c: new, created at 7, version 1',
    ]);
    const digest = new SnapshotDigest();
    digest.update(await read(0, edited.bytes));
    expect(digest.sum()).toEqual({ seal: 'right', sha256: edited.sha256, bytes: edited.bytes });
  },
);

test('an edit gets a later revision than an unfinished compaction, and than the writes after it', async () => {
  const compacted = Buffer.alloc(17);
  compacted.writeBigUInt64BE(9n);
  const buckets = new Map([['meta', new Map([['scheduledCompactRev', compacted]])]]).set('key', new Map());
  const bytes = boltFile(buckets, { pageBytes: 4096, perPage: 100, inlineMax: 4 });
  let readAt: ReadAt = async (offset, length) => bytes.subarray(offset, offset + length);
  for (const revision of ['10', '11']) {
    readAt = withOverlay(readAt, await editSnapshot(readAt, [put('a')]));
    expect((await readBackend(readAt)).revision).toBe(revision);
  }
});
