/**
 * Verifies the cluster after a restore is completed or undone. Checks that every member accepts a test write, that the
 * membership and IDs match the stored cluster record, and that all members have the same keys.
 */

import { Failure } from '../../../../base/failure.js';
import { showNotice } from '../../../../base/notices.js';
import type { PhaseReporter } from '../../../../base/progress.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { MemberClients, memberEndpoints } from '../../../../cluster/members/member-clients.js';
import { isHashKnown } from '../../../../cluster/members/plan/hash-differences.js';
import type { ClusterView } from '../../../../cluster/members/probe-members.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { VerifyClusterOptions } from '../../../verify/verify-cluster.js';
import { verifyCluster } from '../../../verify/verify-cluster.js';
import { disarmStaleAlarms } from './stale-alarms.js';

const policy = { attemptsMax: 40, intervalMs: 250, unavailable: 'retry' } as const;

export interface MemberCheckOptions {
  readonly cluster: Cluster;
  readonly links: readonly NodeLink[];
  readonly record: ClusterRecord;
  readonly timeoutMs: number;
  readonly report: PhaseReporter;
  /** How many of the restored members may be unhealthy when the timeout expires. */
  readonly unhealthyMax: number;
}

export async function checkRestoredMembers({
  cluster,
  links,
  record,
  timeoutMs,
  report,
  unhealthyMax,
}: MemberCheckOptions): Promise<ClusterView> {
  const credentials = await readAdminCredentials(cluster.state);
  const nodeAddresses = links.map(({ nodeAddress }) => nodeAddress);
  const { underWay } = record;
  const options: Omit<VerifyClusterOptions, 'record'> = {
    nodeAddresses,
    links,
    credentials,
    timeoutMs,
    report,
    omitsResumeAdvice: true,
    toleratesAlarm: true,
  };
  // When undoing a restore, require only a quorum of members to be healthy, because some may have been damaged before
  // the restore. The agents resume repairing those members after the undo.
  if (underWay?.kind !== 'restore') return verifyCluster({ ...options, record, anyMembers: true });
  const members = expected(record, underWay.nodes);
  const alarms = await disarmStaleAlarms(
    nodeAddresses.map(({ clientURL }) => clientURL),
    credentials,
    members.members.map(({ memberId }) => memberId),
  );
  for (const { type } of alarms) showNotice(`disarmed a stale ${type} alarm from a previous member`);
  const observation = await verifyCluster({ ...options, record: members, unhealthyMax });
  report.note('comparing the keys of all members');
  // A member without quorum cannot confirm that it is up to date. Its agent compares the hashes once it has recovered.
  const compared = nodeAddresses.filter(
    (_, at) => unhealthyMax === 0 || observation.endpoints[at]!.health.kind === 'healthy',
  );
  await requireEqualKeys(new MemberClients(memberEndpoints(compared), credentials));
  return observation;
}

/**
 * Builds the cluster record that the restored cluster is expected to match. It lists only the restored members, whose
 * IDs are derived from the new cluster token.
 */
function expected(record: ClusterRecord, nodes: readonly string[]): ClusterRecord {
  const { completedAt: _, ...first } = record;
  return { ...first, unwanted: [], members: record.members.filter(({ name }) => nodes.includes(name)) };
}

async function requireEqualKeys(members: MemberClients): Promise<void> {
  const mismatch = await members.findMismatch(policy);
  if (mismatch === undefined) return;
  // An error such as a rejected login says nothing about the data.
  for (const each of mismatch) if (!isHashKnown(each) && !each.error.retryable) throw each.error;
  throw new Failure({
    exit: 'failed',
    what: 'the members do not have the same keys',
    where: mismatch.map(
      (each) =>
        `${each.node}: ${isHashKnown(each) ? `${each.hash} (compacted at ${each.compactRevision})` : 'unknown'}`,
    ),
    cause: "a disk fault or the restore corrupted one member's data",
  });
}
