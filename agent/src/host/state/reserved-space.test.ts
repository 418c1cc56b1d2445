/** Tests the reserve file against a simulated full disk. The integration tests use a real one. */
import { existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { HealStore } from './heal-store.js';
import { ensureReservedSpace, withReservedSpace } from './reserved-space.js';

let directory: string;
let path: string;
const full = new FileError('write', '/x', 'ENOSPC', 'no space left on device');

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'reserve-'));
  path = join(directory, 'reserve');
});
afterEach(() => rmSync(directory, { recursive: true }));

it('the file that reserves disk space for the agent is kept if the disk has free space', async () => {
  expect(await ensureReservedSpace(linuxFiles, path)).toBe(true);
  expect(statSync(path).size).toBe(256 * 1024);
  expect(await withReservedSpace(linuxFiles, path, async () => 'written')).toEqual({
    value: 'written',
    spent: false,
  });
  expect(existsSync(path)).toBe(true);
});

it('the reserve file is released before a write if the disk is almost full', async () => {
  await ensureReservedSpace(linuxFiles, path);
  const files = { ...linuxFiles, freeBytes: async () => 4_096 };
  const exists = await withReservedSpace(files, path, async () => existsSync(path));
  expect(exists).toEqual({ value: false, spent: true });
});

it('the reserve file is released and the write retried if ENOSPC occurs despite free bytes', async () => {
  await ensureReservedSpace(linuxFiles, path);
  let tries = 0;
  const write = async () => {
    tries += 1;
    if (existsSync(path)) throw full;
  };
  expect(await withReservedSpace(linuxFiles, path, write)).toMatchObject({ spent: true });
  expect(tries).toBe(2);
});

it('a write fails after one retry if the disk is full even without the reserve file', async () => {
  let tries = 0;
  const write = () => {
    tries += 1;
    return Promise.reject(full);
  };
  await expect(withReservedSpace(linuxFiles, path, write)).rejects.toBe(full);
  expect(tries).toBe(2);
  expect(await ensureReservedSpace({ ...linuxFiles, writeAtomic: () => Promise.reject(full) }, path)).toBe(
    false,
  );
});

it('the reserve file is not released for errors other than ENOSPC', async () => {
  await ensureReservedSpace(linuxFiles, path);
  const denied = new FileError('write', '/x', 'EROFS', 'read-only file system');
  await expect(withReservedSpace(linuxFiles, path, () => Promise.reject(denied))).rejects.toBe(denied);
  expect(existsSync(path)).toBe(true);
  const files = { ...linuxFiles, exists: () => Promise.reject(denied) };
  await expect(ensureReservedSpace(files, path)).rejects.toBe(denied);
});

it('the reserve file is released so that the repair journal can be written', async () => {
  await ensureReservedSpace(linuxFiles, path);
  const writeAtomic: typeof linuxFiles.writeAtomic = async (...written) => {
    if (existsSync(path)) throw full;
    await linuxFiles.writeAtomic(...written);
  };
  const repair = join(directory, 'repair.json');
  const paths = { repair, reserve: path } as ConstructorParameters<typeof HealStore>[1];
  const journal = { stage: 'removing' } as Parameters<HealStore['saveJournal']>[0];
  await new HealStore({ ...linuxFiles, writeAtomic }, paths).saveJournal(journal);
  expect(existsSync(path)).toBe(false);
  expect(existsSync(repair)).toBe(true);
});
