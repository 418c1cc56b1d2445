/**
 * Finds the names with the most writes or bytes in bounded memory, using the Space-Saving algorithm with batched
 * evictions. A name with more than 1/500 of any total is never lost, and no count is too low by more than that.
 */
import { createHash } from 'node:crypto';
import { formatKey } from '@etcd-agent/etcd';
import type { WriteLoad, WriteRanking } from '@etcd-agent/protocol';

type Amounts = WriteLoad['total'];
const measures = ['writes', 'bytes', 'sampledWrites', 'sampledBytes'] as const;

/** The number of names per measure that survive an eviction. */
const keptMax = 500;
const trackedMax = 5_000;

export interface WriteSample {
  readonly bytes: number;
  readonly isSampled: boolean;
  /** Escaped for display. */
  readonly user: string;
}

interface Counter extends Amounts {
  /** The most that this name can have accumulated before it was last inserted. */
  readonly missed: Readonly<Amounts>;
  /** The candidate and its lead in a Boyer-Moore majority vote, weighted by bytes. */
  user: string;
  lead: number;
  otherUsers: boolean;
}

const zero: Readonly<Amounts> = { writes: 0, bytes: 0, sampledWrites: 0, sampledBytes: 0 };

export class HeavyHitters {
  readonly total = { ...zero };
  /** Indexed by the name in latin1. A name that is too long is truncated and followed by its hash. */
  private readonly counters = new Map<string, Counter>();
  /** The highest possible amounts of a name that is not tracked. */
  private missed = zero;

  constructor(private readonly nameBytesMax: number) {}

  /** The number of names in memory. */
  get size(): number {
    return this.counters.size;
  }

  add(name: Uint8Array, write: WriteSample): void {
    const counter = this.counterOf(name, write.user);
    accumulate(this.total, write);
    accumulate(counter, write);
    counter.otherUsers ||= write.user !== counter.user;
    counter.lead += write.user === counter.user ? write.bytes : -write.bytes;
    if (counter.lead < 0) {
      counter.user = write.user;
      counter.lead = -counter.lead;
    }
  }

  /** Selects the name with the most bytes, then those with the largest share of any total, and sorts them by bytes. */
  ranking(limit: number): WriteRanking {
    const share = (counter: Counter) => Math.max(...measures.map((m) => counter[m] / (this.total[m] || 1)));
    const [largest] = [...this.counters.values()].sort((a, b) => b.bytes - a.bytes);
    const rows = [...this.counters]
      .sort(([, a], [, b]) => Number(b === largest) - Number(a === largest) || share(b) - share(a))
      .slice(0, limit)
      .map(([id, { missed, lead: _lead, ...counts }]) => ({
        name: formatKey(Buffer.from(id.slice(0, this.nameBytesMax), 'latin1')),
        truncated: id.length > this.nameBytesMax,
        ...counts,
        approximate: missed !== zero,
      }));
    return { rows: rows.sort((a, b) => b.bytes - a.bytes), overflowed: this.missed !== zero };
  }

  private counterOf(name: Uint8Array, user: string): Counter {
    const head = Buffer.from(name.buffer, name.byteOffset, Math.min(name.length, this.nameBytesMax));
    const hash = name.length > head.length ? createHash('sha256').update(name).digest('base64') : '';
    const id = head.toString('latin1') + hash;
    const known = this.counters.get(id);
    if (known !== undefined) return known;
    if (this.counters.size >= trackedMax) this.evict();
    const { missed } = this;
    const counter = {
      writes: 0,
      bytes: 0,
      sampledWrites: 0,
      sampledBytes: 0,
      missed,
      user,
      lead: 0,
      otherUsers: false,
    };
    this.counters.set(id, counter);
    return counter;
  }

  private evict(): void {
    const all = [...this.counters.values()];
    const missed = { ...zero };
    for (const m of measures) {
      const highest = new Float64Array(all.map((each) => each[m] + each.missed[m])).sort();
      missed[m] = Math.max(this.missed[m], highest.at(-keptMax - 1) ?? 0);
    }
    for (const [id, each] of this.counters)
      if (measures.every((m) => each[m] + each.missed[m] <= missed[m])) this.counters.delete(id);
    this.missed = missed;
  }
}

function accumulate(amounts: Amounts, { bytes, isSampled }: WriteSample): void {
  amounts.writes += 1;
  amounts.bytes += bytes;
  if (!isSampled) return;
  amounts.sampledWrites += 1;
  amounts.sampledBytes += bytes;
}
