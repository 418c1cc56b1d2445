import { renameSync, rmSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';
import { journal } from '../../heal/plan/testdata/observed-states.js';
import { FakeNode, restoreHold } from '../testing/fake-node.js';
import { areDevicesRenamed, compareFileSystems, recordFileSystems } from './file-systems.js';
import { quarantinePaths } from './quarantine-data.js';

let node: FakeNode;
beforeEach(async () => {
  node = new FakeNode();
  node.useWalDisk();
  node.mounts.set(node.dataDir, 'ext4 /dev/sda').set(node.walDisk, 'ext4 /dev/sdb');
  await recordFileSystems(node.host, node.spec.etcd);
});

it.each<[string, string, () => unknown]>([
  ['same', 'nothing has changed', () => {}],
  ['other', 'the data disk is unmounted', () => node.mounts.delete(node.dataDir)],
  ['other', 'the WAL disk is replaced', () => node.mounts.set(node.walDisk, 'xfs /dev/sdb')],
  [
    'other',
    'a new WAL directory is on the root file system',
    () => {
      node.spec.etcd.walDir = `${node.root}/new`;
    },
  ],
  [
    'other',
    'a new WAL directory is on the data disk',
    () => {
      node.spec.etcd.walDir = `${node.dataDir}/new`;
    },
  ],
  [
    'neverSeen',
    'the data directory is new',
    () => {
      node.spec.etcd.dataDir += '/new';
    },
  ],
])('the file systems count as "%s" if %s', async (result, _, arrange) => {
  arrange();
  expect(await compareFileSystems(node.host, node.spec.etcd, (await node.host.heal.read()).fileSystem)).toBe(
    result,
  );
});

describe('a disk with a new device name', () => {
  beforeEach(() => {
    node.writeData();
    node.mounts.set(node.dataDir, 'ext4 /dev/sdc');
  });

  it("is recognized by this cluster's WAL, even if a restore or repair has moved it aside", async () => {
    expect(await areDevicesRenamed(node.host, node.spec)).toBe(true);
    const { sibling } = quarantinePaths(node.dataDir, restoreHold.id);
    renameSync(node.dataDir, sibling);
    expect(await areDevicesRenamed(node.host, { ...node.spec, hold: restoreHold })).toBe(true);
    await node.host.heal.saveJournal(journal({ quarantines: [sibling] }));
    expect(await areDevicesRenamed(node.host, node.spec)).toBe(true);
  });

  it.each<[string, () => unknown]>([
    ['it has no WAL', () => rmSync(node.segment)],
    ["it has another cluster's WAL", () => node.writeData({ clusterId: 'd000000000000000' })],
    ['it has another type', () => node.mounts.set(node.dataDir, 'xfs /dev/sdc')],
    ['the WAL disk has another type', () => node.mounts.set(node.walDisk, 'xfs /dev/sdb')],
    [
      'the WAL disk is not mounted',
      () => {
        node.spec.etcd.walDir = `${node.root}/new`;
      },
    ],
  ])('is not recognized if %s', async (_, arrange) => {
    arrange();
    expect(await areDevicesRenamed(node.host, node.spec)).toBe(false);
  });
});
