/** Pure functions that turn agent reports into the advice shown by `explain` and `status`. */
import type { HealStatus } from '@etcd-agent/protocol';
import {
  type Advice,
  type AdviceSituation,
  adviceForBlockedHealing,
  adviceForSituation,
} from '../../base/advice/advice.js';
import type { AdviceContext } from '../../base/advice/advice-entry.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

const tlsSymptoms: readonly AdviceSituation[] = ['quorumLost', 'quorum', 'certificate'];

interface NodeAdviceContext extends AdviceContext {
  /** If the cluster has quorum, an agent that finds none is isolated, and a recovery would be the wrong step. */
  readonly hasQuorum?: boolean | undefined;
}

/**
 * Returns the advice for a node, with one entry per cause. Entries follow the order of the agent's self-healing rules,
 * except that a stalled disk precedes its symptoms. If `tlsRemedy` is given, it replaces the advice for any problem
 * caused by a TLS failure.
 */
export function adviceForNode(
  about: NodeAdviceContext,
  status: HealStatus,
  tlsRemedy?: readonly string[],
): readonly Advice[] {
  const { pause, policy, seen, view, waiting } = status;
  const isSpecLost = seen.some(({ what }) => what === 'specLost');
  const stalls = waiting.filter(({ rule }) => rule === 'diskStalled');
  const otherWaits = waiting.filter(({ rule }) => rule !== 'diskStalled');
  const found = [
    ...(pause === null ? [] : [adviceForSituation('notPaused', about)]),
    ...(policy?.mode === 'watch' ? [adviceForSituation('mode', about)] : []),
    ...(view.generation === 0
      ? [adviceForSituation(isSpecLost ? 'specLost' : 'notBootstrapped', about)]
      : []),
    ...[...stalls, ...otherWaits].flatMap((wait) => adviceForBlockedHealing(wait, about) ?? []),
    ...(isRaftBlocked(status) ? [adviceForSituation('raftBlocked', about)] : []),
  ].map((advice) => {
    if (tlsRemedy !== undefined && tlsSymptoms.includes(advice.situation))
      return { ...adviceForSituation('tlsFailure', about), steps: tlsRemedy.map((text) => ({ text })) };
    const isIsolated = advice.situation === 'quorumLost' && about.hasQuorum === true;
    return isIsolated ? adviceForSituation('isolated', about) : advice;
  });
  return found.filter(({ cause }, at) => found.findIndex((each) => each.cause === cause) === at);
}

/**
 * For commands that do not query etcd themselves. One healthy member proves a quorum, but only at the time of its agent's
 * last poll, so this requires current reports from a majority of the nodes.
 */
export function agentsReportQuorum(statuses: readonly HealStatus[], nodeCount: number): boolean {
  const serving = statuses.filter(
    ({ view, seen, waiting }) =>
      view.etcd === 'healthy' &&
      !seen.some(({ what }) => what === 'age') &&
      !waiting.some(({ rule }) => rule === 'diskStalled'),
  );
  return serving.length > nodeCount / 2;
}

/** Long enough for the agent to have found a slow disk or CPU instead. */
const unexplainedMsMin = 60_000;

/** The agents do not use the peer ports, so a fault that affects only those leaves them with nothing to report. */
function isRaftBlocked({ view, waiting, repair }: HealStatus): boolean {
  const isUnexplained = view.etcd === 'unhealthy' && waiting.length === 0 && repair === null;
  return (
    isUnexplained && view.etcdForMs >= unexplainedMsMin && view.sights.some(({ etcd }) => etcd === 'healthy')
  );
}

/** For advice on a slow member: its requests can time out, but it is not hung. */
export function withoutHungMemberWait(status: HealStatus): HealStatus {
  return { ...status, waiting: status.waiting.filter(({ rule, cause }) => rule !== 'unhang' || cause) };
}

export interface GroupedAdvice extends Advice {
  readonly nodes: readonly string[];
}

interface ClusterAdviceContext extends Pick<NodeAdviceContext, 'operation' | 'hasQuorum'> {
  readonly tlsRemedyOf?: (node: string) => readonly string[] | undefined;
}

/**
 * Groups advice by cause. Each entry lists all affected nodes, but shows the suggested commands for the first node
 * only.
 */
export function adviceForNodes(
  statuses: readonly HealStatus[],
  nodeAddresses: readonly NodeAddress[],
  { tlsRemedyOf, operation, hasQuorum }: ClusterAdviceContext = {},
): readonly GroupedAdvice[] {
  const shared = new Map<string, GroupedAdvice>();
  for (const status of statuses) {
    const { dataDir } = nodeAddresses.find(({ name }) => name === status.node) ?? {};
    const about = { node: status.node, dataDir, nodeAddresses, operation, hasQuorum };
    for (const advice of adviceForNode(about, status, tlsRemedyOf?.(status.node))) {
      const nodes = [...(shared.get(advice.cause)?.nodes ?? []), status.node];
      shared.set(advice.cause, { ...advice, ...shared.get(advice.cause), nodes });
    }
  }
  return [...shared.values()];
}
