/** Names the cause of an outage from the agents' reports about each other. This module has no side effects. */
import { type OutageBounds, type OutageReport, outageMsMin } from '../schemas/member/outages.js';
import { criticalCount, mayOverlap, missedBy, type Report, witnessReports } from './member-outages.js';

export interface Attribution extends Pick<OutageReport, 'cause' | 'detail'> {
  /** The members on which the cause was found. */
  readonly origins: readonly string[];
}

interface Row extends OutageBounds, Attribution {
  readonly scope: string;
  readonly members: readonly string[];
}

/** A member needs several polls to find a network fault, whereas its peers record the first one that fails. */
export function withWitnessedCause<T extends Row>(outage: T, reports: readonly Report[]): T {
  const witnesses = witnessReports(reports).filter((each) => mayOverlap(each, outage));
  const explained = { ...outage, ...witnessedCause(outage, witnesses) };
  const isUnconfirmed =
    explained.cause === 'cutOff' && !witnesses.some(({ member }) => explained.origins.includes(member));
  return isUnconfirmed ? { ...explained, detail: 'no other agent confirms this' } : explained;
}

function witnessedCause(
  { scope, cause, members, servedMs, downMs }: Row,
  witnesses: readonly Report[],
): Attribution | undefined {
  // A follower that has lost its leader takes a slow election for blocked peer traffic.
  if (cause !== 'unknown' && cause !== 'peerTraffic') return undefined;
  // A host that had long been unreachable did not begin this outage, nor did one that failed during it.
  const initial = witnesses.filter(
    (each) => each.servedMs <= downMs && each.downMs >= servedMs - outageMsMin,
  );
  const affected = (nodes: readonly string[]) =>
    [...new Set(nodes)].filter((node) => scope === 'cluster' || members.includes(node)).sort();

  const fromMajority = initial.filter((each) => missedBy(each, witnesses).length < criticalCount(each));
  const unreachable = affected(fromMajority.map(({ member }) => member));
  if (unreachable.length > 0) return { cause: 'unreachable', origins: unreachable, detail: '' };

  const fromIsolated = initial.filter((each) => missedBy(each, witnesses).length >= each.voters - 1);
  const isolated = affected(fromIsolated.map(({ by }) => by));
  return isolated.length > 0 ? { cause: 'cutOff', origins: isolated, detail: '' } : undefined;
}
