/** Replays the log that a host has archived. If one host's archive is unusable, the next one is tried, and then all logs together. */

import { existsSync } from 'node:fs';
import { type AgentMethods, historyLimits, type RpcParams, type RpcResult } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { checkSnapshotFile } from '../snapshots/snapshot-file.js';
import { parseSnapshotArgument } from '../snapshots/sources/plan/snapshot-argument.js';
import { keySelectionOf } from '../snapshots/sources/snapshot-source.js';
import {
  abandonedHistoryAdvice,
  noArchiveFailure,
  outsideRecoveryWindowFailure,
  type PointInTimeRequest,
  withAdvice,
} from './failures.js';
import {
  type ArchiveRange,
  candidateReplayRanges,
  newestRevision,
  type RecoveryTarget,
  recoveryWindowsOf,
} from './plan/recovery-windows.js';
import { type ReplayedSnapshot, replayCombinedLog, withUnreadWals } from './replay-combined-log.js';
import { currentHistoryId, historyQueryMsMax, resolveRecoveryTarget } from './resolve-recovery-target.js';

type HostRange = ArchiveRange & {
  readonly link: NodeLink;
  /** Whether the range ends at a state that its member was serving during the query. */
  readonly isUpToDate: boolean;
};

/** `problems` names the agents that could not be queried. */
export async function queryRecoverableRanges(
  connections: AgentConnections,
): Promise<{ ranges: HostRange[]; problems: string[] }> {
  const { responded, unreachable } = await queryAgents(connections, async (link) => {
    const startMs = Date.now() + link.clock.offsetMs - link.clock.uncertainMs;
    const { ranges } = await link.call('history.ranges', {}, historyQueryMsMax);
    return ranges.map((range) => ({
      ...range,
      link,
      where: link.nodeAddress.name,
      isUpToDate: Date.parse(range.until.at) >= startMs,
    }));
  });
  return {
    ranges: responded.flatMap(({ value }) => value),
    problems: unreachable.map(({ failure }) => failure.parts.what),
  };
}

export async function replayOnHosts(
  context: CommandContext,
  cluster: Cluster,
  connections: AgentConnections,
  request: PointInTimeRequest,
): Promise<ReplayedSnapshot> {
  const { progress, terminal } = context;
  const current = await currentHistoryId(cluster);
  const { point, ranges, problems, advice } = await progress.phase('Find the archived log', async () => {
    const { ranges: all, problems } = await queryRecoverableRanges(connections);
    const advice = abandonedHistoryAdvice(request, recoveryWindowsOf(all, current));
    try {
      const ranges = await selectRecoverableRanges(cluster, all, current, request.argument);
      if (ranges[0] === undefined)
        throw noArchiveFailure(
          cluster,
          `no reachable agent has an archived log${request.argument === undefined ? '' : ` that continues ${request.argument}`}`,
          problems,
        );
      if (!cluster.topology.snapshots?.continuous)
        terminal.show(
          warning('existing', 'snapshots.continuous is disabled, so the newest writes are not archived'),
        );
      const point = await resolveRecoveryTarget(connections, ranges[0].history, request.until);
      if (point.target === 'end')
        for (const why of problems)
          terminal.show(warning('unknown', `newer writes may be archived elsewhere: ${why}`));
      return { point, ranges, problems, advice };
    } catch (error) {
      throw withAdvice(error, advice);
    }
  });

  const { target } = point;
  const hasEnd = ranges.some(({ isUpToDate }) => isUpToDate);
  const combine = () => replayCombinedLog(context, connections.links, ranges, point, request);
  // Reading every WAL and archive takes longer, so it comes first only if the archives may lack the newest writes.
  const first = target === 'end' && !hasEnd ? await combine() : undefined;
  if (first !== undefined && !('problems' in first)) return first;
  try {
    if (candidateReplayRanges(ranges, point).length === 0)
      throw withAdvice(
        outsideRecoveryWindowFailure(point, recoveryWindowsOf(ranges, current), problems),
        advice,
      );
    return withUnreadWals(await replayOneArchive(context, ranges, point, request), first?.problems ?? []);
  } catch (error) {
    const isInFuture = hasEnd && target !== 'end' && target.revision > newestRevision(ranges);
    if (!(error instanceof Failure) || error.parts.exit === 'interrupted' || isInFuture) throw error;
    const combined = first ?? (await combine());
    if (!('problems' in combined)) return combined;
    const where = [...(error.parts.where ?? []), ...combined.problems];
    throw new Failure({ ...error.parts, where }, { cause: error });
  }
}

function replayOneArchive(
  context: CommandContext,
  ranges: readonly HostRange[],
  point: RecoveryTarget,
  request: PointInTimeRequest,
): Promise<ReplayedSnapshot> {
  const { progress } = context;
  const candidates = candidateReplayRanges(ranges, point);
  const revisionMin = point.target === 'end' ? newestRevision(ranges) : 0;
  return tryHostsInOrder(context, candidates, async ({ link, where, name, sha256, from, until }) => {
    const { target } = point;
    const replayed = await progress.phase(
      `Replay revisions ${from.revision} to ${(target === 'end' ? until : target).revision} on ${where}`,
      (report) => followTaskProgress(link, report, requestReplay(link, { sha256, target }, request)),
    );
    if (replayed.revision < revisionMin)
      throw new Failure({
        exit: 'failed',
        what: `the log on ${where} ends at revision ${replayed.revision}, but the cluster reached ${revisionMin}`,
      });
    return {
      ...replayed,
      link,
      base: `${where}:${name}`,
      point: { resolvedMs: target === 'end' ? Date.parse(until.at) : undefined, ...point },
    };
  });
}

export function requestReplay(
  link: NodeLink,
  params: Pick<RpcParams<AgentMethods, 'history.replayAndKeep'>, 'sha256' | 'uploaded' | 'target'>,
  request: Omit<PointInTimeRequest, 'until' | 'argument'>,
): Promise<RpcResult<AgentMethods, 'history.replayAndKeep'>> {
  return link.call(
    'history.replayAndKeep',
    { ...params, keys: keySelectionOf(request), reuse: !request.isTest, requestId: system.randomUUID() },
    historyLimits.replayMsMax,
  );
}

/** Prints a warning for each host that failed, or throws Failure if all of them did. */
export async function tryHostsInOrder<Candidate extends { readonly link: NodeLink }, T>(
  { terminal }: CommandContext,
  candidates: readonly Candidate[],
  act: (candidate: Candidate) => Promise<T>,
): Promise<T> {
  const where: string[] = [];
  for (const candidate of candidates) {
    try {
      const result = await act(candidate);
      for (const why of where) terminal.show(warning('harmless', why));
      return result;
    } catch (error) {
      const failure = error instanceof Failure ? error : toNodeFailure(candidate.link.nodeAddress, error);
      if (failure.parts.exit === 'interrupted') throw failure;
      where.push(failure.parts.what);
    }
  }
  throw new Failure({
    exit: 'failed',
    what: 'no agent could read the history',
    where,
    next: `${coordinator()} snapshot list   # an earlier point or a snapshot may still be usable`,
  });
}

/** A file is accepted if it is a copy of a scheduled snapshot, as `snapshot fetch` makes. */
export async function selectRecoverableRanges(
  cluster: Cluster,
  ranges: readonly HostRange[],
  current: string | undefined,
  argument = 'latest',
): Promise<HostRange[]> {
  if (argument === 'latest') return ranges.filter(({ history }) => history === current);
  const parsed = parseSnapshotArgument(
    argument,
    cluster.nodeAddresses.map(({ name }) => name),
  );
  const named =
    parsed.kind === 'agent'
      ? ranges.filter(({ name, where }) => name === parsed.name && where === (parsed.node ?? where))
      : [];
  if (named.length > 0 || (parsed.kind === 'agent' && !existsSync(argument))) return named;
  const { sha256 } = await checkSnapshotFile(argument);
  return ranges.filter((range) => range.sha256 === sha256);
}
