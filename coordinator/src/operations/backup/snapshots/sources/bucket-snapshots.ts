/** Lists the snapshots in the bucket. Needs neither the agents nor a private key. */
import type { Bucket, BucketOptions, RemoteSnapshot, SnapshotDescription } from '@etcd-agent/offsite';
import { describeDestination, isOffsiteError, type S3Destination } from '@etcd-agent/offsite/formats';
import type { S3Settings } from '@etcd-agent/protocol';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { readLostClusterRecord } from '../../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../../cluster/record/open-cluster.js';
import { readS3Credentials, readS3Destination } from '../../../../cluster/secrets/s3-access.js';
import { type ClusterIdentity, isFromOtherCluster } from './plan/remote-snapshot.js';
import { backupReadFailure, readCredentialsNeededAdvice } from './read-failure.js';

export interface BucketRequest {
  readonly credentialsFile?: string | undefined;
  /** The destination in the recovery file. */
  readonly recorded?: S3Destination | undefined;
  readonly limits: BucketOptions;
}

export interface BucketSnapshots {
  /** Newest first. */
  readonly snapshots: readonly RemoteSnapshot[];
  readonly destination: S3Destination;
  /** Returns a client with the credentials that could list the bucket. */
  open(options: BucketOptions): Bucket;
}

/** Throws Failure if the bucket cannot be listed. */
export async function listBucketSnapshots(
  { topology }: Cluster,
  request: BucketRequest,
): Promise<BucketSnapshots> {
  const settings = topology.snapshots?.s3;
  const destination = await destinationOf(settings, request.recorded);
  const { Bucket, listSnapshots } = await import('@etcd-agent/offsite');
  // The agents' credentials may be write-only, in which case the coordinator's own are tried.
  const files = request.credentialsFile
    ? [request.credentialsFile]
    : [settings?.credentialsFile, settings?.stateCredentialsFile].filter((file) => file !== undefined);
  for (const [index, file] of files.entries()) {
    const credentials = await readS3Credentials(file).catch((error: unknown) => {
      if (!(error instanceof Failure)) throw error;
      throw new Failure({ ...error.parts, ...readCredentialsNeededAdvice() }, { cause: error });
    });
    const open = (options: BucketOptions) => new Bucket(destination, credentials, options);
    try {
      return { snapshots: await listSnapshots(open(request.limits), topology.name), destination, open };
    } catch (error) {
      if (isOffsiteError(error) && error.kind === 'accessDenied' && index < files.length - 1) continue;
      throw backupReadFailure(error, `cannot list the snapshots with the credentials in ${file}`);
    }
  }
  throw new Failure({
    exit: 'usage',
    what: `no credentials were specified for ${describeDestination(destination)}`,
    ...readCredentialsNeededAdvice(),
  });
}

/** The topology takes precedence, because the recovery file is not updated when the destination changes. */
async function destinationOf(
  settings: S3Settings | undefined,
  recorded: S3Destination | undefined,
): Promise<S3Destination> {
  if (settings === undefined) {
    if (recorded !== undefined) return recorded;
    throw new Failure({
      exit: 'usage',
      what: 'the topology has no snapshots.s3 section',
      next: `${coordinator()} snapshot list`,
    });
  }
  return readS3Destination(settings).catch(async (error: unknown) => {
    // The CA file may have been lost with the previous coordinator host.
    if (recorded?.ca === undefined || recorded.endpoint !== settings.endpoint) throw error;
    return { ...(await readS3Destination({ ...settings, caFile: undefined })), ca: recorded.ca };
  });
}

export async function clusterIdentity({ state, topology }: Cluster): Promise<ClusterIdentity> {
  const record = (await readClusterRecord(state)) ?? (await readLostClusterRecord(state));
  const incarnations = record === undefined ? [] : [record, ...record.previous];
  return { name: topology.name, incarnationIds: incarnations.map(({ bootstrapId }) => bootstrapId) };
}

export interface ListedSnapshot extends RemoteSnapshot {
  /** Null if the description is missing or unreadable, and omitted if it was not requested. */
  readonly description?: SnapshotDescription | null;
  readonly ofThisCluster?: boolean;
}

export type BucketOverview =
  | {
      readonly kind: 'listed';
      readonly destination: string;
      readonly snapshots: readonly ListedSnapshot[];
      readonly bucket: Bucket;
    }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** Each description costs a request, so only those of the newest snapshots are read. */
export const describedSnapshotsMax = 20;
/** The other snapshots are printed only after the bucket has answered or timed out. */
const limits = { connectMs: 8_000, idleMs: 8_000, requestMs: 30_000, attempts: 1 };

/** The bucket's part of `snapshot list`. A failure is returned instead of thrown, so that it hides no other snapshot. */
export async function bucketOverview(
  cluster: Cluster,
  credentialsFile: string | undefined,
): Promise<BucketOverview> {
  try {
    const { snapshots, destination, open } = await listBucketSnapshots(cluster, { credentialsFile, limits });
    const { readSnapshotDescription } = await import('@etcd-agent/offsite');
    const bucket = open(limits);
    const identity = await clusterIdentity(cluster);
    const described = snapshots
      .slice(0, describedSnapshotsMax)
      .map(async (snapshot): Promise<ListedSnapshot> => {
        const description = await readSnapshotDescription(bucket, identity.name, snapshot.name).catch(
          (error: unknown) => {
            if (isOffsiteError(error)) return null;
            throw error;
          },
        );
        if (description === null) return { ...snapshot, description };
        return { ...snapshot, description, ofThisCluster: !isFromOtherCluster(description, identity) };
      });
    return {
      kind: 'listed',
      bucket,
      destination: describeDestination(destination),
      snapshots: [...(await Promise.all(described)), ...snapshots.slice(describedSnapshotsMax)],
    };
  } catch (error) {
    if (error instanceof Failure) return { kind: 'failed', failure: error };
    throw error;
  }
}
