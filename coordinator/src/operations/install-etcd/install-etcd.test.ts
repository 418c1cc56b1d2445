import { expect, it, vi } from 'vitest';
import * as transfer from '../../cluster/link/send-file.js';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { temporaryFile, x64Binary } from '../../testing/referenced-files.js';
import { type EtcdInstallRequest, installEtcdChange } from './install-etcd.js';

const emptyHost = { architecture: 'x64', etcd: { kind: 'missing' }, held: null, directory: '/opt/etcd' };

async function setUp() {
  const { file, section } = x64Binary();
  const world = await certifiedCluster(section);
  const installed: string[] = [];
  vi.spyOn(transfer, 'sendFile').mockResolvedValue(undefined as never);
  for (const { handlers, address } of world.nodes) {
    handlers['install.look'] = () => emptyHost;
    handlers['install.file'] = () => {
      installed.push(address.name);
      return { version: '3.5.30' };
    };
  }
  const change = (request: Partial<EtcdInstallRequest> = {}) =>
    installEtcdChange(world.context, { nodes: [], file, ...request });
  return { ...world, installed, change };
}

it('installs etcd only on the requested node', async () => {
  const { run, change, installed } = await setUp();
  await run(change({ nodes: ['n1', 'n1'] }));
  expect(installed).toEqual(['n1']);
});

it('skips a host whose etcd is in use, and reports an unreachable host as failed', async () => {
  const { run, change, installed, nodes } = await setUp();
  nodes[0].handlers['install.look'] = () => ({
    ...emptyHost,
    architecture: 'arm64',
    held: 'etcd is running',
  });
  nodes[2].isAgentDown = true;
  expect((await run(change())).outcomes).toMatchObject([
    { node: 'n1', kind: 'installed' },
    { node: 'n2', kind: 'failed' },
  ]);
  expect(installed).toEqual(['n1']);
});

it('refuses an altered, missing or incompatible file while planning', async () => {
  const { outline, change, nodes } = await setUp();
  nodes[0].handlers['install.look'] = () => ({ ...emptyHost, held: 'etcd is running' });
  await expect(outline(change({ file: temporaryFile('altered') }))).rejects.toThrow('has SHA-256');
  await expect(outline(change({ file: undefined }))).rejects.toThrow('not found');
  nodes[2].handlers['install.look'] = () => ({ ...emptyHost, architecture: 'arm64' });
  await expect(outline(change())).rejects.toThrow('cannot run on n2');
});

it('the phase is shown as done only for hosts on which etcd was installed', async () => {
  const { run, change, context, nodes } = await setUp();
  const done: string[] = [];
  vi.spyOn(context.progress, 'phase').mockImplementation(async (title, act) => {
    const result = await act({ note: () => {} });
    if (title.startsWith('Install')) done.push(title);
    return result;
  });
  nodes[0].handlers['install.look'] = () => ({ ...emptyHost, held: 'etcd is running' });
  nodes[2].handlers['install.file'] = () => Promise.reject(new Error('no space left'));
  expect((await run(change())).outcomes).toMatchObject([{ kind: 'installed' }, { kind: 'failed' }]);
  await run(change({ nodes: ['n0'] }));
  await run(change({ nodes: ['n0', 'n1'] }));
  expect(done).toEqual(['Install etcd on n1']);
});
