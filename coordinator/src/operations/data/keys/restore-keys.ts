/**
 * Writes keys in small, paced transactions. Each write requires the key to be as it was in the comparison, so a
 * concurrent write is never overwritten and a transaction is safe to repeat.
 */
import { EtcdError, type GuardedPut } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';
import type { FailoverKeyClient } from './failover-key-client.js';
import { formatKey } from './key-text.js';
import { type BatchPacing, batchKeysMax, nextWriteBatchPacing } from './plan/batch-pacing.js';
import {
  type EtcdRequestLimits,
  guardedPutFor,
  type SourceAndLiveKey,
  txnBytesPerKey,
} from './plan/restore-plan.js';

/** Larger transactions would delay other clients, even if etcd accepts them. */
const batchBytesMax = 1024 * 1024;
const sampleKeysMax = 5;

export interface KeyRestoreCounts {
  /** Missing keys that were restored. */
  created: number;
  overwritten: number;
  /** Keys that were skipped because a client wrote or deleted them after the comparison. */
  conflicts: number;
  /** Keys that were skipped because they exceed etcd's request size limit. */
  tooLarge: number;
  transactions: number;
  readonly skipped: { readonly conflicts: string[]; readonly tooLarge: string[] };
}

export interface KeyWriterOptions {
  readonly keyClient: Pick<FailoverKeyClient, 'call'>;
  readonly limits: EtcdRequestLimits;
  readonly clock: Pick<Clock, 'monotonicMs' | 'sleep'>;
  /** Called before each batch. Throws to stop the restore. */
  readonly beforeBatch: (tally: KeyRestoreCounts) => void;
}

export class KeyWriter {
  /** Remains valid after an error. */
  readonly tally: KeyRestoreCounts = {
    created: 0,
    overwritten: 0,
    conflicts: 0,
    tooLarge: 0,
    transactions: 0,
    skipped: { conflicts: [], tooLarge: [] },
  };
  private pace: BatchPacing = { keys: batchKeysMax, pauseMs: 0 };
  private repliedMs = 0;

  constructor(private readonly options: KeyWriterOptions) {}

  restore(
    pairs: AsyncIterable<SourceAndLiveKey>,
    overwrite: boolean,
    signal: AbortSignal,
  ): Promise<'complete' | 'interrupted'> {
    async function* puts(): AsyncGenerator<GuardedPut | undefined> {
      for await (const pair of pairs) yield guardedPutFor(pair, overwrite);
    }
    return this.writeAll(puts(), signal);
  }

  async writeAll(
    puts: AsyncIterable<GuardedPut | undefined> | Iterable<GuardedPut>,
    signal: AbortSignal,
  ): Promise<'complete' | 'interrupted'> {
    const { limits } = this.options;
    const bytesMax = Math.min(limits.bytes, batchBytesMax);
    let batch: GuardedPut[] = [];
    let bytes = 0;
    for await (const put of puts) {
      if (signal.aborted) return 'interrupted';
      if (put === undefined) continue;
      const putBytes = txnBytesPerKey(put.key.length, put.value.length);
      if (batch.length >= Math.min(this.pace.keys, limits.operations) || bytes + putBytes > bytesMax) {
        await this.write(batch);
        batch = [];
        bytes = 0;
      }
      batch.push(put);
      bytes += putBytes;
    }
    await this.write(batch);
    return 'complete';
  }

  /** Uses one transaction, unless etcd rejects its size. */
  async write(puts: readonly GuardedPut[]): Promise<void> {
    if (puts.length === 0) return;
    const { keyClient, clock, beforeBatch } = this.options;
    beforeBatch(this.tally);
    // The time spent collecting this batch counts toward the pause.
    const pauseMs = this.repliedMs + this.pace.pauseMs - clock.monotonicMs();
    if (pauseMs > 0) await clock.sleep(pauseMs);
    let attempts = 0;
    let startedMs = 0;
    let conflicts: readonly GuardedPut[];
    try {
      conflicts = await keyClient.call((client) => {
        attempts += 1;
        startedMs = clock.monotonicMs();
        return client.putIfUnchanged(puts);
      });
    } catch (error) {
      if (error instanceof EtcdError && error.kind === 'tooLarge') return this.split(puts);
      throw error;
    }
    this.repliedMs = clock.monotonicMs();
    this.pace = nextWriteBatchPacing(this.pace, this.repliedMs - startedMs);
    this.tally.transactions += 1;
    if (conflicts.length === 0) {
      for (const put of puts) this.countRestored(put);
      return;
    }
    for (const put of conflicts) {
      // An attempt whose reply was lost may have been applied, and then the retry conflicts with it.
      if (attempts > 1 && (await this.isStored(put))) this.countRestored(put);
      else this.countSkipped('conflicts', put);
    }
    await this.write(puts.filter((put) => !conflicts.includes(put)));
  }

  /** A running member can have lower limits than the topology, for example while a restart is pending. */
  private async split(puts: readonly GuardedPut[]): Promise<void> {
    if (puts.length === 1) return this.countSkipped('tooLarge', puts[0]!);
    const half = Math.ceil(puts.length / 2);
    await this.write(puts.slice(0, half));
    await this.write(puts.slice(half));
  }

  private async isStored({ key, value }: GuardedPut): Promise<boolean> {
    const found = await this.options.keyClient.call((client) => client.read(key));
    return found !== undefined && Buffer.compare(found.value, value) === 0;
  }

  private countRestored({ modRevision }: GuardedPut): void {
    this.tally[modRevision === '0' ? 'created' : 'overwritten'] += 1;
  }

  private countSkipped(reason: 'conflicts' | 'tooLarge', { key }: GuardedPut): void {
    this.tally[reason] += 1;
    if (this.tally[reason] <= sampleKeysMax) this.tally.skipped[reason].push(formatKey(key));
  }
}
