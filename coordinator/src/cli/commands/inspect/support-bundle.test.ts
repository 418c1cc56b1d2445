import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  WriteStream,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as gather from '../../../cluster/status/gather.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import type { CliOptions } from '../../definitions/index.js';
import { supportBundleHandler } from './support-bundle.js';

/** `runningCluster` restores the spies. */
async function bundleTarget() {
  const cluster = await runningCluster();
  vi.spyOn(gather, 'gatherStatus').mockRejectedValue(new Error('no status'));
  const directory = mkdtempSync(join(tmpdir(), 'support-bundle-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'bundle.tar.gz');
  const other = join(directory, 'other');
  writeFileSync(other, 'existing');
  const write = () => supportBundleHandler(cluster.context, { file } as CliOptions<'support-bundle'>);
  return { cluster, directory, file, other, write };
}

test('the bundle is private, and omits a private key that appears in a log', async () => {
  const { cluster, file, write } = await bundleTarget();
  cluster.node('n0').handlers['logs.read'] = () => ({
    text: 'etcd is ready\n-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----\n',
  });
  await write();
  const text = gunzipSync(readFileSync(file)).toString();
  expect(text).toContain('etcd is ready');
  expect(text).not.toContain('c2VjcmV0');
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

test.each(['file', 'symbolic link'])(
  'a %s that appears during collection is neither overwritten nor deleted',
  async (kind) => {
    const { cluster, file, other, write } = await bundleTarget();
    cluster.node('n0').handlers['logs.read'] = ({ of }) => {
      if (of === 'etcd' && kind === 'file') writeFileSync(file, 'existing');
      else if (of === 'etcd') symlinkSync(other, file);
      return { text: '' };
    };
    await expect(write()).rejects.toMatchObject({ parts: { exit: 'refused' } });
    expect(readFileSync(file, 'utf8')).toBe('existing');
  },
);

test('a failed write deletes only the partial bundle', async () => {
  const { directory, write } = await bundleTarget();
  vi.spyOn(WriteStream.prototype, 'write').mockImplementation(function (this: WriteStream) {
    this.destroy(new Error('disk full'));
    return false;
  });
  await expect(write()).rejects.toThrow('disk full');
  expect(readdirSync(directory)).toEqual(['other']);
});
