import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { expect, it } from 'vitest';
import { temporaryFile, x64Binary } from '../../testing/referenced-files.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { requireArchitecture } from './architecture.js';

async function releaseArchive(): Promise<string> {
  const archive = pack();
  archive.entry({ name: 'etcd', type: 'directory' });
  archive.entry({ name: 'etcd/README.md' }, 'text');
  archive.entry({ name: 'etcd/etcd' }, x64Binary().bytes);
  archive.finalize();
  return temporaryFile(gzipSync(await buffer(archive)));
}

it.each([
  ['a binary', async () => x64Binary().file],
  ['an archive', releaseArchive],
])('%s is accepted only if every host reports its architecture', async (_, create) => {
  const file = await create();
  const cluster = await runningCluster();
  const { links } = cluster.connect();
  cluster.setAll({ handlers: { 'install.look': () => ({ architecture: 'x64' }) as never } });
  await requireArchitecture(file, links);
  cluster.node('n2').handlers = { 'install.look': () => ({ architecture: 'arm64' }) as never };
  await expect(requireArchitecture(file, links)).rejects.toThrow('cannot run on n2');
  cluster.node('n2').isAgentUp = false;
  await expect(requireArchitecture(file, links)).rejects.toThrow('n2');
});
