import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MemberId } from '@etcd-agent/etcd';
import {
  diskVerifiedText,
  FileError,
  linuxFiles,
  readDiskVerified,
  stopMarkPaths,
  systemClock,
} from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { WalTracker } from './wal-tracker.js';

const bootId = '6c1c7a0e-0000-4000-8000-000000000000';
const memberId = '8e9e05c52164694d' as MemberId;

function world() {
  const dir = mkdtempSync(join(tmpdir(), 'seen-log-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const diskVerifiedPath = join(dir, 'cleared');
  const host = {
    files: linuxFiles,
    clock: systemClock,
    paths: {
      diskVerified: diskVerifiedPath,
      observedLog: join(dir, 'seen-log'),
      openFiles: join(dir, 'open-files.json'),
    },
    machine: { bootId: async () => bootId },
  } as unknown as ConstructorParameters<typeof WalTracker>[0];
  const dataDir = join(dir, 'data');
  const wal = join(dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  mkdirSync(join(dataDir, 'member', 'wal'), { recursive: true });
  writeFileSync(wal, 'the beginning');
  // Write the record as the agent does before starting etcd.
  writeFileSync(diskVerifiedPath, diskVerifiedText({ bootId, mark: undefined }));
  const marked = async () => (await readDiskVerified(linuxFiles, diskVerifiedPath))?.mark;
  return { host, diskVerifiedPath, dataDir, wal, marked, serving: { pid: 1, dataDir, memberId } };
}

test('the agent keeps its saved WAL position current while etcd serves, and does not recreate that record once it is deleted', async () => {
  const { host, diskVerifiedPath, wal, marked, serving } = world();
  const log = new WalTracker(host);
  await log.follow(serving);
  expect(await marked()).toMatchObject({ member: memberId, offset: 0 });
  appendFileSync(wal, ' and what was acknowledged');
  await log.follow(serving);
  expect(await marked()).toMatchObject({ offset: 'the beginning and what was acknowledged'.length - 16 });
  rmSync(diskVerifiedPath);
  await log.follow(serving);
  expect(await marked()).toBeUndefined();
  expect(await log.isCut(serving.dataDir, memberId, false)).toBe(false);
});

test('an idle WAL is not read again until it is written to', async () => {
  const { host, wal, marked, serving } = world();
  // Advance the clock so that no file counts as recently modified.
  const clock = { ...systemClock, now: () => new Date(Date.now() + 60_000) };
  let reads = 0;
  const files = {
    ...linuxFiles,
    readRange: (path: string, offset: number, bytes: number) => {
      reads += 1;
      return linuxFiles.readRange(path, offset, bytes);
    },
  };
  const log = new WalTracker({ ...host, clock, files });
  // The first call writes the WAL mark, which changes the disk verification record.
  for (const _ of [1, 2]) await log.follow(serving);
  const before = reads;
  await log.follow(serving);
  expect(reads).toBe(before);
  appendFileSync(wal, ' and what was acknowledged');
  await log.follow(serving);
  expect(await marked()).toMatchObject({ offset: 'the beginning and what was acknowledged'.length - 16 });
});

test('a full disk preserves the saved WAL position and does not fail the poll', async () => {
  const { host, wal, marked, serving } = world();
  await new WalTracker(host).follow(serving);
  const before = await marked();
  appendFileSync(wal, ' and what was acknowledged');
  const writeAtomic = () => Promise.reject(new FileError('write', '/run', 'ENOSPC', 'no space left'));
  await new WalTracker({ ...host, files: { ...linuxFiles, writeAtomic } }).follow(serving);
  expect(await marked()).toEqual(before);
});

test('a WAL truncated under a running etcd is detected and does not update the saved WAL position', async () => {
  const { host, diskVerifiedPath, wal, serving } = world();
  const log = new WalTracker(host);
  appendFileSync(wal, ' and what was acknowledged');
  await log.follow(serving);
  const before = readFileSync(diskVerifiedPath, 'utf8');
  truncateSync(wal, 'the beginning'.length);
  await log.follow(serving);
  // The same applies to a newly started agent.
  const next = new WalTracker(host);
  await next.takeOver();
  await next.follow(serving);
  expect(readFileSync(diskVerifiedPath, 'utf8')).toBe(before);
  expect(await next.isCut(serving.dataDir, memberId, false)).toBe(true);
  expect(await next.isCut(serving.dataDir, 'another' as MemberId, false)).toBe(false);
  expect(next.hasForgotten(memberId)).toBe(false);
});

test('a WAL corrupted under a running etcd does not update the saved WAL position, even after an agent restart', async () => {
  const { host, diskVerifiedPath, wal, serving } = world();
  appendFileSync(wal, ' and what was acknowledged');
  const log = new WalTracker(host);
  await log.follow(serving);
  const { sum } = (await readDiskVerified(linuxFiles, diskVerifiedPath))!.mark!;
  expect(sum).toMatch(/^[0-9a-f]{40}$/);
  const before = readFileSync(diskVerifiedPath, 'utf8');
  writeFileSync(wal, readFileSync(wal, 'utf8').replace('the beginning', 'the beginninG'));
  appendFileSync(wal, ', and more');
  const next = new WalTracker(host);
  await next.takeOver();
  for (let times = 0; times < 2; times++) await next.follow(serving);
  expect(readFileSync(diskVerifiedPath, 'utf8')).toBe(before);
  expect(await next.isCut(serving.dataDir, memberId, false)).toBe(true);
  expect(next.hasForgotten(memberId)).toBe(false);
});

test('an etcd that truncates its WAL on restart is flagged as having lost entries until an operator accepts the data', async () => {
  const { host, diskVerifiedPath, wal, serving } = world();
  const log = new WalTracker(host);
  appendFileSync(wal, ' and what was acknowledged');
  await log.follow(serving);
  truncateSync(wal, 'the beginning'.length);
  appendFileSync(wal, ', and new entries that are longer than what was there');
  await log.follow({ ...serving, pid: 2 });
  expect(log.hasForgotten(memberId)).toBe(true);
  // The operator approves starting etcd on the remaining data.
  writeFileSync(diskVerifiedPath, '\n');
  await log.follow({ ...serving, pid: 3 });
  expect(log.hasForgotten(memberId)).toBe(false);
  expect(await log.isCut(serving.dataDir, memberId, false)).toBe(false);
});

test('a new agent detects that etcd restarted and truncated its WAL in the meantime', async () => {
  const { host, wal, serving } = world();
  appendFileSync(wal, ' and what was acknowledged');
  await new WalTracker(host).follow(serving);
  truncateSync(wal, 'the beginning'.length);
  appendFileSync(wal, ', and new entries that are longer than what was there');
  const next = new WalTracker(host);
  await next.takeOver();
  await next.follow({ ...serving, pid: 2 });
  expect(next.hasForgotten(memberId)).toBe(true);
});

test('a WAL position saved before a reboot is ignored, because a power failure discards unsynced writes', async () => {
  const { host, wal, serving } = world();
  appendFileSync(wal, ' and what was never synced');
  await new WalTracker(host).follow(serving);
  truncateSync(wal, 'the beginning'.length);
  const next = new WalTracker({
    ...host,
    machine: { ...host.machine, bootId: async () => 'the next boot' },
  });
  await next.takeOver();
  expect(await next.isCut(serving.dataDir, memberId, false)).toBe(false);
});

test('a restarted agent detects a truncated WAL even if the file that approves the data for an etcd start was deleted', async () => {
  const { host, diskVerifiedPath, wal, serving } = world();
  const log = new WalTracker(host);
  appendFileSync(wal, ' and what was acknowledged');
  await log.follow(serving);
  // etcd has exited, and its unit found the WAL shorter than the agent last observed.
  truncateSync(wal, 'the beginning'.length);
  rmSync(diskVerifiedPath);
  expect(await log.isCut(serving.dataDir, memberId, false)).toBe(true);
  const next = new WalTracker(host);
  await next.takeOver();
  expect(await next.isCut(serving.dataDir, memberId, false)).toBe(true);
  // The operator approves starting etcd on the remaining data. Later agent processes must respect that.
  writeFileSync(diskVerifiedPath, '\n');
  await next.follow({ ...serving, pid: 2 });
  rmSync(diskVerifiedPath);
  const last = new WalTracker(host);
  await last.takeOver();
  expect(await last.isCut(serving.dataDir, memberId, false)).toBe(false);
});

test('a WAL is intact only for the process that wrote it, in the same directory and with the same content', async () => {
  const { host, dataDir, wal, serving } = world();
  const content = 'acknowledged '.repeat(10);
  writeFileSync(wal, content);
  const log = new WalTracker(host);
  expect(await log.isIntact(dataDir, 1)).toBe(false);
  await log.follow(serving);
  expect([await log.isIntact(dataDir, 1), await log.isIntact(dataDir, 2)]).toEqual([true, false]);
  await log.follow({ ...serving, pid: 2 });
  expect(await log.isIntact(dataDir, 2)).toBe(true);
  writeFileSync(wal, content.replace('a', 'X'));
  expect(await log.isIntact(dataDir, 2)).toBe(false);
  writeFileSync(wal, content);
  renameSync(dataDir, `${dataDir}.old`);
  cpSync(`${dataDir}.old`, dataDir, { recursive: true });
  expect(await log.isIntact(dataDir, 2)).toBe(false);
});

test("a WAL counts as truncated if it is damaged or has changed since an operator's stop", async () => {
  const { host, dataDir, diskVerifiedPath, serving } = world();
  const log = new WalTracker(host);
  await log.follow(serving);
  expect(await log.isCut(dataDir, memberId, true)).toBe(true);
  writeFileSync(stopMarkPaths(diskVerifiedPath).mark, `${bootId} 1:2 checksum deleted.wal`);
  expect(await log.isCut(dataDir, memberId, false)).toBe(true);
});

test('the WAL position survives two agent restarts while etcd is down', async () => {
  const { host, dataDir, diskVerifiedPath, wal, serving } = world();
  await new WalTracker(host).follow(serving);
  await new WalTracker(host).takeOver();
  rmSync(diskVerifiedPath);
  truncateSync(wal, 3);
  const log = new WalTracker(host);
  await log.takeOver();
  expect(await log.isCut(dataDir, memberId, false)).toBe(true);
});
