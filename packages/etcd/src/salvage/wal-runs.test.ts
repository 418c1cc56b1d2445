import { expect, test } from 'vitest';
import { entryChecksum, WalRuns } from './wal-runs.js';
import type { WalCursor } from './wal-scanner.js';

/** `e` is an entry, `c` a commit and `s` a snapshot. Each has an index, and term 1 unless another follows a slash. */
function runsOf(records: string): WalRuns['runs'] {
  const wal = new WalRuns();
  for (const record of records.split(' ')) {
    const [index = 0, term = 1] = record.slice(1).split('/').map(Number);
    if (record.startsWith('c')) wal.commit(index);
    else if (record.startsWith('s')) wal.addSnapshot({ index, term });
    else wal.addEntry({ index, term, type: 0, data: Buffer.from(record) }, 'file', {} as WalCursor);
  }
  wal.interrupt();
  return wal.runs;
}

test.each([
  ['a gap ends a run', 'e1 e2 e4', [{ last: 2 }, { after: 3, last: 4 }]],
  [
    'a new leader replaces the last entry',
    'e1 e2/2 e2/3',
    [
      {
        terms: [
          { index: 1, term: 1 },
          { index: 2, term: 3 },
        ],
      },
    ],
  ],
  ['a commit beyond the log is ignored', 'e1 e2 c5', [{ committed: 0 }]],
  ['the commit index never decreases', 'e1 e2 c2 c1', [{ committed: 2 }]],
  ['a local snapshot keeps later entries', 'e1 e2/2 e3/3 s2/2', [{ committed: 2, last: 3 }]],
  ['a snapshot before the run changes nothing', 'e5/2 e6/2 s4', [{ after: 4, last: 6 }]],
  ["a leader's snapshot keeps the committed entries", 'e1 e2 e3 c1 c2 s9/2', [{ last: 2 }]],
  ["a snapshot's repeated commit proves no entry", 'e1 e2 e3 c1 c3 c3 s3/2', [{ last: 1 }]],
])('%s: %s', (_, records, expected) => {
  expect(runsOf(records)).toMatchObject(expected);
});

test('only the uncommitted entries that are still in the log have checksums', () => {
  expect(runsOf('e1 e2 e3 c1 e3/2')[0]?.checksums).toEqual([
    { index: 2, crc: entryChecksum(Buffer.from('e2')) },
    { index: 3, crc: entryChecksum(Buffer.from('e3/2')) },
  ]);
});
