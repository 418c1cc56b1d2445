/** Queries the members to decide which one to take a snapshot from. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { refuseApparentQuorumLoss } from '../../../cluster/members/plan/tls-failure.js';
import {
  type EndpointView,
  memberConnectivity,
  probeCluster,
} from '../../../cluster/members/probe-members.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, nodeAddressOf, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { pickSnapshotSourceMember, type SnapshotSourceMember } from './plan/pick-source.js';

/**
 * Returns the member to snapshot: the one named by `from`, or else the best candidate. Throws Failure if no member is
 * available.
 */
export async function findSnapshotSourceMember(
  cluster: Cluster,
  from: string | undefined,
): Promise<SnapshotSourceMember> {
  const credentials = await readAdminCredentials(cluster.state);
  if (from !== undefined) {
    const { endpoints } = await probeCluster(
      [nodeAddressOf(cluster, from, 'snapshot save --from')],
      credentials,
      undefined,
      { watchesCommits: false },
    );
    return named(endpoints[0]!);
  }
  const nodeAddresses = desiredNodes(cluster.nodeAddresses, await readClusterRecord(cluster.state));
  const { endpoints } = await probeCluster(nodeAddresses, credentials);
  const source = pickSnapshotSourceMember(endpoints);
  if (source !== undefined) return source;
  refuseApparentQuorumLoss(memberConnectivity(endpoints));
  throw noSourceFailure(endpoints);
}

/**
 * Returns the snapshot source for the member that the operator selected. The member may be partitioned from the
 * cluster, in which case its `role` is reported as `out of touch`.
 */
function named({ name, endpoint, health, status }: EndpointView): SnapshotSourceMember {
  if (status === undefined)
    throw new Failure({
      exit: 'unreachable',
      what: `etcd is not responding on ${name}`,
      where: [endpoint],
      ...refusalAdvice.memberUnhealthy({ node: name }),
    });
  const role = status.leader === status.memberId ? 'leader' : 'follower';
  return {
    name,
    endpoint,
    role: health.kind === 'healthy' ? role : 'out of touch',
    behind: 0,
    version: status.version,
  };
}

function noSourceFailure(endpoints: readonly EndpointView[]): Failure {
  const responding = endpoints.filter(({ status }) => status !== undefined);
  return new Failure({
    exit: responding.length === 0 ? 'unreachable' : 'noQuorum',
    what: 'no member can serve a linearizable read, so a snapshot could be stale',
    where: endpoints.map(({ name, endpoint, health }) =>
      health.kind === 'healthy' ? `${name} ${endpoint}` : `${name} ${endpoint}: ${health.why}`,
    ),
    ...(responding[0] === undefined
      ? { next: `${coordinator()} status` }
      : {
          next: [
            `${coordinator()} status`,
            `to save one member's data anyway: ${coordinator()} snapshot save --from ${responding[0].name}`,
          ].join('\n'),
        }),
  });
}
