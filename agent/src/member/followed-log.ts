/**
 * How far this agent has seen etcd's log go. It stands in the record of the verified disk, so that an etcd that ends by itself is started again at once
 * where its log is the same one and nothing of it is gone, and otherwise waits until the agent has looked.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { MemberId } from '@etcd-agent/etcd';
import {
  diskVerifiedText,
  FileError,
  hasWalMark,
  isMarked,
  isUndamaged,
  readDiskVerified,
  readWalMark,
  WalChecksum,
  type WalMark,
} from '@etcd-agent/platform';
import type { AgentHost } from '../host/agent-host.js';
import { versionOf } from '../host/cached-files.js';

/** The etcd that serves now, and whose log is in its data dir. */
interface Serving {
  readonly pid: number;
  readonly dataDir: string;
  readonly memberId: MemberId;
}

export class FollowedLog {
  /** The newest; it outlives the record of the verified disk. */
  private mark: WalMark | undefined;
  /** What was read of the log since this etcd runs on it, and whether that was then what had been seen of it before. */
  private read: { readonly by: number; readonly sum: WalChecksum; readonly isWhole: boolean } | undefined;
  /** The member whose etcd has cut its log off when it started. */
  private cutAtStart: string | undefined;

  /** `stateOf` when the record of the verified disk was last brought up to date. */
  private followed: string | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'machine' | 'clock'>) {}

  /** What the agent before this one has seen in this boot. Asked before the record of the verified disk is taken away. */
  async takeOver(): Promise<void> {
    const { files, paths, machine } = this.host;
    const cleared =
      (await readDiskVerified(files, paths.diskVerified)) ??
      (await readDiskVerified(files, paths.observedLog));
    if (cleared?.bootId === (await machine.bootId())) this.mark = cleared.mark;
    await this.keep();
  }

  /** The record of the verified disk goes where the log is in doubt: an agent that begins after that must not start etcd on it. */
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

  /** Brings the record of the verified disk up to date, where it can: a former mark is as true. One that was taken away is not made again. */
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

  /** Of all that the record of the verified disk is made from, and of itself; undefined while something of it changes. */
  private async stateOf({ pid, dataDir, memberId }: Serving): Promise<string | undefined> {
    const { files, paths, clock } = this.host;
    if (this.mark === undefined) return undefined;
    const walDir = join(dataDir, 'member', 'wal');
    const looked = [paths.diskVerified, dataDir, walDir, join(walDir, this.mark.segment)];
    const states = (await Promise.all(looked.map((path) => files.stat(path)))).map((each) =>
      versionOf(each, clock),
    );
    return states.includes(undefined) ? undefined : [pid, memberId, ...states].join();
  }

  private async bringUpToDate({ pid, dataDir, memberId }: Serving): Promise<void> {
    const { files, paths, machine } = this.host;
    const cleared = await readDiskVerified(files, paths.diskVerified);
    if (cleared === undefined) return;
    if (cleared.mark !== undefined && !(await isMarked(files, { dataDir }, cleared.mark))) {
      // Somebody has put another log under the running etcd: its next start must wait. Or it was there when etcd was started again, and
      // etcd has found damage in it: up to 3.6 it takes some for the end of the log, and goes on from there.
      const isNewRun = cleared.mark.pid !== undefined && cleared.mark.pid !== pid;
      if (isNewRun && cleared.mark.member === memberId) this.cutAtStart = memberId;
      return;
    }
    if (this.read?.by !== pid || cleared.mark === undefined) {
      const sum = new WalChecksum();
      const isWhole =
        cleared.mark === undefined || (await isUndamaged(files, { dataDir }, cleared.mark, sum));
      this.read = { by: pid, sum, isWhole };
    }
    // What was damaged while nobody looked must not become what its next start is compared with.
    if (!this.read.isWhole) return;
    const end = await readWalMark(files, { dataDir }, memberId, cleared.mark, this.read.sum);
    if (end === undefined) return;
    const mark = { ...end, pid };
    // Whoever has cleared it since, a person perhaps, has it started on what there is.
    if (cleared.mark === undefined) {
      this.cutAtStart = undefined;
      await files.remove(paths.observedLog);
    }
    this.mark = mark;
    if (isDeepStrictEqual(mark, cleared.mark)) return;
    const text = diskVerifiedText({ bootId: await machine.bootId(), mark });
    await files.writeAtomic(paths.diskVerified, text, { mode: 0o644, volatile: true });
  }

  /** Whether the WAL is the one that this process served from, undamaged. A restart after a crash relies on the same evidence. */
  async isIntact(dataDir: string, pid: number): Promise<boolean> {
    const {
      mark,
      host: { files },
    } = this;
    if (mark?.pid !== pid || this.hasForgotten(mark.member)) return false;
    try {
      return (await isMarked(files, { dataDir }, mark)) && (await isUndamaged(files, { dataDir }, mark));
    } catch (error) {
      if (error instanceof FileError) return false;
      throw error;
    }
  }

  /** Whether this member's etcd runs, and has forgotten at its start what was seen in its log. */
  hasForgotten(memberId: string): boolean {
    return this.cutAtStart === memberId;
  }

  /** Whether the log of this member lacks what was seen of it. Of a damaged one etcd reads no further than to the damage. */
  async isCut(dataDir: string, memberId: MemberId, isDamaged: boolean): Promise<boolean> {
    if (this.mark?.member !== memberId) return false;
    await this.keep();
    if (isDamaged) return true;
    try {
      const { files } = this.host;
      return !(
        (await hasWalMark(files, { dataDir }, this.mark)) &&
        (await isUndamaged(files, { dataDir }, this.mark))
      );
    } catch (error) {
      // What cannot be read is told by whoever looks where the log ends.
      if (error instanceof FileError) return false;
      throw error;
    }
  }
}
