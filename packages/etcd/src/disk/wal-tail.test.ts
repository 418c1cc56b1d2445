import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crc32c } from './crc32c.js';
import {
  compareRaftPositions,
  isWalBehind,
  type WalPosition,
  type WalTail,
  WalTailReader,
} from './wal-tail.js';

/** Builds WAL segments in etcd's format with contents chosen by the test. */
class SegmentWriter {
  private bytes = Buffer.alloc(0);
  private crc: number;
  /** The end offset of each record, and the log position at that point. */
  readonly ends: { readonly at: number; readonly position: WalTail }[] = [];
  private state = { term: 0, commit: 0 };
  private last = { term: 0, index: 0 };

  constructor(before?: SegmentWriter) {
    this.crc = before?.crc ?? 0;
    if (before !== undefined) {
      this.last = before.last;
      this.state = before.state;
    }
    this.frame(4, this.crc, undefined);
    this.record(1, Buffer.from('0801100a', 'hex'));
  }

  hardState(term: number, commit: number): this {
    this.state = { term, commit };
    return this.record(3, Buffer.concat([field(1, term), field(2, 1), field(3, commit)]));
  }

  entry(term: number, index: number, payload: Uint8Array = Buffer.from('payload')): this {
    this.last = { term, index };
    const head = [field(1, 0), field(2, term), field(3, index)];
    return this.record(2, Buffer.concat([...head, varint(0x22), varint(payload.length), payload]));
  }

  snapshot(term: number, index: number): this {
    if (index > this.last.index) this.last = { term, index };
    return this.record(5, Buffer.concat([field(1, index), field(2, term)]));
  }

  /** Appends a record with a valid checksum but invalid contents. */
  invalidRecord(): this {
    return this.record(2, Buffer.from('ff', 'hex'));
  }

  done(preallocatedBytes = 0): Buffer {
    return Buffer.concat([this.bytes, Buffer.alloc(preallocatedBytes)]);
  }

  private record(type: number, data: Buffer): this {
    this.crc = crc32c(data, this.crc);
    return this.frame(type, this.crc, data);
  }

  private frame(type: number, crc: number, data: Buffer | undefined): this {
    const body = Buffer.concat([
      varint(0x08),
      varint(type),
      varint(0x10),
      varint(crc),
      ...(data === undefined ? [] : [varint(0x1a), varint(data.length), data]),
    ]);
    const padding = (8 - (body.length % 8)) % 8;
    const head = Buffer.alloc(8);
    head.writeUInt32LE(body.length);
    if (padding > 0) head[7] = 0x80 | padding;
    this.bytes = Buffer.concat([this.bytes, head, body, Buffer.alloc(padding)]);
    this.ends.push({ at: this.bytes.length, position: this.position() });
    return this;
  }

  position(torn = false): WalTail {
    const { term, commit } = this.state;
    const { term: lastTerm, index: lastIndex } = this.last;
    return {
      kind: 'position',
      torn,
      term: `${term}`,
      commit: `${commit}`,
      lastTerm: `${lastTerm}`,
      lastIndex: `${lastIndex}`,
    };
  }
}

function positionOf(tail: WalTail | undefined): WalPosition {
  if (tail?.kind !== 'position') return { term: '0', commit: '0', lastTerm: '0', lastIndex: '0' };
  const { term, commit, lastTerm, lastIndex } = tail;
  return { term, commit, lastTerm, lastIndex };
}

function field(number: number, value: number): Buffer {
  return Buffer.concat([varint(number << 3), varint(value)]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  for (let rest = BigInt(value); ; rest >>= 7n) {
    if (rest < 0x80n) return Buffer.from([...bytes, Number(rest)]);
    bytes.push(Number(rest & 0x7fn) | 0x80);
  }
}

/** Feeds the segments to a reader in chunks of `chunkBytes`. */
function read(segments: readonly Uint8Array[], chunkBytes = 1 << 20): WalTail {
  const reader = new WalTailReader();
  segments.forEach((segment, index) => {
    if (index > 0) reader.nextSegment();
    for (let at = 0; at < segment.length; at += chunkBytes) {
      const chunk = new Uint8Array(segment.subarray(at, at + chunkBytes));
      reader.feed(chunk);
      chunk.fill(0xee);
    }
  });
  return reader.end();
}

function sample(): SegmentWriter {
  const writer = new SegmentWriter().snapshot(0, 0).hardState(1, 0);
  for (let index = 1; index <= 20; index++) writer.entry(2, index, Buffer.alloc(30 * index, index));
  return writer.hardState(3, 19).entry(3, 21);
}

describe('the WAL position', () => {
  it('comes from the last hard state and the last entry', () => {
    const expected = { term: '3', commit: '19', lastTerm: '3', lastIndex: '21' };
    expect(read([sample().done(1024)])).toEqual({ kind: 'position', torn: false, ...expected });
    expect(read([sample().done()])).toEqual({ kind: 'position', torn: false, ...expected });
  });

  it('does not depend on the read chunk size', async () => {
    const segment = sample().done(512);
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: segment.length }), (chunkBytes) => {
        expect(read([segment], chunkBytes)).toEqual(sample().position());
      }),
    );
  });

  it('moves back if a new leader overwrote entries, and forward to a newer snapshot', () => {
    const rewritten = sample().hardState(4, 19).entry(4, 20);
    expect(read([rewritten.done()])).toMatchObject({ lastTerm: '4', lastIndex: '20' });
    const received = sample().snapshot(5, 900);
    expect(read([received.done()])).toMatchObject({ lastTerm: '5', lastIndex: '900' });
    expect(read([received.entry(5, 901).done()])).toMatchObject({ lastTerm: '5', lastIndex: '901' });
    expect(read([sample().snapshot(2, 10).done()])).toMatchObject({ lastTerm: '3', lastIndex: '21' });
  });

  it('comes from the previous segment if the newest has no entries yet', () => {
    const older = sample();
    const newest = new SegmentWriter(older).hardState(3, 21);
    const both = [older.done(), newest.done(4096)];
    expect(read(both)).toEqual({
      kind: 'position',
      torn: false,
      term: '3',
      commit: '21',
      lastTerm: '3',
      lastIndex: '21',
    });
    expect(read([both[1]!])).toMatchObject({ kind: 'position', lastIndex: '0' });
  });

  it('is exact above the safe integer range', () => {
    const writer = new SegmentWriter().hardState(2 ** 60, 2 ** 55).entry(2 ** 60, 2 ** 62);
    expect(read([writer.done()])).toMatchObject({
      term: '1152921504606846976',
      lastIndex: '4611686018427387904',
    });
  });

  it('is empty if nothing has been written', () => {
    expect(read([])).toEqual({ kind: 'empty' });
    expect(read([new Uint8Array(5), new Uint8Array(4096)])).toEqual({ kind: 'empty' });
  });
});

describe('an incomplete WAL tail', () => {
  const writer = sample();
  const segment = writer.done();

  it('truncated at any offset is reported as torn, at the last complete record', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: writer.ends[1]!.at, max: segment.length }), (cut) => {
        const { at, position } = writer.ends.filter((each) => each.at <= cut).at(-1)!;
        expect(read([segment.subarray(0, cut)])).toEqual({ ...position, torn: cut !== at });
      }),
    );
  });

  it('zeroed from a sector onward is reported as torn if a record is incomplete', () => {
    const sectors = Math.floor(segment.length / 512);
    for (let sector = 1; sector < sectors; sector++) {
      const zeroed = Buffer.concat([segment.subarray(0, sector * 512), Buffer.alloc(8192)]);
      const { at, position } = writer.ends.filter((each) => each.at <= sector * 512).at(-1)!;
      const tail = read([zeroed]);
      expect(tail, `sector ${sector}`).toMatchObject({ ...position, torn: at !== sector * 512 });
    }
  });

  it('with records after a zeroed gap is reported as torn, because etcd stops at the gap', () => {
    const { at, position } = writer.ends[10]!;
    const hole = Buffer.from(segment);
    hole.fill(0, at, at + 16);
    expect(read([hole])).toEqual({ ...position, torn: true });
    expect(read([hole], 64)).toEqual({ ...position, torn: true });
  });

  it('is reported as corrupt in an older segment', () => {
    const next = new SegmentWriter(writer).done();
    const tail = read([segment.subarray(0, segment.length - 3), next]);
    expect(tail).toMatchObject({
      kind: 'corrupt',
      why: expect.stringMatching(/truncated \(in an older WAL segment/),
    });
  });
});

describe('a damaged WAL', () => {
  const writer = sample();
  const segment = writer.done(2048);
  const written = writer.done().length;

  it('with a flipped bit never yields a position past the damaged record, unless the flip is harmless', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: written * 8 - 1 }), (bit) => {
        const flipped = Buffer.from(segment);
        flipped[bit >> 3]! ^= 1 << (bit & 7);
        const hit = writer.ends.findIndex(({ at }) => at > bit >> 3);
        // The type is the only part of a record that the checksum does not cover.
        fc.pre(bit >> 3 !== (writer.ends[hit - 1]?.at ?? 0) + 9);
        // A flipped bit in the padding or length can leave its record intact and be detected only at the next one.
        const possible = [hit - 1, hit].map((at) => positionOf(writer.ends[at]?.position));
        const tail = read([flipped], 300);
        if (tail.kind === 'corrupt') {
          if (tail.before !== undefined) expect(possible).toContainEqual(tail.before);
        } else if (JSON.stringify(tail) !== JSON.stringify(writer.position())) {
          // In the remaining cases etcd would truncate the log.
          expect(tail).toMatchObject({ kind: 'position', torn: true });
          expect(possible).toContainEqual(positionOf(tail));
        }
      }),
      { numRuns: 2000 },
    );
  });

  it('is corrupt if an entry in the middle fails its checksum', () => {
    const flipped = Buffer.from(segment);
    const { at, position } = writer.ends[8]!;
    flipped[at + 60]! ^= 4;
    const before = positionOf(position);
    expect(read([flipped])).toEqual({
      kind: 'corrupt',
      why: expect.stringMatching(/checksum mismatch/),
      before,
    });
  });

  it('is corrupt if a segment is missing or the first record is invalid', () => {
    const first = sample();
    const second = new SegmentWriter();
    const third = new SegmentWriter(new SegmentWriter(first).entry(3, 22));
    expect(read([first.done(), third.done()])).toMatchObject({
      kind: 'corrupt',
      why: expect.stringMatching(/chain is broken/),
    });
    expect(read([first.done(), second.done()])).toMatchObject({
      kind: 'corrupt',
      why: expect.stringMatching(/chain is broken/),
    });
    expect(read([first.done().subarray(first.ends[0]!.at)])).toEqual({
      kind: 'corrupt',
      why: expect.stringMatching(/first WAL record/),
    });
  });

  it('is corrupt if a record has an unknown type or conflicting metadata', () => {
    const { at } = writer.ends[8]!;
    for (const [type, why] of [
      [7, /unknown record type 7/],
      [1, /metadata/],
    ] as const) {
      const retyped = Buffer.from(segment);
      retyped[at + 9] = type;
      expect(read([retyped])).toMatchObject({ kind: 'corrupt', why: expect.stringMatching(why) });
    }
  });

  it('is corrupt if a record has a valid checksum but cannot be decoded', () => {
    const tail = read([sample().invalidRecord().done()]);
    expect(tail).toMatchObject({ kind: 'corrupt', before: { lastIndex: '21' } });
  });

  it('does not make the reader throw, whatever its bytes', async () => {
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => void read([bytes, bytes], 7)));
  });
});

describe('raft log positions', () => {
  it('are compared numerically by term, then by index', () => {
    const at = (term: string, index: string) => ({ term, index });
    expect(compareRaftPositions(at('2', '9'), at('2', '10'))).toBeLessThan(0);
    expect(compareRaftPositions(at('10', '1'), at('9', '100'))).toBeGreaterThan(0);
    expect(compareRaftPositions(at('3', '18446744073709551615'), at('3', '18446744073709551615'))).toBe(0);
    expect(compareRaftPositions(at('3', '18446744073709551615'), at('3', '18446744073709551614'))).toBe(1);
  });

  it("a WAL is behind its member's last observed position if the term or index is lower", () => {
    const wal = { term: '5', commit: '90', lastTerm: '4', lastIndex: '100' };
    expect(isWalBehind(wal, { term: '5', index: '100' })).toBe(false);
    expect(isWalBehind(wal, { term: '4', index: '99' })).toBe(false);
    expect(isWalBehind(wal, { term: '6', index: '1' })).toBe(true);
    expect(isWalBehind(wal, { term: '5', index: '101' })).toBe(true);
    expect(isWalBehind(wal, { term: '4', index: '101' })).toBe(true);
  });
});

describe('the WAL checksum', () => {
  it('is CRC-32C and can be computed incrementally', async () => {
    expect(crc32c(Buffer.from('123456789'), 0)).toBe(0xe3069283);
    expect(crc32c(new Uint8Array(32), 0)).toBe(0x8a9136aa);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(100), (bytes, cut) => {
        const first = crc32c(bytes.subarray(0, cut), 0);
        expect(crc32c(bytes.subarray(cut), first)).toBe(crc32c(bytes, 0));
      }),
    );
  });
});
