/**
 * Rules that keep the agent from starting a repair that it lacks permission to finish. When authentication is enabled
 * (`etcdctl auth enable`), etcd uses the CN of the agent's client certificate as the user name. Unless that user has
 * the root role, the agent can read the member list but not change it.
 */
import type { ObservedState } from '../observed-state.js';
import {
  blockOutcome,
  type GuardResult,
  type HealOutcome,
  type HealStep,
  noAction,
  reportOutcome,
} from '../step.js';

/**
 * Reports that the agent's etcd user lacks the root role. This rule does not block the other healing rules, so the
 * agent can still start or restart a member whose data is intact.
 */
export function accessDeniedRule({ access }: ObservedState): HealOutcome {
  if (access.kind === 'allowed') return noAction;
  return reportOutcome(
    'accessDenied',
    `${refusal(access)}; members cannot be repaired, added, promoted or removed until that user has the root role`,
    // The suggested fix depends on the user.
    { user: access.user },
  );
}

export function guardAccess({ access }: Pick<ObservedState, 'access'>): GuardResult {
  return access.kind === 'allowed'
    ? { guard: 'access', ok: true, reason: 'this agent has permission to change the membership' }
    : { guard: 'access', ok: false, reason: refusal(access) };
}

/**
 * Steps that require etcd's root role. `stopVoter` does not need the role itself, but there is no point in stopping a
 * voter if the rest of the repair would be denied.
 */
const needRoot: readonly HealStep['kind'][] = [
  'stopVoter',
  'removeMember',
  'addMember',
  'takeBack',
  'promote',
  'removeOrphan',
  'disarm',
  'writeRow',
];

/** Blocks the planned step if the agent's etcd user lacks permission to perform it. */
export function blockIfAccessDenied({ access }: ObservedState, outcome: HealOutcome): HealOutcome {
  if (access.kind === 'allowed' || outcome.kind !== 'step' || !needRoot.includes(outcome.step.kind))
    return outcome;
  return blockOutcome(
    `${outcome.rule}/access`,
    `cannot run step ${outcome.step.kind} (${outcome.why}): ${refusal(access)}`,
    outcome.evidence,
  );
}

function refusal({ user, why }: Extract<ObservedState['access'], { kind: 'refused' }>): string {
  return `etcd denies access to this agent's user ${user} (${why})`;
}
