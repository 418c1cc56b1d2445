/** Collects the cluster's writes from one member's WAL, and the slow reads from every member's log. */

import {
  formatDuration,
  loadReportLimits,
  type NodeLatency,
  type ReadLoad,
  type WriteLoad,
} from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import {
  type AgentResponses,
  exitCodeForResponses,
  type FailedAgent,
  queryAgents,
  withAgents,
} from '../../../cluster/agents/query-agents.js';
import { queryLatencies } from '../../../cluster/agents/query-latencies.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { hasNoSpaceAlarm, type MemberState } from '../../../cluster/members/plan/member-states.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';

export interface MeasureLoadRequest {
  readonly sampleMs: number;
  /** How far back to search the logs. */
  readonly periodMs: number;
  readonly limit: number;
}

export interface ClusterLoad {
  readonly members: readonly MemberState[];
  /** Whether a NOSPACE alarm is active. */
  readonly isFull: boolean;
  /** Undefined if no agent could read its WAL. */
  readonly writes: { readonly node: string; readonly load: WriteLoad } | undefined;
  readonly reads: AgentResponses<ReadLoad>['responded'];
  /** The nodes whose WAL or log could not be read. */
  readonly silent: readonly FailedAgent[];
}

/** Lets the agent report its own timeout first. */
const callMsMax = loadReportLimits.readMsMax + 10_000;

/** Throws Failure if no agent provides anything. */
export async function measureLoad(
  { stateDir, progress }: CommandContext,
  { sampleMs, periodMs, limit }: MeasureLoadRequest,
): Promise<ClusterLoad> {
  const { cluster, nodeAddresses, observe } = await openMaintenanceContext(stateDir);
  const [state, latencies] = await Promise.all([observe(), queryLatencies(cluster, nodeAddresses)]);
  const { members } = state;
  const rank = ({ nodeAddress }: NodeLink) => walSourceRank(nodeAddress.name, members, latencies);
  return withAgents(cluster, nodeAddresses, async (connections) => {
    const failed: FailedAgent[] = [];
    const writes = await progress.phase(
      `Sampling writes for ${formatDuration(sampleMs)}`,
      async ({ note }) => {
        for (const link of [...connections.links].sort((a, b) => rank(a) - rank(b))) {
          const node = link.nodeAddress.name;
          note(`reading the WAL of ${node}`);
          const { responded, unreachable } = await queryAgents({ links: [link], failures: [] }, () =>
            link.call('load.writes', { sampleMs, limit }, sampleMs + callMsMax),
          );
          if (responded[0] !== undefined) return { node, load: responded[0].value };
          failed.push(...unreachable);
        }
        return undefined;
      },
    );
    const reads = await progress.phase('Searching the etcd logs for slow reads', () =>
      queryAgents(connections, (link) => link.call('load.reads', { periodMs, limit }, callMsMax)),
    );
    const keyOf = ({ nodeAddress, failure }: FailedAgent) => `${nodeAddress.name} ${failure.parts.what}`;
    const unreachable = [
      ...new Map([...failed, ...reads.unreachable].map((each) => [keyOf(each), each])).values(),
    ];
    if (writes === undefined && reads.responded.length === 0) throw noResponse(unreachable);
    return { members, isFull: hasNoSpaceAlarm(state), writes, reads: reads.responded, silent: unreachable };
  });
}

/** Every WAL has the same entries. Prefer one that is current, then spare a slow member, and then the leader. */
export function walSourceRank(
  name: string,
  members: readonly Pick<MemberState, 'node' | 'healthy' | 'responds' | 'isLeader'>[],
  latencies: readonly NodeLatency[],
): number {
  const member = members.find(({ node }) => node === name);
  const isSlow = latencies.some(({ node, latency }) => node === name && latency.slow !== null);
  const staleness = member?.healthy === true ? 0 : member?.responds === true ? 1 : 2;
  return 4 * staleness + 2 * Number(isSlow) + Number(member?.isLeader === true);
}

function noResponse(unreachable: readonly FailedAgent[]): Failure {
  const next = new Set(unreachable.map(({ failure }) => failure.parts.next ?? `${coordinator()} status`));
  return new Failure({
    exit: exitCodeForResponses({ responded: [], unreachable }),
    what: 'no agent could read its WAL or its etcd log',
    where: unreachable.map(({ nodeAddress, failure }) => `${nodeAddress.name}: ${failure.parts.what}`),
    next: [...next].join('\n'),
  });
}
