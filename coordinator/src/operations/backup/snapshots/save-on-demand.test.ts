import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { EtcdError } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { beforeEach, expect, it } from 'vitest';
import { localDisk } from '../../../base/local-disk.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { damagedSnapshotBytes, snapshotBytes } from '../../recovery/testing/snapshot-bytes.js';
import { replaceDuringTest, temporaryDirectory } from '../../recovery/testing/test-state.js';
import { takeOnDemandSnapshot } from './save-on-demand.js';

let fake: FakeCluster;
let file: string;
let download: () => Buffer;
beforeEach(async () => {
  fake = await FakeCluster.create();
  file = join(temporaryDirectory(), 'saved.db');
  download = () => snapshotBytes;
  const client = {
    async *snapshot() {
      yield { pieces: [download()], remainingBytes: 0 };
    },
    countKeys: () => Promise.reject(new EtcdError('compacted', '', 'compacted')),
    close() {},
  };
  replaceDuringTest(etcdNetwork, { connectSnapshots: () => client as never });
  for (const node of fake.nodes)
    node.handlers['snapshot.beginBinary'] = () => ({ received: node.store(download()).bytes });
});

function save(more: Partial<Parameters<typeof takeOnDemandSnapshot>[1]> = {}) {
  return takeOnDemandSnapshot(fake.context, {
    file,
    directory: dirname(file),
    from: 'etcd0',
    verify: true,
    ...more,
  });
}

/** Whether each recorded snapshot counts as verified. */
async function verified(): Promise<boolean[]> {
  let found: boolean[] = [];
  await tryUpdateSnapshotIndex(fake.cluster.state, 'test', (entries) => {
    found = entries.map((entry) => entry.verified !== null);
    return [...entries];
  });
  return found;
}

it('a new file does not inherit the verification of an earlier one at its path', async () => {
  await save({ file: dirname(file) });
  await save();
  expect(await verified()).toEqual([true, true]);
  rmSync(file);
  await save({ verify: false });
  expect(await verified()).toEqual([true, false]);
});

it.each<[string, () => unknown, string]>([
  [
    'the database is damaged',
    () => {
      download = () => damagedSnapshotBytes;
    },
    'the database of etcd0',
  ],
  [
    'the test restore fails',
    () => fake.nodes[0].fail('snapshot.verify', new Fault('refused', 'cannot load')),
    'cannot load',
  ],
])('keeps the file as unverified if %s', async (_, arrange, message) => {
  arrange();
  await expect(save()).rejects.toThrow(message);
  expect(existsSync(file)).toBe(true);
  expect(await verified()).toEqual([false]);
});

it('refuses an existing file before the download', async () => {
  writeFileSync(file, 'earlier');
  download = () => expect.unreachable();
  await expect(save()).rejects.toThrow('already exists');
  expect(readFileSync(file, 'utf8')).toBe('earlier');
});

it('saves nothing without a quorum unless the member is named, or before the bootstrap', async () => {
  for (const node of fake.nodes.slice(1)) node.powerOff();
  await expect(save({ from: undefined })).rejects.toThrow('could be stale');
  await fake.updateRecord({ completedAt: undefined });
  await expect(save()).rejects.toThrow('bootstrapped');
  expect(existsSync(file)).toBe(false);
});

it('postpones maintenance during the download', async () => {
  await fake.extendTopology('maintenance: {}');
  let isHeld = false;
  fake.nodes[0].handlers['maintenance.hold'] = ({ forMs }) => {
    isHeld = forMs > 0;
    return { defragmenting: false };
  };
  download = () => (isHeld ? snapshotBytes : expect.unreachable());
  await save({ verify: false });
  expect(isHeld).toBe(false);
});

it.each([
  [false, 'fulfilled'],
  [true, 'rejected'],
])('if the audit log fills the disk and verify is %s, the save is %s', async (verify, status) => {
  download = () => {
    replaceDuringTest(localDisk.files, {
      appendDurable: (path) => Promise.reject(new FileError('write', path, 'ENOSPC', 'no space')),
    });
    return snapshotBytes;
  };
  expect(await Promise.allSettled([save({ verify })])).toMatchObject([{ status }]);
  expect(existsSync(file)).toBe(true);
});
