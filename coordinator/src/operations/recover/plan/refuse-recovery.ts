/** Refusals of a recovery that have no table of disks to show. Pure. */
import { refusals } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { RecoveryInputs } from './inputs.js';
import type { ObservedDisks, RecoverPlan, Recovery } from './plan-recover.js';
import { isStillValid, planRecover } from './plan-recover.js';

export type RecoveryReport = Extract<RecoverPlan, ObservedDisks>;

export function requireReport(cluster: string, plan: RecoverPlan): RecoveryReport {
  switch (plan.kind) {
    case 'quorum':
      throw new Failure({
        exit: 'refused',
        what: `cluster ${cluster} still has a quorum: reads go through ${plan.through.join(', ')}`,
        ...refusals.quorumStands(),
      });
    case 'notSilent':
      throw new Failure({
        exit: 'usage',
        what: `${plan.nodes.join(', ')} cannot be given up: its agent answers, and it takes part`,
        ...refusals.agentsAnswer(),
      });
    case 'noSuchSurvivor':
      throw new Failure({
        exit: 'usage',
        what: `${plan.from} has no data of the cluster to go on from`,
        ...refusals.noSuchSurvivor({ nodes: plan.survivors }),
      });
    default:
      return plan;
  }
}

/** Returns the current plan. Throws Failure if the quorum is back, or if the confirmed survivor is no longer the right one. */
export function requireUnchanged(before: Recovery, inputs: RecoveryInputs): Recovery {
  const now = planRecover({ ...inputs, from: before.chosen.survivor.node });
  if (now.kind === 'recover' && isStillValid(before, now, inputs.from !== undefined)) return now;
  throw new Failure({
    exit: 'refused',
    what: 'the nodes are not as they were when this was agreed to; no data was moved',
    ...refusals.changedMeanwhile(),
    cause:
      now.kind === 'recover'
        ? `another survivor goes further now, or other nodes answer: ${now.recommended.survivor.node}, with ${now.takePart.join(', ')}`
        : now.kind === 'quorum'
          ? `there is a quorum again: reads go through ${now.through.join(', ')}`
          : 'others answer now, or their data counts again',
  });
}
