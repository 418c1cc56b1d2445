/**
 * Detects lost WAL entries by comparing the end of the WAL with the raft positions that the agents previously recorded
 * for this member. The check runs while etcd is stopped, and until it has joined a quorum. A read is kept for as long as
 * the segments are unchanged, and is compared with the positions at every observation.
 */
import { join } from 'node:path';
import { isWalSegment, type MemberId } from '@etcd-agent/etcd';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { fileVersion } from '../../../host/cached-files.js';
import type { WalTracker } from '../../../member/data/wal-tracker.js';
import type { DiskCheck } from '../../plan/observed-state.js';
import { deriveDiskCheck, type RecordedPosition } from '../derive-state.js';
import { readWalEndPosition, type WalEndPosition } from '../local/local-facts.js';
import type { RecordedPositions } from './recorded-positions.js';

/**
 * A WAL that another etcd keeps writing must not postpone the start forever, because only the failed start names that
 * cause. After this many reads in a row were outdated within `changingMs`, each read counts for that long.
 */
const quickChangesMax = 3;
const changingMs = 10_000;

interface CheckedWalEnd extends WalEndPosition {
  /** True if etcd has truncated its WAL and dropped entries that this agent had already seen. */
  readonly isCut: boolean;
}

interface Read {
  /** Identifies the segments as they were before the read. */
  readonly version: string;
  readonly done: Promise<CheckedWalEnd>;
  /** The positions that were known before the read. Later ones say nothing about a WAL that has grown since. */
  readonly recorded: readonly RecordedPosition[];
  isOutdated?: true;
  result?: { readonly end: CheckedWalEnd; readonly atMs: number };
}

export class WalCheck {
  private stopped: Read | undefined;
  private quickChanges = 0;
  private wasStartWaiting = false;
  /** Set if the running etcd has lost entries. */
  private running: CheckedWalEnd | undefined;
  /** The WAL of this etcd process is known to reach at least this far. The PID is unknown before a start. */
  private reached: { readonly end: CheckedWalEnd; pid?: number; readonly isBehind?: boolean } | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly followedLog: WalTracker,
    private readonly positions: RecordedPositions,
  ) {}

  /** Reads the WAL of the stopped etcd, unless these segments have been read or are being read. */
  async read(spec: MemberSpec): Promise<CheckedWalEnd> {
    const version = await this.version(spec);
    if (this.stopped?.version !== version)
      this.stopped = { version, recorded: this.positions.of(spec.memberId), done: this.scan(spec) };
    const read = this.stopped;
    try {
      const end = await read.done;
      read.result ??= { end, atMs: this.host.clock.monotonicMs() };
      if (this.stopped === read) this.reached = { end };
      return end;
    } catch (error) {
      if (this.stopped === read) this.stopped = undefined;
      throw error;
    }
  }

  /** Call this while etcd has no process. Returns true if the last read is outdated, and has been discarded. */
  async noteStopped(spec: MemberSpec, isStartWaiting: boolean): Promise<boolean> {
    // The operator may have replaced the data just before requesting the start.
    if (isStartWaiting && !this.wasStartWaiting) this.quickChanges = 0;
    this.wasStartWaiting = isStartWaiting;
    // A member that was stopped because it is behind must not pass for an unchecked one.
    if (this.running !== undefined) await this.read(spec).catch(ignoreErrors(FileError));
    this.running = undefined;
    const read = this.stopped;
    if (read?.result === undefined) return false;
    const isRecent = this.host.clock.monotonicMs() - read.result.atMs < changingMs;
    if (read.version === (await this.version(spec))) {
      if (!isRecent) this.quickChanges = 0;
      return false;
    }
    read.isOutdated = true;
    if (isRecent && this.quickChanges >= quickChangesMax) return false;
    this.quickChanges += 1;
    if (this.stopped === read) this.stopped = undefined;
    return true;
  }

  /** Call this while etcd has a process, which writes to the WAL. */
  noteRunning({ memberId }: MemberSpec, isActive: boolean): void {
    this.stopped = undefined;
    if (!isActive) return;
    this.running = this.followedLog.hasForgotten(memberId)
      ? { position: undefined, why: 'etcd truncated its WAL on startup', isCut: true }
      : undefined;
  }

  /**
   * Checks an etcd that waits for its first quorum. It may have started without an agent, or before the agent that knows
   * its position was reachable. Only a read that follows the observation proves that the WAL is behind.
   */
  async checkUnjoined(spec: MemberSpec, pid: number): Promise<void> {
    const recorded = this.positions.of(spec.memberId);
    const isBehind = (end: CheckedWalEnd): boolean => deriveDiskCheck(end, recorded).behind;
    if (this.reached !== undefined) this.reached.pid ??= pid;
    // Reading takes seconds, so repeating a proof would make every observation too old to act on.
    if (this.reached?.pid !== pid || (!this.reached.isBehind && isBehind(this.reached.end))) {
      const read = await readWalEndPosition(this.host, spec.etcd.dataDir).catch(ignoreErrors(FileError));
      // A record that etcd is writing can look damaged.
      if (read === undefined || read.damaged) return;
      const end = { ...read, isCut: false };
      this.reached = { end, pid, isBehind: isBehind(end) };
    }
    if (this.reached.isBehind) this.running = this.reached.end;
  }

  forget(): void {
    this.stopped = undefined;
    this.running = undefined;
    this.quickChanges = 0;
  }

  /** The result of the last read, unless `noteStopped` has found it outdated. */
  get currentEnd(): CheckedWalEnd | undefined {
    return this.stopped?.isOutdated ? undefined : this.stopped?.result?.end;
  }

  facts(memberId: string): DiskCheck {
    const end = this.stopped?.result?.end ?? this.running;
    if (end === undefined) return { kind: 'notChecked' };
    return deriveDiskCheck(
      { ...end, isCut: end.isCut || this.positions.wasCut(memberId, end) },
      this.stopped?.isOutdated ? this.stopped.recorded : this.positions.of(memberId),
    );
  }

  private async scan({ memberId, etcd: { dataDir } }: MemberSpec): Promise<CheckedWalEnd> {
    const sums = await this.followedLog.checksums(dataDir);
    const end = await readWalEndPosition(this.host, dataDir, sums.feed);
    const isCut = await this.followedLog.isCut(dataDir, memberId as MemberId, end.damaged === true, sums);
    return { ...end, isCut };
  }

  private async version({ memberId, etcd }: MemberSpec): Promise<string> {
    const { files } = this.host;
    const directory = join(etcd.dataDir, 'member', 'wal');
    const names = ((await files.list(directory).catch(ignoreErrors(FileError))) ?? []).filter(isWalSegment);
    const versions = await Promise.all(names.map((name) => fileVersion(files, join(directory, name))));
    return [memberId, ...names, ...versions].join(' ');
  }
}
