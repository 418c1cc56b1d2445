/** Lists and reads the archived log in the bucket. Listing needs no private key. */
import { buffer } from 'node:stream/consumers';
import {
  contiguousSegmentsAfter,
  decodeSegment,
  type LogSegment,
  logExtent,
  MalformedDataError,
  parseSegmentName,
  type SegmentName,
  segmentBytesMax,
  segmentNamePrefix,
} from '@etcd-agent/etcd';
import type { Bucket, RemoteSnapshot, StoredObject } from '@etcd-agent/offsite';
import { isOffsiteError, logPrefix } from '@etcd-agent/offsite/formats';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { Failure, type Remedy } from '../../../base/failure.js';
import { type DescribedSnapshot, describeSnapshot } from '../snapshots/sources/bucket-backups.js';
import { backupReadFailure } from '../snapshots/sources/read-failure.js';
import type { ArchiveRange } from './plan/recovery-windows.js';

export type BucketBaseSnapshot = Omit<ArchiveRange, 'until' | 'afterGap'> & { readonly index: number };
export type RemoteLogSegment = SegmentName & StoredObject & { readonly history: string };

export interface LogChain {
  readonly chain: RemoteLogSegment[];
  readonly range: ArchiveRange;
}

/** Each base costs a few requests, so `snapshot list` covers only the newest ones. */
const listedBasesMax = 64;

export class BucketLogArchive {
  constructor(
    readonly bucket: Bucket,
    private readonly cluster: string,
  ) {}

  describe(snapshot: RemoteSnapshot): Promise<DescribedSnapshot | undefined> {
    return describeSnapshot(this.bucket, this.cluster, snapshot);
  }

  /** Returns undefined unless the log can continue this snapshot. */
  async baseOf(snapshot: RemoteSnapshot): Promise<BucketBaseSnapshot | undefined> {
    if (snapshot.defective) return undefined;
    const description = await this.describe(snapshot);
    if (description?.logIndex === undefined) return undefined;
    const { history, logIndex: index, sha256, revision, takenAt: at } = description;
    return { where: 's3', history, name: snapshot.name, sha256, index, from: { revision, at } };
  }

  /** Lists the unbroken log after a snapshot. Names do not reveal a fork, so a replay uses `latestBranchAfter`. */
  async after(base: BucketBaseSnapshot, isEnough: (segment: SegmentName) => boolean): Promise<LogChain> {
    return chainAfter(base, await this.segmentsFrom(base, isEnough));
  }

  /** Lists the segments that reach `index` or beyond, at least up to the first for which `isEnough` is true. */
  async segmentsFrom(
    { history, index }: Pick<BucketBaseSnapshot, 'history' | 'index'>,
    isEnough: (segment: SegmentName) => boolean,
  ): Promise<RemoteLogSegment[]> {
    const prefix = `${logPrefix(this.bucket.destination, this.cluster)}${history}/`;
    const parse = (object: StoredObject): RemoteLogSegment[] => {
      const name = parseSegmentName(object.key.slice(prefix.length), '.age');
      return name === undefined ? [] : [{ ...object, ...name, history }];
    };
    const objects = await this.bucket
      .list(prefix, {
        startAfter: `${prefix}${segmentNamePrefix(index)}`,
        isEnough: (object) => parse(object).some(isEnough),
      })
      .catch((error: unknown) => {
        throw backupReadFailure(error, 'cannot list the archived log');
      });
    return objects.flatMap(parse).sort((a, b) => a.last - b.last || b.revision - a.revision);
  }

  /** @param snapshots newest first */
  async ranges(snapshots: readonly RemoteSnapshot[]): Promise<ArchiveRange[]> {
    const bases = (
      await Promise.all(snapshots.slice(0, listedBasesMax).map((each) => this.baseOf(each)))
    ).flatMap((base) => base ?? []);
    const listed = bases.map(async (base) => {
      const later = bases.filter(({ history, index }) => history === base.history && index > base.index);
      const next = Math.min(...later.map(({ from }) => from.revision));
      return (await this.after(base, ({ revision }) => revision >= next)).range;
    });
    return Promise.all(listed);
  }

  /** Downloads, decrypts and verifies a segment. `otherSnapshot` is the advice if it is damaged. */
  async read(
    remote: RemoteLogSegment,
    identities: readonly string[],
    otherSnapshot: Remedy,
  ): Promise<{ bytes: Buffer } & Pick<LogSegment, 'samples' | 'entries'>> {
    const { decrypt } = await import('@etcd-agent/offsite');
    const what = `cannot read the log segment s3://${this.bucket.destination.bucket}/${remote.key}`;
    try {
      const bytes = await buffer(
        decrypt([await this.bucket.get(remote.key, segmentBytesMax)], identities, 'the object'),
      );
      const { samples, entries } = decodeSegment(bytes, 'the object', remote);
      const { revision, atMs } = samples.at(-1) ?? remote;
      if (revision !== remote.revision || atMs !== remote.atMs)
        throw new MalformedDataError('the object has another revision or time than its name says');
      return { bytes, samples, entries };
    } catch (error) {
      if (error instanceof MalformedDataError)
        throw new Failure({ exit: 'failed', what: `${what}: ${error.message}`, ...otherSnapshot });
      if (isOffsiteError(error) && error.kind === 'wrongKey')
        throw new Failure({
          exit: 'failed',
          what: `${what}: ${error.message}`,
          cause:
            'the recovery file is the wrong one, or the key was rotated after the snapshot and both keys are needed',
          next: `${rerunAdvice} with another --recovery-file; for both keys, use --recovery-file <(cat OLD NEW)`,
        });
      throw backupReadFailure(error, what, { otherSnapshot });
    }
  }
}

export function chainAfter(base: BucketBaseSnapshot, segments: readonly RemoteLogSegment[]): LogChain {
  return {
    chain: contiguousSegmentsAfter(segments, base.index),
    range: { ...base, ...logExtent(segments, base.index, base.from) },
  };
}
