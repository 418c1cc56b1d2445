/**
 * Detects that the running cluster lacks entries that the stopped local member has committed. This happens if a member
 * with a reverted disk formed a quorum with one that lagged.
 */
import { EtcdError } from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import { committedEntryDigest } from '../../../member/data/committed-entry.js';
import type { ClusterObservation } from '../cluster/observe-cluster.js';

/** A peer reads one WAL segment. If it takes longer, etcd starts without its response. */
const peerMsMax = 10_000;
/** A member that stays stopped is checked every few seconds, and must not keep its peers reading. */
const matchValidMs = 5 * 60_000;

const findingSchema = z.object({
  clusterId: z.string(),
  memberId: z.string(),
  commit: z.int(),
  why: z.string(),
});
type Finding = z.infer<typeof findingSchema>;

/** The observation must have begun after the local etcd stopped. */
export interface ServingCluster {
  readonly identity: StoredIdentity;
  readonly observation: ClusterObservation;
}

export class LostWritesCheck {
  /** The finding is stored, because the evidence disappears when the other members purge their WALs. */
  private readonly file: StateFile<Finding>;
  private finding: Finding | undefined;
  private matched: { readonly key: string; readonly atMs: number } | undefined;

  constructor(private readonly host: AgentHost) {
    this.file = new StateFile(host.files, host.paths.lostWrites, {
      schema: findingSchema,
      onDamage: 'absent',
      onReadError: 'absent',
    });
  }

  /** Describes the conflict, if one is certain. Without `cluster`, only an earlier finding counts. */
  async find(
    spec: MemberSpec,
    commit: number,
    cluster: ServingCluster | undefined,
  ): Promise<string | undefined> {
    const { memberId } = spec;
    const { clusterId } = spec.cluster;
    const known = this.finding ?? (await this.file.read());
    if (known?.clusterId === clusterId && known.memberId === memberId && known.commit === commit)
      return known.why;
    if (cluster === undefined || commit === 0) return undefined;
    const why = await this.compare(spec, commit, cluster);
    if (why === undefined) return undefined;
    this.finding = { clusterId, memberId, commit, why };
    await this.file.save(this.finding).catch(ignoreErrors(FileError));
    return why;
  }

  private async compare(
    spec: MemberSpec,
    commit: number,
    { identity, observation }: ServingCluster,
  ): Promise<string | undefined> {
    const serving = observation.endpoints.filter(
      ({ list, status }) => list !== undefined && status?.clusterId === spec.cluster.clusterId,
    );
    const [witness] = serving;
    if (witness === undefined) return undefined;
    // Only a status that follows a linearizable read is sure to include every committed entry.
    const status = await witness.admin?.status().catch(ignoreErrors(EtcdError));
    const committed = `this member committed raft index ${commit}`;
    if (status !== undefined && Number(status.raftIndex) < commit) {
      // A member that has just restarted reports an old index.
      const hasRestarted =
        status.leader === 'none' || Number(status.raftIndex) < Number(witness.status?.raftIndex);
      if (!hasRestarted) return `${committed}, but the cluster had only reached ${status.raftIndex}`;
    }
    const peers = spec.agents
      .filter(({ name }) => serving.some(({ node }) => node === name))
      .filter(({ name }) => observation.peers.some(({ node, kind }) => node === name && kind === 'up'));
    const key = `${spec.memberId} ${commit}`;
    const atMs = this.host.clock.monotonicMs();
    const hasMatched = this.matched?.key === key && atMs - this.matched.atMs < matchValidMs;
    if (peers.length === 0 || hasMatched) return undefined;
    const [own, ...others] = await Promise.all([
      committedEntryDigest(this.host.files, spec.etcd.dataDir, commit),
      ...peers.map((peer) => this.host.peers.logEntry(peer, identity, commit, peerMsMax).catch(() => null)),
    ]);
    if (own !== null && others.includes(own)) this.matched = { key, atMs };
    const conflicts = own !== null && !others.includes(own) && others.some((digest) => digest !== null);
    return conflicts ? `${committed}, but the cluster has another entry there` : undefined;
  }
}
