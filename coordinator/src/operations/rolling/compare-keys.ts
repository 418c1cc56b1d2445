/** Checks that the members have consistent data. Runs after each restart, before the next member is restarted. */
import { compareKeyspaces, compareRevisions, EtcdError } from '@etcd-agent/etcd';
import { type Clock, openGrpcClient } from '@etcd-agent/platform';
import { hashCheckDbBytesMax } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import { MemberClients } from '../../cluster/members/member-clients.js';
import { hashDifferences, keyspaceDifferences } from '../../cluster/members/plan/hash-differences.js';
import type { ClusterState } from '../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../cluster/members/probe-members.js';

/** A member that returns no hash is ignored. If it is really down, the next health check detects that. */
const policy = { attemptsMax: 5, intervalMs: 1_000, unavailable: 'ignore' } as const;
const callMsMax = 5_000;
const pageMsMax = 60_000;

/**
 * After a routine restart, the hash check is skipped for databases larger than this. Hashing can delay writes by 1 to 2
 * seconds per gigabyte, so this limit keeps the delay to about 100 ms.
 */
export const quickHashBytesMax = 64 * 1024 ** 2;

/** Throws Failure if the members' data differs. Skips the check if any database is larger than `bytesMax`. */
export async function requireConsistentData(
  { members }: ClusterState,
  credentials: AdminCredentials,
  clock: Clock,
  bytesMax: number,
): Promise<void> {
  const healthy = members.filter((member) => member.healthy);
  if (healthy.length < 2 || healthy.some(({ fileBytes = 0 }) => fileBytes > bytesMax)) return;
  if (healthy.some(({ fileBytes = 0 }) => fileBytes > hashCheckDbBytesMax))
    return requireEqualPages(healthy, credentials);
  const mismatch = await new MemberClients(healthy, credentials, { clock }).findMismatch(policy);
  if (mismatch !== undefined) throw inconsistentData(hashDifferences(mismatch));
}

async function requireEqualPages(
  members: ClusterState['members'],
  credentials: AdminCredentials,
): Promise<void> {
  const clients = members.map(({ endpoint }) =>
    etcdNetwork.connectReader({ endpoint, ...credentials, deadlineMs: pageMsMax }, openGrpcClient),
  );
  try {
    const differences = keyspaceDifferences(members, await compareKeyspaces(clients));
    if (differences.length > 0) throw inconsistentData(differences);
  } catch (error) {
    // As with hashes, a member that fails is left to the next health check.
    if (!(error instanceof EtcdError)) throw error;
  } finally {
    for (const client of clients) client.close();
  }
}

/** Throws Failure if one member has applied writes that another has rejected. Cheap at any database size. */
export async function requireEqualRevisions(
  { members }: ClusterState,
  credentials: AdminCredentials,
): Promise<void> {
  const sources = members
    .filter(({ healthy }) => healthy)
    .map(({ node, endpoint }) => ({
      node,
      client: etcdNetwork.connectReader({ endpoint, ...credentials, deadlineMs: callMsMax }, openGrpcClient),
    }));
  try {
    const result = await compareRevisions(sources);
    if (result.kind === 'differ') throw inconsistentData([result.why]);
  } finally {
    for (const { client } of sources) client.close();
  }
}

function inconsistentData(where: readonly string[]): Failure {
  return new Failure({
    exit: 'refused',
    what: 'members have inconsistent data, so the rolling restart was stopped',
    where,
    next: `${coordinator()} status`,
  });
}
