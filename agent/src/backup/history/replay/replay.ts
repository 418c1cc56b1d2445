/** Replays the log onto a snapshot, and turns the result into an ordinary snapshot. */

import { createHash } from 'node:crypto';
import { truncate } from 'node:fs/promises';
import type { SnapshotDigestResult } from '@etcd-agent/etcd';
import { allocatedBytes, type LogSegment, readCompaction, readSegmentFile } from '@etcd-agent/etcd';
import { appendAt, collectGarbage, linuxFiles, readChunks } from '@etcd-agent/platform';
import { etcdReserveBytes, formatBytes, type ReplayTarget, restoreReserveBytes } from '@etcd-agent/protocol';
import type { BaseSnapshot } from '../archive/layout.js';
import { defragment } from './defragment.js';
import { feedLogEntries } from './feed.js';
import { ReplayFollower, type ReplayFollowerOptions } from './follower.js';

const largeSegmentBytes = 2 * 1024 ** 2;
/** The temporary etcd allocates its first WAL segment and the next one. */
const followerWalBytes = 128 * 1024 ** 2;
/** Less free space than this share of the file is not worth a copy of the database. */
const freeShareMin = 0.05;

export interface ReplayOptions extends ReplayFollowerOptions {
  /** The replay fails before the free disk space falls below this. */
  readonly reserveBytes: number;
  /** The size that the result may reach, for the advice if the space runs out. */
  readonly expectedBytes?: number;
  /** Set if the result may be restored. It is then defragmented if it takes more than half of this quota. */
  readonly quotaBytes?: number;
}

/** Returns the path of the resulting database, which is in the scratch directory. */
export async function replayLog(
  options: ReplayOptions,
  base: Pick<BaseSnapshot, 'file' | 'index'> & { readonly checksum?: 'right' | 'none' },
  segments: AsyncIterable<LogSegment>,
  target: ReplayTarget,
): Promise<{ readonly path: string; readonly revision: number }> {
  await requireSpace(options, (await linuxFiles.usedBytes(base.file)) + followerWalBytes);
  const follower = await ReplayFollower.start(options, base.file, base.checksum);
  try {
    const revision = await feedLogEntries(follower, base.index, withinResources(options, segments), target);
    const shrinks = await shouldShrink(options, follower, base.file);
    const path = await follower.finish();
    if (shrinks) await defragment(options, path);
    return { path, revision };
  } finally {
    await follower.kill();
  }
}

/** Drops the preallocated end of a database, and appends the checksum that a snapshot has. Syncs the file. */
export async function convertToSnapshot(path: string): Promise<SnapshotDigestResult> {
  const bytes = await allocatedBytes((offset, length) => linuxFiles.readRange(path, offset, length));
  await truncate(path, bytes);
  const hash = createHash('sha256');
  await readChunks(path, (chunk) => hash.update(chunk));
  const checksum = hash.copy().digest();
  return {
    bytes: await appendAt(path, bytes, checksum),
    sha256: hash.update(checksum).digest('hex'),
    seal: 'right',
  };
}

/** Reads the segments that a coordinator or another host sent. */
export function readUploadedSegments(path: string, history: string): AsyncGenerator<LogSegment> {
  return readSegmentFile(
    (offset, length) => linuxFiles.readRange(path, offset, length),
    'an uploaded segment',
    history,
  );
}

async function shouldShrink(
  { directory, reserveBytes, quotaBytes }: ReplayOptions,
  follower: ReplayFollower,
  baseFile: string,
): Promise<boolean> {
  if (quotaBytes === undefined || (await follower.sizeBytes()) <= quotaBytes / 2) return false;
  const base = await readCompaction((offset, length) => linuxFiles.readRange(baseFile, offset, length));
  const { revision, sizeBytes, usedBytes } = await follower.compacted();
  // A large result is better than none, and the plan of a restore compares it with the quota.
  if ((await linuxFiles.freeBytes(directory)) < reserveBytes + usedBytes) return false;
  // The pages that the last compaction freed may still count as used.
  return revision > base.finished || sizeBytes - usedBytes >= freeShareMin * sizeBytes;
}

async function* withinResources(
  options: ReplayOptions,
  segments: AsyncIterable<LogSegment>,
): AsyncGenerator<LogSegment> {
  for await (const segment of segments) {
    await requireSpace(options, 0);
    yield segment;
    if (segment.entries.reduce((sum, { data }) => sum + data.length, 0) > largeSegmentBytes) collectGarbage();
  }
}

/** The error asks for the space of the whole command, because the scratch files hide how much was free at its start. */
export async function requireSpace(
  options: Pick<ReplayOptions, 'directory' | 'reserveBytes' | 'expectedBytes' | 'quotaBytes'>,
  bytes: number,
): Promise<void> {
  const { directory, reserveBytes, expectedBytes = 0, quotaBytes } = options;
  if ((await linuxFiles.freeBytes(directory)) >= reserveBytes + bytes) return;
  const isRestored = quotaBytes !== undefined;
  // The result may be followed by an edited copy and by the restored data.
  const copies = isRestored ? 3 : 2;
  const replayBytes = reserveBytes + Math.max(bytes, followerWalBytes + copies * expectedBytes);
  // A restore must also leave etcd its reserve.
  const restoreBytes = isRestored ? expectedBytes + restoreReserveBytes + etcdReserveBytes(expectedBytes) : 0;
  const neededBytes = Math.max(replayBytes, restoreBytes);
  throw new Error(
    `${directory} has too little space for the replay; free up disk space until ${formatBytes(neededBytes)} is free there${isRestored ? ', and for a restore, as much on the other nodes' : ''}`,
  );
}
