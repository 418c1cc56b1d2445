/** Finds the snapshot that s3:NAME or s3:latest refers to, and checks its description before the download. */

import type { RemoteSnapshot, SnapshotDescription } from '@etcd-agent/offsite';
import { describeDestination, snapshotObjectKeys } from '@etcd-agent/offsite/formats';
import { describeDefect, formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithArgument } from '../../../../base/advice/suggested-commands.js';
import { warning } from '../../../../base/advice/warning.js';
import type { CommandContext } from '../../../../base/context.js';
import { ageText } from '../../../../base/durations.js';
import { Failure } from '../../../../base/failure.js';
import { readLostClusterRecord } from '../../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import { clusterIdentity, listBucketSnapshots } from './bucket-snapshots.js';
import { type DecryptionKeys, readDecryptionKeys } from './decryption-keys.js';
import { latestHistory } from './latest-history.js';
import type { LocatedSnapshot } from './located-snapshot.js';
import {
  isFromOtherCluster,
  predatesRestore,
  predatesRestoreText,
  selectRemoteSnapshot,
  uploadDefect,
} from './plan/remote-snapshot.js';
import { bucketScheme, type SnapshotRequest } from './plan/snapshot-argument.js';
import { backupReadFailure } from './read-failure.js';

/** An operator is waiting, so a bucket that hangs is reported after half a minute. */
const limits = { idleMs: 15_000, attempts: 2 };

export async function locateSnapshotInBucket(
  { progress, terminal }: CommandContext,
  cluster: Cluster,
  { argument, recoveryFile, credentialsFile }: SnapshotRequest,
  snapshotName: string,
  /** The recovery file may be a pipe, which can be read only once. */
  keys?: DecryptionKeys,
  /** Replaces the advice to use the previous snapshot. */
  ifDamaged?: { readonly next: string },
): Promise<LocatedSnapshot> {
  const { identities, destination: recorded } = keys ?? (await readDecryptionKeys(recoveryFile, argument));
  const { snapshots, destination, open } = await progress.phase('List the snapshots in the bucket', () =>
    listBucketSnapshots(cluster, { credentialsFile, recorded, limits }),
  );
  const identity = await clusterIdentity(cluster);
  const commandFor = (other: string) => rerunCommandWithArgument(argument, other);
  const latest =
    snapshotName === 'latest'
      ? await latestHistory(cluster, open(limits), snapshots, { commandFor })
      : undefined;
  if (latest?.warning !== undefined) terminal.show(latest.warning);
  const selection = selectRemoteSnapshot(latest?.snapshots ?? snapshots, snapshotName);
  if (selection === undefined)
    throw new Failure({
      exit: snapshotName === 'latest' ? 'failed' : 'usage',
      what: `${describeDestination(destination)} has no ${snapshotName === 'latest' ? 'complete snapshot' : `snapshot ${snapshotName}`} of ${identity.name}`,
      next: `${coordinator()} snapshot list`,
    });
  const { snapshot, previous, skipped } = selection;
  const name = nameOf(snapshot);
  if (snapshotName === 'latest') {
    const ageMs = Math.max(0, Date.now() - Date.parse(snapshot.takenAt));
    terminal.show(
      `${argument} is ${name}, taken ${isPostdated(snapshot) ? `at ${snapshot.takenAt}` : `${ageText(ageMs)} ago`}`,
    );
    if (skipped[0] !== undefined)
      terminal.show(
        warning(
          'existing',
          `skipped ${skipped.length} newer incomplete upload(s), up to ${nameOf(skipped[0])}`,
        ),
      );
  }
  const otherSnapshot =
    ifDamaged ??
    (previous === undefined
      ? refusalAdvice.snapshotDamaged()
      : { next: `${rerunCommandWithArgument(argument, nameOf(previous))}   # uses the previous snapshot` });
  const unusable = (why: string, cause: string) =>
    new Failure({ exit: 'failed', what: `${name} ${why}`, cause, ...otherSnapshot });
  const altered = 'the object or its description was damaged or replaced after the upload';
  if (!snapshot.complete)
    throw unusable(
      `has no ${snapshot.encryptedBytes === 0 ? 'data' : 'description'}`,
      'the upload is still running, or an upload or deletion was interrupted',
    );
  const defect = snapshot.defective && uploadDefect;
  if (defect !== undefined && snapshotName === 'latest')
    throw new Failure({ exit: 'refused', what: `${name} ${describeDefect(defect)}`, ...otherSnapshot });
  const { decrypt, readSnapshotDescription } = await import('@etcd-agent/offsite');
  const description = await readSnapshotDescription(open(limits), identity.name, snapshot.name).catch(
    (error: unknown) => {
      throw backupReadFailure(error, `cannot read the description of ${name}`, { otherSnapshot });
    },
  );
  const { sizeBytes, sha256, encryptedBytes, recipients } = description;
  if (snapshot.encryptedBytes !== encryptedBytes)
    throw unusable(
      `has ${snapshot.encryptedBytes} bytes, but its description says ${encryptedBytes}`,
      altered,
    );
  const isUnknown = latest?.warning === undefined && isFromOtherCluster(description, identity);
  const suspicion = suspectReason(snapshot, description, isUnknown);
  if (suspicion !== undefined && snapshotName === 'latest')
    throw new Failure({
      exit: 'refused',
      what: `${name} ${suspicion}`,
      next: [
        otherSnapshot.next,
        `${rerunCommandWithArgument(argument, name)}   # uses this snapshot anyway`,
      ].join('\n'),
    });
  if (suspicion !== undefined) terminal.show(warning('requested', `${name} ${suspicion}`));
  // The cluster record of a rebuild has no data yet, so the lost cluster's snapshots are the current ones.
  const record = (await readLostClusterRecord(cluster.state)) ?? (await readClusterRecord(cluster.state));
  if (snapshotName === 'latest' && predatesRestore(description.incarnationId, record))
    throw new Failure({
      exit: 'refused',
      what: `${name} ${predatesRestoreText}`,
      ...refusalAdvice.latestPredatesRestore({ command: rerunCommandWithArgument(argument, name) }),
    });
  return {
    ...{ name, bytes: sizeBytes, sha256, defect },
    listing: { snapshots, destination, open },
    title: `Download and decrypt ${formatBytes(sizeBytes)}`,
    async *read(signal) {
      try {
        const { data } = snapshotObjectKeys(destination, identity.name, snapshot.name);
        yield* decrypt(open({ signal }).download(data), identities, 'the object');
      } catch (error) {
        throw backupReadFailure(error, `cannot read ${name}`, { otherSnapshot, recipients });
      }
    },
    mismatch: () => unusable('does not match the size and checksum in its description', altered),
  };
}

function nameOf({ name }: RemoteSnapshot): string {
  return `${bucketScheme}${name}`;
}

/** Returns the reason why the snapshot is used only if the operator names it. */
function suspectReason(
  snapshot: RemoteSnapshot,
  description: SnapshotDescription,
  isUnknown: boolean,
): string | undefined {
  if (isUnknown)
    return `is from another cluster called ${description.cluster}, or from a restore that the coordinator state does not record`;
  if (description.testRestore === 'failed') return 'failed its test restore';
  if (isPostdated(snapshot)) return `is dated later than its upload at ${snapshot.modifiedAt}`;
  return undefined;
}

/** S3 servers accept requests from a clock that is this far off. */
const skewMsMax = 15 * 60_000;

/** Whether the name claims a time after the upload. Such a snapshot remains `latest` while newer ones arrive. */
function isPostdated({ takenAt, modifiedAt }: RemoteSnapshot): boolean {
  return Date.parse(takenAt) - Date.parse(modifiedAt) > skewMsMax;
}
