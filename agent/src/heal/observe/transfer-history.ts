/**
 * Limits how often leadership moves automatically. An agent claims each transfer from a majority of the agents, and an
 * agent grants claims for only one raft term per interval. Any two majorities overlap, so the limit holds cluster-wide.
 *
 * The claim is kept in the runtime directory, which is not on the slow disk. The file holds no time: a restarted agent
 * that finds it starts the interval again, so the wall clock is never involved.
 */

import { fallBackTo } from '@etcd-agent/platform';
import type { LeaderTransferClaim, MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import { transferIntervalMs } from '../plan/latency/move-slow-leader.js';
import type { LeaderTransferFacts } from '../plan/observed-state.js';
import type { ClusterObservation } from './cluster/observe-cluster.js';

const electionTimeoutMsDefault = 1_000;

export class TransferHistory {
  /** `term` is undefined until the file has been read. The whole field is undefined once the claim has expired. */
  private last: { readonly term: string | undefined; readonly atMs: number } | undefined;
  private failed: { readonly term: string; readonly count: number; readonly atMs: number } | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'clock' | 'log'>) {
    this.last = { term: undefined, atMs: this.nowMs };
  }

  /** Grants the claim unless another term has one. Returns the claim that is in effect afterward. */
  async claim(term: string): Promise<LeaderTransferClaim> {
    await this.load();
    const known = this.current();
    if (known !== undefined && known.term !== term) return known;
    await this.keep({ term, agoMs: 0 });
    return { term, agoMs: 0 };
  }

  /** Stores a claim, such as one that another agent has reported. */
  async keep({ term, agoMs }: LeaderTransferClaim): Promise<void> {
    const { files, paths } = this.host;
    this.last = { term, atMs: this.nowMs - agoMs };
    await files.makeDirectory(paths.runDir, { mode: 0o755 });
    await files.writeAtomic(paths.transferClaim, `${term}\n`, { mode: 0o644 });
  }

  noteAttempt(term: string): void {
    this.failed = { term, count: this.failed?.term === term ? this.failed.count + 1 : 1, atMs: this.nowMs };
  }

  /** Deletes an expired claim, so that the next agent process does not renew it. */
  async expire(): Promise<void> {
    if (this.last === undefined || this.nowMs - this.last.atMs < transferIntervalMs) return;
    this.last = undefined;
    await this.host.files.remove(this.host.paths.transferClaim).catch(() => {});
  }

  async facts(
    spec: MemberSpec,
    { endpoints }: ClusterObservation,
    localWork: string | undefined,
  ): Promise<LeaderTransferFacts> {
    await this.load();
    const { failed } = this;
    return {
      statuses: endpoints.flatMap(({ node, status }) =>
        status?.clusterId === spec.cluster.clusterId ? [{ node, status }] : [],
      ),
      electionTimeoutMs: spec.etcd.electionTimeout ?? electionTimeoutMsDefault,
      localWork,
      lastClaim: this.current(),
      failures: failed && { term: failed.term, count: failed.count, agoMs: this.nowMs - failed.atMs },
    };
  }

  private current(): LeaderTransferClaim | undefined {
    if (this.last?.term === undefined) return undefined;
    const agoMs = Math.round(this.nowMs - this.last.atMs);
    return agoMs < transferIntervalMs ? { term: this.last.term, agoMs } : undefined;
  }

  private async load(): Promise<void> {
    const { last, host } = this;
    if (last === undefined || last.term !== undefined) return;
    const text = await readOptionalText(host.files, host.paths.transferClaim).catch(
      fallBackTo(undefined, host.log, 'cannot read the transfer claim'),
    );
    const term = text?.match(/^\d{1,19}/)?.[0];
    if (this.last === last) this.last = term === undefined ? undefined : { term, atMs: last.atMs };
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}
