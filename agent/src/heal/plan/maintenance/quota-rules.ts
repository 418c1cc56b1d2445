/**
 * Rules for a database that is near its quota: compact the history, disarm the NOSPACE alarm once there is space again,
 * and report what fills the database if there is not. Defragmentation is in defrag-rules.ts.
 */
import { quorum, quotaFullRatio } from '@etcd-agent/etcd';
import { formatBytes, formatDuration } from '@etcd-agent/protocol';
import { dataBytes, significantChangeBytes } from '../maintenance-facts.js';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';
import { isFirstHealthyVoter } from './cluster-rules.js';
import { memberDefragNeed } from './defrag-rules.js';
import { isAnyDefragmenting, type MaintenanceScope, maintenanceScope } from './maintenance-scope.js';

/** Minimum interval before an action is repeated without evidence that it helps. */
const retryMs = 60_000;
/** The same interval for compaction without an alarm. It lets deletions take effect in a database that is not growing. */
const recompactMs = 10 * 60_000;
/** How long the data must stay near the quota, with no alarm, before the agent reports it. */
const nearQuotaMs = 30_000;
/** Interval between scans for the largest prefixes. */
const measureMs = 60 * 60_000;
/** The same interval after keys were deleted during a NOSPACE alarm, when an operator is likely to be reading the report. */
const remeasureMs = 10_000;
/** The number of revisions that `emergencyRetention: auto` keeps if they fit. */
const autoRevisions = 1_000;

/**
 * Each agent compacts through its own member, even if a peer has already compacted at that revision. etcd responds only
 * once that member has freed the pages, which must happen before it is defragmented.
 */
export function compactHistoryRule(observed: ObservedState): HealOutcome {
  if (observed.maintenance?.running === 'compact')
    return reportOutcome('compactHistory', 'the compaction is running');
  const scope = maintenanceScope(observed);
  const revision = scope && compactionTarget(scope);
  if (scope === undefined || revision === undefined || scope.facts.running === 'defragment') return noAction;
  const { facts, own, isAlarmed } = scope;
  const retention = retentionOf(scope);
  const why = `${isAlarmed ? 'a NOSPACE alarm is active' : usageText(scope)}; ${retention === 0 ? 'defragmentation freed too little space, so no history is kept' : `keeping the last ${retention} revisions`}`;
  const evidence = { dataBytes: dataBytes(own), quotaBytes: facts.quotaBytes, latestRevision: own.revision };
  if (facts.blockedBy !== undefined)
    return reportOutcome('compactHistory/otherWork', `${why}; waiting for ${facts.blockedBy}`, evidence);
  return stepOutcome('compactHistory', { kind: 'compact', revision }, why, evidence);
}

/**
 * Returns the number of revisions to keep. etcd does not report the size of its history, so `auto` learns that the
 * history does not fit from a defragmentation that left the file near the quota.
 */
function retentionOf({ facts: { policy, lastDefrag }, isAlarmed }: MaintenanceScope): number | undefined {
  if (policy.emergencyRetention !== 'auto') return policy.emergencyRetention;
  return isAlarmed && lastDefrag?.failed === false && lastDefrag.setbacks > 0 ? 0 : autoRevisions;
}

function compactionTarget(scope: MaintenanceScope): string | undefined {
  const { facts, own, isAlarmed } = scope;
  const { lastCompaction: last, lastDefrag } = facts;
  const retention = retentionOf(scope);
  if (retention === undefined) return undefined;
  if ((isAlarmed ? own.fileBytes : dataBytes(own)) < facts.nearBytes) return undefined;
  const target = BigInt(own.revision) - BigInt(retention);
  if (target < 1n) return undefined;
  if (last === undefined) return String(target);
  if (last.failed) return last.agoMs >= retryMs ? String(target) : undefined;
  if (target === BigInt(last.revision)) return undefined;
  const isDue =
    dataBytes(own) >= last.lowestBytes + significantChangeBytes(facts) ||
    (isAlarmed && !last.wasAlarmed) ||
    (retention === 0 && lastDefrag!.agoMs < last.agoMs) ||
    last.agoMs >= (isAlarmed ? retryMs : recompactMs);
  return isDue ? String(target) : undefined;
}

/**
 * Disarms only NOSPACE alarms, under the rule that `alarm disarm` also applies: a quorum has reported its size, and no
 * member that responds is full.
 */
export function disarmNoSpaceRule(observed: ObservedState): HealOutcome {
  const scope = maintenanceScope(observed);
  if (scope === undefined || !scope.isAlarmed || !isFirstHealthyVoter(observed)) return noAction;
  const { facts, cluster } = scope;
  const largest = Math.max(...facts.members.map(({ fileBytes }) => fileBytes));
  if (largest >= facts.quotaBytes * quotaFullRatio || isAnyDefragmenting(observed)) return noAction;
  // A member that is still near the quota would raise the alarm again, so let it finish its maintenance first.
  const isQueued = observed.peers.some((peer) => peer.kind === 'up' && peer.view.maintenance === 'queued');
  const isNear = largest >= facts.nearBytes;
  if (isNear && (isQueued || facts.running === 'compact')) return noAction;
  const why = `the largest database file takes ${formatBytes(largest)} of its ${formatBytes(facts.quotaBytes)} quota`;
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  const observedVoters = voters.filter(({ id }) => facts.members.some((member) => member.id === id)).length;
  if (observedVoters < quorum(voters.length))
    return reportOutcome(
      'disarmNoSpace/members',
      `${why}; only ${observedVoters} of ${voters.length} voters have reported their size`,
    );
  if (facts.blockedBy !== undefined)
    return reportOutcome('disarmNoSpace/otherWork', `${why}; waiting for ${facts.blockedBy}`);
  const { lastDisarmAgoMs: agoMs = retryMs, nearQuotaAgoMs = Number.POSITIVE_INFINITY } = facts;
  const hasFreedSpace = !isNear && nearQuotaAgoMs < agoMs;
  if (agoMs < retryMs && !hasFreedSpace)
    return reportOutcome(
      'disarmNoSpace/backoff',
      `${why}; the alarm has returned, so the next attempt is due in ${formatDuration(retryMs - agoMs)}`,
    );
  const alarms = cluster.alarms.filter(({ type }) => type === 'NOSPACE');
  return stepOutcome('disarmNoSpace', { kind: 'disarm', alarms }, why, { fileBytes: largest });
}

/** Reports a database that stays near its quota although maintenance has done all that it may. */
export function quotaFullRule(observed: ObservedState): HealOutcome {
  const scope = maintenanceScope(observed);
  if (scope === undefined || dataBytes(scope.own) < scope.facts.nearBytes) return noAction;
  const { facts, own, isAlarmed } = scope;
  const isSettled = isAlarmed
    ? memberDefragNeed(scope) === undefined ||
      (facts.lastDefrag?.failed === false && facts.lastDefrag.setbacks > 0)
    : (observed.durations.nearQuota ?? 0) >= nearQuotaMs &&
      (own.usedBytes !== undefined || facts.lastDefrag !== undefined);
  if (!isSettled || facts.running === 'compact' || facts.running === 'defragment') return noAction;
  if (compactionTarget(scope) !== undefined) return noAction;
  const retention = retentionOf(scope);
  const why = `${usageText(scope)}, ${retention === undefined ? 'and the agents may not compact the history' : `counting the live keys${retention === 0 ? '' : ` and the last ${retention} revisions`}`}`;
  const evidence = { dataBytes: dataBytes(own), quotaBytes: facts.quotaBytes };
  if (isScanDue(scope) && facts.running === undefined)
    return stepOutcome('quotaFull', { kind: 'measurePrefixes' }, why, evidence);
  return reportOutcome(
    retention === undefined ? 'quotaFull/noRetention' : 'quotaFull',
    facts.prefixes === undefined ? why : `${why}; ${facts.prefixes.text}`,
    { ...evidence, ...facts.prefixes?.evidence },
  );
}

function isScanDue({ facts: { prefixes }, own, isAlarmed }: MaintenanceScope): boolean {
  if (prefixes === undefined) return true;
  // During the alarm, only a deletion advances the revision.
  return prefixes.agoMs >= (isAlarmed && own.revision !== prefixes.revision ? remeasureMs : measureMs);
}

function usageText({ own, facts }: MaintenanceScope): string {
  return `the data takes ${formatBytes(dataBytes(own))} of the ${formatBytes(facts.quotaBytes)} quota`;
}

/** Returns true while the local member's data is near the quota. */
export function isNearQuota(observed: ObservedState): boolean {
  const scope = maintenanceScope(observed);
  return scope !== undefined && dataBytes(scope.own) >= scope.facts.nearBytes;
}
