/**
 * Finds the playground member to inject a fault into and checks that doing so is safe. The target can be a node name,
 * `leader` or `follower`.
 */
import { Failure } from '../../base/failure.js';
import { findMemberEntry } from '../../cluster/members/plan/member-states.js';
import type { ClusterView } from '../../cluster/members/probe-members.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import { leaderOf } from '../../cluster/status/members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { alreadyBrokenAdvice, type FaultTarget, playgroundEtcdProcess } from './break-node.js';
import type { PlaygroundPaths } from './layout.js';

/** Looks up the member to inject a fault into. Throws Failure if the name is unknown or the node is already broken. */
export async function findFaultTarget(
  name: string,
  at: PlaygroundPaths,
  { nodeAddresses }: Cluster,
  observed: ClusterView,
): Promise<FaultTarget> {
  const nodeAddress = resolveNodeName(name, nodeAddresses, observed);
  const memberId = findMemberEntry(nodeAddress, observed.members ?? [])?.id;
  if (memberId === undefined) {
    throw new Failure({
      exit: 'failed',
      what: `${nodeAddress.name} is not currently a cluster member`,
      ...alreadyBrokenAdvice(at),
    });
  }
  const other = nodeAddresses.find((each) => each.name !== nodeAddress.name && isHealthy(each, observed));
  return { nodeAddress, memberId, etcd: await playgroundEtcdProcess(at, nodeAddress), other };
}

function resolveNodeName(
  name: string,
  nodeAddresses: readonly NodeAddress[],
  observed: ClusterView,
): NodeAddress {
  const leader = leaderOf(observed);
  const leads = (nodeAddress: NodeAddress) =>
    findMemberEntry(nodeAddress, observed.members ?? [])?.id === leader;
  if (name !== 'leader' && name !== 'follower') {
    const found = nodeAddresses.find((nodeAddress) => nodeAddress.name === name);
    if (found !== undefined) return found;
    throw new Failure({
      exit: 'usage',
      what: `there is no node ${name} in this playground`,
      cause: `its nodes are ${nodeAddresses.map((nodeAddress) => nodeAddress.name).join(', ')}; you can also specify leader or follower`,
    });
  }
  const found =
    leader === undefined
      ? undefined
      : nodeAddresses.find(
          (nodeAddress) => isHealthy(nodeAddress, observed) && leads(nodeAddress) === (name === 'leader'),
        );
  if (found !== undefined) return found;
  throw new Failure({
    exit: 'failed',
    what: `there is currently no healthy ${name}`,
    next: 'specify a node by name',
  });
}

function isHealthy({ name }: NodeAddress, { endpoints }: ClusterView): boolean {
  return endpoints.some((each) => each.name === name && each.health.kind === 'healthy');
}
