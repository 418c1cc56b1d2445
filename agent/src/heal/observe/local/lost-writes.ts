/**
 * Compares the local WAL with the running cluster's log. The cluster can lack committed entries if a member with a
 * reverted disk formed a quorum with one that lagged, or after `--force-new-cluster`.
 */

import { EtcdError } from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import { sampleLastWrite } from '../../../member/data/log-entry.js';
import type { LogComparison, LogVerdict } from '../../plan/observed-state.js';
import type { ClusterObservation, EndpointObservation } from '../cluster/observe-cluster.js';
import type { WalEndPosition } from './local-facts.js';

/** A peer reads one WAL segment. If it takes longer, it counts as silent. */
const peerMsMax = 10_000;

const findingSchema = z.object({
  clusterId: z.string(),
  memberId: z.string(),
  commit: z.int(),
  why: z.string(),
  /** Unset until a peer has responded. */
  hasNoWrites: z.boolean().optional(),
});
type Finding = z.infer<typeof findingSchema>;

export interface ServingCluster {
  readonly identity: StoredIdentity;
  readonly observation: ClusterObservation;
}

type WalEnd = Pick<WalEndPosition, 'commit' | 'position' | 'samples'>;

interface Result {
  readonly verdict: LogVerdict;
  /** See `situationOf`. */
  readonly situation: string;
  readonly walEnd: string;
  readonly atMs: number;
}

export class LostWritesCheck {
  /** The finding is stored, because the evidence disappears when the other members purge their WALs. */
  private readonly file: StateFile<Finding>;
  private finding: Finding | undefined;
  private last: Result | undefined;

  constructor(private readonly host: AgentHost) {
    this.file = new StateFile(host.files, host.paths.lostWrites, {
      schema: findingSchema,
      onDamage: 'absent',
      onReadError: 'absent',
    });
  }

  /** Without `cluster`, only an earlier finding counts. */
  async run(spec: MemberSpec, end: WalEnd, cluster: ServingCluster | undefined): Promise<LogVerdict> {
    const { last } = this;
    const situation = cluster === undefined ? '' : situationOf(spec, cluster.observation);
    const walEnd = JSON.stringify([end.commit, end.position]);
    // A member that stays stopped is checked every few seconds, and must not keep its peers reading.
    const hasMatched =
      last?.verdict.kind === 'matches' && last.situation === situation && last.walEnd === walEnd;
    const verdict = hasMatched ? last.verdict : await this.judge(spec, end, cluster);
    this.last = { verdict, situation, walEnd, atMs: this.host.clock.monotonicMs() };
    return verdict;
  }

  /** @param observation is given if the other members have a quorum */
  facts(spec: MemberSpec, observation?: ClusterObservation): LogComparison {
    const { last } = this;
    if (last === undefined) return { kind: 'notCompared' };
    const isOutdated = observation !== undefined && situationOf(spec, observation) !== last.situation;
    if (isOutdated && last.verdict.kind !== 'lost') return { kind: 'notCompared' };
    return { ...last.verdict, forMs: this.host.clock.monotonicMs() - last.atMs };
  }

  /** Call this when the WAL changes. */
  forget(): void {
    this.last = undefined;
  }

  /** Call this when the data has been replaced. */
  async clear(): Promise<void> {
    this.finding = undefined;
    await this.file.save(undefined).catch(ignoreErrors(FileError));
  }

  private async judge(
    spec: MemberSpec,
    end: WalEnd,
    cluster: ServingCluster | undefined,
  ): Promise<LogVerdict> {
    const { commit = 0 } = end;
    const { memberId } = spec;
    const { clusterId } = spec.cluster;
    const known = this.finding ?? (await this.file.read());
    if (known?.clusterId === clusterId && known.memberId === memberId && known.commit === commit)
      return this.record(known, spec, end, cluster);
    if (commit === 0) return { kind: 'noEntries' };
    if (cluster === undefined) return { kind: 'silent' };
    const verdict = await this.compare(spec, end, cluster);
    if (verdict.kind !== 'lost') return verdict;
    return this.record({ clusterId, memberId, commit, why: verdict.why }, spec, end, cluster);
  }

  private async record(
    finding: Finding,
    spec: MemberSpec,
    end: WalEnd,
    cluster: ServingCluster | undefined,
  ): Promise<LogVerdict> {
    await this.save(finding);
    const hasNoWrites =
      finding.hasNoWrites ?? (cluster && (await this.hasNoUniqueWrites(spec, end, cluster)));
    if (hasNoWrites !== finding.hasNoWrites) await this.save({ ...finding, hasNoWrites });
    return { ...this.lost(finding.why), ...(hasNoWrites && { hasNoWrites }) };
  }

  private async save(finding: Finding): Promise<void> {
    if (finding === this.finding) return;
    this.finding = finding;
    await this.file.save(finding).catch(ignoreErrors(FileError));
  }

  /** The result changes only the advice. Returns undefined if no peer responds. */
  private async hasNoUniqueWrites(
    spec: MemberSpec,
    { position }: WalEnd,
    { identity, observation }: ServingCluster,
  ): Promise<boolean | undefined> {
    const peers = agentsOf(servingPeers(spec, observation), spec, observation);
    if (peers.length === 0 || position === undefined) return undefined;
    const sample = await sampleLastWrite(this.host.files, spec.etcd.dataDir, Number(position.index));
    if (sample === undefined) return false;
    const digests = await this.queryPeers(peers, identity, sample);
    return digests.length === 0 ? undefined : digests.includes(sample.digest);
  }

  private async compare(
    spec: MemberSpec,
    { commit = 0, samples = [] }: WalEnd,
    { identity, observation }: ServingCluster,
  ): Promise<LogVerdict> {
    const serving = await caughtUp(servingPeers(spec, observation));
    const reached = serving[0] && (await commitIndexOf(serving[0]));
    if (reached !== undefined && reached < commit)
      return this.lost(
        `this member committed raft index ${commit}, but the cluster had only reached ${reached}`,
      );
    const peers = agentsOf(serving, spec, observation);
    if (peers.length === 0) return { kind: 'silent' };
    let hasAllData = true;
    for (const { index, digest, hasData } of samples) {
      const digests = await this.queryPeers(peers, identity, { index, digest });
      if (digests.length === 0) return { kind: 'silent' };
      const matches = digests.includes(digest);
      if (matches && hasData) return { kind: hasAllData ? 'matches' : 'inconclusive' };
      if (!matches && index <= commit && digests.some((each) => each !== null))
        return this.lost(
          `this member committed raft index ${index}, but the cluster has another entry there`,
        );
      // etcd stores its commit index late, so an entry after it may have been acknowledged too.
      if (hasData) hasAllData = false;
    }
    return { kind: 'inconclusive' };
  }

  /**
   * Returns the responses up to the first match, so that a host that has just left does not delay the start. An agent that
   * lacks the entry responds with null.
   */
  private queryPeers(
    peers: MemberSpec['agents'],
    identity: StoredIdentity,
    { index, digest }: { readonly index: number; readonly digest: string },
  ): Promise<(string | null)[]> {
    return new Promise((resolve) => {
      const digests: (string | null)[] = [];
      const queries = peers.map(async (peer) => {
        const response = await this.host.peers.logEntry(peer, identity, index, peerMsMax);
        digests.push(response);
        if (response === digest) resolve(digests);
      });
      void Promise.allSettled(queries).then(() => resolve(digests));
    });
  }

  private lost(why: string): LogVerdict {
    const override = `rm -f ${shellQuote(this.host.paths.lostWrites)} && systemctl restart etcd-agent`;
    return { kind: 'lost', why, override };
  }
}

/** A comparison is outdated once this value changes, because the log may have forked or another agent may respond. */
function situationOf(spec: MemberSpec, observation: ClusterObservation): string {
  return servingPeers(spec, observation)
    .map(({ node, status }) => `${status?.memberId} ${status?.raftTerm} ${isAgentUp(node, observation)}`)
    .join();
}

function servingPeers(spec: MemberSpec, { endpoints }: ClusterObservation): EndpointObservation[] {
  return endpoints.filter(
    ({ node, list, status }) =>
      node !== spec.node && list !== undefined && status?.clusterId === spec.cluster.clusterId,
  );
}

function agentsOf(
  members: readonly EndpointObservation[],
  { agents }: MemberSpec,
  observation: ClusterObservation,
): MemberSpec['agents'] {
  return agents.filter(
    ({ name }) => members.some(({ node }) => node === name) && isAgentUp(name, observation),
  );
}

function isAgentUp(name: string, { peers }: ClusterObservation): boolean {
  return peers.some(({ node, kind }) => node === name && kind === 'up');
}

/** A member that serves a linearizable read now has every entry that was committed when the local WAL was read. */
async function caughtUp(members: readonly EndpointObservation[]): Promise<EndpointObservation[]> {
  const reads = await Promise.all(
    members.map(({ admin }) => admin?.linearizableRead().catch(ignoreErrors(EtcdError))),
  );
  return members.filter((_, at) => reads[at] !== undefined);
}

async function commitIndexOf({ admin, status: before }: EndpointObservation): Promise<number | undefined> {
  const status = await admin?.status().catch(ignoreErrors(EtcdError));
  if (status === undefined) return undefined;
  // A member that has just restarted reports an old index.
  const hasRestarted = status.leader === 'none' || Number(status.raftIndex) < Number(before?.raftIndex);
  return hasRestarted ? undefined : Number(status.raftIndex);
}
