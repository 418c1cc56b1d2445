/**
 * Records the current end of etcd's WAL in the `diskVerified` marker file. After etcd crashes, this position is used to
 * check whether the WAL has been replaced or truncated. If the WAL is intact, etcd restarts immediately. Otherwise, it
 * stays down until the agent has verified the member's data.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { MemberId } from '@etcd-agent/etcd';
import {
  contradictsStopMark,
  dataDirMatchesMark,
  diskVerifiedText,
  FileError,
  type Files,
  hasWalMark,
  readDiskVerified,
  readStopMark,
  readWalMark,
  WalChecksum,
  type WalMark,
  walChecksumMatches,
} from '@etcd-agent/platform';
import type { AgentHost } from '../../host/agent-host.js';
import { fileChangeTag } from '../../host/cached-files.js';
import { OpenFiles } from './open-files.js';

/** Identifies the etcd process that is serving requests, along with its data directory and member ID. */
interface Serving {
  readonly pid: number;
  readonly dataDir: string;
  readonly memberId: MemberId;
}

/** The checksums that `isCut` compares with the WAL mark and the stop mark. */
interface MarkChecksums {
  readonly wal: WalChecksum;
  readonly stop: WalChecksum;
  readonly feed: (path: string, offset: number, chunk: Uint8Array) => void;
}

export class WalTracker {
  readonly openFiles: OpenFiles;
  /** Called when the paths stop leading to etcd's files. */
  onDisplaced: () => void = () => {};
  private wasDisplaced = false;
  /** The last known end of the WAL. This value is kept even if the `diskVerified` marker file is deleted. */
  private mark: WalMark | undefined;
  /**
   * Running checksum of the WAL. `by` is the PID of the etcd process that is writing the WAL. `isWhole` is true if the
   * WAL was intact when first read.
   */
  private read: { readonly by: number; readonly sum: WalChecksum; readonly isWhole: boolean } | undefined;
  /** The ID of the member whose WAL etcd truncated at startup, or undefined if no truncation was detected. */
  private cutAtStart: string | undefined;

  /** File fingerprint (see `stateOf`) from the last update. Used to skip the next update if nothing has changed. */
  private followed: string | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'machine' | 'clock'>) {
    this.openFiles = new OpenFiles(host);
  }

  /**
   * Loads the WAL position saved by a previous agent process, unless the host has rebooted since. Call this before
   * deleting the `diskVerified` marker file, which holds that position.
   */
  async takeOver(): Promise<void> {
    const { files, paths, machine } = this.host;
    const cleared =
      (await readDiskVerified(files, paths.diskVerified)) ??
      (await readDiskVerified(files, paths.observedLog));
    if (cleared?.bootId === (await machine.bootId())) this.mark = cleared.mark;
    await this.keep();
    await this.openFiles.takeOver();
  }

  /**
   * Saves the last known WAL position to a separate file. This lets the agent detect a truncated WAL even if the
   * `diskVerified` marker file is deleted and the agent restarts.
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
   * Records the current end of the WAL in the `diskVerified` marker file, if that file exists. I/O errors are ignored,
   * because the previously recorded position remains valid.
   * @param observed used only to detect a change, so it may repeat the results of the caller's observation
   */
  async follow(serving: Serving, observed: Pick<Files, 'stat'> = this.host.files): Promise<void> {
    try {
      const state = await this.stateOf(serving, observed);
      if (state !== undefined && state === this.followed) return;
      const isDisplaced = await this.openFiles.areDisplaced(serving.dataDir, serving.pid);
      if (isDisplaced && !this.wasDisplaced) this.onDisplaced();
      this.wasDisplaced = isDisplaced;
      if (isDisplaced) await this.withdrawVerification(serving);
      else {
        await this.restoreVerification(serving);
        await this.bringUpToDate(serving);
      }
      this.followed = state;
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
    }
  }

  /**
   * Returns a fingerprint of the `diskVerified` marker file, the data directory and the WAL, for change detection.
   * Returns undefined if any of them was modified too recently for its timestamp to be reliable.
   */
  private async stateOf(
    { pid, dataDir, memberId }: Serving,
    files: Pick<Files, 'stat'>,
  ): Promise<string | undefined> {
    const { paths, clock } = this.host;
    if (this.mark === undefined) return undefined;
    const walDir = join(dataDir, 'member', 'wal');
    const watchedPaths = [paths.diskVerified, dataDir, walDir, join(walDir, this.mark.segment)];
    const states = (await Promise.all(watchedPaths.map((path) => files.stat(path)))).map((each) =>
      fileChangeTag(each, clock),
    );
    return states.includes(undefined) ? undefined : [pid, memberId, ...states].join();
  }

  /** A recent copy can contain the WAL mark, and etcd would restart on it after a crash. */
  private async withdrawVerification({ pid, dataDir }: Serving): Promise<void> {
    const { files, paths } = this.host;
    const cleared = await readDiskVerified(files, paths.diskVerified);
    if (cleared === undefined) return;
    if (cleared.mark !== undefined && !(await dataDirMatchesMark(files, { dataDir }, cleared.mark))) return;
    await this.keep();
    await this.openFiles.setWithdrawn(pid, true);
    await files.remove(paths.diskVerified);
  }

  private async restoreVerification({ pid }: Serving): Promise<void> {
    if (!this.openFiles.isWithdrawn(pid)) return;
    const { files, paths, machine } = this.host;
    const mark = this.mark?.pid === pid ? this.mark : undefined;
    const text = diskVerifiedText({ bootId: await machine.bootId(), mark });
    await files.writeAtomic(paths.diskVerified, text, { mode: 0o644, volatile: true });
    await this.openFiles.setWithdrawn(pid, false);
  }

  private async bringUpToDate({ pid, dataDir, memberId }: Serving): Promise<void> {
    const { files, paths, machine } = this.host;
    const cleared = await readDiskVerified(files, paths.diskVerified);
    if (cleared === undefined) return;
    if (cleared.mark !== undefined && !(await dataDirMatchesMark(files, { dataDir }, cleared.mark))) {
      // The WAL no longer contains the recorded position. There are two possible causes:
      // - If etcd has restarted since the position was recorded, it truncated the WAL at startup. etcd 3.6 and earlier
      //   do this when they mistake a corrupt record for the end of the log.
      // - Otherwise, the WAL was replaced while etcd was running, and must be verified before the next start.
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
    // Do not record a new position for a damaged WAL, because the WAL would then pass verification at the next start.
    if (!this.read.isWhole) return;
    const end = await readWalMark(files, { dataDir }, memberId, cleared.mark, this.read.sum);
    if (end === undefined) return;
    const mark = { ...end, pid };
    // A marker file without a WAL position means that the agent or an operator has just approved the current data, so
    // clear any record of an earlier truncation.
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

  /** Lets a caller that reads the WAL anyway save `isCut` from reading it again. */
  async checksums(dataDir: string): Promise<MarkChecksums> {
    const { mark } = this;
    const { segment } = await readStopMark(this.host.files, this.host.paths.diskVerified);
    const pathOf = (name: string): string => join(dataDir, 'member', 'wal', name);
    const wal = new WalChecksum();
    const stop = new WalChecksum();
    return {
      wal,
      stop,
      feed(path, offset, chunk) {
        if (mark !== undefined && path === pathOf(mark.segment) && offset < mark.offset)
          wal.feed(path, offset, chunk.subarray(0, mark.offset - offset));
        if (segment !== undefined && path === pathOf(segment)) stop.feed(path, offset, chunk);
      },
    };
  }

  /**
   * Returns true if this member's WAL has lost entries that the agent saw earlier. Also returns true if the WAL is
   * corrupt, because etcd cannot read past a corrupt record, or if it has lost data since an operator stopped etcd.
   */
  async isCut(
    dataDir: string,
    memberId: MemberId,
    isDamaged: boolean,
    sums?: MarkChecksums,
  ): Promise<boolean> {
    const { files, paths, machine } = this.host;
    try {
      const locations = { diskVerifiedFile: paths.diskVerified, walDir: join(dataDir, 'member', 'wal') };
      if (await contradictsStopMark(files, locations, await machine.bootId(), sums?.stop)) return true;
      if (this.mark?.member !== memberId) return false;
      await this.keep();
      if (isDamaged) return true;
      return !(
        (await hasWalMark(files, { dataDir }, this.mark)) &&
        (await walChecksumMatches(files, { dataDir }, this.mark, sums?.wal))
      );
    } catch (error) {
      // Ignore read errors here. They are reported separately, when the agent reads the end of the WAL.
      if (error instanceof FileError) return false;
      throw error;
    }
  }
}
