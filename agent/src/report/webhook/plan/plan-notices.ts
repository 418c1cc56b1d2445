/** Decides when to report a problem, its end, a finished repair and a past outage. */
import { formatDuration, type ProblemType, problemTypes, webhookPolicy } from '@etcd-agent/protocol';
import type { ClusterOutage } from '../../outages/plan/cluster-outages.js';
import type { WebhookNotice } from './notice.js';
import type { ClusterProblem, ProblemChecks } from './problems.js';

export interface ProblemTrackingState {
  /** The latest notice of each problem that has been reported and is not resolved. */
  readonly firing: readonly WebhookNotice[];
  /** By key, the monotonic time at which an unreported problem appeared or a reported one disappeared. */
  readonly changedAtMs: ReadonlyMap<string, number>;
}

interface NoticeContext {
  readonly cluster: string;
  readonly delayMs: number;
  readonly nowMs: number;
  readonly wallMs: number;
}

/** A problem must be gone for this long, so that one that comes and goes is reported only once. */
const resolveMsMax = 60_000;
/** A lasting problem is reported again, in case its message was dropped or overlooked. */
export const reminderIntervalMs = 24 * 3_600_000;
const detailLengthMax = 500;

/**
 * Without findings, for example just after the agent has started, every problem keeps its state. The problems in
 * `firingOnPeers` stay open, and are resolved as soon as they are no longer listed.
 */
export function planNotices(
  before: ProblemTrackingState,
  findings: ProblemChecks | undefined,
  moment: NoticeContext,
  firingOnPeers: readonly string[] = [],
): ProblemTrackingState & { readonly notices: readonly WebhookNotice[] } {
  const { delayMs, nowMs, wallMs } = moment;
  const firing = new Map(before.firing.map((notice) => [notice.key, notice]));
  const changedAtMs = new Map<string, number>();
  const notices: WebhookNotice[] = [];
  const hasLasted = (key: string, ms: number) => {
    const atMs = before.changedAtMs.get(key) ?? nowMs;
    if (nowMs - atMs < ms) changedAtMs.set(key, atMs);
    return nowMs - atMs >= ms;
  };
  for (const type of problemTypes) {
    const check = findings?.[type] ?? 'unknown';
    if (check === 'unknown') continue;
    const delayMsMax = webhookPolicy(type).webhookDelayMsMax ?? delayMs;
    const present = check.map((problem) => ({ problem, notice: noticeOf(type, problem, moment) }));
    for (const { problem, notice } of present) {
      const { delayMsMin = 0 } = problem;
      const reported = firing.get(notice.key);
      const isDue =
        reported === undefined
          ? hasLasted(notice.key, Math.max(delayMsMin, Math.min(delayMs, delayMsMax)))
          : Math.abs(wallMs - reported.wallMs) >= reminderIntervalMs;
      if (!isDue) continue;
      firing.set(notice.key, notice);
      notices.push(notice);
    }
    for (const reported of before.firing) {
      if (reported.event !== type || present.some(({ notice }) => notice.key === reported.key)) continue;
      if (!hasLasted(reported.key, Math.min(delayMs, resolveMsMax))) continue;
      if (firingOnPeers.includes(reported.key)) {
        changedAtMs.set(reported.key, before.changedAtMs.get(reported.key) ?? nowMs);
        continue;
      }
      firing.delete(reported.key);
      notices.push({ ...reported, status: 'resolved', detail: '', next: 'coordinator status', wallMs });
    }
  }
  return { firing: [...firing.values()], changedAtMs, notices };
}

function noticeOf(
  type: ProblemType,
  problem: ClusterProblem,
  { cluster, wallMs }: NoticeContext,
): WebhookNotice {
  const { node, alarm, summary, detail, next } = problem;
  return {
    key: [cluster, type, node ?? alarm].filter((part) => part !== undefined).join('/'),
    status: 'firing',
    event: type,
    node: node ?? null,
    summary,
    detail: detail.slice(0, detailLengthMax),
    next,
    wallMs,
  };
}

interface Repair {
  readonly rule: string;
  readonly startedMs: number;
  readonly finishedMs: number;
  readonly oldMemberId: string;
  readonly newMemberId: string;
}

/**
 * Returns a notice for each repair whose new member ID is not in `announced`. A host that the operator has added or
 * reinstalled also joins through a repair, which is not reported.
 */
export function repairNotices(
  history: readonly Repair[],
  announced: readonly string[],
  { cluster, node }: { readonly cluster: string; readonly node: string },
): WebhookNotice[] {
  return history
    .filter(({ rule, newMemberId }) => rule !== 'rejoinReplaced' && !announced.includes(newMemberId))
    .map(({ rule, startedMs, finishedMs, oldMemberId, newMemberId }) => ({
      key: `${cluster}/repaired/${node}/${newMemberId}`,
      status: 'info',
      event: 'repaired',
      node,
      summary: `the member on ${node} was repaired`,
      detail: `${rule}: member ${oldMemberId} was replaced by ${newMemberId} in ${formatDuration(Math.max(0, finishedMs - startedMs))}`,
      next: `coordinator events --node ${node} --since 24h`,
      wallMs: finishedMs,
    }));
}

/** Returns a notice for each outage of the cluster whose ID is not in `announced`. */
export function outageNotices(
  outages: readonly ClusterOutage[],
  announced: readonly string[],
  cluster: string,
): WebhookNotice[] {
  return outages
    .filter(({ id }) => !announced.includes(id))
    .map(({ id, summary, detail, endMs }) => ({
      key: `${cluster}/clusterOutage/${id}`,
      status: 'info',
      event: 'clusterOutage',
      node: null,
      summary,
      detail: detail.slice(0, detailLengthMax),
      next: 'coordinator events --since 24h',
      wallMs: Math.round(endMs),
    }));
}
