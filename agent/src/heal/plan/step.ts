/** Healing steps. Each is plain JSON, so it can be printed, stored and compared. */

import type { Alarm, MemberId } from '@etcd-agent/etcd';
import type {
  DecisionEvidence,
  GuardResultView,
  WaitCause,
  WaitName,
  WaitReason,
  WaitRule,
} from '@etcd-agent/protocol';
import type { DataPermit } from '../../host/plan/data-use.js';

export type HealStep =
  /** Start a repair journal that records which member to replace and which directory to quarantine. */
  | { readonly kind: 'beginRepair'; readonly oldId: MemberId }
  /** Cancel a repair that is no longer needed, and close its journal. */
  | { readonly kind: 'abandonRepair' }
  | { readonly kind: 'moveLeader'; readonly to: MemberId }
  | { readonly kind: 'stopEtcd' }
  /**
   * Stop a voter that is still in the member list and may be serving clients. This step holds the cluster lock, so two
   * voters are never stopped at once.
   */
  | { readonly kind: 'stopVoter' }
  | { readonly kind: 'removeMember'; readonly id: MemberId }
  /** If `keep` is set, the quarantine is never pruned. */
  | { readonly kind: 'quarantineData'; readonly keep?: true }
  | { readonly kind: 'addMember'; readonly role: 'voter' | 'learner' }
  /** Reuse a learner or unstarted member that was already added for this node, instead of adding a new member. */
  | { readonly kind: 'adoptEntry'; readonly id: MemberId }
  | { readonly kind: 'startJoin'; readonly id: MemberId; readonly permit: DataPermit<'join'> }
  /** Remove a new member that failed to join, so that the join can be retried. */
  | { readonly kind: 'takeBack'; readonly id: MemberId }
  /**
   * Stop tracking the member that this repair added, because it is no longer in the member list. Its data will not be
   * reused.
   */
  | { readonly kind: 'forgetEntry'; readonly id: MemberId }
  /** Delete the data of a learner that failed to join. This frees disk space for the next attempt. */
  | { readonly kind: 'removeReceived'; readonly id: MemberId }
  | { readonly kind: 'promote'; readonly id: MemberId }
  | { readonly kind: 'finishRepair'; readonly id: MemberId }
  /** Replace the stored member ID with the ID in the WAL. The cluster has already confirmed the new ID. */
  | { readonly kind: 'adoptMember'; readonly id: MemberId }
  /** Check for lost entries by comparing the end of the WAL with the raft positions that the agents have recorded. */
  | { readonly kind: 'checkDisk' }
  /** Check that the cluster has the entries of the local WAL. `checkDisk` includes this. */
  | { readonly kind: 'compareLog' }
  | { readonly kind: 'startEtcd'; readonly permit: DataPermit<'boot' | 'repair'> }
  /** Kill etcd. The service manager then applies the checks that follow a crash. */
  | { readonly kind: 'restartEtcd' }
  | { readonly kind: 'restoreFiles' }
  | { readonly kind: 'disarm'; readonly alarms: readonly Alarm[] }
  | { readonly kind: 'removeOrphan'; readonly id: MemberId }
  /**
   * Make each member rewrite its own database record for this voter. As a side effect, etcd deletes leftover records of
   * removed members.
   */
  | { readonly kind: 'writeRow'; readonly id: MemberId }
  /** Discard the key history before `revision`. */
  | { readonly kind: 'compact'; readonly revision: string }
  /** Transfer leadership before defragmentation. Unlike `moveLeader`, this step is not part of a repair. */
  | { readonly kind: 'handOver'; readonly to: MemberId; readonly peer?: string }
  /** Transfer leadership from the slow leader of `term` to the member `to` on `node`. */
  | {
      readonly kind: 'transferLeadership';
      readonly to: MemberId;
      readonly node: string;
      readonly term: string;
    }
  /** `peer` names the node if the member is not the local one. */
  | { readonly kind: 'defragment'; readonly peer?: string }
  /** Find the key prefixes that hold the most data. */
  | { readonly kind: 'measurePrefixes' };

/** A check changes nothing, so it needs no event, and also runs during a pause. */
export function isCheck({ kind }: HealStep): boolean {
  return kind === 'checkDisk' || kind === 'compareLog';
}

/** A step, with the rule that produced it, the reason and the supporting evidence. */
export interface HealDecision {
  readonly rule: WaitRule;
  readonly step: HealStep;
  readonly why: string;
  readonly evidence: DecisionEvidence;
}

export type HealOutcome =
  | ({ readonly kind: 'step' } & HealDecision)
  /**
   * The rule cannot act yet. `wantsRejoin` is true if the member needs a repair and is only waiting for safety checks
   * to pass.
   */
  | {
      readonly kind: 'waiting';
      readonly waiting: WaitReason;
      readonly wantsRejoin: boolean;
      readonly blocks: boolean;
    }
  | { readonly kind: 'nothing' };

export const noAction: HealOutcome = { kind: 'nothing' };

export function stepOutcome(
  rule: WaitRule,
  healStep: HealStep,
  why: string,
  evidence: DecisionEvidence = {},
): HealOutcome {
  return { kind: 'step', rule, step: healStep, why, evidence };
}

/**
 * Reports a condition, or why a rule cannot act yet. Later rules are still evaluated. `name` must be declared in `conditions/` in
 * packages/protocol.
 */
export function reportOutcome(name: WaitName, reason: string, evidence: DecisionEvidence = {}): HealOutcome {
  return { kind: 'waiting', waiting: waitingOf(name, reason, evidence), wantsRejoin: false, blocks: false };
}

/** Reports why a rule cannot act yet, and prevents later rules from acting. */
export function blockOutcome(
  name: WaitName,
  reason: string,
  evidence: DecisionEvidence = {},
  wantsRejoin = false,
): HealOutcome {
  return { kind: 'waiting', waiting: waitingOf(name, reason, evidence), wantsRejoin, blocks: true };
}

function waitingOf(name: WaitName, reason: string, evidence: DecisionEvidence): WaitReason {
  const [rule, cause] = name.split('/') as [WaitRule, WaitCause?];
  return { rule, ...(cause === undefined ? {} : { cause }), reason, evidence };
}

/**
 * The result of a safety check. `guard` names the check. If the check fails, the coordinator uses that name to suggest
 * a fix.
 */
export interface GuardResult extends GuardResultView {
  readonly guard: WaitCause;
}
