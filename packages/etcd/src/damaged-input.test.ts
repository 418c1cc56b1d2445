/** The parsers that the log archive relies on either reject damaged input as Malformed or return something true. */
import { createHash } from 'node:crypto';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crc32c } from './disk/crc32c.js';
import { changesData, isCompaction, readRaftRequest } from './disk/raft-request.js';
import { type RaftEntry, WalEntryReader } from './disk/wal-entries.js';
import { encodeWalFrame, walRecordType } from './disk/wal-record.js';
import { decodeSegment, encodeSegment } from './history/segment.js';
import { encodeMessage, MalformedDataError, ProtobufMessage } from './protobuf.js';

const seeded = { seed: 1, numRuns: 1_000 };

/** Flips a bit, truncates, zeroes a range, or replaces a range with other bytes. */
function damaged(bytes: Uint8Array): fc.Arbitrary<Uint8Array> {
  const offset = fc.noBias(fc.nat(bytes.length - 1));
  return fc.oneof(
    fc.tuple(offset, fc.nat(7)).map(([at, bit]) => bytes.with(at, bytes[at]! ^ (1 << bit))),
    offset.map((at) => bytes.subarray(0, at)),
    fc.tuple(offset, fc.nat(64)).map(([at, count]) => Uint8Array.from(bytes).fill(0, at, at + count)),
    fc
      .tuple(offset, fc.nat(8), fc.uint8Array())
      .map(([at, count, other]) => Buffer.concat([bytes.subarray(0, at), other, bytes.subarray(at + count)])),
  );
}

function unlessMalformed<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch (error) {
    if (error instanceof MalformedDataError) return undefined;
    throw error;
  }
}

function field(number: number, value: Uint8Array): Uint8Array {
  return encodeMessage(...new Array<undefined>(number - 1).fill(undefined), value);
}

describe('a protobuf message', () => {
  it('never yields part of a field if it is truncated', async () => {
    const uint64 = fc.bigInt(0n, 2n ** 64n - 1n);
    const property = fc.property(uint64, fc.uint8Array(), fc.nat(24), (number, bytes, length) => {
      const encoded = encodeMessage(number, bytes);
      expect(new ProtobufMessage(encoded).uint64(1)).toBe(number);
      const message = unlessMalformed(() => new ProtobufMessage(encoded.subarray(0, length)));
      expect([undefined, 0n, number]).toContain(message?.uint64(1));
      expect([undefined, '', bytes.join()]).toContain(message?.bytes(2).join());
    });
    await fc.assert(property, seeded);
  });

  it('yields only 64-bit numbers if it is damaged', async () => {
    const encoded = encodeMessage('text', encodeMessage(2n ** 64n - 1n, 'inner'), 300n);
    const property = fc.property(fc.oneof(damaged(encoded), fc.uint8Array()), (bytes) => {
      const number = unlessMalformed(() => new ProtobufMessage(bytes).message(2).uint64(1)) ?? 0n;
      expect(number).toBe(BigInt.asUintN(64, number));
    });
    await fc.assert(property, seeded);
  });
});

describe('a raft request', () => {
  const header = field(100, encodeMessage(7n, 'alice'));
  const range = encodeMessage('key', 'kez');
  const txn = encodeMessage(undefined, field(4, encodeMessage(undefined, field(2, range))), field(3, range));
  const entryOf = (data: Uint8Array): RaftEntry => ({ index: 1, term: 1, type: 0, data });

  it('yields only keys that it contains if it is damaged', async () => {
    const property = fc.property(damaged(Buffer.concat([field(6, txn), header])), (data) => {
      unlessMalformed(() => changesData(entryOf(data)) && isCompaction(data));
      for (const write of unlessMalformed(() => readRaftRequest(entryOf(data), 'bothBranches'))?.writes ?? [])
        if ('key' in write) expect(Buffer.from(data).includes(Buffer.from(write.key))).toBe(true);
    });
    await fc.assert(property, seeded);
  });

  it("cannot stop the archive, whatever the client's part contains", async () => {
    const property = fc.property(fc.integer({ min: 4, max: 11 }), damaged(range), (number, body) => {
      changesData(entryOf(Buffer.concat([field(number, body), header])));
    });
    await fc.assert(property, seeded);
    const unknownFixed32 = Buffer.of((15 << 3) | 5, 1, 2, 3, 4);
    const deletion = field(5, Buffer.concat([encodeMessage('key'), unknownFixed32]));
    expect(changesData(entryOf(Buffer.concat([deletion, header])))).toBe(true);
  });
});

describe('a damaged WAL yields only committed entries', () => {
  type Written = readonly [type: number, data: Uint8Array];
  const memberId = 0x8e9e_05c5_2164_694dn;
  const entry = (index: bigint, term: bigint, text?: string): Written => [
    walRecordType.entry,
    encodeMessage(0n, term, index, text),
  ];
  const state = (commit: bigint, term: bigint): Written => [
    walRecordType.state,
    encodeMessage(term, memberId, commit),
  ];
  const head: Written[] = [
    [walRecordType.crc, new Uint8Array()],
    [walRecordType.metadata, encodeMessage(memberId, 2n)],
  ];
  const snapshot: Written = [walRecordType.snapshot, encodeMessage(8n, 4n)];
  const records: Written[][] = [
    [...head, entry(1n, 2n, 'a'), state(1n, 2n), entry(2n, 2n, 'lost'), entry(3n, 2n, 'lost'), entry(2n, 3n)],
    [...head, entry(3n, 3n, 'b'), state(3n, 3n), entry(4n, 3n, 'lost'), snapshot, state(8n, 4n)],
    [...head, entry(9n, 4n, 'c'), state(9n, 4n), entry(10n, 4n, 'lost'), entry(11n, 4n, 'lost')],
  ];
  const committed = ['1 a', '2 ', '3 b', '9 c'];

  function encode(files: readonly Written[][]): Uint8Array[] {
    let crc = 0;
    const frame = ([type, data]: Written) => {
      crc = crc32c(data, crc);
      return encodeWalFrame(type, data, crc);
    };
    return files.map((file) => Buffer.concat(file.map(frame)));
  }

  async function readCommitted(files: readonly Uint8Array[]): Promise<string[]> {
    const segments = async () => Object.keys(files);
    const read = async (name: string, at: number, bytes: number) =>
      files[Number(name)]!.subarray(at, at + bytes);
    const found: string[] = [];
    try {
      for await (const entries of new WalEntryReader({ segments, read }, '0').read())
        found.push(...entries.map(({ index, data }) => `${index} ${Buffer.from(data)}`));
    } catch (error) {
      if (!(error instanceof MalformedDataError)) throw error;
    }
    expect(found).toEqual(committed.filter((each) => found.includes(each)));
    return found;
  }

  it('after random damage', async () => {
    const files = encode(records);
    expect(await readCommitted(files)).toEqual(committed);
    const wals = fc.oneof(...files.map((file, at) => damaged(file).map((bytes) => files.with(at, bytes))));
    await fc.assert(
      fc.property(wals, async (wal) => void (await readCommitted(wal))),
      seeded,
    );
  });

  it("after any change of a record's type, which its checksum does not cover", async () => {
    for (const [fileAt, file] of records.entries())
      for (const [at, [, data]] of file.entries())
        for (let type = 0; type < 8; type++)
          await readCommitted(encode(records.with(fileAt, file.with(at, [type, data]))));
  });
});

describe('a segment', () => {
  const entries = [11, 12, 15].map((index) => ({ index, data: Buffer.from(`value ${index}`) }));
  const samples = [{ atMs: 1, revision: 2, minIndex: 11, maxIndex: 12 }];
  const encoded = encodeSegment({ history: 'h', after: 10, last: 15, samples, entries });
  const decode = (bytes: Uint8Array) => unlessMalformed(() => decodeSegment(bytes, 'it', { history: 'h' }));

  it('is rejected after any damage', async () => {
    await fc.assert(
      fc.property(damaged(encoded), (bytes) => encoded.equals(bytes) === (decode(bytes) !== undefined)),
      seeded,
    );
  });

  it('with a damaged body and a matching checksum yields only ascending entries within its range', async () => {
    const compress = (plain: Uint8Array) =>
      brotliCompressSync(plain, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } });
    const body = encoded.subarray(32);
    const bodies = fc.oneof(damaged(body), damaged(brotliDecompressSync(body)).map(compress));
    const property = fc.property(bodies, (bytes) => {
      const segment = decode(Buffer.concat([createHash('sha256').update(bytes).digest(), bytes]));
      if (segment === undefined) return;
      const indexes = [segment.after, ...segment.entries.map(({ index }) => index), segment.last + 1];
      expect(indexes).toEqual([...new Set(indexes)].filter(Number.isSafeInteger).sort((a, b) => a - b));
    });
    await fc.assert(property, seeded);
  });
});
