import { existsSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { beforeEach, expect, it } from 'vitest';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { stateBackupStatus } from '../../../cluster/status/backups/state-backup.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { stateVersionsFile } from '../../../store/state/state-digest.js';
import { addBucket, type FakeBucket } from '../../recovery/testing/fake-bucket.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { replaceDuringTest } from '../../recovery/testing/test-state.js';
import { readRecoveryFile } from '../bucket/recovery-file.js';
import { initBackup } from './init-backup.js';

let fake: FakeCluster;
let bucket: FakeBucket;
beforeEach(async () => {
  fake = await FakeCluster.create();
  bucket = await addBucket(fake);
});

const init = (recoveryFile = bucket.recoveryFile) => initBackup(fake.context, { recoveryFile });
const rotate = (recoveryFile: string) => initBackup(fake.context, { recoveryFile, rotate: true });
const storedKey = () => readBackupKey(fake.cluster.state);

it('writes a private recovery file that matches the stored key', async () => {
  const file = `${fake.cluster.state.path}-recovery`;
  await init(file);
  const { recipient, passphrase } = await readRecoveryFile(file);
  expect(await storedKey()).toMatchObject({ recipient, passphrase });
  expect(statSync(file).mode & 0o777).toBe(0o600);
});

it('replaces the key only with --rotate and a new file', async () => {
  const next = `${bucket.recoveryFile}.next`;
  const { recipient } = await init();
  expect(await init()).toMatchObject({ outcome: 'unchanged' });
  await expect(init(next)).rejects.toThrow('already has a recovery file');
  await expect(rotate(bucket.recoveryFile)).rejects.toThrow('already exists');
  expect(await storedKey()).toMatchObject({ recipient });
  await rotate(next);
  expect(await storedKey()).not.toMatchObject({ recipient });
  await expect(init()).rejects.toThrow('already has a recovery file');
});

it('names the encoding of an unreadable recovery file instead of advising a rotation', async () => {
  await init();
  writeFileSync(bucket.recoveryFile, readFileSync(bucket.recoveryFile, 'utf8'), 'utf16le');
  await expect(init()).rejects.toThrow('not UTF-8');
});

it('adds a later bucket to the recovery file, and keeps its key and its other lines', async () => {
  const { state } = fake.cluster;
  const topology = (await state.text('cluster.yaml'))!;
  await fake.extendTopology('');
  await init();
  const before = `${readFileSync(bucket.recoveryFile, 'utf8')}# stored in the vault\n`;
  writeFileSync(bucket.recoveryFile, before);
  await state.write(topology, 'cluster.yaml');
  const status = async () => stateBackupStatus(await openCluster(state.path));
  expect(await status()).toMatchObject({ recoveryFileOutdated: true, recoveryFileLacksBucket: true });
  expect(await init()).toMatchObject({ outcome: 'updated' });
  expect(readFileSync(bucket.recoveryFile, 'utf8').startsWith(before)).toBe(true);
  expect(await readRecoveryFile(bucket.recoveryFile)).toMatchObject({ destination: { bucket: 'backups' } });
  expect(await status()).toMatchObject({ recoveryFileOutdated: false });
  expect(await init()).toMatchObject({ outcome: 'unchanged' });
});

it.each([true, false])(
  'disabled copies return only on request, and not by a rotation or a new bucket (bucket from the start: %s)',
  async (hasBucket) => {
    const { state } = fake.cluster;
    const next = `${bucket.recoveryFile}.next`;
    const isEnabled = async () => (await state.text(stateVersionsFile)) !== undefined;
    const topology = (await state.text('cluster.yaml'))!;
    if (!hasBucket) await fake.extendTopology('');
    await init();
    expect(await isEnabled()).toBe(true);
    await state.remove(stateVersionsFile);
    await expect(init(`${bucket.recoveryFile}.typo`)).rejects.toThrow('already has');
    await rotate(next);
    await state.write(topology, 'cluster.yaml');
    if (!hasBucket) expect(await init(next)).toMatchObject({ outcome: 'updated' });
    expect(await isEnabled()).toBe(false);
    await init(next);
    expect(await isEnabled()).toBe(true);
  },
);

it('never overwrites a file', async () => {
  writeFileSync(bucket.recoveryFile, 'another key');
  await expect(init()).rejects.toThrow('already exists');
  expect(readFileSync(bucket.recoveryFile, 'utf8')).toBe('another key');
  expect(await storedKey()).toBeUndefined();
});

it.each(['key', 'ca/key'])(
  'refuses %s in the state directory, even through a symbolic link',
  async (path) => {
    symlinkSync(fake.cluster.state.path, bucket.recoveryFile);
    await expect(init(`${bucket.recoveryFile}/${path}`)).rejects.toThrow('inside the state directory');
  },
);

it.each<[string, () => unknown, string]>([
  ['is read-only', () => Object.assign(bucket, { isReadOnly: true }), 'cannot write to the bucket'],
  [
    'belongs to another cluster',
    () => fake.cluster.state.writeJson({ owner: 'a'.repeat(64) }, 's3-owner.json'),
    'another cluster',
  ],
])('creates no key if the destination %s', async (_, arrange, message) => {
  await init();
  await arrange();
  await expect(rotate(`${bucket.recoveryFile}.next`)).rejects.toThrow(message);
  expect(existsSync(`${bucket.recoveryFile}.next`)).toBe(false);
});

it('refuses while another command has locked the state', async () => {
  await expect(fake.cluster.state.whileLocked('test', () => init())).rejects.toThrow('another coordinator');
});

it.each<[string, (handle: FileHandle, syncs: number) => unknown, boolean]>([
  ['cannot be synced', (_, syncs) => syncs === 1 && Promise.reject(new Error('EIO')), false],
  [
    'is in a directory that cannot be synced',
    (_, syncs) => syncs === 2 && Promise.reject(new Error('EIO')),
    true,
  ],
  ['reads back differently', (handle, syncs) => syncs === 1 && handle.write('# addressing: path\n'), true],
])('stores no key if the recovery file %s', async (_, onSync, remains) => {
  const handle = await open(bucket.credentialsFile);
  await handle.close();
  let syncs = 0;
  replaceDuringTest(Object.getPrototypeOf(handle), {
    async sync(this: FileHandle) {
      await onSync(this, ++syncs);
    },
  });
  await expect(init()).rejects.toThrow(bucket.recoveryFile);
  expect(await storedKey()).toBeUndefined();
  expect(existsSync(bucket.recoveryFile)).toBe(remains);
});
