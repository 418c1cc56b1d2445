/** Refuses a recovery if it is unnecessary, its options are invalid, or the confirmed plan is out of date. */

import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { RecoveryInputs } from './inputs.js';
import type { ObservedDisks, QuorumRecoveryDecision, QuorumRecoveryPlan } from './plan-recover.js';
import { isRecoveryPlanStillValid, planQuorumRecovery } from './plan-recover.js';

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
        next: `${coordinator()} recover --from NODE   # one of ${plan.survivors.join(', ')}`,
      });
    default:
      return plan;
  }
}

/** Recomputes the recovery plan. Throws Failure if quorum has returned or the confirmed plan is no longer valid. */
export function requireRecoveryPlanUnchanged(
  before: QuorumRecoveryPlan,
  inputs: RecoveryInputs,
): QuorumRecoveryPlan {
  const now = planQuorumRecovery({ ...inputs, from: before.chosen.survivor.node });
  if (now.kind === 'recover' && isRecoveryPlanStillValid(before, now, inputs.from !== undefined)) return now;
  throw new Failure({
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
