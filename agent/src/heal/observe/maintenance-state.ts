/**
 * Tracks what the maintenance rules need to know about this agent: the running step, past results, and other work that
 * postpones maintenance. The state is kept in memory; losing it costs at most one repeated step.
 */

import { effectiveQuota, parseEnvFile } from '@etcd-agent/etcd';
import { fallBackTo, readStartupConfig } from '@etcd-agent/platform';
import { type MemberSpec, type PeerView, timers } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { OnlineDefragPermit } from '../../host/plan/data-use.js';
import { readOptionalText } from '../../host/read-optional-text.js';
import {
  dataBytes,
  type MaintenanceFacts,
  type MemberDbSize,
  nearQuotaBytes,
  type PastCompaction,
  type PastDefrag,
  type PastPrefixScan,
} from '../plan/maintenance-facts.js';
import type { ClusterObservation } from './cluster/observe-cluster.js';

/** How long the agent polls more often after a maintenance step, because a database that has filled up may do so again. */
const fastPollPeriodMs = 60_000;

type Timed<T> = Omit<T, 'agoMs'> & { readonly atMs: number };

export class MaintenanceState {
  /** The member whose database was checked for an online defragmentation that has yet to begin. */
  checked: { readonly id: string; readonly permit: OnlineDefragPermit; readonly atMs: number } | undefined;
  running: MaintenanceFacts['running'];
  /** True while the agent confirms that it may defragment. Its peers already see `defragmenting`. */
  isClaiming = false;
  /** True from the stop for an offline defragmentation until the member has caught up. */
  isOffline = false;
  lastCompaction: Timed<PastCompaction> | undefined;
  lastDefrag: Timed<PastDefrag> | undefined;
  lastDisarmMs: number | undefined;
  prefixes: Timed<PastPrefixScan> | undefined;
  private readonly lastPeerDefrags = new Map<string, Timed<PastDefrag>>();
  private readonly defragmentingPeers = new Set<string>();
  private nearQuotaMs: number | undefined;
  private snapshots = 0;
  /** When the latest snapshot ended, or when the latest hold ends. */
  private workEndMs = Number.NEGATIVE_INFINITY;
  private readonly blocks = new Map<string, { readonly what: string; readonly untilMs: number }>();
  /** The deadline of a defragmentation that a previous agent process started. Undefined until the marker is read. */
  private inheritedUntilMs: number | undefined;
  private quota: { readonly pid: number | undefined; readonly bytes: number | undefined } | undefined;

  constructor(private readonly host: AgentHost) {}

  /** Postpones maintenance for `forMs`. Calling again with the same `id` renews the hold, or ends it if `forMs` is 0. */
  block(id: string, what: string, forMs: number): void {
    // The command may have freed space, which etcd's in-use size does not show during an alarm.
    const last = this.lastDefrag;
    if (forMs === 0 && last?.failed === false && last.setbacks > 0) this.lastDefrag = undefined;
    if (forMs === 0) this.lastPeerDefrags.clear();
    this.blocks.set(id, { what, untilMs: this.nowMs + forMs });
    this.workEndMs = this.nowMs + forMs;
  }

  /** Records the result of defragmenting the member on `peer`, or the local member. */
  noteDefrag(peer: string | undefined, result: Timed<PastDefrag>): void {
    if (peer === undefined) this.lastDefrag = result;
    else this.lastPeerDefrags.set(peer, result);
  }

  /** Postpones defragmentation on all nodes while `act` runs. A snapshot in progress would prolong it. */
  async duringSnapshot<T>(act: () => Promise<T>): Promise<T> {
    this.snapshots += 1;
    try {
      return await act();
    } finally {
      this.snapshots -= 1;
      this.workEndMs = Math.max(this.workEndMs, this.nowMs);
    }
  }

  get isDefragmenting(): boolean {
    return this.isClaiming || this.step === 'defragment';
  }

  /**
   * Describes the work that postpones an automatic leadership transfer, if there is any. Finished work counts for as
   * long as it affects the member's median latency.
   */
  get localWork(): string | undefined {
    if (this.isDefragmenting) return 'a defragmentation';
    if (this.blockedBy !== undefined || this.snapshots > 0) return this.blockedBy ?? 'a snapshot';
    const endMs = Math.max(this.workEndMs, this.lastDefrag?.atMs ?? this.workEndMs);
    return this.nowMs - endMs < timers.sustainedMs
      ? 'new readings after a command, snapshot or defragmentation'
      : undefined;
  }

  get needsFastPolling(): boolean {
    const times = [this.lastCompaction?.atMs, this.lastDefrag?.atMs, this.lastDisarmMs];
    return times.some((atMs) => atMs !== undefined && this.nowMs - atMs < fastPollPeriodMs);
  }

  /** Returns what the peers must know at once, without waiting for this agent's next poll. */
  published(): PeerView['maintenance'] {
    if (this.isDefragmenting) return 'defragmenting';
    return this.snapshots > 0 || this.blockedBy !== undefined ? 'held' : undefined;
  }

  /**
   * Call this before querying etcd, and pass the result to `facts`. Otherwise, a step that finishes during the query
   * would be judged by the sizes from before it.
   */
  runningStep(): MaintenanceFacts['running'] {
    return this.step;
  }

  async facts(
    spec: MemberSpec,
    { endpoints, peers }: ClusterObservation,
    pid: number | undefined,
    ranBefore: MaintenanceFacts['running'],
  ): Promise<MaintenanceFacts | undefined> {
    if (spec.maintenance === undefined) return undefined;
    const members = endpoints.flatMap(({ node, status }): MemberDbSize[] =>
      status?.clusterId === spec.cluster.clusterId
        ? [
            {
              id: status.memberId,
              node,
              version: status.version,
              fileBytes: status.dbSizeBytes,
              usedBytes: status.dbSizeInUseBytes,
              revision: status.revision,
              appliedIndex: status.raftAppliedIndex,
            },
          ]
        : [],
    );
    const own = members.find(({ node }) => node === spec.node);
    const serves = endpoints.some(({ node, list }) => node === spec.node && list !== undefined);
    await this.followInherited(spec.etcd.dataDir, serves || pid === undefined);
    if (
      own !== undefined &&
      this.lastCompaction !== undefined &&
      dataBytes(own) < this.lastCompaction.lowestBytes
    )
      this.lastCompaction = { ...this.lastCompaction, lowestBytes: dataBytes(own) };
    const quotaBytes = effectiveQuota({
      quotaBackendBytes: (await this.runningQuota(pid)) ?? spec.etcd.quotaBackendBytes,
    });
    const nearBytes = nearQuotaBytes(quotaBytes, spec.etcd.maxRequestBytes);
    if (members.some(({ fileBytes }) => fileBytes >= nearBytes)) this.nearQuotaMs = this.nowMs;
    for (const peer of peers.filter((each) => each.kind === 'up')) {
      if (peer.view.maintenance === 'defragmenting') this.defragmentingPeers.add(peer.node);
      else this.defragmentingPeers.delete(peer.node);
    }
    return {
      policy: spec.maintenance,
      quotaBytes,
      nearBytes,
      members,
      running: this.step ?? ranBefore,
      blockedBy: this.blockedBy,
      isTakingSnapshot: this.snapshots > 0,
      defragmentingPeers: [...this.defragmentingPeers],
      nearQuotaAgoMs: this.nearQuotaMs === undefined ? undefined : this.nowMs - this.nearQuotaMs,
      lastCompaction: this.aged(this.lastCompaction),
      lastDefrag: this.aged(this.lastDefrag),
      lastPeerDefrags: Object.fromEntries(
        [...this.lastPeerDefrags].map(([node, past]) => [node, this.aged(past)]),
      ),
      lastDisarmAgoMs: this.lastDisarmMs === undefined ? undefined : this.nowMs - this.lastDisarmMs,
      prefixes: this.aged(this.prefixes),
    };
  }

  /** etcd continues a defragmentation after its agent has died. The marker file tells the next agent process. */
  private async followInherited(dataDir: string, isOver: boolean): Promise<void> {
    const { files, paths } = this.host;
    if (this.inheritedUntilMs === undefined) {
      const forMs = Number(
        await readOptionalText(files, paths.defragmenting).catch(
          fallBackTo(undefined, this.host.log, 'cannot read the defragmentation marker'),
        ),
      );
      this.inheritedUntilMs = forMs > 0 ? this.nowMs + forMs : 0;
    }
    if (this.inheritedUntilMs === 0 || (!isOver && this.nowMs < this.inheritedUntilMs)) return;
    this.inheritedUntilMs = 0;
    await this.host.database.afterOnline(dataDir).catch(() => {});
    await files.remove(paths.defragmenting).catch(() => {});
  }

  /** The spec's quota is not in effect until etcd restarts. Returns 0 for etcd's default, or undefined if unknown. */
  private async runningQuota(pid: number | undefined): Promise<number | undefined> {
    if (this.quota === undefined || this.quota.pid !== pid) {
      const started = await readStartupConfig(this.host.files, this.host.paths.startedWith).catch(
        () => undefined,
      );
      const bytes =
        started && Number(parseEnvFile(started.settings).values.get('ETCD_QUOTA_BACKEND_BYTES') ?? 0);
      this.quota = { pid, bytes };
    }
    return this.quota.bytes;
  }

  private get step(): MaintenanceFacts['running'] {
    return this.isOffline || this.nowMs < (this.inheritedUntilMs ?? 0) ? 'defragment' : this.running;
  }

  get blockedBy(): string | undefined {
    for (const [id, { untilMs }] of this.blocks) if (untilMs <= this.nowMs) this.blocks.delete(id);
    return [...this.blocks.values()][0]?.what;
  }

  private aged<T extends { readonly atMs: number }>(past: T | undefined) {
    if (past === undefined) return undefined;
    const { atMs, ...rest } = past;
    return { ...rest, agoMs: this.nowMs - atMs };
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}
