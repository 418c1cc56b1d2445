/** Refuses a recovery if it is unnecessary, its options are invalid, or the confirmed plan is out of date. */

import { compareRaftPositions, type RaftPosition } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithOption } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { type RestoreFacts, requireRestorable } from '../../from-snapshot/plan/plan-restore.js';
import type { RecoveryInputs } from './inputs.js';
import type { ObservedDisks, QuorumRecoveryDecision, RecoveryPlan } from './plan-recover.js';
import {
  isRecoveryPlanStillValid,
  participantsOf,
  planQuorumRecovery,
  type SalvageRecoveryPlan,
} from './plan-recover.js';
import { readableWalEnds } from './survivors.js';

export type RecoveryReport = Extract<QuorumRecoveryDecision, ObservedDisks>;

export function requireRecoveryReport(cluster: string, plan: QuorumRecoveryDecision): RecoveryReport {
  switch (plan.kind) {
    case 'quorum':
      throw new Failure({
        exit: 'refused',
        what: `cluster ${cluster} still has a quorum: reads succeed on ${plan.through.join(', ')}`,
        cause: 'recovery would discard acknowledged writes; the agents repair failed members automatically',
        next: `${coordinator()} status`,
      });
    case 'notSilent':
      throw new Failure({
        exit: 'usage',
        what: `cannot use --without for ${plan.nodes.join(', ')}: nodes with a reachable agent must take part in the recovery`,
        next: `rerun the command without that node in --without; to remove the node afterwards: ${coordinator()} member remove NODE`,
      });
    case 'noSuchSurvivor':
      throw new Failure({
        exit: 'usage',
        what: `cannot recover from ${plan.from}: it has no usable data for this cluster`,
        next: `${rerunCommandWithOption('--from', 'NODE')}   # one of ${plan.survivors.join(', ')}`,
      });
    default:
      return plan;
  }
}

/** Recomputes the recovery plan. Throws Failure if quorum has returned or the confirmed plan is no longer valid. */
export function requireRecoveryPlanUnchanged(
  before: RecoveryPlan,
  shown: RecoveryInputs,
  inputs: RecoveryInputs,
): RecoveryPlan {
  if (before.kind === 'salvage') return requireSalvageUnchanged(before, shown, inputs);
  const now = planQuorumRecovery({ ...inputs, from: before.chosen.survivor.node });
  if (now.kind === 'recover' && isRecoveryPlanStillValid(before, now, inputs.from !== undefined))
    return { ...before, ...now };
  throw changedFailure(now);
}

function changedFailure(now: QuorumRecoveryDecision): Failure {
  return new Failure({
    exit: 'refused',
    what: 'the state of the nodes changed after the plan was confirmed; no data was moved',
    ...refusalAdvice.changedConcurrently(),
    cause:
      now.kind === 'recover'
        ? `the most up-to-date surviving member or the set of reachable nodes has changed (recommended: ${now.recommended.survivor.node}; reachable: ${now.takePart.join(', ')})`
        : now.kind === 'quorum'
          ? `the cluster has a quorum again: reads succeed on ${now.through.join(', ')}`
          : 'a different set of nodes is now reachable or has usable data',
  });
}

/**
 * Validates a salvage without another survey. Throws Failure if quorum has returned, the nodes have changed, or a log now
 * ends later than any did when the hosts were surveyed.
 */
function requireSalvageUnchanged(
  plan: SalvageRecoveryPlan,
  shown: RecoveryInputs,
  inputs: RecoveryInputs,
): SalvageRecoveryPlan {
  const now = planQuorumRecovery({ ...inputs, from: undefined });
  if (now.kind !== 'recover' && now.kind !== 'noData') throw changedFailure(now);
  const hasSameNodes = participantsOf(inputs, now.voters).takePart.join() === plan.takePart.join();
  const isKnown = (end: RaftPosition): boolean =>
    logEnds(shown).some((each) => compareRaftPositions(each, end) >= 0);
  if (hasSameNodes && logEnds(inputs).every(isKnown)) return plan;
  throw changedFailure(now);
}

function logEnds(inputs: RecoveryInputs): RaftPosition[] {
  return readableWalEnds(inputs).map(({ lastTerm, lastIndex }) => ({ term: lastTerm, index: lastIndex }));
}

/** Plans the restore that completes the recovery. Throws Failure if a precondition is not met. */
export function planRecoveryRestore(
  { givenUp }: RecoveryPlan,
  facts: RestoreFacts,
  what = 'cannot start the recovery',
) {
  const plan = requireRestorable({ ...facts, without: givenUp, leaveOut: '--without' }, what);
  return { ...plan, revisions: facts.revisions };
}
