/** A fake cluster whose hosts are all down, with one snapshot in its bucket. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { uploadSnapshot } from '@etcd-agent/offsite';
import type { SnapshotDescription } from '@etcd-agent/offsite/formats';
import { onTestFinished } from 'vitest';
import type { Progress } from '../../../base/progress.js';
import { openRecoveryBucket } from '../../backup/bucket/download-state.js';
import { readRecoveryFile } from '../../backup/bucket/recovery-file.js';
import {
  type LocatedSnapshot,
  withPlaintextSnapshot,
} from '../../backup/snapshots/sources/located-snapshot.js';
import { initBackup } from '../../backup/state/init-backup.js';
import { addBucket } from '../../recovery/testing/fake-bucket.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { snapshotBytes } from '../../recovery/testing/snapshot-bytes.js';
import { observeRebuild } from '../observe-rebuild.js';
import type { RebuildRequest } from '../request.js';

export type LostCluster = Awaited<ReturnType<typeof lostCluster>>;

/** Skips the phase that needs ssh. */
const progress: Progress = {
  phase: async (title, run) => (title === 'Inspect the hosts' ? ([] as never) : run({ note() {} })),
};

export async function lostCluster() {
  const fake = await FakeCluster.create();
  const { recoveryFile, credentialsFile, objects, uploadedMs } = await addBucket(fake);
  const { recipient } = await initBackup(fake.context, { recoveryFile });
  const bucket = await openRecoveryBucket(await readRecoveryFile(recoveryFile), credentialsFile);
  const { bootstrapId: incarnationId, clusterId } = await fake.record();
  const file = `${recoveryFile}.db`;
  const upload = (day: number, more: Partial<SnapshotDescription> = {}, bytes = snapshotBytes) => {
    writeFileSync(file, bytes);
    const sha256 = createHash('sha256').update(bytes).digest('hex');
    // A plan caches its download until it is used. Without a cached copy, this fails for lack of space.
    const cached = { sha256, bytes: Number.MAX_SAFE_INTEGER } as LocatedSnapshot;
    onTestFinished(() => withPlaintextSnapshot(fake.context, cached, async () => {}).catch(() => {}));
    return uploadSnapshot(bucket, {
      file,
      description: {
        cluster: 'c1',
        incarnationId,
        clusterId,
        node: 'etcd0',
        takenAt: `2020-01-0${day}T00:00:00.000Z`,
        revision: 1,
        etcdVersion: '3.5.16',
        sizeBytes: bytes.length,
        sha256,
        testRestore: 'passed',
        recipients: [recipient],
        ...more,
      },
    });
  };
  await upload(1);
  for (const node of fake.nodes) node.powerOff();
  // No ssh session may run in parallel, so none can start.
  const access = { hosts: [], packages: [], parallel: 0 };
  const request = {
    ...access,
    recoveryFile,
    credentialsFile,
    snapshot: 'latest',
    exact: false,
    timeoutMs: 100,
  } as unknown as RebuildRequest;
  const observe = (more: Partial<RebuildRequest> = {}, stateDir = fake.context.stateDir) =>
    observeRebuild({ ...fake.context, progress, stateDir }, { ...request, ...more });
  return { fake, bucket, recipient, objects, uploadedMs, progress, request, upload, observe };
}
