/** Selects a snapshot in the bucket, and checks that it belongs to this cluster. */
import type { RemoteSnapshot, SnapshotDescription } from '@etcd-agent/offsite';
import type { ClusterRecord } from '../../../../../store/state/records.js';

export interface RemoteSnapshotSelection {
  readonly snapshot: RemoteSnapshot;
  /** The next older good snapshot, to suggest if this one is unusable. */
  readonly previous: RemoteSnapshot | undefined;
  /** Newer uploads that `latest` skipped because they are running or were interrupted. */
  readonly skipped: readonly RemoteSnapshot[];
}

/** `listed` must be sorted newest first. */
export function selectRemoteSnapshot(
  listed: readonly RemoteSnapshot[],
  name: string,
): RemoteSnapshotSelection | undefined {
  const at = listed.findIndex((each) => (name === 'latest' ? each.complete : each.name === name));
  if (at === -1) return undefined;
  return {
    snapshot: listed[at]!,
    previous: listed.slice(at + 1).find(isUsableUpload),
    skipped: name === 'latest' ? listed.slice(0, at) : [],
  };
}

export function isUsableUpload({ complete, defective }: RemoteSnapshot): boolean {
  return complete && defective === undefined;
}

/** The mark in the bucket does not say which kind of defect it is. A restore checks the database itself. */
export const uploadDefect = { kind: 'wrong', reason: 'its host marked it after the upload' } as const;

export interface ClusterIdentity {
  readonly name: string;
  /** The current ID and the earlier ones, because every restore and recovery changes it. */
  readonly incarnationIds: readonly string[];
}

export const predatesRestoreText =
  'was taken before the last restore, undo, recovery or migration, so it may contain discarded data';

/** Whether a finished restore, undo or recovery has replaced the data of this incarnation. */
export function predatesRestore(
  incarnationId: string | undefined,
  record: ClusterRecord | undefined,
): boolean {
  const replaced = record?.previous.slice(record.underWay === undefined ? 0 : 1) ?? [];
  return replaced.some(({ bootstrapId }) => bootstrapId === incarnationId);
}

export function isFromOtherCluster(
  { cluster, incarnationId }: Pick<SnapshotDescription, 'cluster' | 'incarnationId'>,
  identity: ClusterIdentity,
): boolean {
  return (
    cluster !== identity.name ||
    (incarnationId !== undefined && !identity.incarnationIds.includes(incarnationId))
  );
}
