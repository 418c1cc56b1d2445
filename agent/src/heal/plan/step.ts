/** Healing steps. Each is plain JSON, so it can be printed, stored and compared. */
import type { Alarm, MemberId } from '@etcd-agent/etcd';
import type { Evidence, WaitCause, Waiting, WaitName, WaitRule } from '@etcd-agent/protocol';

export type HealStep =
  /** Record in the journal which member to replace and which directory to quarantine. */
  | { readonly kind: 'beginRepair'; readonly oldId: MemberId }
  /** Close the journal of a repair that is no longer needed. */
  | { readonly kind: 'abandonRepair' }
  | { readonly kind: 'moveLeader'; readonly to: MemberId }
  | { readonly kind: 'stopEtcd' }
  /**
   * Stop a member that is still listed and may be serving. Runs under the lock, so that two voters are never stopped at
   * once.
   */
  | { readonly kind: 'stopVoter' }
  | { readonly kind: 'removeMember'; readonly id: MemberId }
  | { readonly kind: 'quarantineData' }
  | { readonly kind: 'addMember'; readonly role: 'voter' | 'learner' }
  /** Reuse this node's unstarted member entry for the repair. */
  | { readonly kind: 'adoptEntry'; readonly id: MemberId }
  | { readonly kind: 'startJoin'; readonly id: MemberId }
  /** Remove this node's unstarted member or learner, so that the join can be retried. */
  | { readonly kind: 'takeBack'; readonly id: MemberId }
  /** Forget the added member and its data, because the member is no longer in the member list. */
  | { readonly kind: 'forgetEntry'; readonly id: MemberId }
  /** Delete the data that a failed learner received, to free disk space for the next attempt. */
  | { readonly kind: 'removeReceived'; readonly id: MemberId }
  | { readonly kind: 'promote'; readonly id: MemberId }
  | { readonly kind: 'finishRepair'; readonly id: MemberId }
  /** Replace the stored member ID with the ID in the WAL. The cluster has already confirmed the new ID. */
  | { readonly kind: 'adoptMember'; readonly id: MemberId }
  /** Compare the last WAL position with the positions that the agents have recorded. */
  | { readonly kind: 'checkDisk' }
  | { readonly kind: 'startEtcd' }
  | { readonly kind: 'restartEtcd' }
  | { readonly kind: 'restoreFiles' }
  | { readonly kind: 'disarm'; readonly alarms: readonly Alarm[] }
  | { readonly kind: 'removeOrphan'; readonly id: MemberId }
  /** Make every member rewrite its database row for this voter, which also deletes the rows of removed members. */
  | { readonly kind: 'writeRow'; readonly id: MemberId };

/** A step, with the rule that produced it, the reason and the supporting evidence. */
export interface Decision {
  readonly rule: WaitRule;
  readonly step: HealStep;
  readonly why: string;
  readonly evidence: Evidence;
}

export type HealOutcome =
  | ({ readonly kind: 'step' } & Decision)
  /** The rule cannot act yet. `wantsRejoin` is true if a repair is needed and only failed guards are blocking it. */
  | {
      readonly kind: 'waiting';
      readonly waiting: Waiting;
      readonly wantsRejoin: boolean;
      readonly blocks: boolean;
    }
  | { readonly kind: 'nothing' };

export const nothing: HealOutcome = { kind: 'nothing' };

export function step(rule: WaitRule, act: HealStep, why: string, evidence: Evidence = {}): HealOutcome {
  return { kind: 'step', rule, step: act, why, evidence };
}

/** Reports a wait reason and lets later rules run. Add new names to `waits.ts` in packages/protocol. */
export function report(name: WaitName, reason: string, evidence: Evidence = {}): HealOutcome {
  return { kind: 'waiting', waiting: waitingOf(name, reason, evidence), wantsRejoin: false, blocks: false };
}

/** Reports a wait reason and blocks all later rules. */
export function block(
  name: WaitName,
  reason: string,
  evidence: Evidence = {},
  wantsRejoin = false,
): HealOutcome {
  return { kind: 'waiting', waiting: waitingOf(name, reason, evidence), wantsRejoin, blocks: true };
}

function waitingOf(name: WaitName, reason: string, evidence: Evidence): Waiting {
  const [rule, cause] = name.split('/') as [WaitRule, WaitCause?];
  return { rule, ...(cause === undefined ? {} : { cause }), reason, evidence };
}
