import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ReplaySource } from './bucket-source.js';
import { concatLogSegments, openBucketSearch } from './replay-from-bucket.js';

test('a log above 64 GiB is refused before the download, with the last revision that fits', () => {
  const chain = [10, 20, 30].map((revision) => ({ revision, sizeBytes: 30 * 1024 ** 3 }));
  const source = { base: { name: 'base' }, chain } as unknown as ReplaySource;
  expect(() => concatLogSegments(source, vi.fn())).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ exit: 'refused', next: expect.stringContaining('--until 20') }),
    }),
  );
});

test('the segments are read over shared connections', async () => {
  const ports: unknown[] = [];
  const server = createServer(({ socket }, response) => {
    ports.push(socket.remotePort);
    response.end('<ListBucketResult></ListBucketResult>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const directory = mkdtempSync(`${tmpdir()}/from-bucket-`);
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(directory, { recursive: true });
  });
  const credentialsFile = `${directory}/credentials`;
  writeFileSync(credentialsFile, 'aws_access_key_id = a\naws_secret_access_key = b');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const s3 = { endpoint, bucket: 'b', prefix: '', region: 'r', credentialsFile };
  const { read } = await openBucketSearch(
    { topology: { name: 'c', snapshots: { s3 } } } as never,
    {} as never,
    { identities: [] } as never,
  );
  const source = { base: { from: { revision: 1 } }, chain: [] } as never;
  for (let at = 0; at < 20; at += 1)
    await expect(read(source, { key: `log/${at}` } as never)).rejects.toThrow();
  expect(ports).toHaveLength(21);
  expect(new Set(ports).size).toBeLessThan(10);
});
