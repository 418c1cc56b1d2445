/** Rereads the stored snapshots and log segments, so that damage is found before they are needed. */
import { join } from 'node:path';
import { collectGarbage, FileError, ignoreErrors } from '@etcd-agent/platform';
import { instantSchema, isFutureTimestamp, type StoredSnapshot, timers } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { StateFile } from '../../host/state/state-file.js';
import {
  listHistories,
  listSegments,
  markSegmentDamaged,
  readIntactSegment,
  segmentPath,
} from '../history/archive/layout.js';
import type { Archiver } from '../history/archiver.js';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import type { Snapshots } from '../snapshots/snapshots.js';

const progressSchema = z.object({
  startedAt: instantSchema,
  /** The last file that the pass has read, or null once it is complete. */
  after: z.string().nullable(),
});
type Progress = z.infer<typeof progressSchema>;

const pollMs = Math.min(10 * 60_000, timers.scrubMs);
/** A pass rests four times as long as it has worked, so it also slows down if the disk is busy. */
const restFactor = 4;
const workMsMax = 20;
const restMsMax = 2_000;
/** A restart of the agent repeats this much of a pass, and the file that was being read. */
const saveMs = 30_000;
const collectEveryBytes = 32 * 1024 ** 2;

export class Scrubber {
  private readonly loop = new Loop();
  private readonly file: StateFile<Progress>;
  private progress: Progress | undefined;
  private isRequested = false;
  private restedMs = 0;
  private uncollectedBytes = 0;

  constructor(
    private readonly host: Pick<AgentHost, 'files' | 'clock' | 'paths' | 'log' | 'database' | 'store'>,
    private readonly snapshots: Pick<Snapshots, 'store'>,
    private readonly archiver: Pick<Archiver, 'whileStopped' | 'onLoss'>,
  ) {
    const format = { schema: progressSchema, onDamage: 'absent', onReadError: 'absent' } as const;
    this.file = new StateFile(host.files, join(host.paths.stateDir, 'scrub.json'), format);
  }

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: async () => {
        if ((await this.host.store.retirement()) === undefined) await this.poll();
      },
      delayMs: () => pollMs,
      onError: (error) => {
        if (!this.loop.isClosed) this.host.log.error({ err: error }, 'cannot reread the backups');
      },
    });
  }

  close(): Promise<void> {
    return this.loop.close();
  }

  /** Starts a pass now, or after the current one. */
  request(): void {
    this.isRequested = true;
    this.loop.wake();
  }

  /** Starts or resumes a pass if one is due. */
  async poll(): Promise<void> {
    const now = this.host.clock.now();
    const store = await this.snapshots.store();
    const stored = (await store.listUnmarked()).filter(({ origin }) => origin === 'scheduled');
    this.progress ??= await this.file.read();
    if (typeof this.progress?.after === 'string') return this.pass(store, stored, this.progress);
    const since = this.progress?.startedAt ?? stored[0]?.at;
    if (since === undefined) return;
    const isDue =
      now.getTime() - Date.parse(since) >= timers.scrubMs || isFutureTimestamp(since, now.getTime());
    if (!isDue && !this.isRequested) return;
    this.isRequested = false;
    await this.pass(store, stored, { startedAt: now.toISOString(), after: '' });
  }

  private async pass(
    store: SnapshotStore,
    stored: readonly StoredSnapshot[],
    { startedAt, after }: Progress,
  ): Promise<void> {
    const { clock, files, log } = this.host;
    await this.save({ startedAt, after });
    const snapshots = new Map(stored.map((snapshot) => [store.pathOf(snapshot), snapshot]));
    const paths = [...snapshots.keys()];
    for (const history of await listHistories(store.logDir, files))
      for (const name of await listSegments(store.logDir, history, files))
        paths.push(segmentPath(store.logDir, history, name));
    let savedMs = clock.monotonicMs();
    this.restedMs = savedMs;
    for (const path of paths.filter((each) => each > (after ?? '')).sort()) {
      const snapshot = snapshots.get(path);
      try {
        await (snapshot ? store.isIntact(snapshot, () => this.rest()) : this.readSegment(path));
      } catch (error) {
        if (!(error instanceof FileError) || error.retryable || this.loop.isClosed) throw error;
        // Pruning continues during a pass.
        if (!error.missing) log.warn({ err: error }, 'cannot reread a backup');
      }
      if (clock.monotonicMs() - savedMs < saveMs) continue;
      await this.save({ startedAt, after: path });
      savedMs = clock.monotonicMs();
    }
    // Before format 12, a snapshot counted as verified without a check of its database.
    const maybeOldFormat = stored.findLast(({ verified }) => verified !== null);
    if (maybeOldFormat !== undefined) await store.check(maybeOldFormat, this.host.database);
    await this.save({ startedAt, after: null });
  }

  private async readSegment(path: string): Promise<void> {
    const { files } = this.host;
    const data = await readIntactSegment(path, files);
    if (data === undefined) {
      await this.archiver.whileStopped(() => markSegmentDamaged(path, files));
      this.archiver.onLoss();
    }
    this.uncollectedBytes += data?.length ?? 0;
    if (this.uncollectedBytes >= collectEveryBytes) {
      collectGarbage();
      this.uncollectedBytes = 0;
    }
    await this.rest();
  }

  private async rest(): Promise<void> {
    const { clock } = this.host;
    if (this.loop.isClosed) throw new Error('the agent is stopping');
    const workedMs = clock.monotonicMs() - this.restedMs;
    if (workedMs < workMsMax) return;
    await clock.sleep(Math.min(restFactor * workedMs, restMsMax));
    this.restedMs = clock.monotonicMs();
  }

  /** A full disk must not stop a pass. */
  private async save(progress: Progress): Promise<void> {
    this.progress = progress;
    await this.file.save(progress).catch(ignoreErrors(FileError));
  }
}
