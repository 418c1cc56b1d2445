import { join } from 'node:path';
import { encodeMessage, encodeSegment, zeroedRecordId, zeroedValueDigest } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { segmentPath } from './archive/layout.js';
import { loggedValues } from './logged-values.js';

const emptyHeader = Buffer.of(0xa2, 0x06, 0);

test('without a WAL, the archive confirms exactly the value that was written', async () => {
  const { directory: logDir } = new BackupNode();
  const history = 'history';
  for (const [after, revision] of [1, 2, 2, 2, 9].entries()) {
    const range = { after, last: after + 1 };
    const put = encodeMessage(undefined, undefined, undefined, encodeMessage('key', `value ${after}`));
    const data = Buffer.concat([put, emptyHeader]);
    createFile(
      segmentPath(logDir, history, { ...range, revision, atMs: 1 }),
      encodeSegment({ ...range, history, samples: [], entries: [{ index: range.last, data }] }),
    );
  }
  const records = ['value 2', 'value \0'].map((value) => ({
    revision: 3,
    key: 'key',
    storedKey: '03',
    digest: zeroedValueDigest(Buffer.from(value)),
  }));
  const job = { records, logDir, history, walDir: join(logDir, 'wal') };
  expect(await loggedValues(job)).toEqual([zeroedRecordId(records[0]!)]);
});
