/**
 * Monitors the cluster after the first member (the canary) is updated, to catch a bad change before it reaches the
 * other members.
 */

import { type Clock, observeUntil } from '@etcd-agent/platform';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { queryOptional, requireAnswers, unreadText } from '../../cluster/agents/optional-query.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { ClusterState } from '../../cluster/members/plan/member-states.js';
import { disruptionBlockers } from './plan/next-member.js';

const pollMs = 2_000;
const processSubject = "the canary's process ID";
/** How long a problem must persist before the canary is considered to have failed. This allows for brief slowdowns. */
const problemMsMax = 10_000;

/**
 * Returns a health check for the canary member's soak period. The check detects a crash even if etcd restarts
 * immediately.
 */
export async function watchCanary(
  link: NodeLink,
  observe: () => Promise<ClusterState>,
): Promise<() => Promise<string[]>> {
  const { name } = link.nodeAddress;
  const readPid = async ({ call }: NodeLink) => (await call('node.observe', { etcd: 'leave' })).service.pid;
  const [first] = await requireAnswers([link], processSubject, readPid);
  return async () => {
    const now = await queryOptional(link, readPid);
    const hasExited = now.kind === 'answered' && now.value !== first?.value;
    return [
      ...disruptionBlockers(await observe()),
      ...(hasExited ? [`${name}: etcd has exited`] : []),
      ...(now.kind === 'failed' ? [unreadText(processSubject, name, now.failure)] : []),
    ];
  };
}

/** Monitors the cluster for `ms` milliseconds, and throws Failure if a problem persists. */
export async function monitorSoakPeriod(
  ms: number,
  problems: () => Promise<readonly string[]>,
  clock: Clock,
  resume: string,
): Promise<void> {
  const endMs = clock.monotonicMs() + ms;
  for (let leftMs = ms; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
    const reasons = await observeUntil(problems, (found) => found.length === 0, {
      clock,
      everyMs: pollMs,
      untilMs: clock.monotonicMs() + problemMsMax,
    });
    if (reasons.length > 0)
      throw new Failure({
        exit: 'degraded',
        what: 'the cluster became unhealthy after the canary member was restarted; the other members were not touched',
        where: reasons,
        ...refusalAdvice.onlyWhenHealthy({ command: resume }),
      });
    await clock.sleep(Math.min(pollMs, leftMs));
  }
}
