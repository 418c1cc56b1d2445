/** Has an agent restart its etcd onto the spec, CAs and program that its host has now, and waits until that etcd serves with them. */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { type NodeObservation, timeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { isPending, pendingText } from '../../cluster/core/pending-restarts.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { operatorName } from '../../store/audit/operator.js';

/** It stops and starts an etcd, and compares its disk with what other agents remember. */
const restartMsMax = 90_000;
/** What is in its log is read back at its start. */
const readyMsMax = 120_000;
/** An agent that is restarted is back within seconds; a host that boots is not waited for. */
const agentSilentMsMax = 20_000;
const againMs = 200;
/** Three times the lease of that lock. */
const lockedMsMax = 30_000;
/** An agent that has lost its connection to a member that was restarted tries again after a second, then after longer. */
const unseenMsMax = 8_000;
const lockedAgainMs = 1_000;

export interface RestartMember {
  readonly link: NodeLink;
  readonly member: MemberState;
  readonly generation: number;
  readonly observe: () => Promise<ClusterState>;
  readonly clock: Clock;
  /** The cluster cannot do without a member, and the operator has agreed. */
  readonly stopsService: boolean;
  /** Another etcd, that is on the host already: the SHA-256 of its file, or the distribution's. */
  readonly program?: string | undefined;
}

/** Has the agent restart its etcd, or its whole host, under its own guards. Throws Failure where it does not. */
export async function askForRestart(
  { link, member, generation, clock, stopsService, program }: Omit<RestartMember, 'observe'>,
  wholeHost = false,
): Promise<void> {
  const order = {
    ...{ generation, by: operatorName() },
    ...(stopsService ? { stopsService } : {}),
    ...(program === undefined ? {} : { program }),
    ...(wholeHost ? { host: true as const } : {}),
  };
  const began = clock.monotonicMs();
  const { restarted, against } = await observeUntil(
    async () => {
      const answer = await link.call('etcd.restart', order, restartMsMax).catch((error: unknown) => {
        throw nodeFailure(link.nodeAddress, error);
      });
      return { ...answer, against: answer.guards.filter(({ ok }) => !ok) };
    },
    // An agent that died with the lock of the cluster has it until its lease ends.
    (answer) =>
      answer.restarted ||
      !answer.against.every(
        ({ guard }) => guard === 'lock' || (guard === 'quorum' && clock.monotonicMs() - began < unseenMsMax),
      ),
    { clock, everyMs: lockedAgainMs, untilMs: began + lockedMsMax },
  );
  if (!restarted)
    throw new Failure({
      exit: 'refused',
      what: `the agent of ${member.node} does not restart its etcd now`,
      where: against.map(({ guard, reason }) => `${guard}: ${reason}`),
      ...refusals.memberUnhealthy({ node: member.node }),
    });
}

/** Resolves with the cluster as it was seen then. */
export async function restartMember(order: RestartMember): Promise<ClusterState> {
  const { link, member, observe, clock } = order;
  await askForRestart(order);
  const began = clock.monotonicMs();
  let answeredMs = began;
  const now = await observeUntil(
    async () => {
      const state = await observe();
      const found = state.members.find(({ node }) => node === member.node);
      if (found?.healthy === true) return { state, found, crash: undefined };
      const seen = await link.call('node.observe', { etcd: 'leave' }).catch(() => undefined);
      if (seen !== undefined) answeredMs = clock.monotonicMs();
      const isGone = clock.monotonicMs() - answeredMs > agentSilentMsMax;
      return { state, found, crash: isGone ? 'its agent does not answer any more either' : crashIn(seen) };
    },
    ({ found, crash }) => found?.healthy === true || crash !== undefined,
    { clock, everyMs: againMs, untilMs: began + readyMsMax },
  );
  if (now.found?.healthy !== true)
    throw new Failure({
      exit: 'degraded',
      what: `${member.node} was restarted and is not healthy after ${timeText(clock.monotonicMs() - began)}`,
      where: [now.crash ?? now.found?.why ?? 'it does not answer'],
      ...refusals.memberUnhealthy({ node: member.node }),
    });
  const { pendingRestart } = await link.call('node.observe', { etcd: 'leave' }).catch((error: unknown) => {
    throw nodeFailure(link.nodeAddress, error);
  });
  if (pendingRestart === undefined || !isPending(pendingRestart)) return now.state;
  throw new Failure({
    exit: 'degraded',
    what: `${member.node} was restarted and still runs without the newest settings`,
    where: [pendingText(pendingRestart)],
    ...refusals.memberUnhealthy({ node: member.node }),
  });
}

/** What the agent says of an etcd that ends again and again: nobody waits for that one. */
function crashIn(seen: NodeObservation | undefined): string | undefined {
  return seen?.waiting.find(({ rule }) => rule === 'etcdCrashes')?.reason;
}
