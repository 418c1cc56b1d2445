import { describe, expect, it } from 'vitest';
import { encodeMessage } from '../protobuf.js';
import { crc32c } from './crc32c.js';
import { readRaftRequest } from './raft-request.js';
import { WalEntryReader } from './wal-entries.js';
import { encodeWalFrame, walRecordType } from './wal-record.js';

/** A WAL in memory, with a reader that follows it. */
class Wal {
  readonly segments = [Buffer.alloc(0)];
  private crc = 0;
  readonly reader = new WalEntryReader(
    {
      segments: async () => this.segments.map((_, at) => String(at)),
      read: async (name, offset, bytes) => {
        const isLast = Number(name) === this.segments.length - 1;
        const file = Buffer.concat([this.segments[Number(name)]!, Buffer.alloc(isLast ? 1024 : 0)]);
        return file.subarray(offset, offset + bytes);
      },
    },
    '0',
  );

  constructor() {
    this.record(walRecordType.crc, new Uint8Array());
  }

  entry(index: number, text: string, term = 2n): this {
    return this.record(walRecordType.entry, encodeMessage(0n, term, BigInt(index), text));
  }

  commit(index: number, term = 2n): this {
    return this.record(walRecordType.state, encodeMessage(term, 1n, BigInt(index)));
  }

  snapshot(index: number, term = 2n): this {
    return this.record(walRecordType.snapshot, encodeMessage(BigInt(index), term));
  }

  rollOver(): this {
    this.segments.push(Buffer.alloc(0));
    return this.record(walRecordType.crc, new Uint8Array());
  }

  async read(): Promise<string[]> {
    const texts: string[] = [];
    for await (const entries of this.reader.read())
      texts.push(...entries.map(({ data }) => Buffer.from(data).toString()));
    return texts;
  }

  private record(type: number, data: Uint8Array): this {
    this.crc = crc32c(data, this.crc);
    this.segments.push(Buffer.concat([this.segments.pop()!, encodeWalFrame(type, data, this.crc)]));
    return this;
  }
}

describe('the WAL entry reader', () => {
  it('returns each entry once, when it is committed, across segments', async () => {
    const wal = new Wal().entry(1, 'a').commit(1).entry(2, 'b');
    expect(await wal.read()).toEqual(['a']);
    expect(wal.reader.uncommitted).toMatchObject([{ index: 2, term: 2 }]);
    expect(await wal.read()).toEqual([]);
    wal.entry(3, 'c').rollOver().rollOver().entry(4, 'd').commit(4);
    expect(await wal.read()).toEqual(['b', 'c', 'd']);
  });

  it('reads entries that are larger than one read', async () => {
    const texts = ['x'.repeat(200_000), 'y'.repeat(1_500_000), 'z'];
    const wal = new Wal();
    for (const [at, text] of texts.entries()) wal.entry(at + 1, text);
    expect(await wal.commit(3).read()).toEqual(texts);
  });

  it('omits entries that a new leader overwrote', async () => {
    const wal = new Wal().entry(1, 'a').entry(2, 'lost').entry(3, 'lost').commit(1);
    expect(await wal.entry(2, 'b').commit(2).read()).toEqual(['a', 'b']);
  });

  it("omits entries that the leader's snapshot replaced, but not those after a local snapshot", async () => {
    const wal = new Wal().entry(1, 'a').entry(2, 'b').commit(1).snapshot(1).commit(2);
    wal.entry(3, 'lost').snapshot(9).entry(10, 'c').commit(10);
    expect(await wal.read()).toEqual(['a', 'b', 'c']);
  });

  describe("omits a deposed leader's entries if the commit index precedes the snapshot record, as before etcd 3.4.8", () => {
    const deposed = () => new Wal().entry(1, 'a').commit(1).entry(2, 'lost').entry(3, 'lost');

    it.each([2, 3, 9])('with a snapshot at index %i', async (index) => {
      const wal = deposed().commit(index, 3n);
      expect(await wal.read()).toEqual(['a']);
      wal
        .snapshot(index, 3n)
        .entry(index + 1, 'b', 3n)
        .commit(index + 1, 3n);
      expect(await wal.read()).toEqual(['b']);
    });

    it('with entries that were saved together with the snapshot', async () => {
      expect(await deposed().entry(10, 'b', 3n).commit(10, 3n).snapshot(9, 3n).read()).toEqual(['a', 'b']);
    });
  });

  it('returns committed entries of an earlier term once another record follows', async () => {
    expect(await new Wal().entry(1, 'a').commit(1, 3n).entry(2, 'b', 3n).read()).toEqual(['a']);
    expect(await new Wal().entry(1, 'a').commit(1, 3n).commit(1, 4n).read()).toEqual(['a']);
  });

  it('keeps its entries if a local snapshot precedes their commit index', async () => {
    expect(await new Wal().entry(1, 'a').entry(2, 'b').snapshot(1).commit(2).read()).toEqual(['a', 'b']);
  });

  it('waits for a record that etcd is still writing', async () => {
    const wal = new Wal().entry(1, 'a'.repeat(100)).commit(1);
    const whole = wal.segments[0]!;
    for (let end = 0; end < whole.length - 8; end++) {
      wal.segments[0] = whole.subarray(0, end);
      expect(await wal.read()).toEqual([]);
    }
    wal.segments[0] = whole;
    expect(await wal.read()).toEqual(['a'.repeat(100)]);
  });

  it('fails if a completed segment is damaged', async () => {
    const wal = new Wal().entry(1, 'a'.repeat(100)).commit(1).rollOver();
    wal.segments[0]![80]! ^= 1;
    await expect(wal.read()).rejects.toThrow(/is damaged at byte/);
  });
});

describe('a raft request', () => {
  const field = (number: number, value: Uint8Array | string) =>
    encodeMessage(...new Array<undefined>(number - 1).fill(undefined), value);
  const header = field(100, encodeMessage(7n, 'alice'));
  const decode = (...parts: Uint8Array[]) => readRaftRequest({ type: 0, data: Buffer.concat(parts) });
  const put = (key: string) => field(2, encodeMessage(key, 'value'));
  const get = field(1, encodeMessage('read'));
  const txn = (success: Uint8Array, failure: Uint8Array) => encodeMessage(undefined, success, failure);
  const written = (key: string) => [{ kind: 'puts', key: Buffer.from(key), operand: Buffer.from('value') }];

  it.each([
    ['a put', field(4, encodeMessage('a', 'value')), written('a')],
    [
      'a delete',
      field(5, encodeMessage('a')),
      [{ kind: 'deletes', key: Buffer.from('a'), operand: new Uint8Array() }],
    ],
    [
      'a range delete',
      field(5, encodeMessage('a', 'b')),
      [{ kind: 'rangeDeletes', key: Buffer.from('a'), operand: Buffer.from('b') }],
    ],
    ['a delete of an empty range', field(5, encodeMessage('a', 'a')), []],
    [
      'a delete of all keys',
      field(5, encodeMessage('\0', '\0')),
      [{ kind: 'rangeDeletes', key: Buffer.of(0), operand: Buffer.of(0) }],
    ],
    ['a transaction that writes in both branches', field(6, txn(put('a'), put('b'))), written('a')],
    ['a transaction that writes only on failure', field(6, txn(get, put('b'))), written('b')],
    ['a nested transaction', field(6, txn(field(4, txn(put('c'), get)), get)), written('c')],
    ['a lease revocation', field(9, encodeMessage(5n)), [{ kind: 'leaseRevocations' }]],
    ['a login', field(1012, encodeMessage('alice', 'password')), []],
  ])('has the user and the writes of %s', (_what, body, writes) => {
    expect(decode(body, header)).toEqual({ user: Buffer.from('alice'), writes });
  });

  it('is not decoded from a v2 request, whose value has the field number of a put', () => {
    expect(decode(encodeMessage(1n, 'PUT', '/1/key', encodeMessage('secret')))).toBeUndefined();
  });
});
