/**
 * Plans this node's next healing action as a pure function of the observed state. A plan contains at most one step, and
 * lists any problems that cannot be fixed yet. Rules are evaluated in order until one returns a step or blocks the
 * remaining rules. Of those, the ones that only report a condition are still evaluated.
 */

import { formatGuardReasons, type WaitCause, type WaitReason, type WaitRule } from '@etcd-agent/protocol';
import { isStartRequested, isStopped } from './conditions.js';
import { accessDeniedRule, blockIfAccessDenied } from './guards/access-rules.js';
import { dnsFailureRule } from './guards/dns-rules.js';
import {
  areGuardsTransient,
  failedGuards,
  guardFailureCause,
  guardPause,
  repairStartGuards,
} from './guards/guards.js';
import { compareLogIfDue } from './guards/last-copy.js';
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
import { isReplacementRequested, type RejoinEvidence, rejoinRules } from './repair/rejoin-evidence.js';
import { startEtcdRule } from './repair/start-rules.js';
import {
  blockOutcome,
  type HealDecision,
  type HealOutcome,
  type HealStep,
  isCheck,
  noAction,
  reportOutcome,
  stepOutcome,
} from './step.js';

export interface HealPlan {
  readonly decision: HealDecision | undefined;
  /** The waits that led to this plan. If one blocks the remaining rules, it is the last. */
  readonly waiting: readonly WaitReason[];
  /** The conditions that the remaining rules report. They serve the diagnosis; no decision, alert or event uses them. */
  readonly laterReports?: readonly WaitReason[];
  readonly intent: 'none' | 'rejoin' | 'repairing';
}

type Rule = (observed: ObservedState) => HealOutcome;

/** All rules by name, in evaluation order. */
export const healRules: Readonly<Record<string, Rule>> = {
  lowDiskSpace: lowDiskSpaceRule,
  slowMember: slowMemberRule,
  fence: fenceRule,
  operation: (observed) =>
    observed.localNode.underOperation === undefined
      ? stoppedForDefragRule(observed)
      : operationInProgressRule(observed),
  stopFormer: stopPreviousClusterRule,
  dataDisputed: dataDisputedRule,
  dnsFailure: dnsFailureRule,
  wrongAddress: wrongAddressRule,
  accessDenied: accessDeniedRule,
  filesHidden: hiddenFilesRule,
  damagedDatabase: damagedDatabaseRule,
  resumeRepair: (observed) =>
    observed.journal === undefined ? noAction : continueRepair(observed, observed.journal),
  foreignData: foreignDataRule,
  adoptMember: adoptMemberRule,
  restoreFiles: restoreFilesRule,
  membersDiverged: membersDivergedRule,
  writesLost: writesLostRule,
  ...Object.fromEntries(
    Object.entries(rejoinRules).map(([rule, find]): [string, Rule] => [
      rule,
      (observed) => {
        const found = find(observed);
        return found.kind === 'evidence' ? begin(rule as WaitRule, observed, found) : found;
      },
    ]),
  ),
  startEtcd: startEtcdRule,
  moveSlowLeader: moveSlowLeaderRule,
  unhang: restartHungEtcdRule,
  etcdCrashes: etcdCrashesRule,
  promoteLearner: promoteLearnerRule,
  disarmCorrupt: disarmCorruptRule,
  removeOrphan: removeOrphanRule,
  quorumLost: quorumLostRule,
  noSpace: noSpaceRule,
  hostSilent: hostUnreachableRule,
  memberRows: memberRecordsRule,
  compactHistory: compactHistoryRule,
  defragment: defragmentRule,
  disarmNoSpace: disarmNoSpaceRule,
  quotaFull: quotaFullRule,
};

/** The rules whose reports promise no step, and therefore stay true while an earlier rule acts or blocks. */
const reportingRules: readonly string[] = [
  'accessDenied',
  'filesHidden',
  'damagedDatabase',
  'membersDiverged',
  'etcdCrashes',
  'quorumLost',
  'noSpace',
  'hostSilent',
  'quotaFull',
] satisfies WaitRule[];

/** While these rules apply, etcd is stopped on purpose, or the observed cluster is being replaced. */
const plannedWorkRules: readonly string[] = ['fence', 'operation', 'stopFormer'] satisfies WaitRule[];

export function planHeal(
  observed: ObservedState,
  rules: Readonly<Record<string, Rule>> = healRules,
): HealPlan {
  const waiting: WaitReason[] = [];
  let wantsRejoin = false;
  for (const [name, rule] of Object.entries(rules)) {
    const outcome = blockIfAccessDenied(observed, unlessBlocked(observed, rule(observed)));
    if (outcome.kind === 'nothing') continue;
    if (outcome.kind === 'step') {
      const { kind: _, ...decision } = outcome;
      return {
        decision,
        waiting,
        laterReports: reportsAfter(name, observed, rules),
        intent: intentOf(observed, wantsRejoin || decision.step.kind === 'beginRepair'),
      };
    }
    waiting.push(withoutApparentLoss(observed, outcome.waiting));
    wantsRejoin ||= outcome.wantsRejoin;
    if (!outcome.blocks) continue;
    const laterReports = reportsAfter(name, observed, rules);
    return { decision: undefined, waiting, laterReports, intent: intentOf(observed, wantsRejoin) };
  }
  return { decision: undefined, waiting, intent: intentOf(observed, wantsRejoin) };
}

/** Returns every wait and condition that a diagnosis should consider, in the order of the rules. */
export function waitsAndReports(plan: HealPlan | undefined): WaitReason[] {
  return [...(plan?.waiting ?? []), ...(plan?.laterReports ?? [])];
}

function reportsAfter(last: string, observed: ObservedState, rules: typeof healRules): WaitReason[] {
  if (plannedWorkRules.includes(last)) return [];
  const remaining = Object.entries(rules).slice(Object.keys(rules).indexOf(last) + 1);
  return remaining.flatMap(([name, rule]) => {
    if (!reportingRules.includes(name)) return [];
    // Earlier crashes do not explain an etcd that is kept stopped.
    const isRetried =
      last === 'startEtcd' && (observed.service.kind === 'failed' || observed.crashes.isOutOfMemory);
    if (name === 'etcdCrashes' && isStopped(observed) && !isRetried) return [];
    const outcome = rule(observed);
    return outcome.kind === 'waiting' ? [outcome.waiting] : [];
  });
}

/** The advice for the cause `quorum` leads to disaster recovery, which is wrong for a cluster that is only slow. */
function withoutApparentLoss({ cluster }: ObservedState, wait: WaitReason): WaitReason {
  const isSlow = cluster.kind === 'unknown' && cluster.quorum !== undefined;
  return isSlow && wait.cause === 'quorum' ? { ...wait, cause: 'slowQuorum' satisfies WaitCause } : wait;
}

function intentOf({ journal }: ObservedState, wantsRejoin: boolean): HealPlan['intent'] {
  if (journal !== undefined) return 'repairing';
  return wantsRejoin ? 'rejoin' : 'none';
}

/**
 * These rules apply even while healing is paused, because an old cluster and its replacement must never serve clients
 * at the same time.
 */
const servesAbandoned = ['fence', 'stopFormer', 'writesLost'];

/**
 * These rules stop only an etcd that has lost WAL entries and has not served yet. That completes the check before its
 * start, which no pause skips, and interrupts no client.
 */
const stopsStaleMember = ['rejoinRolledBack', 'rejoinCorrupt'];

/**
 * Steps that may be needed to start etcd. `adoptMember` is needed after a manual member replacement. `restoreFiles`
 * rewrites etcd.conf after an agent or etcd upgrade.
 */
const startsIt: readonly HealStep['kind'][] = ['adoptMember', 'restoreFiles', 'startEtcd'];

/**
 * If healing is paused or `healing.mode` is `watch`, reports the planned step instead of running it. Even then, the
 * agent still:
 * - replaces the member at an operator's request
 * - continues a repair that has already removed the old member
 * - checks the WAL, and starts etcd at boot or at an operator's request
 * - stops etcd if its cluster has been replaced, or before it forms a quorum on a rolled-back disk
 */
function unlessBlocked(observed: ObservedState, outcome: HealOutcome): HealOutcome {
  if (outcome.kind !== 'step' || observed.journal !== undefined || isCheck(outcome.step)) return outcome;
  if (startsIt.includes(outcome.step.kind) && isStartRequested(observed)) return outcome;
  if (servesAbandoned.includes(outcome.rule)) return outcome;
  if (outcome.step.kind === 'stopEtcd' && stopsStaleMember.includes(outcome.rule)) return outcome;
  const changing = startsIt.includes(outcome.step.kind) ? [] : peersInTransition(observed);
  if (changing.length > 0)
    return blockOutcome(
      `${outcome.rule}/newCoordinator`,
      `would run ${outcome.step.kind} (${outcome.why}); the cluster is moving to a new coordinator, and ${changing.join(', ')} cannot be reached or has already been taken`,
      outcome.evidence,
    );
  // `repairStartGuards` has decided whether the pause and the mode apply.
  if (outcome.step.kind === 'beginRepair') return outcome;
  const pause = guardPause(observed);
  const why = pause.ok
    ? observed.policy.mode === 'watch'
      ? 'healing.mode is watch'
      : undefined
    : pause.reason;
  if (why === undefined) return outcome;
  // If the skipped step only restores files such as etcd.conf or moves leadership, keep evaluating the remaining rules so that other
  // problems are still reported.
  const toOutcome = ['restoreFiles', 'transferLeadership'].includes(outcome.step.kind)
    ? reportOutcome
    : blockOutcome;
  return toOutcome(
    `${outcome.rule}/${pause.ok ? 'mode' : 'notPaused'}`,
    `would run ${outcome.step.kind} (${outcome.why}); ${why}`,
    outcome.evidence,
  );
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

/** The only way to begin a replacement, whichever rule found the evidence. */
function begin(
  finder: WaitRule,
  observed: ObservedState,
  { oldId, why, evidence, alarmed }: RejoinEvidence,
): HealOutcome {
  const rule = isReplacementRequested(observed) ? 'replaceMember' : finder;
  const failed = failedGuards(repairStartGuards(observed, { rule, oldId, alarmed }));
  const isOtherwiseReady = failed.every(({ guard }) => guard === 'lastCopy');
  const comparison = compareLogIfDue(rule, observed, isOtherwiseReady);
  if (comparison !== undefined) return comparison;
  if (failed.length === 0) return stepOutcome(rule, { kind: 'beginRepair', oldId }, why, evidence);
  const runsOn = finder === 'rejoinHashDiffers' || finder === 'replaceMember';
  // Notify the other agents that this node intends to rejoin, unless a failed safety check requires operator action.
  const isTransient = areGuardsTransient(failed);
  const waits = blockOutcome(
    `${rule}/${guardFailureCause(failed)}`,
    `${why}; ${formatGuardReasons(failed)}`,
    evidence,
    isTransient,
  );
  return waits.kind === 'waiting' && runsOn ? { ...waits, blocks: false } : waits;
}
