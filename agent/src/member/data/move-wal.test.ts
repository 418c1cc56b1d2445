import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { link } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Files, linuxFiles, silentLogger, systemClock } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { pruneQuarantines } from '../../heal/execute/quarantines.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { HealStore } from '../../host/state/heal-store.js';
import { trackSyncs } from '../testing/track-syncs.js';
import { readWal } from './data-dir.js';
import { cleanUpWalMove, isWalMisplaced, moveWal } from './move-wal.js';
import { moveToQuarantine } from './quarantine-data.js';
import { etcdWalSetting, linkExistingWal, linkNewWal, walParentDirOf, walPathOf } from './wal-links.js';

const segment = '0000000000000000-0000000000000000.wal';
const chance = { uuid: randomUUID } as AgentHost['chance'];
const host = { files: linuxFiles, chance };

function scratch(): string {
  const dir = mkdtempSync(join(tmpdir(), 'move-wal-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return dir;
}

function directoriesIn(dir: string, disk: string | undefined) {
  return { dataDir: join(dir, 'data'), ...(disk === undefined ? {} : { walDir: join(dir, disk) }) };
}

/** Creates a WAL at the path that etcd is configured with. */
async function createMember(dir: string, disk: string | undefined): Promise<void> {
  const directories = directoriesIn(dir, disk);
  await linkNewWal(host, directories, undefined);
  const wal = etcdWalSetting(directories).walDir ?? walPathOf(directories.dataDir);
  mkdirSync(wal, { recursive: true });
  writeFileSync(join(wal, segment), 'entries');
}

/** Returns files on which every change fails after the first `changes`. Moving a symlink counts as two changes. */
function losingPower(changes: number): Files {
  let left = changes;
  const step = () => (left-- > 0 ? Promise.resolve() : Promise.reject(new Error('power cut')));
  return {
    ...linuxFiles,
    makeDirectory: (...args) => step().then(() => linuxFiles.makeDirectory(...args)),
    writeLink: (...args) => step().then(() => linuxFiles.writeLink(...args)),
    removeTree: (path) => step().then(() => linuxFiles.removeTree(path)),
    async move(from, to) {
      if ((await linuxFiles.readLink(from)) !== undefined) await step().then(() => link(from, to));
      await step().then(() => linuxFiles.move(from, to));
    },
  };
}

test.each([
  [undefined, 'new'],
  ['old', 'new'],
  ['old', undefined],
])(
  'a power cut at any step of moving the WAL from disk %s to disk %s leaves exactly one complete WAL',
  async (from, to) => {
    for (let changes = 0, isDone = false; !isDone; changes++) {
      const dir = scratch();
      await createMember(dir, from);
      const target = directoriesIn(dir, to);
      isDone = await moveWal({ files: losingPower(changes), chance }, target, undefined).then(
        () => true,
        () => false,
      );
      expect(changes).toBeLessThan(20);
      await cleanUpWalMove(linuxFiles, target.dataDir);
      await linkExistingWal(linuxFiles, target);
      for (const path of [
        walPathOf(target.dataDir),
        etcdWalSetting(target).walDir ?? walPathOf(target.dataDir),
      ])
        expect(readFileSync(join(path, segment), 'utf8'), `after ${changes} changes`).toBe('entries');
      await moveWal(host, target, undefined);
      expect(await isWalMisplaced(linuxFiles, target)).toBe(false);
      const homes = (disk: string) => (existsSync(join(dir, disk)) ? readdirSync(join(dir, disk)).length : 0);
      expect([homes('old'), homes('new')]).toEqual([0, to === undefined ? 0 : 1]);
      expect(readdirSync(join(target.dataDir, 'member'))).toEqual(['wal', 'wal-parent']);
    }
  },
);

test('one rename quarantines both the data directory and its separate WAL, and the next member gets a new WAL', async () => {
  const dir = scratch();
  await createMember(dir, 'disk');
  const directories = directoriesIn(dir, 'disk');
  const aside = (await moveToQuarantine(losingPower(2), directories.dataDir, 'x'))!;
  await linkNewWal(host, directories, undefined);
  expect(await readWal(linuxFiles, walPathOf(directories.dataDir))).toEqual({ kind: 'none' });
  expect(readFileSync(join(walPathOf(aside), segment), 'utf8')).toBe('entries');
});

test('pruning a quarantined data directory also deletes its separate WAL, unless the live member uses that WAL', async () => {
  const dir = scratch();
  const etcd = directoriesIn(dir, 'disk');
  const paths: string[] = [];
  for (const mark of ['a', 'b', 'c']) {
    await createMember(dir, 'disk');
    paths.push((await moveToQuarantine(linuxFiles, etcd.dataDir, mark))!);
  }
  const homes = await Promise.all(paths.map(async (path) => (await walParentDirOf(linuxFiles, path))!));
  mkdirSync(join(etcd.dataDir, 'member'), { recursive: true });
  await linuxFiles.writeLink(walPathOf(etcd.dataDir), join(homes[1]!, 'wal'));
  const history = paths.map((path) => ({ quarantines: [path], endedAt: '2020-01-01T00:00:00Z' }));
  await pruneQuarantines(
    { files: linuxFiles, clock: systemClock, log: silentLogger },
    { read: async () => ({ history }) } as unknown as HealStore,
    { etcd, healing: { quarantineMs: 1, quarantineBytesMax: 1 } } as MemberSpec,
  );
  expect(paths.map(existsSync)).toEqual([false, false, true]);
  expect(homes.map(existsSync)).toEqual([false, true, true]);
});

test('an adopted WAL on the configured disk stays, and a move to another disk syncs the copy and keeps the original', async () => {
  const dir = scratch();
  const directories = directoriesIn(dir, 'disk');
  expect(await isWalMisplaced(linuxFiles, directories)).toBe(false);
  for (const name of ['data/member', 'disk/wal']) mkdirSync(join(dir, name), { recursive: true });
  const segments = [segment, '0000000000000001-0000000000000009.wal'];
  for (const name of [...segments, '0.tmp']) writeFileSync(join(dir, 'disk/wal', name), name);
  await linuxFiles.writeLink(walPathOf(directories.dataDir), join(dir, 'disk/wal'));
  await moveWal(host, directories, undefined);
  expect(readdirSync(join(dir, 'disk'))).toEqual(['wal']);
  const wasSynced = await trackSyncs();
  await moveWal(host, directoriesIn(dir, 'new'), undefined);
  expect(wasSynced(join(walPathOf(directories.dataDir), segment))).toBe(true);
  expect(readdirSync(walPathOf(directories.dataDir))).toEqual(segments);
  expect(readdirSync(join(dir, 'disk'))).toEqual(['wal']);
});

test('a move first rolls back an interrupted one, and leaves the WAL in place if it fails itself', async () => {
  const dir = scratch();
  await createMember(dir, undefined);
  const target = directoriesIn(dir, 'new');
  const wal = walPathOf(target.dataDir);
  await linuxFiles.move(wal, `${wal}.previous`);
  const move: Files['move'] = (from, to) =>
    from.endsWith('.next') ? Promise.reject(new Error('I/O error')) : linuxFiles.move(from, to);
  await expect(moveWal({ files: { ...linuxFiles, move }, chance }, target, undefined)).rejects.toThrow(
    'I/O error',
  );
  expect(readFileSync(join(wal, segment), 'utf8')).toBe('entries');
});

test("moving the WAL keeps an operator's file, which does not block the next move", async () => {
  const dir = scratch();
  await createMember(dir, undefined);
  writeFileSync(join(dir, 'data/member/wal/notes.txt'), 'mine');
  await moveWal(host, directoriesIn(dir, 'disk'), undefined);
  await moveWal(host, directoriesIn(dir, undefined), undefined);
  const kept = (await linuxFiles.list(join(dir, 'data/member'))).find((name) => name.startsWith('wal.kept-'));
  expect(await linuxFiles.list(join(dir, 'data/member', kept!))).toEqual(['notes.txt']);
  expect(readFileSync(join(dir, 'data/member/wal', segment), 'utf8')).toBe('entries');
});
