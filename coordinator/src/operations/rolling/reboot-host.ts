/** Reboots a host, for example after OS updates, and waits until its member is serving again. */
import { ignoreErrors, observeUntil } from '@etcd-agent/platform';
import { Fault, LinkError } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { requireAnswers } from '../../cluster/agents/optional-query.js';
import { withAgent, withAgents } from '../../cluster/agents/query-agents.js';
import type { ClusterState } from '../../cluster/members/plan/member-states.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { type RestartMemberOptions, requestMemberRestart, waitUntilServing } from './restart-member.js';

/** How long to wait for the host to come back. Physical servers can spend minutes on memory tests before booting. */
const bootMsMax = 20 * 60_000;
/**
 * How long to wait for the host to shut down. Allows for the 90 seconds that systemd may spend waiting for a hung
 * process.
 */
const downMsMax = 3 * 60_000;
const pollMs = 2_000;

/** Reboots the member's host, and returns the cluster state once the member is serving again. */
export async function rebootHost(cluster: Cluster, options: RestartMemberOptions): Promise<ClusterState> {
  const { link, member, observe, clock } = options;
  const { nodeAddress } = link;
  /**
   * Reads the agent's start time over a new connection. A changed start time indicates that the host has rebooted. The
   * kernel's boot time is not used because it does not change when a container restarts.
   */
  const agentStart = () =>
    withAgents(cluster, [nodeAddress], async ({ links: [found] }) =>
      found?.call('node.observe', { etcd: 'leave' }),
    )
      .then((observation) => observation?.agent.startedAt)
      .catch(ignoreErrors(Failure, Fault, LinkError));
  const [first] = await requireAnswers([link], "the agent's start time", ({ call }) =>
    call('node.observe', { etcd: 'leave' }),
  );
  const before = first?.value.agent.startedAt;
  await requestMemberRestart(options, true);
  await waitForHostReboot({ member, observe, clock, agentStart, before });
  return withAgent(cluster, nodeAddress, (reopened) => waitUntilServing({ ...options, link: reopened }));
}

export interface RebootWaitOptions extends Pick<RestartMemberOptions, 'member' | 'observe' | 'clock'> {
  /** Returns the agent's start time, or undefined while the agent is unreachable. */
  readonly agentStart: () => Promise<string | undefined>;
  /** The agent's start time before the reboot. */
  readonly before: string | undefined;
}

/**
 * Waits for the host to reboot. Throws Failure if it does not shut down, does not come back up, or has an unhealthy
 * member afterward.
 */
export async function waitForHostReboot({
  member,
  observe,
  clock,
  agentStart,
  before,
}: RebootWaitOptions): Promise<void> {
  const startedMs = clock.monotonicMs();
  const { end, why } = await observeUntil(
    async () => {
      const startedAt = await agentStart();
      if (startedAt === undefined) return { end: undefined, why: 'the agent is not responding' };
      if (startedAt === before) {
        const end = clock.monotonicMs() - startedMs > downMsMax ? 'stays up' : undefined;
        return { end, why: 'the host did not shut down; check its journal' };
      }
      const found = (await observe()).members.find(({ node }) => node === member.node);
      return {
        end: found?.healthy === true ? 'is back' : undefined,
        why: found?.why ?? 'etcd is not responding',
      };
    },
    (observation) => observation.end !== undefined,
    { clock, everyMs: pollMs, untilMs: startedMs + bootMsMax },
  );
  if (end === 'is back') return;
  throw new Failure({
    exit: 'degraded',
    what: `${member.node} did not come back healthy after the reboot request`,
    where: [why],
    ...refusalAdvice.memberUnhealthy({ node: member.node }),
  });
}
