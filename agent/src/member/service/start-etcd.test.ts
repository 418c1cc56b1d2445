import { existsSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';
import { journal, testMemberId } from '../../heal/plan/testdata/observed-states.js';
import { recordDataDir } from '../data/data-dir.js';
import { fakeGate, permitAnyStart } from '../testing/fake-gate.js';
import { FakeNode, otherBootstrapId, readFile, writeFile } from '../testing/fake-node.js';
import { quarantine, startEtcd } from './start-etcd.js';

let node: FakeNode;
let bootstrapId: string;
beforeEach(async () => {
  node = new FakeNode();
  bootstrapId = node.spec.cluster.bootstrapId;
  await node.host.store.saveSpec(node.spec);
});
const stage = async () => (await node.host.store.dataDirRecord())?.stage;

describe('starting etcd', () => {
  const markers = () => [node.paths.firstStartPermit, node.paths.diskVerified].filter(existsSync);
  const record = (recorded: 'claimed' | 'begun' | 'retired', id = bootstrapId) =>
    node.host.store.saveDataDirRecord({
      path: node.dataDir,
      dev: 1,
      ino: 2,
      bootstrapId: id,
      stage: recorded,
    });
  beforeEach(() => {
    node.service = 'inactive';
  });

  it.each([
    ['a new member', async () => {}],
    ['a member whose first start was interrupted', () => record('claimed')],
    ['a member of a new bootstrap', () => record('retired', otherBootstrapId)],
  ])('permits %s to start without data', async (_, arrange) => {
    await arrange();
    node.useWalDisk();
    await startEtcd(node.host, bootstrapId, permitAnyStart);
    expect([node.service, node.isEnabled, await stage()]).toEqual(['active', true, 'claimed']);
    expect(markers()).toHaveLength(2);
    expect(readFile(node.paths.etcdConf)).toMatch(/CLUSTER_STATE="?new/);
    expect((await node.host.heal.read()).fileSystem?.wal?.path).toMatch('etcd-wal-');
  });

  it('uses an existing WAL without a first-start permit, and waits for the start job', async () => {
    node.writeData();
    node.useWalDisk();
    node.queueStartJob();
    await startEtcd(node.host, bootstrapId, permitAnyStart);
    expect((await node.host.services.observe()).kind).toBe('active');
    expect(markers()).toEqual([node.paths.diskVerified]);
    expect(existsSync(`${node.dataDir}/member/wal-parent/wal`)).toBe(true);
  });

  it.each(['active', 'activating'] as const)('changes nothing if etcd is %s', async (kind) => {
    node.service = kind;
    expect(await startEtcd(node.host, bootstrapId, permitAnyStart)).toEqual({ started: false });
    expect(markers()).toEqual([]);
  });

  it.each<[string, () => unknown]>([
    [
      'the request is for another bootstrap',
      () => {
        bootstrapId = otherBootstrapId;
      },
    ],
    ['a repair is in progress', () => node.host.heal.saveJournal(journal())],
    ['the data directory was lost', () => record('begun')],
    [
      'only the WAL was lost',
      () => {
        writeFile(node.database);
        return recordDataDir(node.host, node.spec, 'begun');
      },
    ],
    ['the data was moved aside', () => record('retired')],
    [
      'a repaired member has no data',
      () =>
        node.host.heal.change((state) => ({ ...state, member: { bootstrapId, memberId: testMemberId(7) } })),
    ],
    ["the data is another member's", () => node.writeData({ memberId: testMemberId(1) })],
    [
      'the WAL disk is not mounted',
      () => {
        node.spec.etcd.walDir = node.walDisk;
      },
    ],
    ['the WAL fails its check', () => node.writeData()],
  ])('is refused if %s', async (_, arrange) => {
    await arrange();
    const isRefused = existsSync(node.segment) || existsSync(node.paths.repair);
    const check = () => fakeGate(() => (isRefused ? 'refused' : undefined)).permitStart('plannedRestart');
    await expect(startEtcd(node.host, bootstrapId, check)).rejects.toMatchObject({ kind: 'refused' });
    expect([node.service, markers()]).toEqual(['inactive', []]);
  });
});

describe('a reset', () => {
  it('stops etcd, moves its data aside and forbids an empty start', async () => {
    node.writeData();
    writeFile(node.paths.firstStartPermit);
    const { movedTo } = await quarantine(node.host, bootstrapId);
    expect(readFile(`${movedTo}/member/snap/db`)).toBe('keys');
    expect([node.service, await stage()]).toEqual(['inactive', 'retired']);
    expect([node.database, node.paths.firstStartPermit].filter(existsSync)).toEqual([]);
  });

  it.each<[string, () => unknown]>([
    [
      'the request is for another bootstrap',
      () => {
        bootstrapId = otherBootstrapId;
      },
    ],
    ["the data is another cluster's", () => node.writeData({ clusterId: 'd000000000000000' })],
    ['etcd cannot be stopped', () => node.failOn('stop')],
  ])('leaves etcd running on its data if %s', async (_, arrange) => {
    node.writeData();
    arrange();
    await expect(quarantine(node.host, bootstrapId)).rejects.toThrow(/left unchanged|injected/);
    expect([node.service, readFile(node.database)]).toEqual(['active', 'keys']);
  });

  it('does not move data that cannot be marked as retired', async () => {
    node.writeData();
    node.failOn(node.paths.dataDirRecord);
    await expect(quarantine(node.host, bootstrapId)).rejects.toThrow('injected');
    expect(readFile(node.database)).toBe('keys');
  });

  it.each(['missing', 'empty'])(
    'of another bootstrap leaves a directory alone that was %s until the stop',
    async (kind) => {
      if (kind === 'empty') writeFile(`${node.dataDir}/lost+found`);
      node.beforeChange = () => node.writeData();
      expect(await quarantine(node.host, otherBootstrapId)).toEqual({ movedTo: null });
      expect([readFile(node.database), await stage()]).toEqual(['keys', undefined]);
    },
  );
});
