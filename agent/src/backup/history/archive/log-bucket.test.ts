import { generateAgeIdentity } from '@etcd-agent/offsite';
import { historyIdOf } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { BackupNode } from '../../testing/backup-node.js';
import * as buckets from '../../uploads/open-bucket.js';
import { openLogBucket } from './log-bucket.js';
import { SegmentStore } from './segment-store.js';
import { SegmentUploader } from './segment-uploader.js';

test.each([
  ['ours', ['age-encryption']],
  ['theirs', []],
])('if the prefix is %s, the uploaded objects start with %j', async (owner, expected) => {
  const node = new BackupNode();
  const uploaded: string[] = [];
  vi.spyOn(buckets, 'openBucket').mockReturnValue({
    destination: { prefix: '' },
    get: async () => Buffer.from(JSON.stringify({ owner })),
    put: async (_: string, bytes: Buffer) => uploaded.push(bytes.toString('latin1', 0, 14)),
  } as never);
  const host = { ...node.host, openBucket: openLogBucket } as never;
  const history = historyIdOf(node.spec.cluster);
  const store = await SegmentStore.open(host, node.directory, history);
  await store.write({ history, after: 0, last: 1, samples: [], entries: [] });
  const uploader = await SegmentUploader.open(
    host,
    store,
    { logDir: node.directory, history, bases: [] },
    's3',
  );
  const config = { owner: 'ours', recipients: [(await generateAgeIdentity()).recipient] } as never;
  const isSettled = async () => {
    const status = await uploader.advance({
      config,
      cluster: 'prod',
      destination: 's3',
      delayMs: 0,
      confirmed: [],
    });
    return status.problem !== null || status.uploadLagMs === null;
  };
  await vi.waitUntil(isSettled, { interval: 1, timeout: 60_000 });
  expect(uploaded).toEqual(expected);
});
