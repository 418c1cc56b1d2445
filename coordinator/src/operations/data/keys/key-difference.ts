/** Compares a source with the cluster at a fixed revision. Both are streamed in key order. */
import {
  compareKeys,
  type KeyMetadata,
  type KeyRange,
  keyAfter,
  pageBytesMax,
  type StoredKey,
  walkKeys,
} from '@etcd-agent/etcd';
import type { FailoverKeyClient } from './failover-key-client.js';
import { formatKey } from './key-text.js';
import {
  type KeyDiffState,
  keyDiffStateOf,
  keyDiffStates,
  type LiveKey,
  type SourceAndLiveKey,
} from './plan/restore-plan.js';

/** The size of the first page. Later pages aim for half of the response size limit, to save round trips. */
const pageKeys = 500;
const pageKeysMax = 2_000;
const sampleKeysMax = 5;

export interface KeyDiffSummary {
  readonly counts: Readonly<Record<KeyDiffState, number>>;
  /** The first few keys in each state, or all of them with `--keys`, escaped. */
  readonly samples: Readonly<Record<KeyDiffState, readonly string[]>>;
}

export async function* keysAtRevision(
  keyClient: Pick<FailoverKeyClient, 'call'>,
  range: KeyRange,
  revision: string,
): AsyncGenerator<LiveKey> {
  let limit = pageKeys;
  const pages = walkKeys<KeyMetadata & StoredKey>({
    range,
    revision,
    limit: () => limit,
    call: (run) => keyClient.call((client) => run({ page: (...query) => client.pageWithValues(...query) })),
  });
  for await (const { keys } of pages) {
    const bytes = keys.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    limit = Math.min(pageKeysMax, Math.ceil((keys.length * pageBytesMax) / 2 / bytes));
    yield* keys;
  }
}

export async function* pairSourceAndLiveKeys(
  sourceKeys: AsyncIterator<StoredKey, void>,
  liveKeys: AsyncIterator<LiveKey, void>,
): AsyncGenerator<SourceAndLiveKey> {
  let source = await sourceKeys.next();
  let live = await liveKeys.next();
  while (!source.done || !live.done) {
    const order = source.done ? 1 : live.done ? -1 : compareKeys(source.value.key, live.value.key);
    yield {
      source: source.done || order > 0 ? undefined : source.value,
      live: live.done || order < 0 ? undefined : live.value,
    };
    if (order <= 0) source = await sourceKeys.next();
    if (order >= 0) live = await liveKeys.next();
  }
}

/** Pairs only the keys that exist in `before` and not in `after`. */
export async function* pairDeletedKeys(
  before: AsyncIterator<StoredKey, void>,
  after: AsyncIterator<StoredKey, void>,
  liveKeys: AsyncIterator<LiveKey, void>,
): AsyncGenerator<SourceAndLiveKey> {
  let kept = await after.next();
  for await (const pair of pairSourceAndLiveKeys(before, liveKeys)) {
    if (pair.source === undefined) continue;
    const { key } = pair.source;
    while (!kept.done && compareKeys(kept.value.key, key) < 0) kept = await after.next();
    if (kept.done || compareKeys(kept.value.key, key) > 0) yield pair;
  }
}

/** Returns the smallest range that contains the keys, or undefined if there are none. */
export async function enclosingKeyRange(keys: AsyncIterable<StoredKey>): Promise<KeyRange | undefined> {
  let first: Uint8Array | undefined;
  let last: Uint8Array | undefined;
  for await (const { key } of keys) {
    first ??= key;
    last = key;
  }
  return first && last && { from: first, end: keyAfter(last) };
}

export async function summarizeKeyDiff(
  pairs: AsyncIterable<SourceAndLiveKey>,
  onProgress: (compared: number) => void,
  listsAllKeys = false,
): Promise<KeyDiffSummary> {
  const counts = byState(() => 0);
  const samples = byState((): string[] => []);
  let compared = 0;
  for await (const pair of pairs) {
    const state = keyDiffStateOf(pair);
    counts[state] += 1;
    if (listsAllKeys || counts[state] <= sampleKeysMax)
      samples[state].push(formatKey((pair.source ?? pair.live)!.key));
    compared += 1;
    if (compared % pageKeys === 0) onProgress(compared);
  }
  return { counts, samples };
}

function byState<T>(initial: () => T): Record<KeyDiffState, T> {
  return Object.fromEntries(keyDiffStates.map((state) => [state, initial()])) as Record<KeyDiffState, T>;
}
