/**
 * Sorts the records of a database by key in bounded memory, like an external sort. Whenever enough keys have been
 * collected, they become a sorted run that keeps only their positions, because the file has the keys. If even the runs
 * exceed their limit, the highest keys are dropped. Keys are latin1 strings here, which sort bytewise.
 */

/** How a record changes its key. A `fallback` provides the value only if the key has none from an earlier run. */
const effects = ['put', 'fallback', 'remove'] as const;

export interface RecordPosition {
  readonly offset: number;
  readonly length: number;
  readonly effect: (typeof effects)[number];
}

/** A part of a run. */
interface Block {
  readonly firstKey: string;
  readonly positions: Buffer;
}

/** The approximate memory for an unsorted entry, excluding its key. */
const entryBytes = 140;
/** Unsorted entries get a small share of the memory, because the garbage collector frees them late. */
const unsortedShare = 1 / 8;
/** Six bytes for the offset, four for the length and one for the effect. */
const positionBytes = 11;
/** Keys can be dropped only in whole blocks. */
const blocksPerRun = 16;
/** A filter of 1 MiB has 1% false positives per 84,000 keys. */
const hashBits = 23;

export class KeyIndex {
  private readonly unsorted = new Map<string, RecordPosition>();
  private unsortedBytes = 0;
  private runs: Block[][] = [];
  /** The keys of the runs. Without it, every record that is not selected would have to be indexed as a removal. */
  private sorted: BloomFilter | undefined;

  /** @param end the index is complete below this key, or for all keys if it is undefined */
  constructor(
    public end: string | undefined,
    private readonly bytesMax: number,
  ) {}

  covers(key: string): boolean {
    return this.end === undefined || key < this.end;
  }

  /** Whether the key may have a value so far. */
  mayHave(key: string): boolean {
    const known = this.unsorted.get(key);
    return known === undefined ? this.sorted?.mayHave(key) === true : known.effect !== 'remove';
  }

  /** Takes the records oldest first. Only a key for which `mayHave` is true takes another effect than `put`. */
  add(key: string, position: RecordPosition): void {
    const { unsorted } = this;
    const sizeBefore = unsorted.size;
    if (position.effect === 'remove' && !this.sorted?.mayHave(key)) unsorted.delete(key);
    else if (position.effect !== 'fallback' || !unsorted.has(key)) unsorted.set(key, position);
    this.unsortedBytes += (unsorted.size - sizeBefore) * (key.length + entryBytes);
    if (this.unsortedBytes <= this.bytesMax * unsortedShare) return;
    this.sorted ??= new BloomFilter();
    for (const each of unsorted.keys()) this.sorted.add(each);
    this.finishRun();
    this.enforceLimit();
  }

  /** Returns the runs, oldest first. Each has a key at most once, and may continue beyond `end`. */
  finish(): Iterator<RecordPosition, void>[] {
    this.finishRun();
    return this.runs.splice(0).map(positionsIn);
  }

  private finishRun(): void {
    const keys = [...this.unsorted.keys()].sort();
    const run: Block[] = [];
    const positionsPerBlock = Math.ceil(keys.length / blocksPerRun);
    for (let at = 0; at < keys.length; at += positionsPerBlock) {
      const positions = keys.slice(at, at + positionsPerBlock).map((key) => this.unsorted.get(key)!);
      run.push({ firstKey: keys[at]!, positions: encodePositions(positions) });
    }
    this.runs.push(run);
    this.unsorted.clear();
    this.unsortedBytes = 0;
  }

  private enforceLimit(): void {
    const blocks = this.runs.flat();
    const bytes = blocks.reduce(
      (sum, { firstKey, positions }) => sum + firstKey.length + positions.length,
      0,
    );
    if (bytes <= this.bytesMax) return;
    const keys = [...new Set(blocks.map(({ firstKey }) => firstKey))].sort();
    // The lowest key must remain, or the next scan would start at the same key.
    if (keys.length < 2) return;
    this.end = keys[Math.floor(keys.length * 0.9)];
    this.runs = this.runs.map((run) => run.filter(({ firstKey }) => this.covers(firstKey)));
  }
}

class BloomFilter {
  private readonly bits = new Uint8Array(2 ** hashBits / 8);

  add(key: string): void {
    const bit = hashOf(key);
    this.bits[bit >>> 3]! |= 1 << (bit & 7);
  }

  mayHave(key: string): boolean {
    const bit = hashOf(key);
    return (this.bits[bit >>> 3]! & (1 << (bit & 7))) !== 0;
  }
}

/** The low bits of FNV-1a. */
function hashOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return hash & (2 ** hashBits - 1);
}

function encodePositions(positions: readonly RecordPosition[]): Buffer {
  const bytes = Buffer.alloc(positions.length * positionBytes);
  let at = 0;
  for (const { offset, length, effect } of positions) {
    at = bytes.writeUIntLE(offset, at, 6);
    at = bytes.writeUInt32LE(length, at);
    at = bytes.writeUInt8(effects.indexOf(effect), at);
  }
  return bytes;
}

/** Releases each block after reading it. */
function* positionsIn(run: Block[]): Generator<RecordPosition, void> {
  for (let block = run.shift(); block !== undefined; block = run.shift()) {
    const { positions } = block;
    for (let at = 0; at < positions.length; at += positionBytes)
      yield {
        offset: positions.readUIntLE(at, 6),
        length: positions.readUInt32LE(at + 6),
        effect: effects[positions[at + 10]!]!,
      };
  }
}
