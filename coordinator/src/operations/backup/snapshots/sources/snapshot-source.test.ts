import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { localDisk } from '../../../../base/local-disk.js';
import { FakeCluster } from '../../../recovery/testing/fake-cluster.js';
import { hostedSource, withSelectedKeys } from './snapshot-source.js';

const read = (path: string) => text(localDisk.createReadStream(path));

it.each([
  ['a prefix is selected', '/a', 'right', true, 'extract'],
  ['every key is selected', '', 'right', true, 'backup'],
  ['the backup has no checksum', '/a', 'none', true, 'backup'],
  ['the agent cannot select keys', '/a', 'right', false, 'backup'],
] as const)('only the backup remains on the host if %s', async (_, prefix, seal, canSelect, expected) => {
  const { context, nodes } = await FakeCluster.create();
  const [node] = nodes;
  if (canSelect) node.handlers['snapshot.selectKeys'] = () => node.store('extract');
  const source = hostedSource(context, { link: node.link, snapshot: node.store('backup', { seal }) });
  const filter = { prefix: Buffer.from(prefix) };
  expect(await withSelectedKeys(context, source, filter, read)).toBe(expected);
  expect(node.snapshotContents).toEqual(['backup']);
});

it.each([
  ['has another checksum', 'bakcup', 6, 'checksum mismatch'],
  ['exceeds its declared size', 'backup', 5, 'checksum mismatch'],
  ['would fill the disk', 'backup', 2 ** 60, 'is free'],
])('a download that %s is not used', async (_, received, bytes, message) => {
  const { context, nodes } = await FakeCluster.create();
  const [node] = nodes;
  node.amend('snapshot.readBinary', { attachment: Buffer.from(received) });
  const source = hostedSource(context, { link: node.link, snapshot: { ...node.store('backup'), bytes } });
  await expect(source.withFile(read)).rejects.toThrow(message);
});
