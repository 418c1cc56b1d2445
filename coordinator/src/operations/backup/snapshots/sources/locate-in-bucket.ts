/** Finds the snapshot that s3:NAME or s3:latest refers to, and checks its description before the download. */
import type { RemoteSnapshot, SnapshotDescription } from '@etcd-agent/offsite';
import { describeDestination, snapshotKeys } from '@etcd-agent/offsite/formats';
import { sizeText } from '@etcd-agent/protocol';
import { coordinator, sameCommandWith } from '../../../../base/advice/coordinator.js';
import { refusals } from '../../../../base/advice/refusals.js';
import type { CommandContext } from '../../../../base/context.js';
import { ageText } from '../../../../base/durations.js';
import { Failure } from '../../../../base/failure.js';
import { readLostCluster } from '../../../../cluster/record/finished-record.js';
import { type Cluster, readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import { clusterIdentity, listBucket } from './bucket-snapshots.js';
import { type DecryptionKeys, readDecryptionKeys } from './decryption-keys.js';
import { latestHistory } from './latest-history.js';
import type { LocatedSnapshot } from './located-snapshot.js';
import {
  isFromOtherCluster,
  predatesRestore,
  predatesRestoreText,
  selectRemote,
} from './plan/remote-snapshot.js';
import { bucketScheme, type SnapshotRequest } from './plan/snapshot-argument.js';
import { readFailure } from './read-failure.js';

/** An operator is waiting, so a bucket that hangs is reported after half a minute. */
const limits = { idleMs: 15_000, attempts: 2 };

export async function locateInBucket(
  { progress, terminal }: CommandContext,
  cluster: Cluster,
  { argument, recoveryFile, credentialsFile }: SnapshotRequest,
  wanted: string,
  /** The recovery file may be a pipe, which can be read only once. */
  keys?: DecryptionKeys,
  /** Replaces the advice to use the previous snapshot. */
  ifDamaged?: { readonly next: string },
): Promise<LocatedSnapshot> {
  const { identities, destination: recorded } = keys ?? (await readDecryptionKeys(recoveryFile, argument));
  const { snapshots, destination, open } = await progress.phase('List the snapshots in the bucket', () =>
    listBucket(cluster, { credentialsFile, recorded, limits }),
  );
  const ours = await clusterIdentity(cluster);
  const commandFor = (other: string) => sameCommandWith(argument, other);
  const latest =
    wanted === 'latest' ? await latestHistory(cluster, open(limits), snapshots, { commandFor }) : undefined;
  if (latest?.warning !== undefined) terminal.show(`warning: ${latest.warning}`);
  const selection = selectRemote(latest?.snapshots ?? snapshots, wanted);
  if (selection === undefined)
    throw new Failure({
      exit: wanted === 'latest' ? 'failed' : 'usage',
      what: `${describeDestination(destination)} has no ${wanted === 'latest' ? 'complete snapshot' : `snapshot ${wanted}`} of ${ours.name}`,
      next: `${coordinator()} snapshot list`,
    });
  const { snapshot, previous, skipped } = selection;
  const name = nameOf(snapshot);
  if (wanted === 'latest') {
    const ageMs = Math.max(0, Date.now() - Date.parse(snapshot.takenAt));
    terminal.show(
      `${argument} is ${name}, taken ${isPostdated(snapshot) ? `at ${snapshot.takenAt}` : `${ageText(ageMs)} ago`}`,
    );
    if (skipped[0] !== undefined)
      terminal.show(
        `warning: skipped ${skipped.length} newer incomplete upload(s), up to ${nameOf(skipped[0])}`,
      );
  }
  const otherSnapshot =
    ifDamaged ??
    (previous === undefined
      ? refusals.snapshotDamaged()
      : { next: `${sameCommandWith(argument, nameOf(previous))}   # uses the previous snapshot` });
  const unusable = (why: string, cause: string) =>
    new Failure({ exit: 'failed', what: `${name} ${why}`, cause, ...otherSnapshot });
  const altered = 'the object or its description was damaged or replaced after the upload';
  if (!snapshot.complete)
    throw unusable(
      `has no ${snapshot.encryptedBytes === 0 ? 'data' : 'description'}`,
      'the upload is still running, or an upload or deletion was interrupted',
    );
  const { decrypt, readDescription } = await import('@etcd-agent/offsite');
  const description = await readDescription(open(limits), ours.name, snapshot.name).catch(
    (error: unknown) => {
      throw readFailure(error, `cannot read the description of ${name}`, { otherSnapshot });
    },
  );
  const { sizeBytes, sha256, encryptedBytes, recipients } = description;
  if (snapshot.encryptedBytes !== encryptedBytes)
    throw unusable(
      `has ${snapshot.encryptedBytes} bytes, but its description says ${encryptedBytes}`,
      altered,
    );
  const isUnknown = latest?.warning === undefined && isFromOtherCluster(description, ours);
  const doubt = doubtAbout(snapshot, description, isUnknown);
  if (doubt !== undefined && wanted === 'latest')
    throw new Failure({
      exit: 'refused',
      what: `${name} ${doubt}`,
      next: [otherSnapshot.next, `${sameCommandWith(argument, name)}   # uses this snapshot anyway`].join(
        '\n',
      ),
    });
  if (doubt !== undefined) terminal.show(`warning: ${name} ${doubt}`);
  // The cluster record of a rebuild has no data yet, so the lost cluster's snapshots are the current ones.
  const record = (await readLostCluster(cluster.state)) ?? (await readClusterRecord(cluster.state));
  if (wanted === 'latest' && predatesRestore(description.incarnationId, record))
    throw new Failure({
      exit: 'refused',
      what: `${name} ${predatesRestoreText}`,
      ...refusals.latestPredatesRestore({ command: sameCommandWith(argument, name) }),
    });
  return {
    ...{ name, bytes: sizeBytes, sha256 },
    listing: { snapshots, destination, open },
    title: `Download and decrypt ${sizeText(sizeBytes)}`,
    async *read(signal) {
      try {
        const { data } = snapshotKeys(destination, ours.name, snapshot.name);
        yield* decrypt(open({ signal }).download(data), identities, 'the object');
      } catch (error) {
        throw readFailure(error, `cannot read ${name}`, { otherSnapshot, recipients });
      }
    },
    mismatch: () => unusable('does not match the size and checksum in its description', altered),
  };
}

function nameOf({ name }: RemoteSnapshot): string {
  return `${bucketScheme}${name}`;
}

/** Returns the reason why the snapshot is used only if the operator names it. */
function doubtAbout(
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
