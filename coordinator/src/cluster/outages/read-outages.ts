/** Fetches the agents' outage reports. */

import {
  damagedLogText,
  mergeOutages,
  type Outage,
  type OutageReport,
  shiftOutage,
} from '@etcd-agent/protocol';
import { queryOptional, unreadText } from '../agents/optional-query.js';
import { connectToAgents } from '../agents/query-agents.js';
import { type NodeLink, significantOffsetMs } from '../link/dial-node.js';
import type { Cluster } from '../record/open-cluster.js';

/** The period that `status`, `explain` and the page cover. */
export const recentOutagesMs = 24 * 3_600_000;

export interface OutageHistory {
  readonly outages: readonly Outage[];
  /** One line for each agent whose reports may be missing. */
  readonly warnings: readonly string[];
  readonly hasFailedQuery: boolean;
}

/** Returns the reports on the coordinator's clock. */
export async function queryOutages(
  link: NodeLink,
  forMs: number,
): Promise<{ readonly reports: OutageReport[]; readonly damagedLines: number | undefined }> {
  const { reports, damagedLines } = await link.call('outages.list', { forMs });
  return {
    reports: reports.map((report) => shiftOutage(report, -significantOffsetMs(link.clock))),
    damagedLines,
  };
}

/** Queries every agent that is reachable, because only its peers can report a dead host. */
export async function readOutages(cluster: Cluster, forMs: number): Promise<OutageHistory> {
  const { links } = await connectToAgents(cluster, cluster.nodeAddresses, false, 'once');
  const results = await Promise.all(
    links.map(async (link) => ({
      node: link.nodeAddress.name,
      result: await queryOptional(link, () => queryOutages(link, forMs)).finally(() => link.close()),
    })),
  );
  return {
    outages: mergeOutages(
      results.map(({ node, result }) => ({
        node,
        outages: result.kind === 'answered' ? result.value.reports : undefined,
      })),
    ),
    warnings: results.flatMap(({ node, result }) => {
      if (result.kind === 'failed') return [unreadText('the outages', node, result.failure)];
      const { damagedLines } = result.value;
      return damagedLines ? [damagedLogText(node, damagedLines)] : [];
    }),
    hasFailedQuery: results.some(({ result }) => result.kind === 'failed'),
  };
}
