/**
 * Writes keys in small, paced transactions. Each write requires the key to be as it was in the comparison, so a
 * concurrent write is never overwritten and a transaction is safe to repeat.
 *
 * Each Kubernetes object gets its own revision, because a watch that resumes at a revision skips the other objects
 * that share it (kubernetes#110210).
 */
import { EtcdError, type GuardedPut, type KeyClient, kubernetes } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';
import { BatchPacer } from './batch-pacer.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { formatKey } from './key-text.js';
import { nextWriteBatchPacing } from './plan/batch-pacing.js';
import {
  type EtcdRequestLimits,
  guardedPutFor,
  type SourceAndLiveKey,
  txnBytesPerKey,
} from './plan/restore-plan.js';

/** Larger transactions would delay other clients, even if etcd accepts them. */
const batchBytesMax = 1024 * 1024;
const sampleKeysMax = 5;
/** Limits memory, because the sizes of the values are unknown until they are read. */
const concurrentRewritesMax = 16;

type Transaction = readonly GuardedPut[];

interface Reply {
  readonly puts: Transaction;
  readonly conflicts: readonly GuardedPut[] | 'tooLarge';
}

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
  private readonly pacer: BatchPacer;

  constructor(private readonly options: KeyWriterOptions) {
    this.pacer = new BatchPacer(options.clock, nextWriteBatchPacing);
  }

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
      if (batch.length >= Math.min(this.pacer.keys, limits.operations) || bytes + putBytes > bytesMax) {
        await this.send(transactionsOf(batch));
        batch = [];
        bytes = 0;
      }
      batch.push(put);
      bytes += putBytes;
    }
    await this.send(transactionsOf(batch));
    return 'complete';
  }

  /**
   * Uses one transaction, unless etcd rejects its size. After a conflict, the other keys are not written either.
   * Objects of one resource need a `rewrite` afterward.
   */
  writeTogether(puts: Transaction): Promise<void> {
    return this.send([puts], 'stop');
  }

  /** Gives each key its own revision by writing its current value again. A conflicting write has the same effect. */
  async rewrite(keys: readonly Uint8Array[], signal: AbortSignal): Promise<'complete' | 'interrupted'> {
    for (let first = 0; first < keys.length; first += concurrentRewritesMax) {
      if (signal.aborted) return 'interrupted';
      const batch = keys.slice(first, first + concurrentRewritesMax);
      const found = await this.options.keyClient.call((client) =>
        Promise.all(batch.map((key) => client.read(key))),
      );
      // A put would detach a key from its lease.
      await this.commit(found.flatMap((entry) => (entry?.lease === '0' ? [[entry]] : [])));
    }
    return 'complete';
  }

  private async send(
    transactions: readonly Transaction[],
    onConflict: 'continue' | 'stop' = 'continue',
  ): Promise<void> {
    const { replies, attempts } = await this.commit(transactions.filter(({ length }) => length > 0));
    for (const { puts, conflicts } of replies) {
      if (conflicts === 'tooLarge') await this.split(puts);
      else if (conflicts.length === 0) for (const put of puts) this.countRestored(put);
      else {
        await this.countConflicts(conflicts, attempts);
        if (onConflict === 'continue' || this.tally.conflicts === 0)
          await this.send([puts.filter((put) => !conflicts.includes(put))], onConflict);
      }
    }
  }

  /** Sends the transactions concurrently. They are paced, and retried after a failover, as one batch. */
  private async commit(
    transactions: readonly Transaction[],
  ): Promise<{ replies: Reply[]; attempts: number }> {
    if (transactions.length === 0) return { replies: [], attempts: 0 };
    const { keyClient, beforeBatch } = this.options;
    beforeBatch(this.tally);
    await this.pacer.pause();
    const bytes = transactions
      .flat()
      .reduce((sum, { key, value }) => sum + txnBytesPerKey(key.length, value.length), 0);
    let attempts = 0;
    const replies = await keyClient.call((client) =>
      this.pacer.time(client, bytes, () => {
        attempts += 1;
        return Promise.all(transactions.map((puts) => transact(client, puts)));
      }),
    );
    this.tally.transactions += replies.filter(({ conflicts }) => conflicts !== 'tooLarge').length;
    return { replies, attempts };
  }

  private async countConflicts(conflicts: readonly GuardedPut[], attempts: number): Promise<void> {
    for (const put of conflicts) {
      // An attempt whose reply was lost may have been applied, and then the retry conflicts with it.
      if (attempts > 1 && (await this.isStored(put))) this.countRestored(put);
      else this.countSkipped('conflicts', put);
    }
  }

  /** A running member can have lower limits than the topology, for example while a restart is pending. */
  private async split(puts: readonly GuardedPut[]): Promise<void> {
    if (puts.length === 1) return this.countSkipped('tooLarge', puts[0]!);
    const half = Math.ceil(puts.length / 2);
    await this.send([puts.slice(0, half)]);
    await this.send([puts.slice(half)]);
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

function transactionsOf(batch: readonly GuardedPut[]): Transaction[] {
  const others: GuardedPut[] = [];
  const transactions = [others];
  for (const put of batch) {
    if (kubernetes.isStoredObject(put.key, put.value)) transactions.push([put]);
    else others.push(put);
  }
  return transactions;
}

async function transact(client: KeyClient, puts: Transaction): Promise<Reply> {
  try {
    return { puts, conflicts: await client.putIfUnchanged(puts) };
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'tooLarge') return { puts, conflicts: 'tooLarge' };
    throw error;
  }
}
