/**
 * Does something to members that takes each out of service for a while, one at a time: before each the cluster is looked at,
 * and must be able to do without it; the leader comes last and hands over before.
 */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { refusals } from '../../base/advice/refusals.js';
import type { Cancellation } from '../../base/cancellation.js';
import { Failure } from '../../base/failure.js';
import type { ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import type { Operation } from '../../store/audit/operation.js';
import { blockers, nextMember } from './plan/next-member.js';
import { RestartRejected } from './restart-member.js';
import { type Connect, transferLeadership } from './transfer-leadership.js';

/** After its turn a member may take some seconds to be healthy again, and the next one waits for it. */
const settleMsMax = 60_000;
const againMs = 500;

export interface RollingChange {
  readonly nodes: readonly string[];
  readonly operation: Pick<Operation, 'step'>;
  readonly observe: () => Promise<ClusterState>;
  readonly connect: Connect;
  readonly clock: Clock;
  readonly cancellation: Pick<Cancellation, 'requested'>;
  /** What is done, such as "defragment". */
  readonly verb: string;
  /** `state`: as it was just before. */
  readonly changeMember: (member: MemberState, state: ClusterState) => Promise<unknown>;
  /** What more must not be, looked at before each. */
  readonly moreBlockers: (state: ClusterState) => readonly string[];
  /** The command that goes on with the nodes that remain. */
  readonly resume: (remaining: readonly string[]) => string;
}

/** Throws Failure as soon as something is wrong: nothing more is taken out of service then. */
export async function oneMemberAtATime(parts: RollingChange): Promise<void> {
  const { operation, connect, observe, clock, verb, changeMember } = parts;
  let remaining = [...parts.nodes];
  const done: string[] = [];
  while (remaining.length > 0) {
    if (parts.cancellation.requested) throw interruptedBefore(parts, remaining);
    const state = await waitUntilUnblocked(parts, remaining, done.length > 0);
    const turn = nextMember(state, remaining, done);
    if (turn === undefined) return;
    const { member, transferee } = turn;
    if (transferee !== undefined) {
      const name = `hand the leadership of ${member.node} over to ${transferee.node}`;
      await operation.step(name, () =>
        transferLeadership({ from: member, to: transferee, connect, observe, clock }),
      );
    }
    await operation
      .step(`${verb} ${member.node}`, () => changeMember(member, state))
      .catch((error: unknown) => {
        throw withResume(error, parts.resume(remaining));
      });
    done.push(member.node);
    remaining = remaining.filter((node) => node !== member.node);
  }
  // The last one is looked at too.
  await waitUntilUnblocked(parts, [], true);
}

function withResume(error: unknown, resume: string): unknown {
  if (!(error instanceof Failure) || error.parts.exit === 'interrupted') return error;
  const { next, ...parts } = error.parts;
  const advice =
    error instanceof RestartRejected && parts.exit === 'degraded'
      ? refusals.changeRejected({ command: resume }).next
      : `when all is well: ${resume}`;
  return new Failure({ ...parts, next: [...(next === undefined ? [] : [next]), advice].join('\n') });
}

function interruptedBefore(
  { verb, resume }: Pick<RollingChange, 'verb' | 'resume'>,
  remaining: readonly string[],
): Failure {
  return new Failure({
    exit: 'interrupted',
    what: `interrupted between two members; still to ${verb}: ${remaining.join(', ')}`,
    next: resume(remaining),
  });
}

/** The first look must be clean; later ones may come to be so. */
async function waitUntilUnblocked(
  parts: RollingChange,
  remaining: readonly string[],
  mayWait: boolean,
): Promise<ClusterState> {
  const { observe, clock, moreBlockers } = parts;
  const { state, reasons } = await observeUntil(
    async () => {
      const observed = await observe();
      return { state: observed, reasons: [...blockers(observed), ...moreBlockers(observed)] };
    },
    (observed) => observed.reasons.length === 0,
    { clock, everyMs: againMs, untilMs: clock.monotonicMs() + (mayWait ? settleMsMax : 0) },
  );
  if (reasons.length > 0) throw stillBlocked(parts, remaining, mayWait, reasons);
  return state;
}

function stillBlocked(
  { verb, resume }: RollingChange,
  remaining: readonly string[],
  hasBegun: boolean,
  where: readonly string[],
): Failure {
  const isOver = remaining.length === 0;
  return new Failure({
    exit: 'refused',
    what: isOver
      ? 'all members were changed, and the cluster is unhealthy since'
      : `${hasBegun ? 'stopped: ' : ''}no member can be stopped now; still to ${verb}: ${remaining.join(', ')}`,
    where,
    ...(isOver ? refusals.clusterUnhealthy() : refusals.onlyWhenHealthy({ command: resume(remaining) })),
  });
}
