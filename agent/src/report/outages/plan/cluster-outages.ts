/** Finds the unplanned outages of the whole cluster in the reports of all agents. */
import {
  mergeOutages,
  type OutageCause,
  type OutageReport,
  outageCauseText,
  outageEffectText,
  outageMsMin,
  shiftOutage,
  utcText,
} from '@etcd-agent/protocol';

export interface ClusterOutage {
  /** The same on every agent, so that only one of them posts the message. */
  readonly id: string;
  readonly endMs: number;
  /** The upper bound of the length. */
  readonly maxMs: number;
  readonly cause: OutageCause;
  readonly summary: string;
  readonly detail: string;
}

export interface AgentReports {
  readonly node: string;
  /** On that agent's clock. */
  readonly reports: readonly OutageReport[];
  /** That agent's clock minus the local one. */
  readonly offsetMs: number;
}

/** The members that were running serve again within this time of each other, as their agents' polls measure it. */
const spreadMs = 8_000;

/** Whether the local member's outage may have been a long one of the cluster. */
export function mayBeClusterOutage({ basis, servedMs, backMs }: OutageReport): boolean {
  const isOwn = basis === 'own' || basis === 'timer' || basis === 'agentTimer';
  return isOwn && backMs !== undefined && backMs - servedMs >= outageMsMin;
}

/** Returns the finished outages that may have lasted for ten seconds, oldest first. Times are on the local clock. */
export function findClusterOutages(agents: readonly AgentReports[]): ClusterOutage[] {
  const shifted = agents.map(({ node, reports, offsetMs }) => ({
    node,
    outages: reports.map((report) => shiftOutage(report, -offsetMs)),
  }));
  return mergeOutages(shifted).flatMap((outage): ClusterOutage | [] => {
    const { scope, cause, servedMs, downMs, backMs } = outage;
    if (scope !== 'cluster' || cause === 'planned' || backMs === undefined) return [];
    if (backMs - servedMs < outageMsMin) return [];
    return {
      id: identify(agents, backMs),
      endMs: backMs,
      maxMs: backMs - servedMs,
      cause,
      summary: `${outageEffectText(outage)} at about ${utcText(downMs)}`,
      detail: outageCauseText(outage),
    };
  });
}

/** The merged times depend on the local clock, so the ID is a stored time of the first member that served again. */
function identify(agents: readonly AgentReports[], endMs: number): string {
  for (const { node, reports, offsetMs } of agents.toSorted((a, b) => (a.node < b.node ? -1 : 1))) {
    const report = reports.find(
      (each) => mayBeClusterOutage(each) && Math.abs((each.backMs ?? 0) - offsetMs - endMs) < spreadMs,
    );
    if (report !== undefined) return `${node}-${report.downMs}`;
  }
  return String(endMs);
}
