/** Resolves `--until` to a revision, using the agents' records. */
import type { TimeResolution } from '@etcd-agent/etcd';
import { formatDuration, historyIdOf } from '@etcd-agent/protocol';
import { parseLogPosition } from '../../../base/log-position.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import { ignoreRemovedNodeFailures, queryAgents, withAgents } from '../../../cluster/agents/query-agents.js';
import { type AgentConnections, combineNodeFailures } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import { readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { unknownTimeFailure } from './failures.js';
import type { RecoveryTarget } from './plan/recovery-windows.js';

/** A query may wait for the archive to catch up, and starts a worker. */
export const historyQueryMsMax = 120_000;
/** Together with the sampling interval, this keeps a time from resolving more than 5 s early. */
export const clockSkewMsMax = 2_000;

/** During a rebuild, this is the lost cluster's history. */
export async function currentHistoryId({ state }: Cluster): Promise<string | undefined> {
  const record = (await readLostClusterRecord(state)) ?? (await readClusterRecord(state));
  return record && historyIdOf(record);
}

/** Connects to the reachable agents. Throws Failure if there is none. */
export function withHistoryAgents<T>(
  cluster: Cluster,
  act: (connections: AgentConnections) => Promise<T>,
): Promise<T> {
  return withAgents(cluster, cluster.nodeAddresses, async (all) => {
    if (all.links.length === 0) throw combineNodeFailures(all.failures);
    const { failures } = ignoreRemovedNodeFailures(
      all,
      (await readClusterRecord(cluster.state)) ?? { unwanted: [] },
    );
    return act({ links: all.links.map(withBusyRetry), failures });
  });
}

export function clockSkewProblem({
  nodeAddress,
  clock: { offsetMs, uncertainMs },
}: NodeLink): string | undefined {
  if (Math.abs(offsetMs) - uncertainMs <= clockSkewMsMax) return undefined;
  return `the clock of ${nodeAddress.name} is ${formatDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? 'ahead of' : 'behind'} this host's`;
}

export async function resolveRecoveryTarget(
  connections: AgentConnections,
  history: string,
  until: PointInTime,
): Promise<RecoveryTarget> {
  if (until.kind !== 'time') return recoveryTargetAtRevision(until);
  const links = connections.links.filter((link) => clockSkewProblem(link) === undefined);
  const { responded, unreachable } = await queryAgents({ ...connections, links }, (link) =>
    // A clock that is behind dates every revision too early.
    link.call(
      'history.resolve',
      { history, atMs: Math.max(0, until.atMs + Math.min(0, link.clock.offsetMs)) },
      historyQueryMsMax,
    ),
  );
  const problems = [
    ...connections.links.flatMap((link) => clockSkewProblem(link) ?? []),
    ...unreachable.map(({ failure }) => failure.parts.what),
  ];
  return recoveryTargetAtTime(
    until.atMs,
    responded.map(({ value }) => value),
    problems,
  );
}

export function recoveryTargetAtRevision(until: Exclude<PointInTime, { kind: 'time' }>): RecoveryTarget {
  if (until.kind === 'end') return { target: 'end' };
  return { target: parseLogPosition(until.typed) ?? { revision: until.revision, index: 0 } };
}

/** Takes the median, which ignores one member that lagged or whose clock was wrong at that time. */
export function recoveryTargetAtTime(
  atMs: number,
  resolutions: readonly TimeResolution[],
  problems: readonly string[],
): RecoveryTarget {
  const resolved = resolutions
    .filter((each) => each.kind === 'resolved')
    .sort((a, b) => a.sample.revision - b.sample.revision || a.sample.minIndex - b.sample.minIndex);
  const sample = resolved[(resolved.length - 1) >> 1]?.sample;
  if (sample === undefined) throw unknownTimeFailure(atMs, resolutions, problems);
  return {
    target: { revision: sample.revision, index: sample.minIndex },
    at: new Date(atMs).toISOString(),
    resolvedMs: sample.atMs,
  };
}
