/** Observes the previous member of a lost host, and marks it for replacement as `token --replace` does. */
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { queryAgents, withAgents } from '../../cluster/agents/query-agents.js';
import { findMemberEntry } from '../../cluster/members/plan/member-states.js';
import { probeCluster } from '../../cluster/members/probe-members.js';
import { desiredNodes, requireBootstrappedRecord } from '../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { joinTokenChange } from '../change/members/issue-token.js';
import { runChange } from '../runner/run-change.js';
import { type StageGuard, stageRunOptions } from '../runner/run-stages.js';
import { installTokenMs } from '../setup/install-agent/desired-state.js';
import { type LostMemberFacts, memberBlocker } from './plan/plan-replacement.js';

/** Returns undefined if the agent does not respond. */
export function queryAgentVersion(cluster: Cluster, nodeAddress: NodeAddress): Promise<string | undefined> {
  return withAgents(cluster, [nodeAddress], async ({ links }) => links[0]?.hello.version, true);
}

/** Uses the stored addresses. A node that the stored topology no longer lists has none. */
export async function observeLostMember(cluster: Cluster, node: string): Promise<LostMemberFacts> {
  const { state, nodeAddresses } = cluster;
  const previous = nodeAddresses.find(({ name }) => name === node);
  const others = desiredNodes(nodeAddresses, await requireBootstrappedRecord(cluster)).filter(
    ({ name }) => name !== node,
  );
  const [{ members, endpoints }, agentVersion, { responded }] = await Promise.all([
    probeCluster([...others, ...(previous ? [previous] : [])], await readAdminCredentials(state), undefined, {
      watchesCommits: false,
    }),
    previous && queryAgentVersion(cluster, previous),
    withAgents(cluster, others, (connections) =>
      queryAgents(connections, async (link) => {
        const { sights } = await link.call('peer.view', {});
        const { drain } = await link.call('peer.drain', {});
        return { sight: sights.find((each) => each.node === node), drain };
      }),
    ),
  ]);
  const serving = endpoints.filter(({ name, health }) => name !== node && health.kind === 'healthy');
  const hasEtcd = endpoints.some(({ name, status }) => name === node && status !== undefined);
  const isListed = previous !== undefined && findMemberEntry(previous, members ?? []) !== undefined;
  const reports = new Map(responded.map(({ nodeAddress, value }) => [nodeAddress.name, value]));
  return {
    node,
    hasQuorum: serving.length > 0,
    respondsAt: agentVersion !== undefined || hasEtcd ? previous?.address : undefined,
    reachedBy: [...reports].flatMap(([name, { sight }]) =>
      sight?.agent === 'up' || sight?.etcd === 'healthy' || sight?.etcd === 'unhealthy' ? [name] : [],
    ),
    // The agents do not watch a node whose member was removed.
    undecided: serving.flatMap(({ name }) => {
      const report = reports.get(name);
      const hasChecked = report?.sight?.agent !== 'unknown' && report?.sight?.etcd !== 'unknown';
      return report === undefined || (isListed && !hasChecked) ? [name] : [];
    }),
    isDrained: [...reports.values()].some(({ drain }) => drain?.node === node),
  };
}

/**
 * Checks the previous member again, because its host may have returned during the prompt. Nothing is removed or revoked
 * here: that happens in `bootstrap`, after the new host has passed the preflight checks.
 */
export async function markForReplacement(
  context: CommandContext,
  { name, address }: NodeAddress,
  guard: StageGuard,
): Promise<void> {
  const change = joinTokenChange(context, name, { lifeMs: installTokenMs, replace: true });
  const observe: typeof change.observe = async (scope) => {
    const observed = await change.observe(scope);
    const blocker = memberBlocker(await observeLostMember(observed.cluster, name), address);
    if (blocker === undefined) return observed;
    throw new Failure({ exit: 'refused', what: `cannot replace the member on ${name}`, ...blocker });
  };
  await context.progress.phase(`Mark ${name} for replacement`, () =>
    runChange(
      context,
      { ...change, observe },
      stageRunOptions(guard, () => []),
    ),
  );
}
