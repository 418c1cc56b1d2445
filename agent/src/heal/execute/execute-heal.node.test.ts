/** Tests the healing steps that stop or start etcd, or change its data directory. */

import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { linkNewWal } from '../../member/data/wal-links.js';
import { testPermit } from '../../member/testing/fake-gate.js';
import { readFile, writeFile } from '../../member/testing/fake-node.js';
import { member, observed, testMemberId } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';

const newId = testMemberId(7);
let node: StepFixture;
beforeEach(async () => {
  node = new StepFixture();
  await node.beginRepair();
});
const journal = () => node.host.heal.journal();
const interruptions = [
  ['the journal cannot be written', () => node.failOn(node.paths.repair)],
  [
    'the observation becomes stale during a write',
    () => {
      node.beforeChange = () => {
        node.isStale = true;
      };
    },
  ],
] as const;

describe.each(['stopEtcd', 'stopVoter'] as const)('%s', (kind) => {
  it('stops etcd and revokes the first-start permit', async () => {
    writeFile(node.paths.firstStartPermit);
    await node.run({ kind });
    expect(node.service).toBe('inactive');
    expect(existsSync(node.paths.firstStartPermit)).toBe(false);
    expect((await journal())?.stage).toBe('stopping');
  });

  it.each([...interruptions, ['the stop fails', () => node.failOn('stop')] as const])(
    'fails with etcd running if %s',
    async (_, arrange) => {
      arrange();
      await expect(node.run({ kind })).rejects.toThrow(/injected|stale/);
      expect(node.service).toBe('active');
    },
  );
});

it.each([
  ['fence', 5],
  ['stopFormer', undefined],
] as const)('before the %s rule stops etcd, the stored fence is %s', async (rule, fencedBy) => {
  await node.host.heal.closeJournal();
  node.failOn('stop');
  const step = { kind: 'stopEtcd' } as const;
  await expect(
    node.run(step, { decision: { rule, step, why: '', evidence: { generation: 5 } } }),
  ).rejects.toThrow('injected');
  expect((await node.host.heal.read()).fencedBy).toBe(fencedBy);
});

it.each(['startEtcd', 'restartEtcd'] as const)(
  '%s needs a fresh observation, but no writable counter',
  async (kind) => {
    await node.host.heal.closeJournal();
    node.isStale = true;
    await expect(node.run({ kind, permit: testPermit('boot') })).rejects.toThrow('stale');
    expect(node.pid).toBe(1);
    node.isStale = false;
    node.failOn(node.paths.healing);
    await node.run({ kind, permit: testPermit('boot') });
    expect(node.pid).toBe(2);
  },
);

it('startEtcd repairs the files that etcd needs, and does not permit an empty start', async () => {
  const { key } = await node.writeCertificates();
  node.writeData();
  node.useWalDisk();
  node.facts = { files: { kind: 'damaged', which: [] } };
  await node.run({ kind: 'startEtcd', permit: testPermit('boot') });
  expect(readFile(node.paths.etcdKey)).toBe(key);
  expect(readdirSync(node.unit!.walDir!)).toHaveLength(1);
  expect([node.paths.diskVerified, node.paths.firstStartPermit].map(existsSync)).toEqual([true, false]);
  expect(node.isStartReported).toBe(true);
});

it('restoreFiles rewrites etcd.conf for an existing cluster, unless the certificates are lost', async () => {
  await node.run({ kind: 'restoreFiles' });
  expect(existsSync(node.paths.etcdConf)).toBe(false);
  await node.writeCertificates();
  await node.run({ kind: 'restoreFiles' });
  expect(readFile(node.paths.etcdConf)).toMatch(/CLUSTER_STATE="?existing/);
});

describe('quarantineData', () => {
  const step = { kind: 'quarantineData' } as const;
  const anotherDirectory = {
    data: { ...observed().data, dir: { dev: 1, ino: 99 }, wal: { kind: 'none' } },
  } as const;
  beforeEach(() => node.writeData());

  it.each([1, 20])(
    'adds the moved data to a journal with %i entries, and keeps the first',
    async (length) => {
      await node.beginRepair({ quarantines: Array.from({ length }, (_, at) => join(node.root, `q${at}`)) });
      await node.run(step);
      const { quarantines } = (await journal())!;
      expect(quarantines).toHaveLength(Math.min(length + 1, 20));
      expect(quarantines[0]).toBe(join(node.root, 'q0'));
      expect(readFile(join(quarantines.at(-1)!, 'member/snap/db'))).toBe('keys');
      expect(existsSync(node.database)).toBe(false);
      expect((await node.host.store.dataDirRecord())?.stage).toBe('retired');
    },
  );

  it.each([
    ...interruptions,
    ['the directory cannot be marked as retired', () => node.failOn(node.paths.dataDirRecord)] as const,
    [
      'the directory was replaced during the repair',
      () => {
        node.facts = anotherDirectory;
      },
    ] as const,
  ])('leaves the data in place if %s', async (_, arrange) => {
    arrange();
    await expect(node.run(step)).rejects.toThrow(/injected|stale|refusing/);
    expect(readFile(node.database)).toBe('keys');
  });

  it('does not list data that must be kept, so that it is never pruned', async () => {
    await node.run({ ...step, keep: true });
    const kept = readdirSync(node.root).find((name) => name.startsWith('data.quarantine'));
    expect(readFile(`${node.root}/${kept}/member/snap/db`)).toBe('keys');
    expect(await journal()).toMatchObject({ quarantines: [] });
  });

  it.each([
    ['clears', {}, false],
    ['keeps', { newId }, true],
  ])('after a failed join, %s the joining flag of journal %j', async (_, change, joining) => {
    await node.beginRepair({ joining: true, ...change });
    node.facts = anotherDirectory;
    await node.run(step);
    expect(await journal()).toMatchObject({ joining });
  });
});

describe('startJoin', () => {
  const step = { kind: 'startJoin', id: newId, permit: testPermit('join') } as const;
  beforeEach(() => {
    node.service = 'inactive';
  });

  it('starts the new member with the live member list and a permit for its ID', async () => {
    const { key } = await node.writeCertificates();
    node.useWalDisk();
    node.etcd.members = [member(0), member(4), member(2, { id: newId, name: '' })];
    await node.run(step);
    expect(node).toMatchObject({
      service: 'active',
      isEnabled: true,
      isStartReported: true,
      unit: { dataDir: node.dataDir },
    });
    expect(readFile(node.paths.firstStartPermit)).toBe(`${newId}\n`);
    expect(readFile(node.paths.etcdConf)).toMatch(/CLUSTER_STATE="?existing/);
    for (const at of [0, 2, 4])
      expect(readFile(node.paths.etcdConf)).toContain(`etcd${at}=${member(at).peerURLs[0]}`);
    expect(readFile(node.paths.etcdKey)).toBe(key);
    expect(existsSync(node.paths.diskVerified)).toBe(true);
    expect(await journal()).toMatchObject({ joining: true });
    expect((await node.host.store.dataDirRecord())?.stage).toBe('claimed');
    expect((await node.host.heal.read()).fileSystem?.wal?.path).toMatch('etcd-wal-');
  });

  it.each([
    ...interruptions,
    [
      'the WAL disk is not mounted',
      () => {
        node.spec.etcd.walDir = node.walDisk;
      },
    ] as const,
  ])('does not permit an empty start if %s', async (_, arrange) => {
    arrange();
    await expect(node.run(step)).rejects.toThrow(/injected|stale|not mounted/);
    expect(existsSync(node.paths.firstStartPermit)).toBe(false);
    expect(node.service).toBe('inactive');
    expect(await journal()).toMatchObject({ joining: false });
  });

  it.each([
    ['switches to the binary that the other members run', 'auto', false, '3.6.5'],
    ['keeps a configured binary', '/opt/etcd', false, undefined],
    ['keeps its binary after canceling a downgrade', 'auto', true, undefined],
  ])('%s', async (_, etcdBinary, isDowngrading, active) => {
    await node.writeCertificates();
    node.writeBinary('3.6.5');
    node.host.config.etcdBinary = etcdBinary;
    node.host.cancelDowngrade = async () => isDowngrading;
    for (const at of [0, 1]) node.etcd.statuses[at] = { version: '3.6.5' };
    await node.run(step, { observation: node.etcd.observation({ 2: { list: undefined } }) });
    expect(node.activeBinary).toBe(active);
  });
});

describe('removeReceived', () => {
  const step = { kind: 'removeReceived', id: newId } as const;

  it.each([
    ...interruptions,
    ['the database cannot be deleted', () => node.failOn(join(node.dataDir, 'member/snap'))] as const,
  ])('keeps the WAL and the database if %s', async (_, arrange) => {
    node.writeData({ memberId: newId });
    arrange();
    await expect(node.run(step)).rejects.toThrow(/injected|stale/);
    expect([node.segment, node.database].map(existsSync)).toEqual([true, true]);
  });

  it('keeps a database that has no WAL to identify it', async () => {
    writeFile(node.database, 'keys');
    await expect(node.run(step)).rejects.toThrow('refusing');
    expect(readFile(node.database)).toBe('keys');
  });

  it('deletes only its own directory on the WAL disk', async () => {
    node.useWalDisk();
    await linkNewWal(node.host, node.spec.etcd, undefined);
    mkdirSync(join(node.dataDir, 'member/wal-parent/wal'));
    node.writeData({ memberId: newId });
    writeFile(join(node.walDisk, 'other'));
    await node.run(step);
    expect(readdirSync(node.walDisk)).toEqual(['other']);
  });
});

it.each(['startEtcd', 'startJoin'] as const)('%s waits until the start job has run', async (kind) => {
  node.queueStartJob();
  await node.run(
    kind === 'startJoin'
      ? { kind, id: newId, permit: testPermit('join') }
      : { kind, permit: testPermit('boot') },
  );
  expect((await node.host.services.observe()).kind).toBe('active');
});

it.each([
  [{ kind: 'disputed', groups: [], copies: [] }, true],
  [{ kind: 'differ', others: [], agreeing: 2 }, undefined],
] as const)('a repair that begins with the hashes %j keeps the data: %s', async (hashes, keepsData) => {
  node.facts = { hashes };
  await node.run({ kind: 'beginRepair', oldId: newId });
  expect((await journal())?.keepsData).toBe(keepsData);
});
