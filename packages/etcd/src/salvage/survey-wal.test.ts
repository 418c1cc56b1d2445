import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32c } from '../disk/crc32c.js';
import { encodeWalFrame, walRecordType } from '../disk/wal-record.js';
import { encodeMessage } from '../protobuf.js';
import { planSalvage } from './plan-salvage.js';
import { surveyWal } from './survey-wal.js';

type Written = readonly [type: number, data: Uint8Array];
const put = (text: string) =>
  encodeMessage(...Object.assign(Array(100).fill(undefined), { 3: encodeMessage('key', text), 99: '' }));
const entry = (index: number, term: number, text = `${index}/${term}`): Written => [
  walRecordType.entry,
  encodeMessage(0n, BigInt(term), BigInt(index), put(text)),
];
const state = (commit: number, term: number): Written => [
  walRecordType.state,
  encodeMessage(BigInt(term), 2n ** 60n, BigInt(commit)),
];
const snapshot = (index: number, term: number): Written => [
  walRecordType.snapshot,
  encodeMessage(BigInt(index), BigInt(term)),
];
const range = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);
/** As in etcd, each entry is saved together with the commit of the previous one. */
const entries = (first: number, last: number, term: number) =>
  range(first, last).flatMap((index) => [entry(index, term), state(index - 1, term)]);

function encode(...files: Written[][]): Buffer[] {
  let crc = 0;
  const header: Written[] = [
    [walRecordType.crc, new Uint8Array()],
    [walRecordType.metadata, encodeMessage(2n ** 60n, 0xc1n)],
  ];
  return files.map((records) =>
    Buffer.concat(
      [...header, ...records].map(([type, data]) => {
        crc = crc32c(data, crc);
        return encodeWalFrame(type, data, crc);
      }),
    ),
  );
}

const open = (files: Buffer[], reads: number[] = []) =>
  surveyWal({
    segments: async () => files.map((_, at) => `${String(at).padStart(16, '0')}-${'0'.repeat(16)}.wal`),
    async read(name, offset, bytes) {
      reads.push(bytes);
      return files[Number.parseInt(name, 10)]!.subarray(offset, offset + bytes);
    },
  });

/** Returns the entries after a snapshot at index 10. */
async function salvaged(...members: Buffer[][]) {
  const wals = await Promise.all(members.map((files) => open(files)));
  const logs = wals.map(({ survey }, at) => ({ ...survey, owner: `${at}`, name: 'wal' }));
  const base = {
    kind: 'snapshot',
    index: 10,
    term: 0,
    revision: 9,
    owner: '',
    name: '',
    isOfHistory: true,
    warnings: [],
  } as const;
  const decision = planSalvage({ logs, databases: [], bases: [base], knownIndex: 0 }, { entries: 'all' });
  if (decision.kind === 'forked') throw new Error('forked');
  const plan = decision.plans[0]!;
  const texts: string[] = [];
  for (const piece of plan.pieces)
    for await (const segment of wals[Number(piece.owner)]!.read(piece, ''))
      for (const { index, data } of segment.entries)
        if (index > 10) texts[index - 11] = /\d+\/\d/.exec(Buffer.from(data).toString('latin1'))![0];
  return { texts, lost: plan.lost };
}

const flip = (files: Buffer[], text: string) => {
  for (const file of files) if (file.includes(text)) file[file.indexOf(text)]! ^= 1;
  return files;
};

test('a flipped bit costs one entry, and the rest of the WAL is read', async () => {
  const { survey } = await open(flip(encode(entries(5, 20, 2), entries(21, 30, 2)), '12/2'));
  expect(survey).toMatchObject({
    clusterIds: ['00000000000000c1'],
    runs: [
      { after: 4, last: 11, committed: 10 },
      { after: 12, last: 30, committed: 29 },
    ],
    hasDamagedEnd: false,
  });
  expect(survey.damage).toHaveLength(1);
});

test('damage before the base does not matter, and a hole after it ends the result', async () => {
  expect(await salvaged(flip(encode(entries(5, 13, 2)), '7/2'))).toEqual({
    texts: ['11/2', '12/2', '13/2'],
    lost: [],
  });
  expect(await salvaged(flip(encode(entries(5, 20, 2)), '13/2'))).toEqual({
    texts: ['11/2', '12/2'],
    lost: [{ unit: 'entries', first: 13, last: 20 }],
  });
});

test('two WALs with different holes combine into the whole log', async () => {
  const result = await salvaged(
    flip(encode(entries(5, 20, 2)), '13/2'),
    flip(encode(entries(5, 20, 2)), '17/2'),
  );
  expect(result).toEqual({ texts: range(11, 20).map((index) => `${index}/2`), lost: [] });
});

test('a damaged last entry is reported, although nothing proves that it existed', async () => {
  expect((await salvaged(flip(encode(entries(5, 13, 2)), '13/2'))).lost).toEqual([
    { unit: 'entries', first: 13, last: null },
  ]);
});

test('entries that a snapshot from the leader replaced are not committed by its index', async () => {
  const stale = [...entries(5, 12, 2), entry(13, 2), entry(14, 2), state(13, 3), snapshot(13, 3)];
  expect((await salvaged(encode(stale))).texts).toEqual(['11/2']);
});

test('a restored cluster does not start empty, although its log starts at index 1', async () => {
  const startsEmpty = async (...records: Written[]) =>
    (await open(encode([snapshot(0, 0), entry(1, 1), state(1, 1), ...records, ...entries(2, 5, 2)]))).survey
      .startsEmpty;
  expect([await startsEmpty(), await startsEmpty(snapshot(1, 1))]).toEqual([true, false]);
});

test('a large entry is read, but a damaged length allocates nothing', async () => {
  const files = encode([...entries(5, 10, 2), entry(11, 2, ` 11/2 ${'x'.repeat(3_000_000)}`), entry(12, 2)]);
  expect((await salvaged(files)).texts).toEqual(['11/2', '12/2']);
  const [file] = encode(entries(5, 20, 2));
  file![3] = 3;
  const reads: number[] = [];
  expect(
    (await open([Buffer.concat([file!, Buffer.alloc(4_000_000)])], reads)).survey.runs.at(-1)?.last,
  ).toBe(20);
  expect(Math.max(...reads)).toBeLessThan(2_000_000);
});

test("with any damage, a deposed leader's entries are never mixed with its successor's", async () => {
  const common = entries(5, 15, 2);
  const deposed = range(16, 24).map((index) => entry(index, 2));
  const truth = [
    ...range(11, 15).map((index) => `${index}/2`),
    ...range(16, 40).map((index) => `${index}/3`),
  ];
  const fault = fc.record({
    file: fc.nat(4),
    at: fc.nat(),
    bit: fc.nat(7),
    zeros: fc.constantFrom(0, 0, 30, 200),
  });
  await fc.assert(
    fc.property(fc.array(fault, { maxLength: 6 }), async (faults) => {
      const members = [
        encode([...common, ...deposed]),
        encode([...common, ...deposed], entries(16, 40, 3)),
        encode([...common, ...entries(16, 20, 3)], entries(21, 40, 3)),
      ];
      for (const { file, at, bit, zeros } of faults) {
        const bytes = members.flat()[file]!;
        bytes[at % bytes.length]! ^= 1 << bit;
        bytes.subarray(at % bytes.length, (at % bytes.length) + zeros).fill(0);
      }
      const { texts } = await salvaged(...members);
      expect(texts).toEqual(faults.length <= 1 ? truth : truth.slice(0, texts.length));
    }),
    { numRuns: 200, seed: 1 },
  );
});

test.each([
  { member: 'received them again', term: 2, runs: [{ after: 4, last: 30 }] },
  {
    member: 'reused their indexes',
    term: 3,
    runs: [
      { after: 4, last: 12 },
      { after: 19, last: 30 },
    ],
  },
])('etcd cut off committed entries, and the member $member', async ({ term, runs }) => {
  const [broken] = flip(encode(entries(5, 20, 2)), '13/2');
  const [current] = encode([...entries(5, 12, 2), ...entries(13, 30, term)]);
  const name = `${'0'.repeat(16)}-${'0'.repeat(16)}.wal`;
  const read = async (file: string, offset: number, bytes: number) =>
    (file === name ? current! : broken!).subarray(offset, offset + bytes);
  const { survey } = await surveyWal({ segments: async () => [name], read }, [`${name}.broken`]);
  expect(survey).toMatchObject({ runs, hasDamagedEnd: false });
});
