import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import { checkEtcdFile, openEtcdFile, storeEtcdFile } from './etcd-file.js';

const sha256 = createHash('sha256').update('etcd').digest('hex');

function setUp() {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-file-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const state = new MemoryStateDir(directory, {});
  const path = state.file('etcd.tgz');
  writeFileSync(path, 'etcd');
  const check = () => checkEtcdFile(state.file('cluster.yaml'), { file: 'etcd.tgz', sha256 });
  return { state, path, check, stored: state.file('etcd', sha256) };
}

it('a file that changes after its check is not stored', async () => {
  const { state, path, check, stored } = setUp();
  const verified = await check();
  writeFileSync(path, 'evil');
  await expect(check()).rejects.toThrow('has SHA-256');
  await expect(storeEtcdFile(state, verified)).rejects.toThrow('has SHA-256');
  expect(existsSync(stored)).toBe(false);
});

it('a damaged copy cannot be opened and is replaced, while an intact copy is kept', async () => {
  const { state, path, stored } = setUp();
  mkdirSync(state.file('etcd'));
  for (const each of [stored, `${stored}.half`]) writeFileSync(each, 'et');
  await expect(openEtcdFile(state, sha256)).rejects.toThrow('has SHA-256');
  await storeEtcdFile(state, { path, sha256 });
  rmSync(path);
  await storeEtcdFile(state, { path, sha256 });
  expect([readFileSync(stored, 'utf8'), statSync(stored).mode & 0o777]).toEqual(['etcd', 0o600]);
});
