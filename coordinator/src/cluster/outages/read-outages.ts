/** Fetches the agents' outage reports. */

import { type OutageReport, shiftOutage } from '@etcd-agent/protocol';
import { connectToAgents } from '../agents/query-agents.js';
import { type NodeLink, significantOffsetMs } from '../link/dial-node.js';
import type { Cluster } from '../record/open-cluster.js';
import { mergeOutages, type Outage } from './merge-outages.js';

/** The period that `status`, `explain` and the page cover. */
export const recentOutagesMs = 24 * 3_600_000;

/** Returns the reports on the coordinator's clock. An older agent has none. */
export async function queryOutages(link: NodeLink, forMs: number): Promise<OutageReport[]> {
  const { reports } = await link.call('outages.list', { forMs }).catch(() => ({ reports: [] }));
  return reports.map((report) => shiftOutage(report, -significantOffsetMs(link.clock)));
}

/** Queries every agent that is reachable, because only its peers can report a dead host. */
export async function readOutages(cluster: Cluster, forMs: number): Promise<Outage[]> {
  const { links } = await connectToAgents(cluster, cluster.nodeAddresses, false, 'once');
  const agents = links.map(async (link) => ({
    node: link.nodeAddress.name,
    outages: await queryOutages(link, forMs).finally(() => link.close()),
  }));
  return mergeOutages(await Promise.all(agents));
}
