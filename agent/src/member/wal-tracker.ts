/**
 * Tracks the end of etcd's WAL in the disk verification record. After a crash, etcd restarts immediately if the WAL has
 * not been replaced or truncated. Otherwise, the restart waits for the agent to verify the disk.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { MemberId } from '@etcd-agent/etcd';
import {
  dataDirMatchesMark,
  diskVerifiedText,
  FileError,
  hasWalMark,
  readDiskVerified,
  readWalMark,
  WalChecksum,
  type WalMark,
  walChecksumMatches,
} from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';
import { fileChangeTag } from '../host/cached-files.js';

/** The etcd process that is currently serving, and the member that owns its WAL. */
interface Serving {
  readonly pid: number;
  readonly dataDir: string;
  readonly memberId: MemberId;
}

export class WalTracker {
  /** The last observed end of the WAL. It is retained even if the disk verification record is removed. */
  private mark: WalMark | undefined;
  /**
   * Incremental WAL checksum for the etcd process with PID `by`. `isWhole` is true if the WAL was intact when first
   * read.
   */
  private read: { readonly by: number; readonly sum: WalChecksum; readonly isWhole: boolean } | undefined;
  /** ID of the member whose WAL etcd truncated at startup. */
  private cutAtStart: string | undefined;

  /** Result of `stateOf` when the disk verification record was last updated. */
  private followed: string | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'machine' | 'clock'>) {}

  /**
   * Loads the WAL position that a previous agent process recorded since the last boot. Call this before removing the
   * disk verification record.
   */
  async takeOver(): Promise<void> {
    const { files, paths, machine } = this.host;
    const cleared =
      (await readDiskVerified(files, paths.diskVerified)) ??
      (await readDiskVerified(files, paths.observedLog));
    if (cleared?.bootId === (await machine.bootId())) this.mark = cleared.mark;
    await this.keep();
  }

  /**
   * Saves the last observed WAL position to a separate file, so that a restarted agent can still detect a truncated WAL
   * after the disk verification record has been removed.
   */
  private async keep(): Promise<void> {
    const { files, paths, machine } = this.host;
    if (this.mark === undefined) return;
    const text = diskVerifiedText({ bootId: await machine.bootId(), mark: this.mark });
    try {
      await files.writeAtomic(paths.observedLog, text, { mode: 0o644, volatile: true });
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
    }
  }

  /**
   * Writes the current end of the WAL to the disk verification record, unless that record has been removed. File errors
   * are ignored, because the previously recorded position remains valid.
   */
  async follow(serving: Serving): Promise<void> {
    try {
      const state = await this.stateOf(serving);
      if (state !== undefined && state === this.followed) return;
      await this.bringUpToDate(serving);
      this.followed = state;
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
    }
  }

  /**
   * Returns a fingerprint for detecting changes to the disk verification record, the data directory and the WAL.
   * Returns undefined if any of them was modified recently.
   */
  private async stateOf({ pid, dataDir, memberId }: Serving): Promise<string | undefined> {
    const { files, paths, clock } = this.host;
    if (this.mark === undefined) return undefined;
    const walDir = join(dataDir, 'member', 'wal');
    const looked = [paths.diskVerified, dataDir, walDir, join(walDir, this.mark.segment)];
    const states = (await Promise.all(looked.map((path) => files.stat(path)))).map((each) =>
      fileChangeTag(each, clock),
    );
    return states.includes(undefined) ? undefined : [pid, memberId, ...states].join();
  }

  private async bringUpToDate({ pid, dataDir, memberId }: Serving): Promise<void> {
    const { files, paths, machine } = this.host;
    const cleared = await readDiskVerified(files, paths.diskVerified);
    if (cleared === undefined) return;
    if (cleared.mark !== undefined && !(await dataDirMatchesMark(files, { dataDir }, cleared.mark))) {
      // The WAL no longer matches the recorded position. If etcd has restarted in the meantime, etcd itself truncated
      // the WAL: versions up to 3.6 mistake some kinds of corruption for the end of the log. If etcd has not restarted,
      // the WAL was replaced underneath it, and the disk must be verified before the next start.
      const isNewRun = cleared.mark.pid !== undefined && cleared.mark.pid !== pid;
      if (isNewRun && cleared.mark.member === memberId) this.cutAtStart = memberId;
      return;
    }
    if (this.read?.by !== pid || cleared.mark === undefined) {
      const sum = new WalChecksum();
      const isWhole =
        cleared.mark === undefined || (await walChecksumMatches(files, { dataDir }, cleared.mark, sum));
      this.read = { by: pid, sum, isWhole };
    }
    // A damaged WAL must not become the baseline for the next start.
    if (!this.read.isWhole) return;
    const end = await readWalMark(files, { dataDir }, memberId, cleared.mark, this.read.sum);
    if (end === undefined) return;
    const mark = { ...end, pid };
    // A record without a WAL position means that the agent or an operator has accepted the data, so forget any earlier
    // truncation.
    if (cleared.mark === undefined) {
      this.cutAtStart = undefined;
      await files.remove(paths.observedLog);
    }
    this.mark = mark;
    if (isDeepStrictEqual(mark, cleared.mark)) return;
    const text = diskVerifiedText({ bootId: await machine.bootId(), mark });
    await files.writeAtomic(paths.diskVerified, text, { mode: 0o644, volatile: true });
  }

  /**
   * Whether the WAL used by etcd process `pid` is still in place and undamaged. The same check runs before etcd
   * restarts after a crash.
   */
  async isIntact(dataDir: string, pid: number): Promise<boolean> {
    const {
      mark,
      host: { files },
    } = this;
    if (mark?.pid !== pid || this.hasForgotten(mark.member)) return false;
    try {
      return (
        (await dataDirMatchesMark(files, { dataDir }, mark)) &&
        (await walChecksumMatches(files, { dataDir }, mark))
      );
    } catch (error) {
      if (error instanceof FileError) return false;
      throw error;
    }
  }

  /**
   * Whether the running etcd truncated this member's WAL at startup, losing entries that the agent had already
   * observed.
   */
  hasForgotten(memberId: string): boolean {
    return this.cutAtStart === memberId;
  }

  /**
   * Whether this member's WAL has lost previously observed entries. Damage counts as loss, because etcd cannot read
   * past it.
   */
  async isCut(dataDir: string, memberId: MemberId, isDamaged: boolean): Promise<boolean> {
    if (this.mark?.member !== memberId) return false;
    await this.keep();
    if (isDamaged) return true;
    try {
      const { files } = this.host;
      return !(
        (await hasWalMark(files, { dataDir }, this.mark)) &&
        (await walChecksumMatches(files, { dataDir }, this.mark))
      );
    } catch (error) {
      // Ignore read errors here, because the code that reads the WAL tail reports them.
      if (error instanceof FileError) return false;
      throw error;
    }
  }
}
