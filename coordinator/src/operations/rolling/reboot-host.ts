/** Has a host boot anew, for the updates of its system, and waits until its member serves again. */
import { observeUntil } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { onAgent, withAgents } from '../../cluster/core/ask-agents.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import { askForRestart, type RestartMember, waitUntilServing } from './restart-member.js';

/** Servers test their memory for minutes before they boot. */
const bootMsMax = 20 * 60_000;
/** systemd waits a minute and a half for what does not end. */
const downMsMax = 3 * 60_000;
const againMs = 2_000;

/** Resolves with the cluster as it was seen then. */
export async function rebootHost(cluster: Cluster, order: RestartMember): Promise<ClusterState> {
  const { link, member, observe, clock } = order;
  const { nodeAddress } = link;
  /** When its agent has started, which a container tells too, unlike its boot. Over a link of its own: the former one ends with the host. */
  const agentStart = () =>
    withAgents(cluster, [nodeAddress], async ({ links: [found] }) =>
      found?.call('node.observe', { etcd: 'leave' }),
    )
      .then((seen) => seen?.agent.startedAt)
      .catch(() => undefined);
  const before = await agentStart();
  await askForRestart(order, true);
  await untilBack({ member, observe, clock, agentStart, before });
  return onAgent(cluster, nodeAddress, (reopened) => waitUntilServing({ ...order, link: reopened }));
}

export interface Boot extends Pick<RestartMember, 'member' | 'observe' | 'clock'> {
  /** Undefined while the agent does not answer. */
  readonly agentStart: () => Promise<string | undefined>;
  /** The one of before. */
  readonly before: string | undefined;
}

/** Throws Failure where the host stays up or away, or its member is not healthy afterwards. */
export async function untilBack({ member, observe, clock, agentStart, before }: Boot): Promise<void> {
  const beganMs = clock.monotonicMs();
  const { end, why } = await observeUntil(
    async () => {
      const startedAt = await agentStart();
      if (startedAt === undefined) return { end: undefined, why: 'its agent does not answer' };
      if (startedAt === before) {
        const end = clock.monotonicMs() - beganMs > downMsMax ? 'stays up' : undefined;
        return { end, why: 'it has not gone down: its journal says why' };
      }
      const found = (await observe()).members.find(({ node }) => node === member.node);
      return {
        end: found?.healthy === true ? 'is back' : undefined,
        why: found?.why ?? 'it does not answer',
      };
    },
    (seen) => seen.end !== undefined,
    { clock, everyMs: againMs, untilMs: beganMs + bootMsMax },
  );
  if (end === 'is back') return;
  throw new Failure({
    exit: 'degraded',
    what: `the host of ${member.node} has not come back with a healthy member`,
    where: [why],
    ...refusals.memberUnhealthy({ node: member.node }),
  });
}
