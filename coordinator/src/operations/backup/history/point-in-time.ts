/** Turns `--until` into an ordinary snapshot, from the hosts' archives if possible and otherwise from the bucket. */

import { rerunAdvice } from '../../../base/advice/retry.js';
import { pinRerunArgument, pinRerunOption } from '../../../base/advice/suggested-commands.js';
import { warning, warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { logPositionToPointInTime } from '../../../base/log-position.js';
import { localTimeText, type PointInTime } from '../../../base/point-in-time.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { HostedSnapshot } from '../snapshots/sources/located-snapshot.js';
import { parseSnapshotArgument } from '../snapshots/sources/plan/snapshot-argument.js';
import { isLocalFile } from '../snapshots/sources/resolve-snapshot.js';
import type { SnapshotSource } from '../snapshots/sources/snapshot-source.js';
import { hostedSource, withTemporarySnapshot } from '../snapshots/sources/snapshot-source.js';
import { type PointInTimeRequest, withAdvice } from './failures.js';
import { findNewestBackup, refuseOutdatedReplay } from './newest-backup.js';
import type { RecoveryTarget } from './plan/recovery-windows.js';
import type { ReplayedSnapshot } from './replay-combined-log.js';
import { replayFromBucket } from './replay-from-bucket.js';
import { replayOnHosts } from './replay-on-hosts.js';
import { resolveLogEnd } from './resolve-log-end.js';
import { withHistoryAgents } from './resolve-recovery-target.js';

/** The `until` field in JSON output. */
export interface ResolvedPointInTime {
  readonly requested: string;
  readonly revision: string;
  /** A time at which the revision was current. Null if a revision was requested, or was read from a WAL. */
  readonly at: string | null;
  /** The number of applied WAL entries that are not marked as committed. Omitted if it is 0. */
  readonly uncommitted?: number;
  /** Omitted if there are none. */
  readonly warnings?: readonly string[];
}

export interface ReplayedSnapshotFile {
  /** The argument that selects the base snapshot. */
  readonly name: string;
  readonly path: string;
  readonly until: ResolvedPointInTime;
}

/** Changes nothing in the cluster. The file exists only until `use` returns. */
export function withPointInTimeSnapshot<T>(
  context: CommandContext,
  cluster: Cluster,
  request: PointInTimeRequest,
  use: (file: ReplayedSnapshotFile) => Promise<T>,
): Promise<T> {
  return withPointInTimeSource(context, cluster, request, ({ name, host }, until) =>
    withTemporarySnapshot(context, name, host, (path) => use({ name, path, until })),
  );
}

/** Leaves the result on the host that replayed it. The source has the name of the base snapshot. */
export function withPointInTimeSource<T>(
  context: CommandContext,
  cluster: Cluster,
  request: PointInTimeRequest,
  use: (source: SnapshotSource & { readonly host: HostedSnapshot }, until: ResolvedPointInTime) => Promise<T>,
): Promise<T> {
  pinUntilOption(request.until);
  return withHistoryAgents(cluster, async (connections) => {
    const replayed = await replay(context, cluster, connections, request);
    const { link, snapshot, revision, base: name, point, warnings = [], uncommitted = 0 } = replayed;
    pinState(request, replayed);
    if (request.isRepeatable && point.target === 'end')
      context.terminal.show(
        'the suggested command also includes any writes that are archived before it runs',
      );
    const host = { link, snapshot };
    const until = {
      ...toResolvedPointInTime(request.until, revision, point),
      ...(uncommitted > 0 && { uncommitted }),
      ...(warnings.length > 0 && { warnings: warnings.map(warningText) }),
    };
    return use({ ...hostedSource(context, host), name, host }, until);
  });
}

/** Makes suggested commands select the state that was replayed. */
function pinState(
  { until, argument, option, isRepeatable }: PointInTimeRequest,
  { base, revision, point: { target }, isBeyondBucket }: ReplayedSnapshot,
): void {
  if (isRepeatable) pinRerunArgument(argument, base);
  else if (until.kind !== 'end') return;
  if (isBeyondBucket) return;
  // A revision determines the keys, which are all that `--from` reads, but not the users and leases.
  if (option === '--from') pinRerunOption('--until', String(revision));
  else if (target !== 'end') pinRerunOption('--until', logPositionToPointInTime(target).typed);
}

/** Keeps suggested commands from repeating an age, which would mean a later time by then. */
export function pinUntilOption(until: PointInTime): void {
  if (until.kind === 'time') pinRerunOption('--until', pinnedText(until));
}

/** Identifies a request in the audit log, both as typed and as `pinUntilOption` repeats it. */
export function pointInTimeAuditAliases({ argument = '', until }: PointInTimeRequest): {
  alias: string;
  pinnedAlias: string;
} {
  const aliasOf = (point: string): string => `${argument} --until ${point}`.trim();
  return { alias: aliasOf(until.typed), pinnedAlias: aliasOf(pinnedText(until)) };
}

function pinnedText(until: PointInTime): string {
  return until.kind === 'time' ? new Date(until.atMs).toISOString().replace('.000', '') : until.typed;
}

export function toResolvedPointInTime(
  { typed }: PointInTime,
  revision: number,
  { resolvedMs }: RecoveryTarget,
): ResolvedPointInTime {
  return {
    requested: typed,
    revision: String(revision),
    at: resolvedMs === undefined ? null : new Date(resolvedMs).toISOString(),
  };
}

export function formatPointInTime({ requested, revision, at, warnings = [] }: ResolvedPointInTime): string {
  const target =
    at === null
      ? `the target is revision ${revision}`
      : `--until ${requested} is revision ${revision}, the state at ${localTimeText(at)}`;
  // The replay has classified these already, but JSON needs the bare text.
  return [...warnings.map((text) => warning('existing', text)), target].join('\n  ');
}

async function replay(
  context: CommandContext,
  cluster: Cluster,
  connections: AgentConnections,
  request: PointInTimeRequest,
): Promise<ReplayedSnapshot> {
  const { argument, recoveryFile, until } = request;
  const parsed = parseSnapshotArgument(
    argument ?? 'latest',
    cluster.nodeAddresses.map(({ name }) => name),
  );
  if (argument !== undefined && parsed.kind !== 'file' && (await isLocalFile(argument)))
    context.terminal.show(
      warning(
        'harmless',
        `ignoring the file ./${argument}, because a replay starts from a snapshot on a host or in the bucket`,
      ),
    );
  if (parsed.kind === 'bucket') return replayFromBucket(context, cluster, connections, request, parsed.name);
  const hasBucket = argument === undefined && cluster.topology.snapshots?.s3 !== undefined;
  const newest = await findNewestBackup(context, cluster, connections, request);
  try {
    const end =
      request.isRepeatable && until.kind === 'end'
        ? await resolveLogEnd(cluster, connections, argument)
        : undefined;
    if (end === undefined) {
      const replayed = await replayOnHosts(context, cluster, connections, request);
      refuseOutdatedReplay(replayed.revision, newest);
      return replayed;
    }
    for (const why of end.problems)
      context.terminal.show(warning('unknown', `newer writes may be archived elsewhere: ${why}`));
    const replayed = await replayOnHosts(context, cluster, connections, {
      ...request,
      until: logPositionToPointInTime(end.position),
    });
    return { ...replayed, point: { ...replayed.point, resolvedMs: end.atMs } };
  } catch (error) {
    if (!hasBucket || !(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    if (!recoveryFile)
      throw withAdvice(error, [`to search the bucket too, ${rerunAdvice} with --recovery-file FILE`]);
    context.terminal.show(
      `${[error.parts.what, ...(error.parts.where ?? [])].join('; ')}; searching the bucket`,
    );
    return replayFromBucket(context, cluster, connections, request, 'latest');
  }
}
