/** Tells the agents that a command is interrupting members on purpose, so that alerts stay silent while it runs. */
import { hasMonitors } from '../../store/ca/monitor.js';
import { AgentLease, briefly } from './agent-lease.js';
import { type Cluster, openCluster } from './open-cluster.js';

export async function withChangeAnnounced<T>(stateDir: string, act: () => Promise<T>): Promise<T> {
  // A command that repairs a damaged state directory must still be able to run.
  const cluster = await monitoredCluster(stateDir).catch(() => undefined);
  if (cluster === undefined) return act();
  const leases = cluster.nodeAddresses.map(
    (nodeAddress) =>
      new AgentLease(cluster, nodeAddress, (link, lease) =>
        link.call('change.announce', lease).then(() => false),
      ),
  );
  try {
    await briefly(leases.map(({ asked }) => asked));
    return await act();
  } finally {
    await briefly(leases.map((lease) => lease.release()));
  }
}

async function monitoredCluster(stateDir: string): Promise<Cluster | undefined> {
  const cluster = await openCluster(stateDir);
  return cluster.topology.webhook !== undefined || (await hasMonitors(cluster.state)) ? cluster : undefined;
}
