/** Tests that a restore and its undo check the disk before they change it. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterIdOf, memberId } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { Mutex } from '../../host/mutex.js';
import { stageRestoredData } from './install-restored-data.js';
import { quarantineForOperation } from './quarantine.js';
import { restoreQuarantinedData } from './restore-quarantined-data.js';

/** A WAL segment header written by a real etcd, and the cluster that it belongs to. */
const walHeader = Buffer.from(
  '040000000000008408041000000000001f00000000000081080110d1d4d7e9061a1508bcb69eace8ce8491d60110828b9abf86d7bfab6600',
  'hex',
);
const walClusterId = '6656feb867e68582';
const restore = { kind: 'restore', id: 'one', nodes: ['etcd0'], snapshot: {} };

test('a restore neither stages nor moves data on another file system than the recorded one', async () => {
  const { host, dataDir, mounted, listFiles } = nodeDuring(restore);
  writeWal(dataDir);
  const before = listFiles();
  const snapshots = { restore: vi.fn() };
  const stage = () => stageRestoredData({ host, snapshots, mutex: new Mutex() }, 'one');

  mounted.id = 'root disk';
  await expect(stage()).rejects.toThrow('different file system');
  await expect(quarantineForOperation(host, 'one')).rejects.toThrow('different file system');
  expect(snapshots.restore).not.toHaveBeenCalled();
  expect(listFiles()).toEqual(before);

  mounted.id = 'data disk';
  expect(await stage()).toEqual({ staged: true });
  expect(snapshots.restore).toHaveBeenCalledOnce();
});

test('an undo leaves quarantined data in place if it belongs to another cluster', async () => {
  const { host, dataDir, listFiles } = nodeDuring({ kind: 'undo', id: 'two', of: 'one' });
  writeWal(`${dataDir}.quarantine-one`);
  const before = listFiles();
  expect(await restoreQuarantinedData(host, 'two')).toEqual({ putBack: false });
  expect(listFiles()).toEqual(before);
});

/** Creates a node on which the operation is in progress. `walHeader` belongs to one of its previous clusters. */
function nodeDuring(operation: object) {
  const directory = mkdtempSync(join(tmpdir(), 'restore-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const dataDir = join(directory, 'data');
  const mounted = { id: 'data disk' };
  const ownId = memberId('a1');
  const spec = {
    node: 'etcd0',
    memberId: ownId,
    hold: operation,
    etcd: { dataDir },
    cluster: {
      bootstrapId: 'current',
      clusterId: clusterIdOf([ownId]),
      previous: [{ clusterId: walClusterId }],
    },
    initialCluster: [{ name: 'etcd0', memberId: ownId }],
  };
  const nothing = async () => undefined;
  const host = {
    config: { etcdUser: '' },
    files: linuxFiles,
    paths: { diskVerified: join(directory, 'verified'), firstStartPermit: join(directory, 'permit') },
    machine: { fileSystemOf: async () => mounted },
    services: { stop: nothing },
    store: { spec: async () => spec, trial: nothing, dataDirRecord: nothing, saveDataDirRecord: nothing },
    heal: {
      read: async () => ({ fileSystem: { dataDir, id: 'data disk' } }),
      journal: nothing,
      change: nothing,
    },
  } as unknown as AgentHost;
  return { host, dataDir, mounted, listFiles: () => readdirSync(directory, { recursive: true }) };
}

function writeWal(dataDir: string): void {
  const walDir = join(dataDir, 'member', 'wal');
  mkdirSync(walDir, { recursive: true });
  writeFileSync(join(walDir, '0000000000000000-0000000000000000.wal'), walHeader);
}
