/** Sends raft entries to a follower in batches, and tracks the revision that they can reach. */
import type { AppendedEntry } from '@etcd-agent/etcd';
import type { ReplayFollower } from './follower.js';

export type Sink = Pick<ReplayFollower, 'append' | 'waitUntilApplied' | 'revision'>;

const batchEntriesMax = 5_000;
const batchBytesMax = 4 * 1024 ** 2;

/** Keeps at most two batches in flight, so that etcd is always busy and its memory stays bounded. */
export class Batches {
  private entries: AppendedEntry[] = [];
  private bytes = 0;
  private unappliedIndex: number | undefined;

  /** @param revisionMax an upper bound for the revision after all added entries, because each adds at most one */
  constructor(
    private readonly sink: Sink,
    public revisionMax: number,
  ) {}

  add(data: Uint8Array): void {
    this.revisionMax += 1;
    this.bytes += data.length;
    this.entries.push({ type: 0, data });
  }

  get isFull(): boolean {
    return this.entries.length >= batchEntriesMax || this.bytes >= batchBytesMax;
  }

  async send(): Promise<void> {
    const previous = this.unappliedIndex;
    this.unappliedIndex = await this.sink.append(this.entries);
    this.entries = [];
    this.bytes = 0;
    if (previous !== undefined) await this.sink.waitUntilApplied(previous);
  }

  /** Applies all added entries and returns the exact revision. */
  async flush(): Promise<number> {
    if (this.entries.length > 0) await this.send();
    if (this.unappliedIndex === undefined) return this.revisionMax;
    await this.sink.waitUntilApplied(this.unappliedIndex);
    this.unappliedIndex = undefined;
    this.revisionMax = await this.sink.revision();
    return this.revisionMax;
  }
}
