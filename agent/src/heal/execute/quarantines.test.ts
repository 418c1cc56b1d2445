/** Tests quarantine retention on real directories. */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLogger, linuxFiles, systemClock } from '@etcd-agent/platform';
import { healingPolicySchema, type MemberSpec } from '@etcd-agent/protocol';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { HealStore } from '../../host/state/heal-store.js';
import { recordFileSystems } from '../../member/data/file-systems.js';
import { linkNewWal } from '../../member/data/wal-links.js';
import { FakeNode, writeFile } from '../../member/testing/fake-node.js';
import { listRepairQuarantines, orphanedWal, pruneQuarantines } from './quarantines.js';

const kib = 1024;
const day = 86_400_000;
const etcd = { dataDir: '/nonexistent' } as MemberSpec['etcd'];
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'quarantines-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Returns the quarantines that survive pruning. Each is 100 KiB, and `ageDays` is the time since its repair finished. */
async function remainingAfterPrune(
  repairs: readonly { readonly names: readonly string[]; readonly ageDays: number }[],
  policy: { readonly quarantineMs?: number; readonly quarantineBytesMax?: number } = {},
): Promise<string[]> {
  const history = repairs.map(({ names, ageDays }) => ({
    quarantines: names.map((name) => join(directory, name)),
    endedAt: new Date(Date.now() - ageDays * day).toISOString(),
  }));
  for (const path of history.flatMap(({ quarantines }) => quarantines)) {
    mkdirSync(join(path, 'member/snap'), { recursive: true });
    // Sync the file, because its blocks may not be allocated until then.
    await linuxFiles.writeAtomic(join(path, 'member/snap/db'), Buffer.alloc(100 * kib, 1), { mode: 0o600 });
  }
  const heal = { read: async () => ({ history }) } as unknown as HealStore;
  const host = {
    files: linuxFiles,
    clock: systemClock,
    log: await createLogger({ name: 'test', level: 'fatal' }),
  };
  await pruneQuarantines(host, heal, { etcd, healing: healingPolicySchema.parse(policy) });
  return repairs.flatMap(({ names }) => names).filter((name) => existsSync(join(directory, name)));
}

it('keeps all quarantines that are within the age and size limits', async () => {
  const repairs = [
    { names: ['a', 'b'], ageDays: 6 },
    { names: ['c'], ageDays: 0 },
  ];
  expect(await remainingAfterPrune(repairs)).toEqual(['a', 'b', 'c']);
});

it('keeps the newest quarantine regardless of age', async () => {
  const repairs = [
    { names: ['a'], ageDays: 9 },
    { names: ['b'], ageDays: 8 },
  ];
  expect(await remainingAfterPrune(repairs)).toEqual(['b']);
});

it("keeps only the original data and the last attempt's data from an old repair that took several attempts", async () => {
  const repairs = [
    { names: ['former'], ageDays: 9 },
    { names: ['had', 'try-1', 'try-2', 'try-3'], ageDays: 8 },
  ];
  expect(await remainingAfterPrune(repairs)).toEqual(['had', 'try-3']);
});

it('keeps older quarantines, newest first, up to the size limit', async () => {
  const repairs = ['a', 'b', 'c', 'd'].map((name) => ({ names: [name], ageDays: 1 }));
  expect(await remainingAfterPrune(repairs, { quarantineBytesMax: 250 * kib })).toEqual(['b', 'c', 'd']);
});

it('keeps the newest existing quarantine if a newer one has already been deleted', async () => {
  mkdirSync(join(directory, 'elsewhere'));
  const heal = {
    read: async () => ({
      history: [
        { quarantines: [join(directory, 'elsewhere')], endedAt: new Date(0).toISOString() },
        { quarantines: [join(directory, 'gone')], endedAt: new Date().toISOString() },
      ],
    }),
  } as unknown as HealStore;
  const host = {
    files: linuxFiles,
    clock: systemClock,
    log: await createLogger({ name: 'test', level: 'fatal' }),
  };
  await pruneQuarantines(host, heal, { etcd, healing: healingPolicySchema.parse({}) });
  expect(existsSync(join(directory, 'elsewhere'))).toBe(true);
});

async function nodeWithSeparateWal() {
  const node = new FakeNode();
  node.useWalDisk();
  await linkNewWal(node.host, node.spec.etcd, undefined);
  return { node, home: (await recordFileSystems(node.host, node.spec.etcd)).wal!.path };
}

it('a separate WAL is orphaned only after its data directory is lost, and the WAL disk itself never is', async () => {
  const { node, home } = await nodeWithSeparateWal();
  const orphans = () => orphanedWal(node.host.files, node.host.heal, node.dataDir);
  expect(await orphans()).toEqual([]);
  rmSync(node.dataDir, { recursive: true });
  expect(await orphans()).toEqual([home]);
  await recordFileSystems(node.host, node.spec.etcd);
  expect(await orphans()).toEqual([]);
});

it('keeps an expired orphaned WAL that the member uses again', async () => {
  const { node, home } = await nodeWithSeparateWal();
  const history = [home, directory].map((path) => ({ quarantines: [path], endedAt: '2020-01-01T00:00:00Z' }));
  await pruneQuarantines(node.host, { read: async () => ({ history }) } as unknown as HealStore, node.spec);
  expect(existsSync(home)).toBe(true);
});

it("pruning keeps an operator's files, which then no longer count as a quarantine", async () => {
  const mine = ['a/backup/mine.db', 'a/member/snap/db.bak'].map((name) => join(directory, name));
  for (const path of mine) writeFile(path, 'mine');
  await remainingAfterPrune([
    { names: ['a'], ageDays: 9 },
    { names: ['b'], ageDays: 8 },
  ]);
  expect([...mine, join(directory, 'a/member/snap/db')].map(existsSync)).toEqual([true, true, false]);
  mkdirSync(join(directory, 'interrupted'));
  const history = ['b', 'a', 'interrupted'].map((name) => ({
    quarantines: [join(directory, name)],
    endedAt: '2020-01-01T00:00:00Z',
  }));
  const listed = await listRepairQuarantines(
    { files: linuxFiles, clock: systemClock },
    { read: async () => ({ history }) } as unknown as HealStore,
    { etcd, healing: healingPolicySchema.parse({}) },
  );
  expect(listed).toMatchObject([{ path: join(directory, 'b'), retention: 'protected' }]);
});
