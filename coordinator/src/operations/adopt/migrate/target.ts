/** Reads the facts that a migration needs about its target, which is the cluster in the state directory. */

import { applicationKeyRanges, EtcdError, effectiveQuota, prefixRange } from '@etcd-agent/etcd';
import { clientCertificateName } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { oldestRunningVersion } from '../../../cluster/agents/plan/versions.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { type AgentConnections, combineNodeFailures } from '../../../cluster/link/connect.js';
import { rethrowAsEtcdFailure } from '../../../cluster/members/etcd-failure.js';
import { type MaintenanceContext, pickHealthyMember } from '../../../cluster/record/open-maintenance.js';
import { openForeignClient } from '../connect/client.js';
import type { ForeignConnection } from '../connect/connection.js';
import type { CertificateReuse, MigrationTargetFacts } from './plan/plan-migration.js';
import { sourceReadMsMax } from './source.js';

/** Throws Failure if the target has no healthy member. */
export async function observeMigrationTarget({
  cluster,
  record,
  credentials,
  observe,
}: MaintenanceContext): Promise<MigrationTargetFacts> {
  const state = await observe();
  const client = openForeignClient(pickHealthyMember(state).endpoint, { tls: credentials }, sourceReadMsMax);
  const ranges = applicationKeyRanges([prefixRange(new Uint8Array(0))]);
  const pages = await Promise.all(ranges.map((range) => client.range({ ...range, countOnly: true })))
    .catch(rethrowAsEtcdFailure('cannot count the keys of the target', { next: `${coordinator()} status` }))
    .finally(() => client.close());
  return {
    name: cluster.topology.name,
    version: oldestRunningVersion(state.members, record.etcdVersion),
    quotaBytes: effectiveQuota(cluster.topology.etcd),
    keys: pages.reduce((sum, { count }) => sum + count, 0),
  };
}

/** Connects to the target with the TLS files of the source, as an application would. Sends no password. */
export async function testSourceCertificates(
  { endpoints, tls }: ForeignConnection,
  { observe }: MaintenanceContext,
): Promise<CertificateReuse> {
  if (tls.cert === undefined || !endpoints[0]!.startsWith('https:')) return 'none';
  const client = openForeignClient(pickHealthyMember(await observe()).endpoint, { tls });
  try {
    await client.status();
    return 'accepted';
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    // etcd checks permissions only after a successful handshake.
    return error.kind === 'permissionDenied' ? 'accepted' : 'rejected';
  } finally {
    client.close();
  }
}

export async function agentsWithoutCertificate({ links }: AgentConnections): Promise<string[]> {
  const { responded, unreachable } = await queryAgents({ links, failures: [] }, (link) =>
    link.call('node.observe', { etcd: 'leave' }),
  );
  if (unreachable.length > 0) throw combineNodeFailures(unreachable);
  return responded
    .filter(({ value }) => !value.certificates.some(({ name }) => name === clientCertificateName))
    .map(({ nodeAddress }) => nodeAddress.name);
}
