/** Tells the operator how to keep Prometheus working when the nodes or their addresses change. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { currentMonitorCertificates, monitorExportCommand } from '../../../store/ca/monitor.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

export async function monitoringNotes(
  { state, nodeAddresses: before }: Pick<Cluster, 'state' | 'nodeAddresses'>,
  after: readonly NodeAddress[],
): Promise<string[]> {
  const targets = (all: readonly NodeAddress[]) =>
    all
      .map(({ name, address, agentPort }) => `${name} ${address} ${agentPort}`)
      .sort()
      .join();
  const monitors = targets(before) === targets(after) ? [] : await currentMonitorCertificates(state);
  return monitors.map(
    (each) =>
      `after this change, update the Prometheus targets: ${coordinator()} ${monitorExportCommand(each)}`,
  );
}
