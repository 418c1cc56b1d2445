import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { beforeEach, expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { readBackupReceipt } from '../../../store/state/backup-receipt.js';
import { stateDigest } from '../../../store/state/state-digest.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { useQuickKeyDerivation } from '../../recovery/testing/fake-bucket.js';
import { createTestState, replaceDuringTest } from '../../recovery/testing/test-state.js';
import {
  createStateFromFiles,
  importStateFiles,
  readStateExport,
  writeStateExport,
} from './transfer-state.js';

const passphrase = 'twelve chars';
let state: StateDir;
let file: string;
beforeEach(async () => {
  ({ state } = await createTestState());
  file = `${state.path}.export`;
  useQuickKeyDerivation();
});

const exportState = (typed = passphrase) =>
  writeStateExport(silentContext(state.path), file, async () => typed);

it('exports to a private file, from which an import recreates the state and releases its lock', async () => {
  const files = await readStateFiles(state);
  await exportState();
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const exported = await readStateExport(silentContext(state.path), file, async () => passphrase);
  await importStateFiles(`${state.path}2`, exported);
  const copy = await StateDir.open(`${state.path}2`);
  expect(await copy.whileLocked('test', () => readStateFiles(copy))).toMatchObject(files);
});

it('exports nothing with a short passphrase, during another change, or from a damaged state', async () => {
  await expect(exportState(passphrase.slice(1))).rejects.toThrow('shorter than 12');
  await expect(state.whileLocked('test', () => exportState())).rejects.toThrow('another coordinator');
  await state.write('damaged', 'ca', 'agent-ca.pem');
  await expect(exportState()).rejects.toThrow();
  expect(existsSync(file)).toBe(false);
});

it('overwrites neither an export nor a state directory', async () => {
  writeFileSync(file, 'earlier');
  await expect(exportState()).rejects.toThrow('already exists');
  expect(readFileSync(file, 'utf8')).toBe('earlier');
  await expect(createStateFromFiles(state.path, {}, file)).rejects.toThrow('already contains');
});

it('marks an imported state as backed up, so that it cannot displace a newer backup', async () => {
  const files = { 'cluster.yaml': '', 'backup-key.json': '{}' };
  await createStateFromFiles(`${state.path}2`, files, file);
  expect(await readBackupReceipt(await StateDir.open(`${state.path}2`))).toEqual({
    sha256: stateDigest(files),
    uploads: [],
  });
});

it('fails if the export cannot be synced', async () => {
  const handle = await open(state.file('cluster.yaml'));
  await handle.close();
  replaceDuringTest(Object.getPrototypeOf(handle), { sync: () => Promise.reject(new Error('EIO')) });
  await expect(exportState()).rejects.toThrow(`cannot write ${file}`);
});
