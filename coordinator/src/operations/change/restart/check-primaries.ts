/** Finds the Patroni primaries on the hosts that `restart --reboot` will reboot. */
import { isIP } from 'node:net';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { searchPatroni } from '../../../cluster/patroni/observe-patroni.js';
import type { MaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import type { RebootedHost, RebootFacts } from './plan/reboot-downtime.js';

/** The limit of `dns.resolve`. */
const namesMax = 64;

/** `links` are the hosts to reboot. The runner reports an incomplete search. */
export async function observeReboots(
  { cluster, nodeAddresses }: MaintenanceContext,
  links: readonly NodeLink[],
): Promise<RebootFacts> {
  const { clusters } = await searchPatroni({ state: cluster.state, nodeAddresses });
  const memberCount = nodeAddresses.length;
  if (clusters.length === 0)
    return {
      memberCount,
      clusters,
      hosts: links.map(({ nodeAddress }) => ({ nodeAddress, report: undefined })),
    };
  const members = clusters.flatMap(({ members, primary }) =>
    members.map(({ name, hosts }) => ({ hosts, isPrimary: name === primary })),
  );
  // The primaries come first, so that the limit omits replicas.
  const all = members.sort((a, b) => Number(b.isPrimary) - Number(a.isPrimary)).flatMap(({ hosts }) => hosts);
  const names = [...new Set(all)].filter((host) => isIP(host) === 0).slice(0, namesMax);
  // PostgreSQL often uses another network or name than etcd, which only the host itself can recognize.
  const hosts = await Promise.all(
    links.map(
      async ({ nodeAddress, call }): Promise<RebootedHost> => ({
        nodeAddress,
        report: await call('dns.resolve', { names }),
      }),
    ),
  );
  return { memberCount, clusters, hosts };
}
