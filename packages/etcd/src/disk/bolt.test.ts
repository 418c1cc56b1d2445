import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TreeCheck } from '../integrity/tree-check.js';
import { type BoltContent, type BoltWriterOptions, boltFile } from '../testing/bolt-writer.js';
import { type BoltBucket, BoltFile, decodeBucket, type ReadAt } from './bolt.js';
import { BoltError } from './bolt-page.js';

const key = fc.string({
  unit: fc.nat(255).map((code) => String.fromCharCode(code)),
  minLength: 1,
  maxLength: 12,
});
const keys = fc.uniqueArray(fc.tuple(key, fc.uint8Array({ maxLength: 700 })), {
  selector: ([name]) => name,
  maxLength: 60,
});
const content: fc.Arbitrary<BoltContent> = fc
  .uniqueArray(fc.tuple(key, keys), { selector: ([name]) => name, maxLength: 6 })
  .map((buckets) => new Map(buckets.map(([name, all]) => [name, new Map(all)])));
const options: fc.Arbitrary<BoltWriterOptions> = fc.record({
  pageBytes: fc.constantFrom(1024, 4096, 65536),
  perPage: fc.integer({ min: 1, max: 9 }),
  inlineMax: fc.integer({ min: 0, max: 3 }),
});

const readAtOf =
  (bytes: Uint8Array): ReadAt =>
  async (offset, length) =>
    bytes.subarray(offset, offset + length);

describe('a bbolt file', () => {
  it('reads back what was written, for any page size, tree depth and overflow pages', async () => {
    await fc.assert(
      fc.property(content, options, async (written, how) => {
        const file = await BoltFile.open(readAtOf(boltFile(written, how)));
        await checkTrees(file);
        expect(await everything(file)).toEqual(asText(written));
        for (const [name, of] of written) {
          const bucket = (await file.bucket(name)) as BoltBucket;
          const sorted = [...asText(new Map([['', of]])).get('')!];
          const last = await file.last(bucket);
          expect(last === undefined ? undefined : latin1(last.key)).toBe(sorted.at(-1)?.[0]);
          for (const [name] of sorted.slice(0, 5)) expect(await file.get(bucket, name)).toBeDefined();
          expect(await file.get(bucket, 'not a key of it')).toBeUndefined();
        }
        expect(await file.bucket('no such bucket')).toBeUndefined();
      }),
      { numRuns: 60 },
    );
  });

  it('with corrupt bytes never causes an endless loop or an error other than BoltError', async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(content, options, damage, fc.boolean(), async (written, how, flips, cut) => {
        const bytes = boltFile(written, { ...how, pageBytes: 1024 });
        // Skip the meta pages: their checksums would make the read fail immediately.
        for (const [at, value] of flips) bytes[2048 + (at % (bytes.length - 2048))] = value;
        const damaged = cut ? bytes.subarray(0, flips[0]![0] % bytes.length) : bytes;
        for (const read of [everything, checkTrees]) {
          try {
            await read(await BoltFile.open(readAtOf(damaged)));
          } catch (error) {
            if (!(error instanceof BoltError)) throw error;
          }
        }
      }),
      { numRuns: 300 },
    );
  });

  it('with a cycle of pages is rejected with a BoltError', async () => {
    const written = new Map([['key', new Map([1, 2, 3, 4].map((at) => [`k${at}`, Buffer.alloc(1)]))]]);
    const bytes = boltFile(written, { pageBytes: 1024, perPage: 1, inlineMax: 0 });
    const branches = [...Array(bytes.length / 1024).keys()].filter(
      (id) => id > 3 && bytes.readUInt16LE(id * 1024 + 8) === 1,
    );
    expect(branches.length).toBeGreaterThan(1);
    for (const target of branches) {
      const circle = Buffer.from(bytes);
      for (const id of branches) circle.writeBigUInt64LE(BigInt(target), id * 1024 + 16 + 8);
      await expect(everything(await BoltFile.open(readAtOf(circle)))).rejects.toThrow(BoltError);
    }
  });

  it('that references a page twice is rejected', async () => {
    const written = new Map([['key', new Map(['a', 'b'].map((name) => [name, Buffer.alloc(1)]))]]);
    const bytes = boltFile(written, { pageBytes: 1024, perPage: 1, inlineMax: 0 });
    const branch = [...Array(bytes.length / 1024).keys()].find(
      (id) => id > 3 && bytes.readUInt16LE(id * 1024 + 8) === 1,
    )!;
    // Point the branch's second element at the same child as the first.
    bytes.writeBigUInt64LE(bytes.readBigUInt64LE(branch * 1024 + 24), branch * 1024 + 40);
    await expect(everything(await BoltFile.open(readAtOf(bytes)))).rejects.toThrow('out of order');
  });

  it('is read from the newer meta page, or from the older one if the newer is corrupt', async () => {
    const bytes = boltFile(new Map([['key', new Map([['a', Buffer.from('b')]])]]), {
      pageBytes: 4096,
      perPage: 4,
      inlineMax: 0,
    });
    const first = Buffer.from(bytes);
    first[16 + 30]! ^= 1;
    expect((await everything(await BoltFile.open(readAtOf(first)))).has('key')).toBe(true);
    const newer = Buffer.from(bytes);
    newer[4096 + 16 + 30]! ^= 1;
    // The older meta page in this file points to an invalid page.
    await expect(everything(await BoltFile.open(readAtOf(newer)))).rejects.toThrow(
      /not a branch or leaf page|wrong page ID/,
    );
    newer[16 + 30]! ^= 1;
    await expect(BoltFile.open(readAtOf(newer))).rejects.toThrow('both meta pages are invalid');
    await expect(BoltFile.open(readAtOf(Buffer.alloc(0)))).rejects.toThrow(BoltError);
  });
});

async function everything(file: BoltFile): Promise<Map<string, Map<string, string>>> {
  const read = new Map<string, Map<string, string>>();
  for await (const bucket of file.entries(file.root)) {
    const all = new Map<string, string>();
    read.set(latin1(bucket.key), all);
    if (!bucket.isBucket) continue;
    for await (const { key: name, value } of file.entries(decodeBucket(bucket)))
      all.set(latin1(name), latin1(value));
  }
  return read;
}

function asText(written: BoltContent): Map<string, Map<string, string>> {
  return new Map(
    [...written].map(([name, of]) => [
      name,
      new Map(
        [...of]
          .map(([at, value]): [string, string] => [at, latin1(value)])
          .sort(([a], [b]) => Buffer.compare(Buffer.from(a, 'latin1'), Buffer.from(b, 'latin1'))),
      ),
    ]),
  );
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

async function checkTrees(file: BoltFile) {
  const trees = new TreeCheck(file, () => false);
  for await (const entry of file.entries(file.root)) await trees.check(decodeBucket(entry), () => {});
}
