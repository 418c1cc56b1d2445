import { stateBackupObjectKey } from '@etcd-agent/offsite/formats';
import { expect, it } from 'vitest';
import { encryptStateFiles } from '../../../store/state/state-encryption.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { addBucket } from '../../recovery/testing/fake-bucket.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { initBackup } from '../state/init-backup.js';
import { downloadStateBackup, openRecoveryBucket } from './download-state.js';
import { readRecoveryFile } from './recovery-file.js';

const earlier = '2020-01-01T00:00:00.000Z';
const later = '2020-01-02T00:00:00.000Z';

/** Uploads an intact backup and a later one with the given changes. */
async function twoBackups(changes: { sealedAt?: string; passphrase?: string; files?: object } = {}) {
  const fake = await FakeCluster.create();
  const { recoveryFile, credentialsFile } = await addBucket(fake);
  await initBackup(fake.context, { recoveryFile });
  const recovery = await readRecoveryFile(recoveryFile);
  const bucket = await openRecoveryBucket(recovery, credentialsFile);
  const intact = await readStateFiles(fake.cluster.state);
  const upload = async (at: string, { sealedAt = at, passphrase = recovery.passphrase, files = {} }) => {
    const key = stateBackupObjectKey(bucket.destination, 'c1', at);
    await bucket.put(
      key,
      Buffer.from(await encryptStateFiles({ ...intact, ...files }, 'c1', passphrase, sealedAt)),
    );
    return `s3:${key.split('/').at(-1)}`;
  };
  const names = [await upload(earlier, {}), await upload(later, changes)];
  return { names, download: (name = 's3:latest') => downloadStateBackup(bucket, recovery, name, String) };
}

it('returns the newest backup, or exactly the named one', async () => {
  const { names, download } = await twoBackups();
  expect((await download()).at).toBe(later);
  expect((await download(names[0])).at).toBe(earlier);
  await expect(download('s3:other')).rejects.toThrow('there is no state backup');
});

it.each([
  [{ sealedAt: earlier }, 'is a renamed copy'],
  [{ passphrase: 'another passphrase' }, 'cannot be decrypted'],
])('rejects a newest backup with %j instead of using an earlier one', async (changes, message) => {
  await expect((await twoBackups(changes)).download()).rejects.toThrow(message);
});

it('returns a backup with a damaged CA only by name', async () => {
  const { names, download } = await twoBackups({ files: { 'ca/agent-ca.pem': 'damaged' } });
  await expect(download()).rejects.toThrow('agent-ca.pem');
  expect((await download(names[1])).at).toBe(later);
});
