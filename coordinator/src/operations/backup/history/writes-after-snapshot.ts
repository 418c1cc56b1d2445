/** Reports what the archive has after a snapshot that is restored without `--until`. */
import { coordinator, rerunCommandWithArgument } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { localTimeText } from '../../../base/point-in-time.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { BucketSnapshots } from '../snapshots/sources/bucket-snapshots.js';
import { BucketLogArchive } from './bucket-log.js';
import { type OmittedWrites, omittedWrites } from './plan/omitted-writes.js';
import type { ArchiveRange } from './plan/recovery-windows.js';
import { queryRecoverableRanges } from './replay-on-hosts.js';
import { withHistoryAgents } from './resolve-recovery-target.js';

interface RestoredSnapshot {
  /** The argument as `sameCommand` repeats it. */
  readonly argument: string;
  readonly sha256: string;
  readonly revision: number;
  /** Set if the snapshot is from the bucket. */
  readonly listing: BucketSnapshots | undefined;
}

export interface Omission {
  /** Continues a sentence about the restore. */
  readonly what: string;
  /** The command that includes the writes. */
  readonly command: string;
}

export interface WritesAfterSnapshot {
  readonly omitted?: OmittedWrites;
  readonly omission?: Omission;
  readonly lines: readonly string[];
}

const limits = { idleMs: 15_000, attempts: 2 };

/** An unreadable archive is only reported, because it may be the reason for restoring a snapshot. */
export async function findWritesAfterSnapshot(
  cluster: Cluster,
  snapshot: RestoredSnapshot,
): Promise<WritesAfterSnapshot> {
  const { listing, sha256 } = snapshot;
  const onHosts = () => countWrites(cluster, snapshot, 'on a reachable host', rangesOnHosts(cluster, sha256));
  if (listing === undefined) return onHosts();
  const ranges = rangesInBucket(cluster, listing, snapshot.argument);
  const inBucket = await countWrites(cluster, snapshot, 'in the bucket', ranges);
  if (inBucket.omitted !== undefined || !cluster.topology.snapshots?.continuous) return inBucket;
  // The hosts may have archived writes that they never uploaded.
  const hosted = await onHosts();
  return hosted.omitted === undefined ? inBucket : hosted;
}

async function countWrites(
  cluster: Cluster,
  { argument, revision }: RestoredSnapshot,
  where: string,
  query: Promise<ArchiveRange[]>,
): Promise<WritesAfterSnapshot> {
  let ranges: ArchiveRange[];
  try {
    ranges = await query;
  } catch (error) {
    if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    return uncounted(cluster, error.parts.what);
  }
  if (ranges.length === 0) return uncounted(cluster, `no readable log ${where} continues it`);
  const omitted = omittedWrites(revision, ranges);
  if (omitted === undefined) return { lines: [] };
  const { revisions, at, until } = omitted;
  const what = `omits ${revisions} archived revision${revisions === 1 ? '' : 's'}, up to ${localTimeText(at)}`;
  const command = rerunCommandWithArgument(argument, omitted.snapshot, '--until', until);
  return {
    omitted,
    omission: { what, command },
    lines: [`this restore ${what}`, `to include them: ${command}`],
  };
}

function uncounted({ topology }: Cluster, why: string): WritesAfterSnapshot {
  if (!topology.snapshots?.continuous) return { lines: [] };
  return {
    lines: [
      `cannot count the archived writes after this snapshot: ${why}`,
      `to list the recoverable ranges: ${coordinator()} snapshot list`,
    ],
  };
}

async function rangesOnHosts(cluster: Cluster, sha256: string): Promise<ArchiveRange[]> {
  if (cluster.topology.snapshots === undefined) return [];
  const { ranges } = await withHistoryAgents(cluster, queryRecoverableRanges);
  const history = ranges.find((range) => range.sha256 === sha256)?.history;
  return ranges.filter((range) => range.history === history);
}

/** Lists only the log after the history's newest base, which reaches furthest. */
async function rangesInBucket(
  { topology }: Cluster,
  { snapshots, open }: BucketSnapshots,
  argument: string,
): Promise<ArchiveRange[]> {
  const log = new BucketLogArchive(open(limits), topology.name);
  const at = snapshots.findIndex(({ name }) => `s3:${name}` === argument);
  const restored = await log.describe(snapshots[at]!);
  for (const snapshot of snapshots.slice(0, at + 1)) {
    const base = await log.baseOf(snapshot);
    if (base !== undefined && base.history === restored?.history)
      return [(await log.after(base, () => false)).range];
  }
  return [];
}
