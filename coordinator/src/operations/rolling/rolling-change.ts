/**
 * Runs a disruptive operation on one member at a time. Before disrupting a member, checks that the cluster can tolerate
 * losing it. The leader goes last, after a leadership transfer.
 */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { type NodeLatency, timers } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { Cancellation } from '../../base/cancellation.js';
import { Failure } from '../../base/failure.js';
import type { ClusterState, MemberState } from '../../cluster/members/plan/member-states.js';
import type { AuditedOperation } from '../../store/audit/operation.js';
import type { DependentUnitGate } from './await-dependents.js';
import { disruptionBlockers, nextMember } from './plan/next-member.js';
import { RestartRejected } from './restart-member.js';
import { type MemberConnector, transferLeadership } from './transfer-leadership.js';

const pollMs = 500;

export interface RollingChange {
  readonly nodes: readonly string[];
  readonly operation: Pick<AuditedOperation, 'step'>;
  readonly observe: () => Promise<ClusterState>;
  readonly connect: MemberConnector;
  /** Asks the agents which members are slow. If omitted, any healthy voter can become the leader. */
  readonly latencies?: () => Promise<readonly NodeLatency[]>;
  /** Set if the operation stops etcd. */
  readonly dependents?: DependentUnitGate;
  readonly clock: Clock;
  readonly cancellation: Pick<Cancellation, 'requested'>;
  /** The name of the operation, such as "defragment". */
  readonly verb: string;
  /** Performs the operation on one member. `state` is the cluster state immediately beforehand. */
  readonly changeMember: (member: MemberState, state: ClusterState) => Promise<unknown>;
  /** Returns any additional reasons not to proceed. Called before each member is processed. */
  readonly moreBlockers: (state: ClusterState) => readonly string[];
  /** Returns the command line that resumes the operation on the remaining nodes. */
  readonly resume: (remaining: readonly string[]) => string;
}

/** Changes each member in turn. Throws Failure at the first problem, leaving the remaining members untouched. */
export async function runRollingChange(options: RollingChange): Promise<void> {
  const { operation, connect, observe, clock, verb, changeMember } = options;
  let remaining = [...options.nodes];
  const done: string[] = [];
  const addResume = (error: unknown): never => {
    throw withResume(error, options.resume(remaining));
  };
  // A restart clears a member's verdict, although its disk or host remains slow.
  const atStart = (await options.latencies?.()) ?? [];
  await options.dependents?.before(remaining).catch(addResume);
  while (remaining.length > 0) {
    if (options.cancellation.requested) throw interruptedBefore(options, remaining);
    // The leader goes last.
    const latest = remaining.length === 1 && done.length > 0 ? await options.latencies?.() : undefined;
    const state = await waitUntilUnblocked(options, remaining, done.length > 0);
    const next = nextMember(state, remaining, done, [...(latest ?? []), ...atStart]);
    if (next === undefined) return;
    const { member, transferee } = next;
    if (transferee !== undefined) {
      const name = `transfer leadership from ${member.node} to ${transferee.node}`;
      const isDone = ({ members }: ClusterState) =>
        members.every(({ healthy }) => healthy) &&
        members.some(({ isLeader, node }) => isLeader === true && node !== member.node);
      await operation.step(name, () =>
        transferLeadership({ from: member, to: transferee, connect, observe, clock, isDone }),
      );
    }
    await operation.step(`${verb} ${member.node}`, () => changeMember(member, state)).catch(addResume);
    done.push(member.node);
    remaining = remaining.filter((node) => node !== member.node);
    await options.dependents?.after(member.node).catch(addResume);
  }
  // Also check cluster health after the last member has been processed.
  await waitUntilUnblocked(options, [], true);
}

function withResume(error: unknown, resume: string): unknown {
  if (!(error instanceof Failure) || error.parts.exit === 'interrupted') return error;
  const { next, ...options } = error.parts;
  const advice =
    error instanceof RestartRejected && options.exit === 'degraded'
      ? `fix the problem on the host, or edit the topology file (restore its previous content to roll back), then: ${resume}`
      : `once the cluster is healthy: ${resume}`;
  return new Failure({ ...options, next: [...(next === undefined ? [] : [next]), advice].join('\n') });
}

function interruptedBefore(
  { verb, resume }: Pick<RollingChange, 'verb' | 'resume'>,
  remaining: readonly string[],
): Failure {
  return new Failure({
    exit: 'interrupted',
    what: `interrupted; members left to ${verb}: ${remaining.join(', ')}`,
    next: resume(remaining),
  });
}

/**
 * Returns the cluster state once it is safe to stop a member. If it is not safe yet and `mayWait` is false, fails
 * immediately.
 */
async function waitUntilUnblocked(
  options: RollingChange,
  remaining: readonly string[],
  mayWait: boolean,
): Promise<ClusterState> {
  const { observe, clock, moreBlockers } = options;
  const { state, reasons } = await observeUntil(
    async () => {
      const observed = await observe();
      return { state: observed, reasons: [...disruptionBlockers(observed), ...moreBlockers(observed)] };
    },
    (observed) => observed.reasons.length === 0,
    { clock, everyMs: pollMs, untilMs: clock.monotonicMs() + (mayWait ? timers.settleMsMax : 0) },
  );
  if (reasons.length > 0) throw stillBlocked(options, remaining, mayWait, reasons);
  return state;
}

function stillBlocked(
  { verb, resume }: RollingChange,
  remaining: readonly string[],
  hasStarted: boolean,
  where: readonly string[],
): Failure {
  const isOver = remaining.length === 0;
  return new Failure({
    exit: 'refused',
    what: isOver
      ? 'the operation finished on all members, but the cluster is now unhealthy'
      : `${hasStarted ? 'aborted: ' : ''}no member can be stopped safely now; members left to ${verb}: ${remaining.join(', ')}`,
    where,
    ...(isOver
      ? { next: `${coordinator()} status` }
      : refusalAdvice.onlyWhenHealthy({ command: resume(remaining) })),
  });
}
