/**
 * Asks an agent to restart etcd with the host's current spec, CAs and binary. Then waits until etcd is serving requests
 * with that configuration.
 */
import { type Clock, ignoreErrors, observeUntil } from '@etcd-agent/platform';
import {
  type AgentMethods,
  dbLoadMsPerByte,
  formatDuration,
  LinkError,
  type NodeObservation,
  type RpcParams,
  type RpcResult,
} from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { isResponseLost, toNodeFailure } from '../../cluster/link/dial-error.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { ClusterState, MemberState } from '../../cluster/members/plan/member-states.js';
import { isRestartPending, pendingRestartText } from '../../cluster/specs/plan/pending-restart.js';
import { operatorName } from '../../store/audit/operator.js';

/** Timeout for a restart request. Covers stopping etcd, verifying the data and starting etcd again. */
const restartMsMax = 90_000;
/** How long to wait for a restarted member to become healthy, including the time to replay its WAL. */
const readyMsMax = 120_000;
/** How long to tolerate an unreachable agent. This is long enough for an agent restart, but not for a host reboot. */
const agentUnreachableMsMax = 20_000;
const pollMs = 50;
/** Grace period after an agent reports that etcd is crashing. The report may be stale. */
const crashingMsMax = 10_000;
/**
 * The same while the agent may still roll back the change. It does so after the second crash, and checks the database
 * before each start, so the time to read the database is added.
 */
const crashingInTrialMsMax = 60_000;
/** How long to wait for the cluster lock. This is three times the lock's lease duration. */
const lockedMsMax = 30_000;
/**
 * How long to retry a failed quorum check. After a member restarts, the check can fail until the agent reconnects to
 * that member.
 */
const quorumRetryMsMax = 8_000;
const lockedRetryMs = 250;
/** How often to send a restart request that is lost before it takes effect. */
const sendsMax = 3;

export interface RestartMemberOptions {
  readonly link: NodeLink;
  readonly member: MemberState;
  readonly generation: number;
  readonly observe: () => Promise<ClusterState>;
  readonly clock: Clock;
  /** Whether the operator has accepted that this restart will cause an outage. */
  readonly stopsService: boolean;
  /**
   * The etcd build to switch to: either the SHA-256 of an archive or binary, or `package`. The build must already be on
   * the host.
   */
  readonly program?: string | undefined;
  /** Whether the member is already down, in which case the restart does not require a quorum. */
  readonly repair?: boolean;
  /** Waits for etcd's client port to open, which is much cheaper than polling the whole cluster. */
  readonly waitForPort?: () => Promise<unknown>;
}

/**
 * Thrown when a change has definitely failed on a member: the agent refused the restart or rolled it back, or etcd
 * keeps exiting.
 */
export class RestartRejected extends Failure {}

/**
 * Asks the agent to restart etcd or reboot the host. The agent runs its own safety checks first. Throws Failure if the
 * agent refuses.
 */
export async function requestMemberRestart(
  { link, member, generation, clock, stopsService, program, repair }: Omit<RestartMemberOptions, 'observe'>,
  wholeHost = false,
): Promise<void> {
  const request = {
    ...{ generation, by: operatorName() },
    ...(stopsService ? { stopsService } : {}),
    ...(program === undefined ? {} : { program }),
    ...(repair === true ? { repair } : {}),
    ...(wholeHost ? { host: true as const } : {}),
  };
  const startedMs = clock.monotonicMs();
  const { restarted, against } = await observeUntil(
    async () => {
      const response = await sendRestart(link, request).catch((error: unknown) => {
        throw toNodeFailure(link.nodeAddress, error);
      });
      return { ...response, against: response.guards.filter(({ ok }) => !ok) };
    },
    // Retry while another process holds the cluster lock. Even if that process has crashed, the lock is released when
    // the lease expires.
    (response) =>
      response.restarted ||
      !response.against.every(
        ({ guard }) =>
          guard === 'lock' || (guard === 'quorum' && clock.monotonicMs() - startedMs < quorumRetryMsMax),
      ),
    { clock, everyMs: lockedRetryMs, untilMs: startedMs + lockedMsMax },
  );
  if (!restarted)
    throw new RestartRejected({
      exit: 'refused',
      what: `the agent on ${member.node} refused to restart etcd`,
      where: against.map(({ guard, reason }) => `${guard}: ${reason}`),
      ...refusalAdvice.memberUnhealthy({ node: member.node }),
    });
}

/** If the response is lost, etcd's process ID shows whether the request took effect. */
async function sendRestart(
  link: NodeLink,
  request: RpcParams<AgentMethods, 'etcd.restart'>,
): Promise<RpcResult<AgentMethods, 'etcd.restart'>> {
  const restarted = { restarted: true, guards: [] };
  const before = await link.call('node.observe', { etcd: 'leave' });
  for (let sends = 1; ; sends++) {
    try {
      return await link.call('etcd.restart', request, restartMsMax);
    } catch (error) {
      if (!isResponseLost(error) || sends === sendsMax) throw error;
      const after = await observeAfterRestart(link).catch(ignoreErrors(LinkError));
      if (after?.agent.startedAt !== before.agent.startedAt) {
        // A reboot stops the agent, and the caller verifies it. Otherwise, the agent may have exited halfway.
        if (request.host === true) return restarted;
        throw error;
      }
      if (after.service.pid !== before.service.pid) return restarted;
    }
  }
}

/** The agent queues `etcd.trial` behind a running restart. */
async function observeAfterRestart(link: NodeLink): Promise<NodeObservation> {
  await link.call('etcd.trial', {}, restartMsMax);
  return link.call('node.observe', { etcd: 'leave' });
}

/** Restarts etcd on one member, and returns the cluster state once the member is serving again. */
export async function restartMember(request: RestartMemberOptions): Promise<ClusterState> {
  await requestMemberRestart(request);
  await request.waitForPort?.();
  return waitUntilServing(request);
}

/** Waits until the member is healthy and its agent has verified the new configuration with a test write. */
export async function waitUntilServing({
  link,
  member: { node, fileBytes = 0 },
  observe,
  clock,
}: RestartMemberOptions): Promise<ClusterState> {
  const startedMs = clock.monotonicMs();
  const failure = (what: string, why: string) =>
    ({
      exit: 'degraded',
      what: `${node} ${what}`,
      where: [why],
      ...refusalAdvice.memberUnhealthy({ node }),
    }) as const;
  const loadMs = fileBytes * dbLoadMsPerByte;
  let respondedMs = startedMs;
  let crashingSinceMs: number | undefined;
  for (;;) {
    const state = await observe();
    const { healthy = false, why = 'etcd is not responding' } =
      state.members.find((each) => each.node === node) ?? {};
    const [trial, observation] = await Promise.all([
      link.call('etcd.trial', {}),
      link.call('node.observe', { etcd: 'leave' }),
    ]).catch(() => []);
    const nowMs = clock.monotonicMs();
    if (observation !== undefined) respondedMs = nowMs;
    const isLate = nowMs - startedMs > readyMsMax + loadMs || nowMs - respondedMs > agentUnreachableMsMax;
    if (trial?.state === 'rolledBack')
      throw new RestartRejected(failure('failed after the change and was rolled back', trial.why));
    if (healthy && observation !== undefined && trial?.state !== 'pending') {
      const { pendingRestart } = observation;
      if (pendingRestart === undefined || !isRestartPending(pendingRestart)) return state;
      throw new Failure(
        failure(
          'was restarted but is not running with the latest settings',
          pendingRestartText(pendingRestart),
        ),
      );
    }
    const crash = healthy
      ? undefined
      : observation?.waiting.find(({ rule }) => rule === 'etcdCrashes')?.reason;
    if (crash !== undefined) {
      crashingSinceMs ??= nowMs;
      const graceMs = trial?.state === 'pending' ? crashingInTrialMsMax + loadMs : crashingMsMax;
      if (nowMs - crashingSinceMs > graceMs)
        throw new RestartRejected(failure('was restarted but keeps exiting', crash));
    }
    if (isLate)
      throw new Failure(
        failure(
          `was restarted but is not healthy after ${formatDuration(nowMs - startedMs)}`,
          observation === undefined ? 'the agent is not responding' : why || 'etcd is not accepting writes',
        ),
      );
    // Back off so that polling does not compete for CPU with a member that is loading a large database.
    await clock.sleep(Math.min(500, Math.max(pollMs, (nowMs - startedMs) / 50)));
  }
}
