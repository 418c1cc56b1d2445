/** Decides how much of an outage etcd-agent itself added by delaying a start. This module has no side effects. */
import { type OutageBounds, type StartDelay, startDelayKinds } from '../schemas/member/outages.js';
import { criticalCount, endOf, quorumSymptoms, type Report } from './member-outages.js';

export interface DelayShare extends Pick<StartDelay, 'kind' | 'detail'> {
  readonly ms: number;
  /** The members whose start was delayed. */
  readonly nodes: readonly string[];
}

/** A delay of one member. */
type MemberDelay = StartDelay & { readonly member: string };

/** A part of an outage in which the same delays applied. */
interface Period {
  readonly kind: StartDelay['kind'];
  readonly ms: number;
  readonly delays: readonly MemberDelay[];
}

/** A share of this length is always listed, because it alone would be an outage. */
const longShareMs = 10_000;
/** A shorter one is listed only if it exceeds the checks of an ordinary start, and is a large part of the outage. */
const shareMsMin = 3_000;
const shareFractionMin = 1 / 4;

/** Returns the shares of one member's outage, longest first. */
export function memberDelayShares(report: Report): DelayShare[] {
  return sharesOf(report, [report], 1);
}

/**
 * Returns the shares of an outage of the cluster, longest first. A delay counts only while the running members lack a
 * quorum, and would have one with the delayed members. Concurrent delays count once.
 */
export function clusterDelayShares(bounds: OutageBounds, members: readonly Report[]): DelayShare[] {
  return sharesOf(
    bounds,
    members,
    Math.max(...members.map((report) => report.voters - criticalCount(report) + 1)),
  );
}

function sharesOf(bounds: OutageBounds, members: readonly Report[], needed: number): DelayShare[] {
  const edges = members
    .flatMap((report) => [
      report.servedMs,
      endOf(report),
      ...delaysOf(report).flatMap((each) => [each.fromMs, each.untilMs]),
    ])
    .filter(Number.isFinite)
    .map((atMs) => Math.min(Math.max(atMs, bounds.servedMs), endOf(bounds)))
    .sort((a, b) => a - b);
  const periods = edges.flatMap((fromMs, at): Period | [] => {
    const ms = (edges[at + 1] ?? fromMs) - fromMs;
    const delays = ms > 0 ? blockingDelays(members, needed, fromMs) : [];
    const kind = delays.at(-1)?.kind;
    return kind === undefined ? [] : { kind, ms, delays: delays.filter((each) => each.kind === kind) };
  });
  const listedMsMin = Math.min(
    longShareMs,
    Math.max(shareMsMin, (bounds.stillDownMs - bounds.downMs) * shareFractionMin),
  );
  return startDelayKinds
    .map((kind) => {
      const same = periods.filter((period) => period.kind === kind);
      return {
        kind,
        ms: lengthOf(same),
        nodes: mainNames(same, ({ member }) => [member]),
        detail: mainNames(same, ({ detail }) => detail.split(', ')).join(', '),
      };
    })
    .filter(({ ms }) => ms >= listedMsMin)
    .sort((a, b) => b.ms - a.ms);
}

/** Returns the delays of the members that would complete the quorum, in the order in which those members started. */
function blockingDelays(members: readonly Report[], needed: number, atMs: number): MemberDelay[] {
  const delayed = members
    .toSorted((a, b) => startMsOf(a) - startMsOf(b))
    .flatMap(delaysOf)
    .filter(({ fromMs, untilMs }) => fromMs <= atMs && atMs < untilMs);
  const running = distinct(members.map(({ member }) => member)).filter((name) =>
    members.every((report) => report.member !== name || isRunning(report, atMs)),
  );
  const missing = needed - running.length;
  return missing > 0 && delayed.length >= missing ? delayed.slice(0, missing) : [];
}

function isRunning(report: Report, atMs: number): boolean {
  if (atMs < report.servedMs || atMs >= endOf(report)) return true;
  if (delaysOf(report).length > 0) return atMs >= startMsOf(report);
  return quorumSymptoms.includes(report.cause);
}

/** Omits the names that apply for less than half as long as another, such as that of a host that booted a moment later. */
function mainNames(periods: readonly Period[], namesOf: (delay: MemberDelay) => string[]): string[] {
  const msOf = (name: string) =>
    lengthOf(periods.filter(({ delays }) => delays.flatMap(namesOf).includes(name)));
  const names = distinct(periods.flatMap(({ delays }) => delays.flatMap(namesOf)));
  const longestMs = Math.max(...names.map(msOf));
  return names.filter((name) => msOf(name) >= longestMs / 2);
}

function lengthOf(periods: readonly Period[]): number {
  return periods.reduce((sum, { ms }) => sum + ms, 0);
}

function startMsOf({ delays }: Report): number {
  return delays?.at(-1)?.untilMs ?? 0;
}

function delaysOf({ member, delays = [] }: Report): MemberDelay[] {
  return delays.map((delay) => ({ ...delay, member }));
}

function distinct(names: readonly string[]): string[] {
  return [...new Set(names)].filter((name) => name !== '').sort();
}
