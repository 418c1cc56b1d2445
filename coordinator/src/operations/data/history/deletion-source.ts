/** Finds the two states that `data restore --deleted` compares: before the first delete, and after the last one. */
import { compactedRevision } from '@etcd-agent/etcd';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { type ReplayedSnapshotFile, withPointInTimeSnapshot } from '../../backup/history/point-in-time.js';
import { readSnapshot } from '../../backup/snapshots/snapshot-file.js';
import type { KeyRestoreRequest, RevisionRange } from '../keys/restore-request.js';
import { resolveUncompactedRevision } from './live-revision.js';

interface DeletionRequest {
  readonly deleted: RevisionRange;
  readonly prefix: Uint8Array;
  readonly from: string | undefined;
  readonly recoveryFile: string | undefined;
  readonly credentialsFile: string | undefined;
}

/** Replayed files exist only until `use` returns. */
export async function withDeletedKeysSource<T>(
  context: CommandContext,
  cluster: Cluster,
  { deleted, prefix, from, ...access }: DeletionRequest,
  use: (source: KeyRestoreRequest['source']) => Promise<T>,
): Promise<T> {
  const before = Number(deleted.revision) - 1;
  if (
    from === undefined &&
    (await resolveUncompactedRevision(context, cluster, momentAt(before))) !== undefined
  )
    return use({ revision: String(before) });
  const withReplay = (revision: number, useFile: (file: ReplayedSnapshotFile) => Promise<T>) => {
    let isReplayed = false;
    const request = {
      until: momentAt(revision),
      argument: from,
      option: '--from',
      prefix,
      ...access,
    } as const;
    return withPointInTimeSnapshot(
      context,
      cluster,
      revision > before ? { ...request, deletedAfter: before } : request,
      (file) => {
        isReplayed = true;
        return useFile(file);
      },
    ).catch((error: unknown) => {
      throw isReplayed ? error : withDeletionAdvice(error, cluster, access.recoveryFile);
    });
  };
  return withReplay(Number(deleted.lastRevision), async (after) => {
    const compacted = await readSnapshot(after.path, compactedRevision);
    // The result of a replay has its own history, so one replay is usually enough.
    if (compacted <= before) return use({ file: after.name, path: after.path, ...access });
    return withReplay(before, ({ name, path }) =>
      use({ file: name, path, afterPath: after.path, ...access }),
    );
  });
}

function momentAt(revision: number): PointInTime {
  return { kind: 'revision', revision, typed: String(revision) };
}

/** A refused replay suggests a nearby `--until`, which cannot be combined with `--deleted`. */
function withDeletionAdvice(
  error: unknown,
  { topology }: Cluster,
  recoveryFile: string | undefined,
): unknown {
  if (!(error instanceof Failure) || error.parts.exit !== 'refused') return error;
  const next = [
    `${coordinator()} data log PREFIX   # prints the undo commands that are still possible`,
    ...(topology.snapshots?.s3 && !recoveryFile
      ? [`to search the bucket too, ${rerunAdvice} with --recovery-file FILE`]
      : []),
    `${coordinator()} snapshot list   # a snapshot may still have the keys`,
  ];
  return new Failure({ ...error.parts, next: next.join('\n') }, { cause: error });
}
