import { stateBackupObjectKey } from '@etcd-agent/offsite/formats';
import { beforeEach, expect, it } from 'vitest';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { readBackupReceipt, saveBackupReceipt } from '../../../store/state/backup-receipt.js';
import { stateDigest } from '../../../store/state/state-digest.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { addBucket, type FakeBucket } from '../../recovery/testing/fake-bucket.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { initBackup } from '../state/init-backup.js';
import { uploadStateBackup } from './upload-state.js';

const times = Array.from({ length: 51 }, (_, at) => new Date(Date.UTC(2020, 0, at + 1)).toISOString());
let cluster: Cluster;
let bucket: FakeBucket;
const keyOf = (at: string) => stateBackupObjectKey(cluster.topology.snapshots!.s3!, 'c1', at);
const upload = () => uploadStateBackup(cluster, 60_000, new AbortController().signal);

beforeEach(async () => {
  const fake = await FakeCluster.create();
  bucket = await addBucket(fake);
  await initBackup(fake.context, bucket);
  cluster = await openCluster(fake.context.stateDir);
  for (const at of times) bucket.objects.set(keyOf(at), Buffer.from('earlier'));
  // Another state directory uploaded the first object.
  await saveBackupReceipt(cluster.state, { uploads: times.slice(1) });
});

it('uploads the encrypted state, and deletes only its own uploads beyond the newest 50', async () => {
  expect(String(bucket.objects.get(await upload()))).toContain('SealedState');
  expect(times.filter((at) => !bucket.objects.has(keyOf(at)))).toEqual([times[1]]);
  expect(await readBackupReceipt(cluster.state)).toEqual({
    sha256: stateDigest(await readStateFiles(cluster.state)),
    uploads: [...times.slice(2), expect.any(String)],
  });
});

it.each<[string, () => unknown]>([
  ['the upload is denied', () => Object.assign(bucket, { isReadOnly: true })],
  ['a state file is damaged', () => cluster.state.write('damaged', 'bootstrap.json')],
  [
    'another cluster owns the prefix',
    () => cluster.state.writeJson({ owner: 'a'.repeat(64) }, 's3-owner.json'),
  ],
])('changes no object and records the error if %s', async (_, arrange) => {
  const keys = [...bucket.objects.keys()];
  await arrange();
  await expect(upload()).rejects.toThrow();
  expect([...bucket.objects.keys()]).toEqual(keys);
  expect(await readBackupReceipt(cluster.state)).toEqual({
    uploads: times.slice(1),
    error: expect.any(String),
  });
});

it('does not read the state while another command is changing it', async () => {
  await expect(cluster.state.whileLocked('test', upload)).rejects.toThrow('another coordinator');
});
