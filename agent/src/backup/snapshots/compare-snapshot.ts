/**
 * Compares a new snapshot with the other members while its test restore serves it. A snapshot's checksum also covers
 * any damage that its member already had, so only a comparison finds a wrong value.
 */
import {
  compareKeyspaces,
  type EtcdAdmin,
  type EtcdConnection,
  EtcdError,
  type MemberId,
} from '@etcd-agent/etcd';
import { trackGarbageBytes } from '@etcd-agent/platform';
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { independentMembers } from '../../member/data/independence.js';
import { type SnapshotVerdict, snapshotVerdict } from './plan/snapshot-verdict.js';
import { recordUndecided } from './retention/undecided-snapshots.js';

const pageMsMax = 60_000;
/** The retries outlast an election or a short restart. */
const attemptsMax = 3;
const retryMs = 2_000;

export type ClusterAccess = Pick<Healer, 'assess' | 'credentials' | 'compareKeys'>;

export interface ServedSnapshot {
  readonly name: string;
  readonly revision: string;
  readonly memberId: string;
  /** The cluster's `bootstrapId` when the snapshot was taken. */
  readonly incarnationId: string;
  readonly connection: EtcdConnection;
  /** Aborted if the etcd that serves the snapshot is killed on purpose. */
  readonly signal?: AbortSignal | undefined;
}

interface Witness {
  readonly node: string;
  readonly id: MemberId;
  readonly connection: EtcdConnection;
}

/** Rejects only if it is interrupted, because a failed comparison must not cost a backup. */
export async function compareSnapshot(
  host: AgentHost,
  cluster: ClusterAccess,
  snapshot: ServedSnapshot,
): Promise<SnapshotVerdict> {
  const verdict = await compareWithRetries(host, cluster, snapshot);
  const details = { snapshot: snapshot.name, verdict };
  if (verdict.kind === 'notCompared')
    host.log.warn(details, 'cannot compare the snapshot with other members');
  else host.log.info(details, 'compared the snapshot with other members');
  // The local member probably has the same difference, and would put it into its next snapshot too.
  if (verdict.kind === 'wrong' || verdict.kind === 'undecided') void cluster.compareKeys();
  return verdict;
}

async function compareWithRetries(
  host: AgentHost,
  cluster: ClusterAccess,
  snapshot: ServedSnapshot,
): Promise<SnapshotVerdict> {
  for (let attempt = 1; ; attempt++) {
    const isLast = attempt >= attemptsMax;
    try {
      const verdict = await compareOnce(host, cluster, snapshot);
      if (verdict.kind !== 'notCompared' || isLast) return verdict;
    } catch (error) {
      snapshot.signal?.throwIfAborted();
      if (!(error instanceof EtcdError) || isLast)
        return { kind: 'notCompared', reason: (error as Error).message };
    }
    await host.clock.sleep(retryMs);
  }
}

async function compareOnce(
  host: AgentHost,
  cluster: ClusterAccess,
  snapshot: ServedSnapshot,
): Promise<SnapshotVerdict> {
  snapshot.signal?.throwIfAborted();
  const assessment = await cluster.assess();
  // After a restore, the same revision can have other keys.
  if (assessment?.spec.cluster.bootstrapId !== snapshot.incarnationId)
    throw new Error('the cluster was restored meanwhile');
  const witnesses = healthyOtherVoters(assessment, cluster);
  if (witnesses.length === 0) return { kind: 'notCompared', reason: 'no other voter is healthy' };
  // Half of the others form a majority with the snapshot, so the rest are read only after a mismatch.
  const half = witnesses.slice(0, Math.ceil(witnesses.length / 2));
  let groups = await readGroups(host, half, snapshot);
  if (new Set(groups).size === 1) return { kind: 'matches' };
  if (half.length < witnesses.length) groups = await readGroups(host, witnesses, snapshot);
  const independent = await independentMembers(host, assessment.spec, assessment.identity);
  const verdict = snapshotVerdict(
    witnesses.map(({ node, id }, at) => ({ node, group: groups[at]!, isIndependent: independent.has(id) })),
    { group: groups.at(-1)!, revision: snapshot.revision },
  );
  if (verdict.kind === 'undecided') {
    const against = witnesses.filter((_, at) => groups[at] !== groups.at(-1)).map(({ id }) => id);
    await recordUndecided(host, {
      name: snapshot.name,
      memberId: snapshot.memberId,
      reason: verdict.reason,
      against,
    });
  }
  return verdict;
}

/** A healthy member has just served a linearizable read, so it has the snapshot's revision. The leader comes last. */
function healthyOtherVoters(
  { spec, observation, observed }: HealAssessment,
  { credentials }: ClusterAccess,
): Witness[] {
  const { cluster, localNode } = observed;
  if (cluster.kind === 'unknown' || credentials === undefined) return [];
  return observation.endpoints
    .flatMap(({ node, admin, status }) => {
      if (node === spec.node || admin === undefined || status?.clusterId !== localNode.clusterId) return [];
      if (status.isLearner || !cluster.healthy.includes(status.memberId)) return [];
      const connection = { endpoint: admin.endpoint, ...credentials, deadlineMs: pageMsMax };
      return { node, id: status.memberId, connection, leads: status.leader === status.memberId };
    })
    .sort((a, b) => Number(a.leads) - Number(b.leads));
}

async function readGroups(
  host: AgentHost,
  witnesses: readonly Witness[],
  { connection, revision }: ServedSnapshot,
): Promise<readonly number[]> {
  const source = await host.connectEtcd({ ...connection, deadlineMs: pageMsMax });
  const members: EtcdAdmin[] = [];
  try {
    for (const witness of witnesses) members.push(await host.connectEtcd(witness.connection));
    return await compareKeyspaces(members, { snapshot: { source, revision }, onRead: trackGarbageBytes });
  } finally {
    for (const client of [source, ...members]) client.close();
  }
}
