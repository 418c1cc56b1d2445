/** Turns `--until` into an ordinary snapshot, from the hosts' archives if possible and otherwise from the bucket. */

import { ignoreErrors } from '@etcd-agent/platform';
import { Fault, LinkError } from '@etcd-agent/protocol';
import { pinArgument, pinOption } from '../../../base/advice/coordinator.js';
import { runAgain } from '../../../base/advice/retry.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { positionMoment } from '../../../base/log-position.js';
import { localTimeText, type Moment } from '../../../base/moments.js';
import type { Reached } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { storedOnAgent } from '../snapshots/sources/locate-on-agent.js';
import { withPlaintext } from '../snapshots/sources/located-snapshot.js';
import { parseSnapshotArgument } from '../snapshots/sources/plan/snapshot-argument.js';
import { type UntilRequest, withAdvice } from './failures.js';
import { fixedEnd } from './fixed-end.js';
import { replayFromBucket } from './from-bucket.js';
import { type Replayed, replayOnHosts } from './from-hosts.js';
import type { Point } from './plan/windows.js';
import { withHistoryAgents } from './resolve-point.js';

/** The `until` field in JSON output. */
export interface ResolvedUntil {
  readonly requested: string;
  readonly revision: string;
  /** A time at which the revision was current. Null if a revision was requested. */
  readonly at: string | null;
  /** Omitted if there are none. */
  readonly warnings?: readonly string[];
}

export interface ReplayedFile {
  /** The argument that selects the base snapshot. */
  readonly name: string;
  readonly path: string;
  readonly until: ResolvedUntil;
}

/** Changes nothing in the cluster. The file exists only until `use` returns. */
export function withPointInTime<T>(
  context: CommandContext,
  cluster: Cluster,
  request: UntilRequest,
  use: (file: ReplayedFile) => Promise<T>,
): Promise<T> {
  pinTime(request.until);
  return withHistoryAgents(cluster, async (reached) => {
    const {
      link,
      snapshot,
      revision,
      base: name,
      point,
      warnings = [],
    } = await replay(context, cluster, reached, request);
    pinState(request, { base: name, revision, point });
    if (request.isRepeatable && point.target === 'end')
      context.terminal.show(
        'the suggested command also includes any writes that are archived before it runs',
      );
    return withPlaintext(context, { ...storedOnAgent(link, snapshot), name }, async (path) => {
      // A restore must send its own copy, because this one is deleted when the connection closes.
      await link.call('snapshot.forget', { sha256: snapshot.sha256 }).catch(ignoreErrors(Fault, LinkError));
      for (const each of reached.links) each.close();
      const until = {
        ...resolvedUntil(request.until, revision, point),
        ...(warnings.length > 0 && { warnings }),
      };
      return use({ name, path, until });
    });
  });
}

/** Makes suggested commands select the state that was replayed. */
function pinState(
  { until, argument, option, isRepeatable }: UntilRequest,
  { base, revision, point: { target } }: Pick<Replayed, 'base' | 'revision' | 'point'>,
): void {
  if (isRepeatable) pinArgument(argument, base);
  else if (until.kind !== 'end') return;
  // A revision determines the keys, which are all that `--from` reads, but not the users and leases.
  if (option === '--from') pinOption('--until', String(revision));
  else if (target !== 'end') pinOption('--until', positionMoment(target).typed);
}

/** Keeps suggested commands from repeating an age, which would mean a later time by then. */
export function pinTime(until: Moment): void {
  if (until.kind === 'time') pinOption('--until', pinnedText(until));
}

/** Identifies a request in the audit log, both as typed and as `pinTime` repeats it. */
export function untilAliases({ argument = '', until }: UntilRequest): { alias: string; pinnedAlias: string } {
  const aliasOf = (point: string): string => `${argument} --until ${point}`.trim();
  return { alias: aliasOf(until.typed), pinnedAlias: aliasOf(pinnedText(until)) };
}

function pinnedText(until: Moment): string {
  return until.kind === 'time' ? new Date(until.atMs).toISOString().replace('.000', '') : until.typed;
}

export function resolvedUntil({ typed }: Moment, revision: number, { resolvedMs }: Point): ResolvedUntil {
  return {
    requested: typed,
    revision: String(revision),
    at: resolvedMs === undefined ? null : new Date(resolvedMs).toISOString(),
  };
}

export function untilText({ requested, revision, at, warnings = [] }: ResolvedUntil): string {
  const target =
    at === null
      ? `the target is revision ${revision}`
      : `--until ${requested} is revision ${revision}, the state at ${localTimeText(at)}`;
  return [...warnings.map((line) => `warning: ${line}`), target].join('\n  ');
}

async function replay(
  context: CommandContext,
  cluster: Cluster,
  reached: Reached,
  request: UntilRequest,
): Promise<Replayed & Pick<ResolvedUntil, 'warnings'>> {
  const { argument, recoveryFile, until } = request;
  const parsed = parseSnapshotArgument(
    argument ?? 'latest',
    cluster.nodeAddresses.map(({ name }) => name),
  );
  if (parsed.kind === 'bucket') return replayFromBucket(context, cluster, reached, request, parsed.name);
  const hasBucket = argument === undefined && cluster.topology.snapshots?.s3 !== undefined;
  if (hasBucket && until.kind === 'end' && reached.failures.length > 0)
    context.terminal.show(
      'warning: the bucket may have newer writes than the reachable hosts; to use it, name s3:latest',
    );
  try {
    const end =
      request.isRepeatable && until.kind === 'end' ? await fixedEnd(cluster, reached, argument) : undefined;
    if (end === undefined) return await replayOnHosts(context, cluster, reached, request);
    for (const why of end.problems)
      context.terminal.show(`warning: newer writes may be archived elsewhere: ${why}`);
    const replayed = await replayOnHosts(context, cluster, reached, {
      ...request,
      until: positionMoment(end.position),
    });
    return { ...replayed, point: { ...replayed.point, resolvedMs: end.atMs } };
  } catch (error) {
    if (!hasBucket || !(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    if (!recoveryFile)
      throw withAdvice(error, [`to search the bucket too, ${runAgain} with --recovery-file FILE`]);
    context.terminal.show(
      `${[error.parts.what, ...(error.parts.where ?? [])].join('; ')}; searching the bucket`,
    );
    return replayFromBucket(context, cluster, reached, request, 'latest');
  }
}
