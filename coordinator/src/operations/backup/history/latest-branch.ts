/** Lists the log after a snapshot in the bucket, without the entries that the cluster has lost. */
import type { SegmentName } from '@etcd-agent/etcd';
import type { RemoteSnapshot } from '@etcd-agent/offsite';
import { ignoreErrors } from '@etcd-agent/platform';
import { Failure } from '../../../base/failure.js';
import {
  type BucketBaseSnapshot,
  type BucketLogArchive,
  chainAfter,
  type LogChain,
  type RemoteLogSegment,
} from './bucket-log.js';
import { findLogForks, isAbandoned, type LogFork } from './log-forks.js';

interface BranchSearch {
  readonly log: BucketLogArchive;
  /** Newest first. */
  readonly snapshots: readonly RemoteSnapshot[];
  read(segment: RemoteLogSegment): ReturnType<BucketLogArchive['read']>;
  isEnough(segment: SegmentName): boolean;
}

export async function latestBranchAfter(
  base: BucketBaseSnapshot,
  search: BranchSearch,
): Promise<LogChain & { readonly forks: readonly LogFork[] }> {
  const { history } = base;
  // A fork before the snapshot shows only in the segments before it.
  const listed = await search.log.segmentsFrom(
    { history, index: await earlierIndex(base, search) },
    search.isEnough,
  );
  const forks = await findLogForks(listed, (segment) =>
    search.read(segment).then(({ entries }) => entries, ignoreErrors(Failure)),
  );
  const segments = listed.filter(({ last, modifiedAt }) => !isAbandoned(forks, last, modifiedAt));
  return { forks, ...chainAfter(base, segments) };
}

async function earlierIndex(base: BucketBaseSnapshot, { log, snapshots }: BranchSearch): Promise<number> {
  const previous = snapshots[snapshots.findIndex(({ name }) => name === base.name) + 1];
  const earlier = previous && (await log.baseOf(previous));
  return earlier?.history === base.history && earlier.index < base.index ? earlier.index : 0;
}
