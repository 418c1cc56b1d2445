/** Has an agent restart its etcd onto the spec, CAs and program that its host has now, and waits until that etcd serves with them. */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { loadMsPerByte, timeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { unlessUnknown } from '../../cluster/core/agent-level.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { isPending, pendingText } from '../../cluster/core/plan/pending.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { operatorName } from '../../store/audit/operator.js';

/** It stops and starts an etcd, and compares its disk with what other agents remember. */
const restartMsMax = 90_000;
/** What is in its log is read back at its start. */
const readyMsMax = 120_000;
/** An agent that is restarted is back within seconds; a host that boots is not waited for. */
const agentSilentMsMax = 20_000;
const againMs = 50;
/** Time for the agent to roll back, and for the report of an earlier crash to clear. */
const crashingMsMax = 10_000;
/** Three times the lease of that lock. */
const lockedMsMax = 30_000;
/** An agent that has lost its connection to a member that was restarted tries again after a second, then after longer. */
const unseenMsMax = 8_000;
const lockedAgainMs = 250;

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
  /** The member is down, so the restart needs no quorum. */
  readonly repair?: boolean;
  /** Waits for the client port, which is far cheaper than observing the cluster repeatedly. */
  readonly waitForPort?: () => Promise<unknown>;
}

/** The member does not run with the change and will not: its agent refused the restart or rolled it back, or etcd keeps exiting. */
export class RestartRejected extends Failure {}

/** Has the agent restart its etcd, or its whole host, under its own guards. Throws Failure where it does not. */
export async function askForRestart(
  { link, member, generation, clock, stopsService, program, repair }: Omit<RestartMember, 'observe'>,
  wholeHost = false,
): Promise<void> {
  const order = {
    ...{ generation, by: operatorName() },
    ...(stopsService ? { stopsService } : {}),
    ...(program === undefined ? {} : { program }),
    ...(repair === true ? { repair } : {}),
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
    throw new RestartRejected({
      exit: 'refused',
      what: `the agent of ${member.node} does not restart its etcd now`,
      where: against.map(({ guard, reason }) => `${guard}: ${reason}`),
      ...refusals.memberUnhealthy({ node: member.node }),
    });
}

/** Resolves with the state of the cluster once the member serves. */
export async function restartMember(order: RestartMember): Promise<ClusterState> {
  await askForRestart(order);
  await order.waitForPort?.();
  return waitUntilServing(order);
}

/** Waits until the member is healthy and its agent has confirmed the new configuration with a write. */
export async function waitUntilServing({
  link,
  member: { node, fileBytes = 0 },
  observe,
  clock,
}: RestartMember): Promise<ClusterState> {
  const beganMs = clock.monotonicMs();
  const failure = (what: string, why: string) =>
    ({
      exit: 'degraded',
      what: `${node} ${what}`,
      where: [why],
      ...refusals.memberUnhealthy({ node }),
    }) as const;
  let answeredMs = beganMs;
  let crashingSinceMs: number | undefined;
  for (;;) {
    const state = await observe();
    const { healthy = false, why = 'it does not answer' } =
      state.members.find((each) => each.node === node) ?? {};
    const [trial, seen] = await Promise.all([
      unlessUnknown(link.call('etcd.trial', {})),
      link.call('node.observe', { etcd: 'leave' }),
    ]).catch(() => []);
    const nowMs = clock.monotonicMs();
    if (seen !== undefined) answeredMs = nowMs;
    const isLate =
      nowMs - beganMs > readyMsMax + fileBytes * loadMsPerByte || nowMs - answeredMs > agentSilentMsMax;
    if (trial?.state === 'rolledBack')
      throw new RestartRejected(failure('failed with the change and was rolled back', trial.why));
    if (healthy && seen !== undefined && trial?.state !== 'pending') {
      const { pendingRestart } = seen;
      if (pendingRestart === undefined || !isPending(pendingRestart)) return state;
      throw new Failure(
        failure('was restarted and still runs without the newest settings', pendingText(pendingRestart)),
      );
    }
    const crash = healthy ? undefined : seen?.waiting.find(({ rule }) => rule === 'etcdCrashes')?.reason;
    if (crash !== undefined) {
      crashingSinceMs ??= nowMs;
      if (nowMs - crashingSinceMs > crashingMsMax)
        throw new RestartRejected(failure('was restarted and keeps exiting', crash));
    }
    if (isLate)
      throw new Failure(
        failure(
          `was restarted and is not healthy after ${timeText(nowMs - beganMs)}`,
          seen === undefined ? 'its agent does not answer' : why || 'it serves no write',
        ),
      );
    // A member that loads a large database needs the CPU more than this loop does.
    await clock.sleep(Math.min(500, Math.max(againMs, (nowMs - beganMs) / 50)));
  }
}
