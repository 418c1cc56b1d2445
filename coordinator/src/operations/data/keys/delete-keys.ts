/**
 * Deletes key ranges in small transactions, pausing between them so that other clients can write. Each transaction is
 * idempotent, so rerunning an interrupted deletion removes the remaining keys.
 */
import { EtcdError, isInRange, type KeyRange, keyAfter, walkKeys } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';
import { BatchPacer } from './batch-pacer.js';
import type { FailoverKeyClient } from './failover-key-client.js';
import { nextBatchPacing } from './plan/batch-pacing.js';

/**
 * Maximum number of deletion passes. Without a limit, a client that keeps writing keys could prolong the deletion
 * indefinitely.
 */
const passesMax = 3;

export interface DeleteKeysOptions {
  readonly ranges: readonly KeyRange[];
  /** The keys in these ranges are deleted one per transaction. */
  readonly singleRanges?: readonly KeyRange[];
  readonly keyClient: Pick<FailoverKeyClient, 'call'>;
  readonly clock: Clock;
  readonly onProgress: (deleted: number) => void;
  readonly signal: AbortSignal;
}

export interface DeleteKeysResult {
  /** The number of keys deleted. */
  readonly deleted: number;
  /**
   * The number of keys remaining. This can be nonzero if a client is still writing keys or the deletion was
   * interrupted.
   */
  readonly left: number;
  readonly transactions: number;
  /** The round-trip time of the slowest transaction. */
  readonly longestMs: number;
  readonly interrupted: boolean;
}

/** Thrown when an etcd error stops the deletion partway through. */
export class DeleteKeysError extends Error {
  constructor(
    override readonly cause: EtcdError,
    readonly deleted: number,
  ) {
    super(cause.message, { cause });
  }
}

/** Deletes all keys in the given ranges. Throws {@link DeleteKeysError} if an etcd request fails. */
export async function deleteKeys(deletion: DeleteKeysOptions): Promise<DeleteKeysResult> {
  const { ranges, keyClient, signal } = deletion;
  const pacer = new BatchPacer(deletion.clock, nextBatchPacing);
  let end: DeleteKeysResult = { deleted: 0, left: 0, transactions: 0, longestMs: 0, interrupted: false };
  try {
    for (let pass = 0; pass < passesMax; pass += 1) {
      for (const range of ranges) {
        for await (const done of deleteRange(range, deletion, pacer)) {
          end = {
            ...end,
            deleted: end.deleted + done.keys,
            transactions: end.transactions + 1,
            longestMs: Math.max(end.longestMs, done.tookMs),
          };
          deletion.onProgress(end.deleted);
          if (signal.aborted)
            return { ...end, left: await countKeysInRanges(ranges, keyClient), interrupted: true };
        }
      }
      const left = await countKeysInRanges(ranges, keyClient);
      end = { ...end, left };
      if (left === 0) return end;
    }
    return end;
  } catch (error) {
    if (error instanceof EtcdError) throw new DeleteKeysError(error, end.deleted);
    throw error;
  }
}

export async function countKeysInRanges(
  ranges: readonly KeyRange[],
  keyClient: Pick<FailoverKeyClient, 'call'>,
): Promise<number> {
  let sum = 0;
  for (const range of ranges) sum += (await keyClient.call((client) => client.count(range, '0'))).count;
  return sum;
}

async function* deleteRange(
  range: KeyRange,
  { keyClient, singleRanges = [] }: DeleteKeysOptions,
  pacer: BatchPacer,
): AsyncGenerator<{ readonly keys: number; readonly tookMs: number }> {
  const call = keyClient.call.bind(keyClient);
  for await (const { keys } of walkKeys({ range, limit: () => pacer.keys, revision: '0', call })) {
    if (keys.some(({ key }) => singleRanges.some((each) => isInRange(key, each)))) {
      // One small request at a time needs no pauses.
      for (const { key } of keys) {
        const startedMs = performance.now();
        await call((client) => client.deleteRange({ from: key, end: keyAfter(key) }));
        yield { keys: 1, tookMs: performance.now() - startedMs };
      }
      continue;
    }
    // Delete everything from the first to the last key of this page, inclusive. Keys written to that range since the
    // page was read are also deleted, as they would be if the whole prefix were deleted in one request.
    const page = { from: keys[0]!.key, end: keyAfter(keys.at(-1)!.key) };
    await call((client) => pacer.time(client, 0, () => client.deleteRange(page)));
    yield { keys: keys.length, tookMs: pacer.lastMs };
    await pacer.pause();
  }
}
