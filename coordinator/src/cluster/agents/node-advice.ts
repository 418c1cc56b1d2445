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
  /** The nodes whose members have just served the coordinator a linearizable read. */
  readonly servingNodes?: readonly string[] | undefined;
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
  const isOnlyWatching = policy?.mode === 'watch' && !hasWithheldAction(status);
  const found = [
    ...(pause === null ? [] : [adviceForSituation('notPaused', about)]),
    ...(view.generation === 0
      ? [adviceForSituation(isSpecLost ? 'specLost' : 'notBootstrapped', about)]
      : []),
    ...[...stalls, ...otherWaits].flatMap((wait) => adviceForBlockedHealing(wait, about) ?? []),
    ...(isRaftBlocked(status) ? [adviceForSituation('raftBlocked', about)] : []),
    ...(isOnlyWatching ? [adviceForSituation('mode', about)] : []),
  ].flatMap((advice) => {
    if (tlsRemedy !== undefined && tlsSymptoms.includes(advice.situation))
      return { ...adviceForSituation('tlsFailure', about), steps: tlsRemedy.map((text) => ({ text })) };
    return advice.situation === 'quorumLost' ? quorumLossAdvice(about) : advice;
  });
  return found.filter(({ cause }, at) => found.findIndex((each) => each.cause === cause) === at);
}

function hasWithheldAction({ waiting }: HealStatus): boolean {
  return waiting.some(({ cause }) => cause === 'mode');
}

/** If any member serves reads, the agent's report is outdated or its node is isolated, and a recovery would be the wrong step. */
function quorumLossAdvice(about: NodeAdviceContext): Advice[] {
  const { node, servingNodes = [] } = about;
  if (servingNodes.includes(node)) return [];
  return [adviceForSituation(servingNodes.length > 0 ? 'isolated' : 'quorumLost', about)];
}

/** Long enough for the agent to have found a slow disk or CPU instead. */
const unexplainedMsMin = 60_000;

/** The agents do not use the peer ports, so a fault that affects only those leaves them with nothing to report. */
function isRaftBlocked({ view, waiting, repair }: HealStatus): boolean {
  const causes = waiting.filter(
    ({ rule }) => rule !== 'snapshotsLeftBehind' && rule !== 'snapshotDirUnavailable',
  );
  const isUnexplained = view.etcd === 'unhealthy' && causes.length === 0 && repair === null;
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

interface ClusterAdviceContext extends Pick<NodeAdviceContext, 'operation' | 'servingNodes'> {
  readonly tlsRemedyOf?: (node: string) => readonly string[] | undefined;
}

/**
 * Groups advice by cause. Each entry lists all affected nodes, but shows the suggested commands for the first node
 * only.
 */
export function adviceForNodes(
  statuses: readonly HealStatus[],
  nodeAddresses: readonly NodeAddress[],
  { tlsRemedyOf, operation, servingNodes }: ClusterAdviceContext = {},
): readonly GroupedAdvice[] {
  const shared = new Map<string, GroupedAdvice>();
  const locate = ({ node }: HealStatus) => ({
    node,
    dataDir: nodeAddresses.find(({ name }) => name === node)?.dataDir,
  });
  const nodesWithLostWrites = statuses
    .filter(({ waiting }) => waiting.some(({ rule }) => rule === 'writesLost'))
    .map(locate);
  // In watch mode, the command that fixes a member precedes the other nodes' advice to enable healing.
  const ordered = statuses.toSorted((a, b) => Number(hasWithheldAction(b)) - Number(hasWithheldAction(a)));
  for (const status of ordered) {
    const about = { ...locate(status), nodeAddresses, operation, servingNodes, nodesWithLostWrites };
    for (const advice of adviceForNode(about, status, tlsRemedyOf?.(status.node))) {
      const nodes = [...(shared.get(advice.cause)?.nodes ?? []), status.node];
      shared.set(advice.cause, { ...advice, ...shared.get(advice.cause), nodes });
    }
  }
  return [...shared.values()];
}
