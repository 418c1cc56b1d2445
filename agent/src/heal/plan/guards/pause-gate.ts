/** Turns a step into a report if healing is paused, `healing.mode` is `watch`, or the cluster is changing its coordinator. */
import { isStartRequested } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';
import { blockOutcome, type HealOutcome, type HealStep, isCheck, reportOutcome } from '../step.js';
import { guardPause } from './guards.js';

/** Each trait names one kind of step, so the rule's other steps are not exempt. */
export interface PauseTraits {
  /** Runs even during a pause and in watch mode. */
  readonly stepDespitePause?: HealStep['kind'];
  /** Is needed to start etcd, and therefore also runs then if a boot or an operator has requested a start. */
  readonly startStep?: HealStep['kind'];
  /** If a pause skips it, the later rules are still evaluated. */
  readonly skippableStep?: HealStep['kind'];
}

/** Checks, and the steps of a repair that has begun, always pass. */
export function applyPause(observed: ObservedState, traits: PauseTraits, outcome: HealOutcome): HealOutcome {
  if (outcome.kind !== 'step' || observed.journal !== undefined || isCheck(outcome.step)) return outcome;
  const { rule, step, why, evidence } = outcome;
  const isForStart = step.kind === traits.startStep;
  if (step.kind === traits.stepDespitePause || (isForStart && isStartRequested(observed))) return outcome;
  const skipped = `would run ${step.kind} (${why})`;
  const changing = isForStart ? [] : peersInTransition(observed);
  if (changing.length > 0)
    return blockOutcome(
      `${rule}/newCoordinator`,
      `${skipped}; the cluster is moving to a new coordinator, and ${changing.join(', ')} cannot be reached or has already been taken`,
      evidence,
    );
  // `repairStartGuards` has decided whether the pause and the mode apply.
  if (step.kind === 'beginRepair') return outcome;
  const toOutcome = step.kind === traits.skippableStep ? reportOutcome : blockOutcome;
  const pause = guardPause(observed);
  if (!pause.ok) return toOutcome(`${rule}/notPaused`, `${skipped}; ${pause.reason}`, evidence);
  if (observed.policy.mode === 'watch')
    return toOutcome(`${rule}/mode`, `${skipped}; healing.mode is watch`, evidence);
  return outcome;
}

/**
 * Lists the peers that a re-enrolled agent cannot coordinate a repair with. Once every agent is re-enrolled, healing
 * works again until `adopt take` begins, because `take` needs healthy members.
 */
function peersInTransition({ isReenrolled, peers, localNode }: ObservedState): string[] {
  if (isReenrolled !== true) return [];
  return peers
    .filter(({ node }) => !localNode.removed.includes(node))
    .filter((peer) => peer.kind !== 'up' || peer.view.bootstrapId !== localNode.bootstrapId)
    .map(({ node }) => node);
}
