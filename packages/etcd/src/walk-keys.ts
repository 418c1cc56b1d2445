/** Iterates over a key range page by page. Only one page is held in memory. */
import { EtcdError } from './admin.js';
import type { KeyMetadata, KeyPage } from './key-client.js';
import { type KeyRange, keyAfter } from './key-range.js';
import { nextStride, type Stride, windowAt } from './key-window.js';

/** Maximum response size for one page. A page of this size holds a few thousand keys of typical length. */
export const pageBytesMax = 4 * 1024 * 1024;

interface Pager<Key> {
  page(range: KeyRange, limit: number, revision: string): Promise<KeyPage<Key>>;
}

export interface WalkKeysOptions<Key = KeyMetadata> {
  readonly range: KeyRange;
  /** Returns the page size. Called before each request. */
  readonly limit: () => number;
  /**
   * The revision to read at, or "0" for the latest. If this revision has been compacted, reads fail with a `compacted`
   * error.
   */
  readonly revision: string;
  readonly call: <T>(run: (client: Pager<Key>) => Promise<T>) => Promise<T>;
}

/** Yields non-empty pages in key order. */
export async function* walkKeys<Key extends KeyMetadata = KeyMetadata>({
  range,
  limit,
  revision,
  call,
}: WalkKeysOptions<Key>): AsyncGenerator<KeyPage<Key>> {
  let from = range.from;
  let stride: Stride | undefined;
  let most = Number.POSITIVE_INFINITY;
  for (;;) {
    const window = windowAt(from, range, stride);
    const wanted = Math.max(1, Math.min(limit(), most));
    const page = await smallerIfTooLarge(() => call((client) => client.page(window, wanted, revision)));
    if (page === 'tooLarge') {
      if (wanted === 1) throw new EtcdError('tooLarge', '', `a key is longer than ${pageBytesMax} bytes`);
      most = Math.floor(wanted / 2);
      continue;
    }
    most *= 2;
    if (page.keys.length > 0) yield page;
    stride = nextStride(stride, page, wanted);
    if (page.count > page.keys.length) from = keyAfter(page.keys.at(-1)!.key);
    else if (window.end === range.end || window.end === 'toLast') return;
    else from = window.end;
  }
}

async function smallerIfTooLarge<Page>(read: () => Promise<Page>): Promise<Page | 'tooLarge'> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof EtcdError && error.kind === 'tooLarge') return 'tooLarge';
    throw error;
  }
}
