/** Reads the facts about a managed cluster that the table of Patroni conflicts needs. */
import type { AuthSettings } from '@etcd-agent/etcd';
import { runningVersions } from '../agents/plan/versions.js';
import { tryReadAuthState } from '../auth/auth-state.js';
import { LiveKeyReader } from '../members/live-key-reader.js';
import type { Cluster } from '../record/open-cluster.js';
import { readClusterRecord } from '../record/open-cluster.js';
import { findPatroniClusters } from './find-patroni.js';
import { type EtcdSetup, etcdSetupOf, type PatroniObservation } from './plan/facts.js';

interface ObservedMember {
  readonly node: string;
  readonly healthy: boolean;
  readonly version?: string | undefined;
}

/** Asks only healthy members, so that it delays no repair. Does not throw if etcd fails. */
export async function observePatroni(
  cluster: Cluster,
  members: readonly ObservedMember[],
): Promise<PatroniObservation> {
  const nodeAddresses = cluster.nodeAddresses.filter(({ name }) =>
    members.some(({ node, healthy }) => node === name && healthy),
  );
  const reader = await LiveKeyReader.open({ ...cluster, nodeAddresses });
  const search = await findPatroniClusters(reader).finally(() => reader.close());
  const access =
    search.clusters.length === 0
      ? undefined
      : await tryReadAuthState({ ...cluster, nodeAddresses }, await readClusterRecord(cluster.state));
  const facts = { versions: runningVersions(members), authentication: authenticationOf(access) };
  return { search, etcd: etcdSetupOf(cluster.topology, facts) };
}

function authenticationOf(access: AuthSettings | undefined): EtcdSetup['authentication'] {
  if (access === undefined) return 'unknown';
  if (access.enabled) return 'enabled';
  return access.users.length > 0 ? 'disabled' : 'unused';
}
