/**
 * Detects lost WAL entries by comparing the end of the WAL with the raft positions that the agents previously recorded
 * for this member. The check runs while etcd is stopped.
 */
import type { MemberId } from '@etcd-agent/etcd';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import type { WalTracker } from '../../../member/data/wal-tracker.js';
import type { DiskCheck } from '../../plan/observed-state.js';
import type { ObservationHistory } from '../cluster/observation-history.js';
import type { ClusterObservation } from '../cluster/observe-cluster.js';
import { deriveDiskCheck } from '../derive-state.js';
import { readWalEndPosition, type WalEndPosition } from '../local/local-facts.js';

export interface CheckedWalEnd extends WalEndPosition {
  /** True if etcd has truncated its WAL and dropped entries that this agent had already seen. */
  readonly isCut: boolean;
}

export class WalCheck {
  private last: (CheckedWalEnd & { readonly atMs: number }) | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly followedLog: WalTracker,
    private readonly observationHistory: ObservationHistory,
  ) {}

  async read({ etcd: { dataDir }, memberId }: MemberSpec): Promise<CheckedWalEnd> {
    const end = await readWalEndPosition(this.host, dataDir);
    const isCut = await this.followedLog.isCut(dataDir, memberId as MemberId, end.damaged === true);
    this.last = { ...end, isCut, atMs: this.host.clock.monotonicMs() };
    return this.last;
  }

  /**
   * Called while etcd is running. Discards the cached result of the WAL check, because new writes make that result
   * stale.
   */
  noteRunning({ memberId }: MemberSpec, nowMs: number): void {
    this.last = this.followedLog.hasForgotten(memberId)
      ? { position: undefined, why: 'etcd truncated its WAL on startup', isCut: true, atMs: nowMs }
      : undefined;
  }

  forget(): void {
    this.last = undefined;
  }

  facts(memberId: string, observation: Pick<ClusterObservation, 'peers'>, nowMs: number): DiskCheck {
    const { last } = this;
    if (last === undefined) return { kind: 'notChecked' };
    return deriveDiskCheck(
      last,
      nowMs - last.atMs,
      memberId,
      this.observationHistory.positions(),
      observation,
    );
  }
}
