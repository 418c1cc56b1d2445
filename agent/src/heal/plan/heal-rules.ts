/**
 * The table of healing rules. plan-heal.ts evaluates them in this order until one returns a step or blocks the others.
 *
 * To add a rule:
 * 1. Declare its condition and its problem, as docs/dev/conditions.md describes.
 * 2. Write a pure function that returns an outcome from step.ts, and add it to a group below. Set `alwaysReports` if `status`
 *    must also show it after an earlier rule has acted or blocked.
 * 3. List it at the same position in docs/reference/healing-rules.md.
 */
import type { WaitRule } from '@etcd-agent/protocol';
import { isStopped } from './conditions.js';
import { accessDeniedRule } from './guards/access-rules.js';
import { dnsFailureRule } from './guards/dns-rules.js';
import type { PauseTraits } from './guards/pause-gate.js';
import { moveSlowLeaderRule } from './latency/move-slow-leader.js';
import { slowMemberRule } from './latency/slow-rules.js';
import {
  disarmCorruptRule,
  hostUnreachableRule,
  noSpaceRule,
  quorumLostRule,
  removeOrphanRule,
} from './maintenance/cluster-rules.js';
import { defragmentRule } from './maintenance/defrag-rules.js';
import { stoppedForDefragRule } from './maintenance/offline-defrag.js';
import { compactHistoryRule, disarmNoSpaceRule, quotaFullRule } from './maintenance/quota-rules.js';
import type { ObservedState } from './observed-state.js';
import { replacementRule } from './repair/begin-repair.js';
import { continueRepair } from './repair/continue-repair.js';
import { damagedDatabaseRule, writesLostRule } from './repair/database-rules.js';
import { lowDiskSpaceRule } from './repair/disk-rules.js';
import { dataDisputedRule, membersDivergedRule } from './repair/divergence-rules.js';
import { hiddenFilesRule } from './repair/hidden-files-rule.js';
import {
  adoptMemberRule,
  etcdCrashesRule,
  foreignDataRule,
  promoteLearnerRule,
  restartHungEtcdRule,
  restoreFilesRule,
  wrongAddressRule,
} from './repair/local-member-rules.js';
import { memberRecordsRule } from './repair/member-record-rules.js';
import { fenceRule, operationInProgressRule, stopPreviousClusterRule } from './repair/operation-rules.js';
import { startEtcdRule } from './repair/start-rules.js';
import { type HealOutcome, noAction } from './step.js';

export interface HealRule extends PauseTraits {
  readonly evaluate: (observed: ObservedState) => HealOutcome;
  /**
   * Its reports promise no step, so the diagnosis also gets them after an earlier rule has ended the plan. A function limits
   * that; `last` is the earlier rule.
   */
  readonly alwaysReports?: true | ((observed: ObservedState, last: string) => boolean);
  /** While it ends the plan, etcd is stopped on purpose or its cluster is being replaced, so no later rule reports. */
  readonly marksPlannedWork?: true;
}

export const healRules: Readonly<Record<string, HealRule>> = {
  // These never block, and come first so that no other rule can hide them from alerts.
  lowDiskSpace: { evaluate: lowDiskSpaceRule },
  slowMember: { evaluate: slowMemberRule },

  // Planned work precedes all healing, to which it would look like a fault. An old cluster and its replacement must
  // never serve at the same time, so no pause delays these stops.
  fence: { evaluate: fenceRule, marksPlannedWork: true, stepDespitePause: 'stopEtcd' },
  operation: { evaluate: operationRule, marksPlannedWork: true },
  stopFormer: { evaluate: stopPreviousClusterRule, marksPlannedWork: true, stepDespitePause: 'stopEtcd' },

  // These precede a repair in progress, so that it cannot hide them. Only `wrongAddress` and `filesHidden` can block; the
  // guards of each step enforce the others.
  dataDisputed: { evaluate: dataDisputedRule },
  dnsFailure: { evaluate: dnsFailureRule },
  wrongAddress: { evaluate: wrongAddressRule },
  accessDenied: { evaluate: accessDeniedRule, alwaysReports: true },
  filesHidden: { evaluate: hiddenFilesRule, alwaysReports: true },
  damagedDatabase: { evaluate: damagedDatabaseRule, alwaysReports: true },

  // A repair in progress precedes the rules below, which would take its intermediate states for new faults.
  resumeRepair: { evaluate: resumeRepairRule },

  // The member's identity, files and history are checked before a replacement, which could move the only correct copy aside.
  foreignData: { evaluate: foreignDataRule },
  adoptMember: { evaluate: adoptMemberRule, startStep: 'adoptMember' },
  restoreFiles: { evaluate: restoreFilesRule, startStep: 'restoreFiles', skippableStep: 'restoreFiles' },
  membersDiverged: { evaluate: membersDivergedRule, alwaysReports: true },
  writesLost: { evaluate: writesLostRule, stepDespitePause: 'stopEtcd' },

  // A member that must be replaced should not be started, so these precede a start. Their `stopEtcd` concerns only an etcd
  // that has lost WAL entries and has not served yet, so it interrupts no client.
  rejoinFormer: { evaluate: replacementRule('rejoinFormer') },
  rejoinMisled: { evaluate: replacementRule('rejoinMisled') },
  rejoinReplaced: { evaluate: replacementRule('rejoinReplaced') },
  rejoinDataGone: { evaluate: replacementRule('rejoinDataGone') },
  rejoinCorrupt: { evaluate: replacementRule('rejoinCorrupt'), stepDespitePause: 'stopEtcd' },
  rejoinRolledBack: { evaluate: replacementRule('rejoinRolledBack'), stepDespitePause: 'stopEtcd' },
  rejoinRemoved: { evaluate: replacementRule('rejoinRemoved') },
  rejoinHashDiffers: { evaluate: replacementRule('rejoinHashDiffers', { runsMeanwhile: true }) },
  replaceMember: { evaluate: replacementRule('replaceMember', { runsMeanwhile: true }) },

  // No earlier rule has blocked, so these keep the local member serving.
  startEtcd: { evaluate: startEtcdRule, startStep: 'startEtcd' },
  moveSlowLeader: { evaluate: moveSlowLeaderRule, skippableStep: 'transferLeadership' },
  unhang: { evaluate: restartHungEtcdRule },
  etcdCrashes: { evaluate: etcdCrashesRule, alwaysReports: areCrashesRelevant },
  promoteLearner: { evaluate: promoteLearnerRule },

  // The cluster's membership and alarms follow, because every agent can attend to them, but only this one to its member.
  disarmCorrupt: { evaluate: disarmCorruptRule },
  removeOrphan: { evaluate: removeOrphanRule },
  quorumLost: { evaluate: quorumLostRule, alwaysReports: true },
  noSpace: { evaluate: noSpaceRule, alwaysReports: true },
  hostSilent: { evaluate: hostUnreachableRule, alwaysReports: true },
  memberRows: { evaluate: memberRecordsRule },

  // Maintenance is last, because it must never delay a repair. Each step frees the space that the next one depends on.
  compactHistory: { evaluate: compactHistoryRule },
  defragment: { evaluate: defragmentRule },
  disarmNoSpace: { evaluate: disarmNoSpaceRule },
  quotaFull: { evaluate: quotaFullRule, alwaysReports: true },
} satisfies Partial<Record<WaitRule, HealRule>>;

function operationRule(observed: ObservedState): HealOutcome {
  if (observed.localNode.underOperation === undefined) return stoppedForDefragRule(observed);
  return operationInProgressRule(observed);
}

function resumeRepairRule(observed: ObservedState): HealOutcome {
  return observed.journal === undefined ? noAction : continueRepair(observed, observed.journal);
}

/** Earlier crashes do not explain an etcd that is kept stopped. */
function areCrashesRelevant(observed: ObservedState, last: string): boolean {
  const isRetried =
    last === 'startEtcd' && (observed.service.kind === 'failed' || observed.crashes.isOutOfMemory);
  return !isStopped(observed) || isRetried === true;
}
