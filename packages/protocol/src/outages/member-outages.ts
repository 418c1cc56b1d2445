/** Decides from all agents' reports when each member did not serve. This module has no side effects. */
import type { OutageBounds, OutageCause, OutageReport } from '../schemas/member/outages.js';

/** A report on the coordinator's clock, and the node that made it. */
export type Report = OutageReport & { readonly by: string };

/** A running member that only lacks a quorum reports one of these. */
export const quorumSymptoms: readonly OutageCause[] = ['unknown', 'cutOff', 'peerTraffic'];

/** An election makes the followers' reads fail for up to two timeouts. */
const electionMsMax = 4_500;
/** An idle agent polls more often than this, so it notices a host that is unreachable for so long. */
const noticedMsMin = 8_000;

/**
 * @param responding the nodes whose agents could report for themselves
 * @param reporting those of them whose reports are known, even if they have none
 */
export function memberOutages(
  reports: readonly Report[],
  responding: readonly string[],
  reporting: readonly string[],
): Report[] {
  const witnesses = witnessReports(reports);
  const own = reports
    .filter(
      (report) => report.basis === 'own' || (report.cause === 'paused' && isConfirmedPause(report, reports)),
    )
    .map((report) => narrow(report, about(report, witnesses)));
  const outages = own.filter((report) => !isEchoOfPause(report, own));
  for (const report of witnesses) {
    const group = about(report, witnesses);
    const observers = new Set(group.filter(({ basis }) => basis === 'witness').map(({ by }) => by));
    // One observer alone may have lost only its own link.
    const isCredible = responding.includes(report.member)
      ? observers.size >= 2
      : observers.size >= 1 ||
        !about({ ...report, member: report.by }, witnesses).some(({ basis }) => basis === 'witness');
    if (isCredible && about(report, outages).length === 0) outages.push(narrow(report, group));
    else if (reporting.includes(report.member) && isUnnoticedPause(report, witnesses, outages))
      outages.push({
        ...narrow(report, group),
        detail: 'no outage was recorded there, as when a VM is paused',
      });
  }
  return outages.filter((report) => !isElectionSymptom(report, outages, reports));
}

/** The reports that another host was unreachable. */
export function witnessReports(reports: readonly Report[]): Report[] {
  return reports.filter(({ basis }) => basis === 'witness' || basis === 'minority');
}

/** The members that the author of `report` could not reach at that time. */
export function missedBy(report: Report, witnesses: readonly Report[]): string[] {
  const concurrent = witnesses.filter((each) => each.by === report.by && mayOverlap(each, report));
  return [...new Set(concurrent.map(({ member }) => member))];
}

/** Whether the two can have coincided. */
export function mayOverlap(a: OutageBounds, b: OutageBounds): boolean {
  return a.servedMs < endOf(b) && b.servedMs < endOf(a);
}

export function endOf({ backMs }: OutageBounds): number {
  return backMs ?? Number.POSITIVE_INFINITY;
}

/** The number of members without which there is no quorum. */
export function criticalCount({ voters }: Report): number {
  return Math.ceil(voters / 2);
}

/** The other reports of the same outage of the same member. */
function about(report: Report, others: readonly Report[]): Report[] {
  return others.filter(
    (each) =>
      each.member === report.member && each.downMs <= endOf(report) && each.stillDownMs >= report.servedMs,
  );
}

/** A late timer alone shows only that the agent did not run. */
function isConfirmedPause(pause: Report, reports: readonly Report[]): boolean {
  const concurrent = reports.filter((each) => mayOverlap(each, pause));
  const isNoticed = concurrent.some(
    ({ member, basis, cause }) =>
      member === pause.member &&
      (cause === 'unreachable' || (basis === 'election' && pause.basis === 'timer')),
  );
  const pauses = concurrent.filter(({ cause }) => cause === 'paused');
  const isShared =
    new Set(pauses.map(({ member }) => member)).size >= criticalCount(pause) &&
    pauses.some(({ basis }) => basis !== 'agentTimer');
  return isNoticed || (isShared && pause.stillDownMs - pause.downMs > electionMsMax);
}

/**
 * A hypervisor that pauses a guest can stop its clocks too, so that its agent notices nothing. The observer then loses its
 * quorum as if it were cut off, but in that case the others would have reported it as unreachable.
 */
function isUnnoticedPause(report: Report, witnesses: readonly Report[], outages: readonly Report[]): boolean {
  const { member, by, downMs, stillDownMs } = report;
  // The ends prove nothing, because the guest can fail a few requests when it resumes.
  const middleMs = (downMs + stillDownMs) / 2;
  const isListed = (node: string, list: readonly Report[]) =>
    list.some((each) => each.member === node && each.servedMs <= middleMs && middleMs <= endOf(each));
  return (
    stillDownMs - downMs >= noticedMsMin &&
    missedBy(report, witnesses).length >= criticalCount(report) &&
    isListed(by, outages) &&
    !isListed(by, witnesses) &&
    !isListed(member, outages)
  );
}

/** A member that resumes fails a read or two while it catches up. */
function isEchoOfPause(report: Report, own: readonly Report[]): boolean {
  return isBrief(report) && about(report, own).some(({ cause }) => cause === 'paused');
}

/** A follower that waits for an election is part of the old leader's outage. */
function isElectionSymptom(report: Report, outages: readonly Report[], reports: readonly Report[]): boolean {
  if (!isBrief(report)) return false;
  const leaders = reports
    .filter((each) => each.basis === 'election' && mayOverlap(each, report))
    .map(({ member }) => member);
  return outages.some((each) => leaders.includes(each.member) && !isBrief(each) && mayOverlap(each, report));
}

function isBrief({ cause, downMs, stillDownMs }: Report): boolean {
  return cause === 'unknown' && stillDownMs - downMs < electionMsMax;
}

/** A witness's failures do not prolong the outage, because its connection recovers later than the member. */
function narrow(report: Report, witnesses: readonly Report[]): Report {
  const bounds = withServedTimes(report, witnesses);
  const failures = witnesses.map(({ downMs }) => downMs).filter((downMs) => downMs >= bounds.servedMs);
  return { ...report, ...bounds, downMs: Math.min(report.downMs, ...failures) };
}

/** Tightens the outer bounds with the successful reads of `others`. */
export function withServedTimes(bounds: OutageBounds, others: readonly OutageBounds[]): OutageBounds {
  const { downMs, stillDownMs } = bounds;
  const all = [bounds, ...others];
  const servedMs = Math.max(...all.map((each) => each.servedMs).filter((atMs) => atMs <= downMs));
  const backMs = Math.min(...all.map(endOf).filter((atMs) => atMs >= stillDownMs));
  return {
    servedMs: Number.isFinite(servedMs) ? servedMs : downMs,
    downMs,
    stillDownMs,
    ...(Number.isFinite(backMs) && { backMs }),
  };
}
