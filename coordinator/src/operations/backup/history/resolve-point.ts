/** Resolves `--until` to a revision, using the agents' records. */
import type { TimeResolution } from '@etcd-agent/etcd';
import { historyOf, timeText } from '@etcd-agent/protocol';
import { parseLogPosition } from '../../../base/log-position.js';
import type { Moment } from '../../../base/moments.js';
import {
  agentLevels,
  askAgents,
  ignoreRemovedNodeFailures,
  withAgents,
} from '../../../cluster/agents/ask-agents.js';
import { requireAgents } from '../../../cluster/agents/plan/require-agents.js';
import { combineNodeFailures, type Reached } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { waitingWhileBusy } from '../../../cluster/link/wait-while-busy.js';
import { readLostCluster } from '../../../cluster/record/finished-record.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { unknownTimeFailure } from './failures.js';
import type { Point } from './plan/windows.js';

/** A query may wait for the archive to catch up, and starts a worker. */
export const queryMsMax = 120_000;
/** Together with the sampling interval, this keeps a time from resolving more than 5 s early. */
export const clockMsMax = 2_000;

/** During a rebuild, this is the lost cluster's history. */
export async function currentHistory({ state }: Cluster): Promise<string | undefined> {
  const record = (await readLostCluster(state)) ?? (await readClusterRecord(state));
  return record && historyOf(record);
}

/** Connects to the agents that can read the key history. Throws Failure if there is none. */
export function withHistoryAgents<T>(cluster: Cluster, act: (reached: Reached) => Promise<T>): Promise<T> {
  return withAgents(cluster, cluster.nodeAddresses, async (all) => {
    if (all.links.length === 0) throw combineNodeFailures(all.failures);
    const { failures } = ignoreRemovedNodeFailures(
      all,
      (await readClusterRecord(cluster.state)) ?? { unwanted: [] },
    );
    const levels = await agentLevels(all);
    const links = all.links.filter(({ nodeAddress }) => (levels.get(nodeAddress.name) ?? 10) >= 10);
    if (links.length === 0) requireAgents(levels, 10, 'the key history');
    return act({ links: links.map(waitingWhileBusy), failures });
  });
}

export function clockProblem({
  nodeAddress,
  clock: { offsetMs, uncertainMs },
}: NodeLink): string | undefined {
  if (Math.abs(offsetMs) - uncertainMs <= clockMsMax) return undefined;
  return `the clock of ${nodeAddress.name} is ${timeText(Math.abs(offsetMs))} ${offsetMs > 0 ? 'ahead of' : 'behind'} this host's`;
}

export async function resolvePoint(reached: Reached, history: string, until: Moment): Promise<Point> {
  if (until.kind !== 'time') return revisionPoint(until);
  const links = reached.links.filter((link) => clockProblem(link) === undefined);
  const { answered, silent } = await askAgents({ ...reached, links }, (link) =>
    // A clock that is behind dates every revision too early.
    link.call(
      'history.resolve',
      { history, atMs: Math.max(0, until.atMs + Math.min(0, link.clock.offsetMs)) },
      queryMsMax,
    ),
  );
  const problems = [
    ...reached.links.flatMap((link) => clockProblem(link) ?? []),
    ...silent.map(({ failure }) => failure.parts.what),
  ];
  return timePoint(
    until.atMs,
    answered.map(({ value }) => value),
    problems,
  );
}

export function revisionPoint(until: Exclude<Moment, { kind: 'time' }>): Point {
  if (until.kind === 'end') return { target: 'end' };
  return { target: parseLogPosition(until.typed) ?? { revision: until.revision, index: 0 } };
}

/** Takes the median, which ignores one member that lagged or whose clock was wrong at that time. */
export function timePoint(
  atMs: number,
  answers: readonly TimeResolution[],
  problems: readonly string[],
): Point {
  const resolved = answers
    .filter((each) => each.kind === 'resolved')
    .sort((a, b) => a.sample.revision - b.sample.revision || a.sample.minIndex - b.sample.minIndex);
  const sample = resolved[(resolved.length - 1) >> 1]?.sample;
  if (sample === undefined) throw unknownTimeFailure(atMs, answers, problems);
  return {
    target: { revision: sample.revision, index: sample.minIndex },
    at: new Date(atMs).toISOString(),
    resolvedMs: sample.atMs,
  };
}
