/**
 * Detects lost WAL entries by comparing the end of the WAL with the raft positions that the agents previously recorded
 * for this member. The check runs while etcd is stopped, and until it has joined a quorum.
 */
import { isDeepStrictEqual } from 'node:util';
import type { MemberId } from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import type { WalTracker } from '../../../member/data/wal-tracker.js';
import { checkValidMs } from '../../plan/hazards.js';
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
  /** The WAL of this etcd process is known to reach at least this far. The PID is unknown before a start. */
  private reached: { readonly end: CheckedWalEnd; pid?: number; readonly isBehind?: boolean } | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly followedLog: WalTracker,
    private readonly observationHistory: ObservationHistory,
  ) {}

  async read(spec: MemberSpec): Promise<CheckedWalEnd> {
    const { memberId } = spec;
    const { dataDir } = spec.etcd;
    const end = await readWalEndPosition(this.host, dataDir);
    const isCut = await this.followedLog.isCut(dataDir, memberId as MemberId, end.damaged === true);
    this.last = { ...end, isCut, atMs: this.host.clock.monotonicMs() };
    this.reached = { end: this.last };
    return this.last;
  }

  /**
   * Reads the WAL and passes its end to `compare`. A slow peer can make that outlast the result, so the WAL is then read
   * again. Otherwise, every check would have expired before etcd could start.
   */
  async readAndCompare(spec: MemberSpec, compare: (end: CheckedWalEnd) => Promise<unknown>): Promise<void> {
    const { clock } = this.host;
    const end = await this.read(spec);
    const readMs = clock.monotonicMs();
    await compare(end);
    if (clock.monotonicMs() - readMs < checkValidMs / 2) return;
    const { position, commit } = await this.read(spec);
    // The comparison does not cover a WAL that has changed meanwhile.
    if (commit !== end.commit || !isDeepStrictEqual(position, end.position)) this.forget();
  }

  /**
   * Checks an etcd that waits for its first quorum. It may have started without an agent, or before the agent that knows
   * its position was reachable. Only a read that follows the observation proves that the WAL is behind.
   */
  async checkUnjoined(spec: MemberSpec, pid: number, observation: ClusterObservation): Promise<void> {
    const isBehind = (end: CheckedWalEnd) => {
      const check = deriveDiskCheck(end, 0, spec.memberId, this.observationHistory.positions(), observation);
      return check.kind === 'checked' && check.behind;
    };
    if (this.reached !== undefined) this.reached.pid ??= pid;
    // Reading takes seconds, so repeating a proof would make every observation too old to act on.
    if (this.reached?.pid !== pid || (!this.reached.isBehind && isBehind(this.reached.end))) {
      const read = await readWalEndPosition(this.host, spec.etcd.dataDir).catch(ignoreErrors(FileError));
      // A record that etcd is writing can look damaged.
      if (read === undefined || read.damaged) return;
      const end = { ...read, isCut: false };
      this.reached = { end, pid, isBehind: isBehind(end) };
    }
    if (this.reached.isBehind) this.last = { ...this.reached.end, atMs: this.host.clock.monotonicMs() };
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
