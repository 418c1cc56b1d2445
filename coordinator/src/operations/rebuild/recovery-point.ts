/** Finds the data that a rebuild restores, and checks that it can be decrypted. Needs no agent. */

import { formatKey, scanSnapshot } from '@etcd-agent/etcd';
import { rerunAdvice } from '../../base/advice/retry.js';
import { rerunCommandWithOption } from '../../base/advice/suggested-commands.js';
import type { Warning } from '../../base/advice/warning.js';
import { type CommandContext, silentContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import {
  type BucketSearch,
  findReplaySource,
  olderBaseSnapshotAdvice,
} from '../backup/history/bucket-source.js';
import type { PointInTimeRequest } from '../backup/history/failures.js';
import { concatLogSegments, openBucketSearch } from '../backup/history/replay-from-bucket.js';
import {
  checkDatabaseInFile,
  type Defect,
  formatFindings,
  refuseDamagedDatabase,
} from '../backup/snapshots/snapshot-defects.js';
import { readSnapshot } from '../backup/snapshots/snapshot-file.js';
import { readDecryptionKeys } from '../backup/snapshots/sources/decryption-keys.js';
import { locateSnapshotInBucket } from '../backup/snapshots/sources/locate-in-bucket.js';
import type { LocatedSnapshot } from '../backup/snapshots/sources/located-snapshot.js';
import { checkSnapshotReadable, prefetchSnapshot } from '../backup/snapshots/sources/located-snapshot.js';
import { selectRemoteSnapshot } from '../backup/snapshots/sources/plan/remote-snapshot.js';
import { formatReview } from '../recovery/from-snapshot/plan/review-findings.js';
import { noLockChanges } from '../recovery/locks/plan/lock-report.js';
import type { RecoveryPoint } from './plan/plan-rebuild.js';
import type { RebuildRequest } from './request.js';

interface FoundPoint {
  readonly point: RecoveryPoint;
  /** Doubts about the history or the point. */
  readonly doubts: readonly Warning[];
  /** Downloads, decrypts and verifies every object that the restore needs. Returns the warnings about its data. */
  verify(): Promise<string[]>;
}

export async function findRecoveryPoint(
  context: CommandContext,
  cluster: Cluster,
  request: RebuildRequest,
): Promise<FoundPoint> {
  const { snapshot: snapshotName, recoveryFile, until } = request;
  const keys = await readDecryptionKeys(recoveryFile, 'the backup');
  const query = bucketRestoreRequest(request, `s3:${snapshotName}`);
  const { search, source } = await context.progress.phase('Find the recovery point', async () => {
    const search = await openBucketSearch(cluster, query, keys);
    const replaysLog = until !== undefined || (await hasLog(search, snapshotName));
    return { search, source: replaysLog ? await findReplaySource(cluster, search, snapshotName) : undefined };
  });
  if (source === undefined) {
    const located = await locateSnapshotInBucket(context, cluster, query, snapshotName, keys);
    const listed = search.snapshots.find(({ name }) => `s3:${name}` === located.name);
    if (listed === undefined) throw stillUploading([`${located.name} is new`]);
    return {
      point: {
        snapshot: located.name,
        replaysLog: false,
        revision: String(listed.revision),
        at: listed.takenAt,
      },
      doubts: [],
      verify: () => verifySnapshot(context, request, located),
    };
  }
  const { base, chain } = source;
  const { target, resolvedMs } = source.point;
  const revision =
    target === 'end' ? Math.max(base.from.revision, chain.at(-1)?.revision ?? 0) : target.revision;
  return {
    point: {
      snapshot: `s3:${base.name}`,
      replaysLog: true,
      revision: String(revision),
      at: resolvedMs === undefined ? null : new Date(resolvedMs).toISOString(),
    },
    doubts: source.warnings ?? [],
    async verify() {
      const ifDamaged = await olderBaseSnapshotAdvice(search, base);
      const warnings = await verifySnapshot(
        context,
        request,
        await locateSnapshotInBucket(context, cluster, query, base.name, keys, ifDamaged),
      );
      await checkSnapshotReadable(context, concatLogSegments(source, search.read));
      return warnings;
    },
  };
}

/** The full review needs the new hosts, but the operator must act on its warnings before the cluster serves. */
async function verifySnapshot(
  context: CommandContext,
  request: RebuildRequest,
  located: LocatedSnapshot,
): Promise<string[]> {
  const path = await prefetchSnapshot(context, located);
  const findings = path === undefined ? undefined : await checkDatabaseInFile(path);
  const defect = findings?.defect ?? located.defect;
  refuseDamagedLatest(request, { name: located.name, defect });
  const warnings = formatFindings(located.name, { ...findings, defect });
  if (path === undefined) return warnings;
  const { isKubernetes, stolonKeys } = await context.progress.phase(
    'Find the applications in the snapshot',
    () => readSnapshot(path, (readAt) => scanSnapshot(readAt, { keys: [], patroniPrefixes: [] })),
  );
  const stolon = stolonKeys.map((key) => formatKey(Buffer.from(key, 'latin1')));
  return [...warnings, ...formatReview({ isKubernetes, locks: { ...noLockChanges, stolon } })];
}

/** A rebuild uses a damaged database only if the operator names it. */
export function refuseDamagedLatest(
  request: RebuildRequest,
  snapshot: { readonly name: string; readonly defect: Defect | undefined },
): void {
  if (request.snapshot !== 'latest') return;
  refuseDamagedDatabase(
    snapshot,
    rerunCommandWithOption('--from', snapshot.name),
    `${rerunAdvice} with --from s3:NAME, for an earlier snapshot in the bucket`,
  );
}

export function bucketRestoreRequest(
  { recoveryFile, credentialsFile, until = { kind: 'end', typed: 'end' } }: RebuildRequest,
  argument: string,
): PointInTimeRequest & { readonly argument: string } {
  return { argument, option: '--from', until, recoveryFile, credentialsFile };
}

/** Newer data in the bucket reveals previous hosts that are running, even if the coordinator cannot reach them. */
export async function refuseChangedRecoveryPoint(
  cluster: Cluster,
  request: RebuildRequest,
  planned: RecoveryPoint,
): Promise<void> {
  const { point } = await findRecoveryPoint(silentContext(cluster.state.path), cluster, request);
  if (point.snapshot !== planned.snapshot || point.revision !== planned.revision)
    throw stillUploading([
      `planned: revision ${planned.revision} from ${planned.snapshot}`,
      `now: revision ${point.revision} from ${point.snapshot}`,
    ]);
}

function stillUploading(where: readonly string[]): Failure {
  return new Failure({
    exit: 'refused',
    what: 'the backup in the bucket has changed since this command started',
    where,
    cause: 'the previous hosts are probably still running, although this host cannot reach them',
    next: `check the previous hosts; if they are permanently shut down, ${rerunAdvice}`,
  });
}

/** The bucket decides instead of the topology, because the state may predate a change of `snapshots.continuous`. */
async function hasLog({ log, snapshots }: BucketSearch, snapshotName: string): Promise<boolean> {
  const snapshot = selectRemoteSnapshot(snapshots, snapshotName)?.snapshot;
  if (snapshot === undefined) return false;
  if ((await log.baseOf(snapshot)) !== undefined) return true;
  if (snapshotName !== 'latest') return false;
  // No log starts at the newest snapshot, but that of an older one may reach beyond it.
  const history = (await log.describe(snapshot))?.history;
  return (await log.ranges(snapshots)).some(
    (range) => range.history === history && (range.afterGap ?? range.until.revision) > snapshot.revision,
  );
}
