import { join } from 'node:path';
import { type Fault, historyIdOf } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { Snapshots } from '../snapshots/snapshots.js';
import { BackupNode, foreignIds, ownIds } from '../testing/backup-node.js';
import { createFile, sha256Of, snapshotBytes, writeWal } from '../testing/data-files.js';
import { HostSalvage } from './host-salvage.js';
import { KeyHistory } from './key-history.js';

async function setUp() {
  const node = new BackupNode();
  const snapshots = new Snapshots(node.host);
  const healer = { spec: async () => node.spec } as never;
  const keyHistory = new KeyHistory(node.host, healer, snapshots);
  const bytes = snapshotBytes(99);
  const worker = vi.spyOn(keyHistory, 'run').mockImplementation(async () => ({
    path: createFile(join(node.directory, 'result'), bytes),
    revision: 7,
    digest: { sha256: sha256Of(bytes), bytes: bytes.length, seal: 'right' as const },
  }));
  const salvage = new HostSalvage(node.host, healer, snapshots, {} as never, keyHistory);
  const history = historyIdOf(node.spec.cluster);
  const signal = AbortSignal.abort();
  let requests = 0;
  return {
    node,
    worker,
    store: await snapshots.store(),
    exportLog: (piece: object) => salvage.exportLog({ history, piece } as never, signal),
    run: (base: object, pieces: object[] = [], exports: string[] = []) =>
      salvage.run(
        { requestId: String(requests++), history, plan: { base, pieces }, exports } as never,
        signal,
      ),
  };
}

test.each([
  ['data', 'read'],
  ['data.quarantine-own', 'read'],
  ['data.quarantine-foreign', 'refused'],
  ['data/nested', 'refused'],
])('a WAL or database in %s is %s', async (directory, expected) => {
  const { node, exportLog, run } = await setUp();
  for (const name of ['older', 'own']) writeWal(`${node.dataDir}.quarantine-${name}`, ownIds);
  writeWal(`${node.dataDir}.quarantine-foreign`, foreignIds);
  const wal = { kind: 'wal', name: join(node.directory, directory, 'member/wal') };
  const database = { kind: 'database', name: join(node.directory, directory, 'member/snap/db') };
  for (const request of [() => exportLog(wal), () => run({ kind: 'empty' }, [wal]), () => run(database)])
    expect(
      await request().then(
        () => 'read',
        (error: Fault) => error.kind,
      ),
    ).toBe(expected);
});

test('received logs are deleted only after a successful salvage, and scheduled snapshots never', async () => {
  const { node, store, worker, run } = await setUp();
  const backup = node.addSnapshot();
  const log = node.addSnapshot({ origin: 'received' });
  const piece = { kind: 'wal', name: 'on another host' };
  const salvage = () =>
    run({ kind: 'snapshot', name: backup.name }, [piece, piece], [backup.sha256, log.sha256]);
  worker.mockRejectedValueOnce(new Error('killed'));
  await expect(salvage()).rejects.toThrow('killed');
  const { snapshot } = await salvage();
  expect(await store.list()).toEqual([backup, { ...snapshot, origin: 'received' }]);
});

test('an altered or damaged snapshot is not used as the base', async () => {
  const { node, store, run } = await setUp();
  const damaged = node.addSnapshot();
  const altered = node.addSnapshot();
  createFile(store.pathOf(altered), snapshotBytes(9));
  await expect(run({ kind: 'snapshot', name: altered.name })).rejects.toThrow('has SHA-256');
  node.verdict = { kind: 'damaged', reason: 'page 3' };
  await expect(run({ kind: 'snapshot', name: damaged.name })).rejects.toThrow('page 3');
});
