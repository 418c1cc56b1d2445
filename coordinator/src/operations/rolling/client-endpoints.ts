/** Observes and records the facts from which `guardClosingEndpoints` decides. */
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import { searchPatroni } from '../../cluster/patroni/observe-patroni.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { readNewEndpoints, saveNewEndpoints } from '../../store/state/new-endpoints.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { advertisedURLs, type ConnectedClient, type EndpointUsers } from './plan/closing-endpoints.js';

/**
 * Asks only healthy members, so that it delays no repair. Does not throw if etcd fails.
 *
 * @param clients of all members; list them first, or the coordinator's own connections count as an application
 */
export async function observeEndpointUsers(
  { state, nodeAddresses }: Cluster,
  clients: readonly ConnectedClient[],
  members: readonly Pick<MemberState, 'node' | 'healthy'>[],
): Promise<EndpointUsers> {
  const serving = healthyNodes(nodeAddresses, members);
  return {
    serving,
    clients,
    patroni: await searchPatroni({ state, nodeAddresses: serving }),
    newEndpoints: await readNewEndpoints(state),
  };
}

/** Call this before any of the endpoints opens. Until `recordOpenedEndpoints`, no Patroni is assumed to know them. */
export async function recordPlannedEndpoints(
  { state, nodeAddresses: before }: Cluster,
  after: readonly NodeAddress[],
): Promise<void> {
  const current = before.flatMap(advertisedURLs);
  const planned = after.flatMap(advertisedURLs).filter((url) => !current.includes(url));
  if (planned.length === 0) return;
  const others = (await readNewEndpoints(state)).filter(({ url }) => current.includes(url));
  await saveNewEndpoints(state, [...others, ...planned.map((url) => ({ url }))]);
}

/** Records the running Patroni members for each planned endpoint that now serves. */
export async function recordOpenedEndpoints(state: StateDir): Promise<void> {
  const endpoints = await readNewEndpoints(state);
  if (endpoints.every(({ olderLeases }) => olderLeases !== undefined)) return;
  const { nodeAddresses, observe } = await openMaintenanceContext(state.path);
  const serving = healthyNodes(nodeAddresses, (await observe()).members);
  const opened = serving.flatMap(advertisedURLs);
  const { leases = new Map<string, string>() } = await searchPatroni({ state, nodeAddresses: serving });
  const updated = endpoints
    .filter(({ url }) => nodeAddresses.flatMap(advertisedURLs).includes(url))
    .map(({ url, olderLeases }) => ({
      url,
      olderLeases: olderLeases ?? (opened.includes(url) ? [...leases.values()] : undefined),
    }));
  await saveNewEndpoints(
    state,
    updated.filter(({ olderLeases }) => olderLeases?.length !== 0),
  );
}

function healthyNodes(
  nodeAddresses: readonly NodeAddress[],
  members: readonly Pick<MemberState, 'node' | 'healthy'>[],
): NodeAddress[] {
  return nodeAddresses.filter(({ name }) => members.some(({ node, healthy }) => node === name && healthy));
}
