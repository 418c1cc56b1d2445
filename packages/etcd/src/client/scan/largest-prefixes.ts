/**
 * Finds the key prefixes that hold the most live data. etcd reports no sizes per key, so values are read, measured and
 * discarded. Only the beginning of a large prefix is read; its remaining keys are counted and assumed to be of the same
 * average size. A full database therefore takes seconds, regardless of its size.
 */

import type { KeyClient, KeyMetadata, StoredKey } from '../../keys/key-client.js';
import { applicationKeyRanges, type KeyRange, keyAfter, prefixRange } from '../../keys/key-range.js';
import { formatKey } from '../../keys/key-text.js';
import { EtcdError } from '../admin.js';
import { walkKeys } from './walk-keys.js';

/** The response size limit for the client. It exceeds the largest `max-request-bytes` that etcd recommends (10 MiB). */
export const prefixResponseBytesMax = 12 * 1024 ** 2;
/** Pages are sized to hold about this much data. */
const pageBytes = 1024 ** 2;
/** etcd loads a whole page into memory, even if the client then rejects it because the values are unexpectedly large. */
const pageKeysMax = 128;
/** Once this much of one prefix has been read, the rest is estimated. */
const sample = { keys: 2_000, bytes: 16 * 1024 ** 2 };
/** When this many prefixes are tracked, the smaller half is discarded. */
const trackedMax = 2_000;
const reportedMax = 5;
/** An escaped prefix is at most four times as long. */
const prefixBytesMax = 48;
const slash = 0x2f;
const otherSeparators = Buffer.from(':-_.|');

export interface PrefixUsage {
  /** Printable text that `data list` accepts as its argument. It can contain shell metacharacters. */
  readonly prefix: string;
  /** Excludes the keys that are reported under a longer prefix. */
  readonly keys: number;
  /** The size of the keys and their current values, without history and storage overhead. */
  readonly bytes: number;
  /** True if `bytes` was extrapolated from the first keys. */
  readonly estimated: boolean;
}

export interface LargestPrefixes {
  /** At most five prefixes, largest first. */
  readonly prefixes: readonly PrefixUsage[];
  /** False if the scan timed out or failed, in which case a larger prefix may exist. */
  readonly complete: boolean;
}

type Client = Pick<KeyClient, 'pageWithValues' | 'count'>;
type Usage = { keys: number; bytes: number; estimated: boolean };

/**
 * Scans the application keys until `shouldStop` returns true, which is checked before each request. If a request fails,
 * the result covers the keys that were read until then.
 */
export async function largestPrefixes(client: Client, shouldStop: () => boolean): Promise<LargestPrefixes> {
  const scan = new Scan(client, shouldStop);
  let complete = true;
  try {
    for (const { from, end } of applicationKeyRanges([prefixRange(new Uint8Array())])) {
      let next: Uint8Array | undefined = from;
      while (next !== undefined) next = await scan.read({ from: next, end });
    }
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    complete = false;
  }
  const prefixes = scan.largest(reportedMax).map(([name, usage]) => ({
    // A leading hyphen would be parsed as a command-line option.
    prefix: formatKey(Buffer.from(name, 'latin1')).replace(/^-/, '\\x2d'),
    ...usage,
  }));
  return { prefixes, complete };
}

class Scan {
  /** Indexed by the prefix in latin1, which maps each byte to one character. */
  private usage = new Map<string, Usage>();
  private limit = 1;

  constructor(
    private readonly client: Client,
    private readonly shouldStop: () => boolean,
  ) {}

  /** Reads the range until it ends or a prefix is skipped. Returns the key to continue from, if any. */
  async read(range: KeyRange): Promise<Uint8Array | undefined> {
    const pages = walkKeys<KeyMetadata & StoredKey>({
      range,
      revision: '0',
      limit: () => this.limit,
      call: (run) => run({ page: (...request) => this.clientInTime().pageWithValues(...request) }),
    });
    for await (const { keys } of pages) {
      const largest = Math.max(...keys.map(({ key, value }) => key.length + value.length));
      this.limit = Math.max(1, Math.min(pageKeysMax, this.limit * 4, Math.floor(pageBytes / largest)));
      const usage = keys.map((each) => this.add(each)).at(-1)!;
      if (usage.keys < sample.keys && usage.bytes < sample.bytes) continue;
      const { key } = keys.at(-1)!;
      const { end } = prefixRange(keyPrefixOf(key));
      const isLast = end === 'toLast' || (range.end !== 'toLast' && Buffer.compare(end, range.end) >= 0);
      const { count } = await this.clientInTime().count(
        { from: keyAfter(key), end: isLast ? range.end : end },
        '0',
      );
      usage.bytes += Math.round((count * usage.bytes) / usage.keys);
      usage.keys += count;
      usage.estimated ||= count > 0;
      return isLast ? undefined : end;
    }
    return undefined;
  }

  largest(count: number): [string, Usage][] {
    return [...this.usage].sort(([, a], [, b]) => b.bytes - a.bytes).slice(0, count);
  }

  private add({ key, value }: StoredKey): Usage {
    if (this.usage.size >= trackedMax) this.usage = new Map(this.largest(trackedMax / 2));
    const name = Buffer.from(keyPrefixOf(key)).toString('latin1');
    const usage = this.usage.getOrInsert(name, { keys: 0, bytes: 0, estimated: false });
    usage.keys += 1;
    usage.bytes += key.length + value.length;
    return usage;
  }

  private clientInTime(): Client {
    if (this.shouldStop()) throw new EtcdError('deadline', '', 'the scan was stopped');
    return this.client;
  }
}

/**
 * Returns the key's first two directories, such as `/registry/pods/`. A key without directories is cut after its first
 * separator, as in `session:`, or else before its first digit.
 */
export function keyPrefixOf(key: Uint8Array): Uint8Array {
  const head = key.subarray(0, prefixBytesMax);
  const first = head.indexOf(slash, 1);
  if (first !== -1) return head.subarray(0, Math.max(first, head.indexOf(slash, first + 1)) + 1);
  const separator = head.findIndex((byte, at) => at > 0 && otherSeparators.includes(byte));
  if (separator !== -1) return head.subarray(0, separator + 1);
  const digit = head.findIndex((byte, at) => at > 0 && byte >= 0x30 && byte <= 0x39);
  return digit === -1 ? head : head.subarray(0, digit);
}
