/** The uploader with real segment files, a minimal S3 server and no WAL. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { parseSegmentName } from '@etcd-agent/etcd';
import { generateAgeIdentity } from '@etcd-agent/offsite';
import type { UploadConfig } from '@etcd-agent/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { UploadRound } from './round.js';
import { SegmentStore } from './segment-store.js';
import { SegmentUploader } from './segment-uploader.js';
import { linuxArchiveHost } from './worker.js';

const history = `${'0'.repeat(36)}-${'0'.repeat(16)}`;
const longTimeout = { timeout: 60_000 };

/** Starts an uploader on three segments that a previous worker wrote. */
async function withBacklog() {
  const logDir = await mkdtemp(join(tmpdir(), 'segments-'));
  const bucket = { isDown: false, received: [] as number[] };
  const server = createServer(({ url = '' }, response) => {
    if (bucket.isDown) return void response.writeHead(503).end();
    const name = parseSegmentName(basename(url), '.age');
    if (name) bucket.received.push(name.last);
    response.setHeader('etag', '"1"').end(name ? '' : '"owner"');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
    return rm(logDir, { recursive: true });
  });
  const previous = await SegmentStore.open(linuxArchiveHost, logDir, history);
  for (const last of [10, 20, 30])
    await previous.write({ history, after: last - 10, last, samples: [], entries: [] });
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = {
    settings: { endpoint, bucket: 'bucket', prefix: '', region: 'us-east-1' },
    credentials: { accessKeyId: 'id', secretAccessKey: 'secret' },
    recipients: [(await generateAgeIdentity()).recipient],
    owner: 'owner',
  } as UploadConfig;
  const uploader = await SegmentUploader.open(
    linuxArchiveHost,
    await SegmentStore.open(linuxArchiveHost, logDir, history),
    { logDir, history, bases: [] },
    endpoint,
  );
  const advance = (round: Partial<UploadRound>) =>
    uploader.advance({ config, cluster: 'test', destination: endpoint, delayMs: 0, confirmed: [], ...round });
  return { bucket, advance, logDir, config, endpoint };
}

test('after an outage, a successor uploads the backlog without a WAL, and reports that it has taken over', async () => {
  const { bucket, advance } = await withBacklog();
  let hasTakenOver = false;
  bucket.isDown = true;
  await vi.waitUntil(async () => (await advance({ delayMs: 1 })).problem, longTimeout);
  bucket.isDown = false;
  await vi.waitUntil(async () => {
    const { upload, uploadLagMs } = await advance({ delayMs: 1 });
    hasTakenOver ||= upload!.isActive;
    return uploadLagMs === null;
  }, longTimeout);
  expect([bucket.received, hasTakenOver]).toEqual([[10, 20, 30], true]);
  expect(await advance({ delayMs: 1 })).toMatchObject({ problem: null, upload: { isActive: false } });
});

test('an agent waits for its turn, and then skips the segments that a peer has uploaded completely', async () => {
  const { bucket, advance } = await withBacklog();
  expect((await advance({ delayMs: 3_600_000 })).upload?.isActive).toBe(false);
  await vi.waitUntil(
    async () => (await advance({ confirmed: [{ after: 0, last: 15 }] })).uploadLagMs === null,
    longTimeout,
  );
  expect(bucket.received).toEqual([20, 30]);
});

test('upload progress survives a restart, but does not apply to a new bucket', async () => {
  const { advance, logDir, config, endpoint } = await withBacklog();
  const ranges = [{ after: 0, last: 30 }];
  await advance({ confirmed: ranges });
  const restartWith = async (destination: string) => {
    const store = await SegmentStore.open(linuxArchiveHost, logDir, history);
    const uploader = await SegmentUploader.open(
      linuxArchiveHost,
      store,
      { logDir, history, bases: [] },
      destination,
    );
    return uploader.advance({ config, cluster: 'test', destination, delayMs: 3_600_000, confirmed: [] });
  };
  expect(await restartWith(endpoint)).toMatchObject({ upload: { ranges }, uploadLagMs: null });
  expect(await restartWith('new')).toMatchObject({
    upload: { destination: 'new', ranges: [] },
    uploadLagMs: expect.any(Number),
  });
});
