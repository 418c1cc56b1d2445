/** Finds the data that a rebuild restores, and checks that it can be decrypted. Needs no agent and no disk space. */
import { runAgain } from '../../base/advice/retry.js';
import { type CommandContext, silentContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { findSource, olderBaseAdvice, type Search } from '../backup/history/bucket-source.js';
import type { UntilRequest } from '../backup/history/failures.js';
import { joinedSegments, openSearch } from '../backup/history/from-bucket.js';
import { readDecryptionKeys } from '../backup/snapshots/sources/decryption-keys.js';
import { locateInBucket } from '../backup/snapshots/sources/locate-in-bucket.js';
import { checkReadable } from '../backup/snapshots/sources/located-snapshot.js';
import { selectRemote } from '../backup/snapshots/sources/plan/remote-snapshot.js';
import type { RecoveryPoint } from './plan/plan-rebuild.js';
import type { RebuildRequest } from './request.js';

interface FoundPoint {
  readonly point: RecoveryPoint;
  /** Doubts about the history or the point. */
  readonly doubts: readonly string[];
  /** Downloads, decrypts and verifies every object that the restore needs. */
  verify(): Promise<void>;
}

export async function findRecoveryPoint(
  context: CommandContext,
  cluster: Cluster,
  request: RebuildRequest,
): Promise<FoundPoint> {
  const { snapshot: wanted, recoveryFile, until } = request;
  const keys = await readDecryptionKeys(recoveryFile, 'the backup');
  const query = bucketRequest(request, `s3:${wanted}`);
  const { search, source } = await context.progress.phase('Find the recovery point', async () => {
    const search = await openSearch(cluster, query, keys);
    const replaysLog = until !== undefined || (await hasLog(search, wanted));
    return { search, source: replaysLog ? await findSource(cluster, search, wanted) : undefined };
  });
  if (source === undefined) {
    const located = await locateInBucket(context, cluster, query, wanted, keys);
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
      verify: () => checkReadable(context, located),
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
      const ifDamaged = await olderBaseAdvice(search, base);
      await checkReadable(context, await locateInBucket(context, cluster, query, base.name, keys, ifDamaged));
      await checkReadable(context, joinedSegments(source, search.read));
    },
  };
}

export function bucketRequest(
  { recoveryFile, credentialsFile, until = { kind: 'end', typed: 'end' } }: RebuildRequest,
  argument: string,
): UntilRequest & { readonly argument: string } {
  return { argument, option: '--from', until, recoveryFile, credentialsFile };
}

/** Newer data in the bucket reveals previous hosts that are running, even if the coordinator cannot reach them. */
export async function refuseMovedPoint(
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
    next: `check the previous hosts; if they are permanently shut down, ${runAgain}`,
  });
}

/** The bucket decides instead of the topology, because the state may predate a change of `snapshots.continuous`. */
async function hasLog({ log, snapshots }: Search, wanted: string): Promise<boolean> {
  const snapshot = selectRemote(snapshots, wanted)?.snapshot;
  if (snapshot === undefined) return false;
  if ((await log.baseOf(snapshot)) !== undefined) return true;
  if (wanted !== 'latest') return false;
  // No log starts at the newest snapshot, but that of an older one may reach beyond it.
  const history = (await log.describe(snapshot))?.history;
  return (await log.ranges(snapshots)).some(
    (range) => range.history === history && (range.afterGap ?? range.until.revision) > snapshot.revision,
  );
}
