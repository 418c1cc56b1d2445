/**
 * Asks an agent to restart etcd with the host's current spec, CAs and binary, and waits until etcd is serving with
 * them.
 */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { loadMsPerByte, timeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { ignoreUnknownMethod } from '../../cluster/core/agent-level.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { isPending, pendingText } from '../../cluster/core/plan/pending.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { operatorName } from '../../store/audit/operator.js';

/** Allows for stopping and starting etcd, and for verifying its data against the other agents' records. */
const restartMsMax = 90_000;
/** Allows for WAL replay at startup. */
const readyMsMax = 120_000;
/** Long enough for an agent restart, but not for a host reboot. */
const agentSilentMsMax = 20_000;
const againMs = 50;
/** Time for the agent to roll back, and for the report of an earlier crash to clear. */
const crashingMsMax = 10_000;
/** Three times the lease duration of the cluster lock. */
const lockedMsMax = 30_000;
/** Time for an agent to reconnect to a restarted member. It retries after one second, then backs off. */
const unseenMsMax = 8_000;
const lockedAgainMs = 250;

export interface RestartMember {
  readonly link: NodeLink;
  readonly member: MemberState;
  readonly generation: number;
  readonly observe: () => Promise<ClusterState>;
  readonly clock: Clock;
  /** The restart causes an outage, and the operator has confirmed it. */
  readonly stopsService: boolean;
  /** The etcd binary to switch to, which must already be on the host: the SHA-256 of its file, or `package`. */
  readonly program?: string | undefined;
  /** The member is down, so the restart needs no quorum. */
  readonly repair?: boolean;
  /** Waits for the client port, which is far cheaper than observing the cluster repeatedly. */
  readonly waitForPort?: () => Promise<unknown>;
}

/**
 * The change has definitely failed on this member: the agent refused the restart or rolled it back, or etcd keeps
 * exiting.
 */
export class RestartRejected extends Failure {}

/**
 * Asks the agent to restart etcd or reboot the host, subject to the agent's own safety checks. Throws Failure if it
 * refuses.
 */
export async function requestMemberRestart(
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
    // Retry, because a crashed agent holds the cluster lock until its lease expires.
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
      what: `the agent on ${member.node} refused to restart etcd`,
      where: against.map(({ guard, reason }) => `${guard}: ${reason}`),
      ...refusals.memberUnhealthy({ node: member.node }),
    });
}

/** Returns the cluster state once the member is serving. */
export async function restartMember(order: RestartMember): Promise<ClusterState> {
  await requestMemberRestart(order);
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
    const { healthy = false, why = 'etcd is not responding' } =
      state.members.find((each) => each.node === node) ?? {};
    const [trial, seen] = await Promise.all([
      ignoreUnknownMethod(link.call('etcd.trial', {})),
      link.call('node.observe', { etcd: 'leave' }),
    ]).catch(() => []);
    const nowMs = clock.monotonicMs();
    if (seen !== undefined) answeredMs = nowMs;
    const isLate =
      nowMs - beganMs > readyMsMax + fileBytes * loadMsPerByte || nowMs - answeredMs > agentSilentMsMax;
    if (trial?.state === 'rolledBack')
      throw new RestartRejected(failure('failed after the change and was rolled back', trial.why));
    if (healthy && seen !== undefined && trial?.state !== 'pending') {
      const { pendingRestart } = seen;
      if (pendingRestart === undefined || !isPending(pendingRestart)) return state;
      throw new Failure(
        failure('was restarted but is not running with the latest settings', pendingText(pendingRestart)),
      );
    }
    const crash = healthy ? undefined : seen?.waiting.find(({ rule }) => rule === 'etcdCrashes')?.reason;
    if (crash !== undefined) {
      crashingSinceMs ??= nowMs;
      if (nowMs - crashingSinceMs > crashingMsMax)
        throw new RestartRejected(failure('was restarted but keeps exiting', crash));
    }
    if (isLate)
      throw new Failure(
        failure(
          `was restarted but is not healthy after ${timeText(nowMs - beganMs)}`,
          seen === undefined ? 'the agent is not responding' : why || 'etcd is not accepting writes',
        ),
      );
    // Back off to leave CPU for a member that is loading a large database.
    await clock.sleep(Math.min(500, Math.max(againMs, (nowMs - beganMs) / 50)));
  }
}
