/** Reads the facts about a managed cluster that the table of Patroni conflicts needs. */
import { type AuthSettings, findPatroniClusters, type PatroniSearch } from '@etcd-agent/etcd';
import { Failure } from '../../base/failure.js';
import { runningVersions } from '../agents/plan/versions.js';
import { tryReadAuthState } from '../auth/auth-state.js';
import { LiveKeyReader } from '../members/live-key-reader.js';
import { hasNoSpaceAlarm } from '../members/plan/member-states.js';
import { desiredNodes } from '../record/bootstrapped-record.js';
import type { Cluster } from '../record/open-cluster.js';
import { readCluster, readClusterRecord } from '../record/open-cluster.js';
import { openMaintenanceContext } from '../record/open-maintenance.js';
import { findConflictsOfChange, type PatroniConflict } from './plan/conflicts.js';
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
  const search = await searchPatroni({ ...cluster, nodeAddresses });
  const access =
    search.clusters.length === 0
      ? undefined
      : await tryReadAuthState({ ...cluster, nodeAddresses }, await readClusterRecord(cluster.state));
  const facts = { versions: runningVersions(members), authentication: authenticationOf(access) };
  return { search, etcd: etcdSetupOf(cluster.topology, facts) };
}

/** Does not throw if etcd fails. */
export function searchPatroni(cluster: Pick<Cluster, 'state' | 'nodeAddresses'>): Promise<PatroniSearch> {
  return LiveKeyReader.open(cluster).then(
    (reader) => findPatroniClusters(reader).finally(() => reader.close()),
    (error: unknown) => {
      // A repair through the agents does not need the operator's certificate.
      if (!(error instanceof Failure)) throw error;
      return { clusters: [], problem: error.parts.what };
    },
  );
}

/** For a change that stops members but keeps their settings. It needs no observation of the members. */
export async function findConflictsOfStop(
  state: Cluster['state'],
  sendsSigterm: boolean,
): Promise<PatroniConflict[]> {
  const record = await readClusterRecord(state);
  if (record?.completedAt === undefined) return [];
  const cluster = await readCluster(state);
  const members = desiredNodes(cluster.nodeAddresses, record).map(({ name }) => ({
    node: name,
    healthy: true,
    version: record.etcdVersion,
  }));
  const { search, etcd } = await observePatroni(cluster, members);
  const change = {
    before: etcd,
    after: etcd,
    stopsMembers: true,
    sendsSigterm: sendsSigterm || members.length === 1,
  };
  return findConflictsOfChange(search, change);
}

/** Whether a change stops no serving member, or runs during a NOSPACE alarm, when Patroni cannot be paused. */
export async function isRepair(
  state: Cluster['state'],
  nodes: readonly string[] | undefined,
): Promise<boolean> {
  const observed = await (await openMaintenanceContext(state.path)).observe();
  const stopsServing = observed.members.some(
    ({ node, healthy }) => healthy && (nodes?.includes(node) ?? true),
  );
  return !stopsServing || hasNoSpaceAlarm(observed);
}

export function authenticationOf(access: AuthSettings | undefined): EtcdSetup['authentication'] {
  if (access === undefined) return 'unknown';
  if (access.enabled) return 'enabled';
  return access.users.length > 0 ? 'disabled' : 'unused';
}
