/** Merges the agents' reports into one row for each outage or unplanned election. This module has no side effects. */
import {
  type OutageBounds,
  type OutageCause,
  type OutageReport,
  outageCauses,
  outageMsMin,
} from '../schemas/member/outages.js';
import { clusterDelayShares, type DelayShare, memberDelayShares } from './delay-shares.js';
import {
  criticalCount,
  endOf,
  mayOverlap,
  memberOutages,
  quorumSymptoms,
  type Report,
  withServedTimes,
} from './member-outages.js';
import { type Attribution, withWitnessedCause } from './witness-reports.js';

export interface Outage extends OutageBounds, Attribution {
  readonly scope: 'cluster' | 'member' | 'election';
  /** The members that did not serve, or the leader before an election. */
  readonly members: readonly string[];
  /** The winner of the last election during the outage. */
  readonly leader?: string | undefined;
  /** The time that etcd-agent added by delaying a start. */
  readonly delays: readonly DelayShare[];
}

export interface AgentOutages {
  readonly node: string;
  /** Absent if the query failed. An empty list is evidence that it noticed nothing. */
  readonly outages?: readonly OutageReport[] | undefined;
}

const exitCauses: readonly OutageCause[] = ['reboot', 'outOfMemory', 'exit', 'stopped'];

/** Returns the rows, oldest first. */
export function mergeOutages(agents: readonly AgentOutages[]): Outage[] {
  const reports = agents.flatMap(({ node, outages = [] }) => outages.map((each) => ({ ...each, by: node })));
  const members = memberOutages(
    reports,
    agents.map(({ node }) => node),
    agents.filter(({ outages }) => outages !== undefined).map(({ node }) => node),
  );
  const shared = clusterOutages(members);
  const separate = members.filter((member) => !shared.some((outage) => isPartOf(member, outage)));
  const rows = [...shared, ...separate.map((report) => rowOf('member', report))];
  for (const election of elections(reports)) {
    const at = rows.findIndex((row) => explains(row, election));
    const row = rows[at];
    if (row === undefined) rows.push(rowOf('election', election));
    else rows[at] = { ...row, leader: election.leader };
  }
  return rows
    .filter(isListed)
    .map((row) => withWitnessedCause(row, reports))
    .sort((a, b) => a.downMs - b.downMs);
}

export function affects({ scope, members }: Outage, node: string): boolean {
  return scope === 'cluster' || members.includes(node);
}

function isListed(outage: Outage): boolean {
  const { scope, cause, leader, servedMs, stillDownMs, backMs = stillDownMs } = outage;
  const isLong = scope !== 'election' && backMs - servedMs >= outageMsMin;
  if (cause === 'planned') return isLong || scope === 'cluster';
  return isLong || scope !== 'member' || leader !== undefined || exitCauses.includes(cause);
}

function rowOf(scope: Outage['scope'], report: Report): Outage {
  const { member, cause, detail, leader } = report;
  return {
    ...withServedTimes(report, []),
    scope,
    members: [member],
    origins: [member],
    cause,
    detail,
    leader,
    delays: memberDelayShares(report),
  };
}

/** Finds the periods in which too many members were certainly down for a quorum. */
function clusterOutages(members: readonly Report[]): Outage[] {
  const lastMs = ({ backMs, stillDownMs }: Report) =>
    backMs === undefined ? Math.max(...members.map((each) => each.stillDownMs)) : stillDownMs;
  const edges = [
    ...members.map((report) => ({ report, atMs: report.downMs, isStart: true })),
    ...members.map((report) => ({ report, atMs: lastMs(report), isStart: false })),
  ].sort((a, b) => a.atMs - b.atMs);
  const outages: Outage[] = [];
  const down = new Set<Report>();
  let sinceMs: number | undefined;
  for (const { report, atMs, isStart } of edges) {
    if (isStart) down.add(report);
    else down.delete(report);
    const isLost = namesIn([...down]).length >= Math.max(1, ...[...down].map(criticalCount));
    if (isLost) sinceMs ??= atMs;
    else if (sinceMs !== undefined) {
      outages.push(clusterOutage(members, sinceMs, atMs));
      sinceMs = undefined;
    }
  }
  return outages;
}

function clusterOutage(members: readonly Report[], downMs: number, stillDownMs: number): Outage {
  const affected = members.filter((each) => each.servedMs <= stillDownMs && endOf(each) >= downMs);
  // A read that succeeds on any member proves a quorum.
  const bounds = withServedTimes({ servedMs: 0, downMs, stillDownMs }, affected);
  // A member that had long been down did not begin this outage, nor did one that failed during it.
  const initial = affected.filter(
    (each) => each.servedMs <= downMs && each.downMs >= bounds.servedMs - outageMsMin,
  );
  const suspects = failuresBesidePlannedWork(initial, affected) ?? initial;
  const cause = firstCause(suspects);
  const origins = suspects.filter((each) => each.cause === cause);
  const isPowerCut = cause === 'reboot' && origins.some(({ detail }) => detail === '');
  return {
    ...bounds,
    scope: 'cluster',
    members: namesIn(affected),
    origins: namesIn(origins),
    cause,
    detail: isPowerCut ? '' : (origins[0]?.detail ?? ''),
    delays: clusterDelayShares(bounds, affected),
  };
}

/** Planned work that leaves a quorum cannot cause an outage of the cluster, so the members that failed have caused it. */
function failuresBesidePlannedWork(
  initial: readonly Report[],
  affected: readonly Report[],
): Report[] | undefined {
  const planned = affected.filter(({ cause }) => cause === 'planned');
  const isSufficient = planned.some((each) => namesIn(planned).length >= criticalCount(each));
  if (firstCause(initial) !== 'planned' || isSufficient) return undefined;
  const failed = affected.filter(({ cause }) => cause !== 'planned' && !quorumSymptoms.includes(cause));
  return failed.length > 0 ? failed : undefined;
}

function firstCause(reports: readonly Report[]): OutageCause {
  return outageCauses.find((name) => reports.some(({ cause }) => cause === name)) ?? 'unknown';
}

/** A member that was down for much longer than the cluster also has its own row. */
function isPartOf(member: Report, outage: Outage): boolean {
  return (
    mayOverlap(member, outage) &&
    member.downMs >= outage.servedMs - outageMsMin &&
    member.stillDownMs <= endOf(outage) + outageMsMin
  );
}

/** Each agent reports the same election. Terms repeat after a restore, so the times must match too. */
function elections(reports: readonly Report[]): Report[] {
  const all = reports.filter(({ basis }) => basis === 'election').sort((a, b) => a.downMs - b.downMs);
  return all.flatMap((election): Report | [] => {
    const same = all.filter(
      (each) =>
        each.term === election.term &&
        each.servedMs - outageMsMin < election.downMs &&
        election.servedMs - outageMsMin < each.downMs,
    );
    if (same[0] !== election) return [];
    const cause = same.some((each) => each.cause === 'planned') ? 'planned' : 'unknown';
    return { ...election, ...withServedTimes(election, same), cause };
  });
}

/** A member causes an election if it was the leader, and can also cause one when it returns. */
function explains(outage: Outage, election: Report): boolean {
  if (outage.scope === 'election' || !mayOverlap(outage, election)) return false;
  const isReturning = outage.backMs !== undefined && election.downMs >= outage.stillDownMs;
  return isReturning || outage.members.includes(election.member);
}

function namesIn(reports: readonly Report[]): string[] {
  return [...new Set(reports.map(({ member }) => member))].sort();
}
