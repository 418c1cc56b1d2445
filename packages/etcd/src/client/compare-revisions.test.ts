import { expect, it } from 'vitest';
import type { MemberStatus } from './admin.js';
import { compareRevisions, type RevisionSource } from './compare-revisions.js';

/** Each member lags until a linearizable read, and is then `offset` revisions ahead of the shared history. */
function members(offsets: readonly number[], writesPerRead: number): RevisionSource[] {
  let committed = 10;
  return offsets.map((offset, at) => {
    let revision = at;
    const client = {
      async linearizableRead() {
        committed += writesPerRead;
        revision = committed + offset;
        return { tookMs: 0, permitted: true };
      },
      status: async () => ({ revision: `${revision}` }) as MemberStatus,
    };
    return { node: `n${at}`, client };
  });
}

it.each([
  ['members that only lag', 'equal', [0, 0, 0], 0],
  ['members that receive writes', 'unknown', [0, 0, 0], 1],
  ['a first member that rejected a write', 'differ', [0, 1, 1], 0],
  ['a last member that rejected a write', 'differ', [1, 1, 0], 0],
  ['a difference that exceeds the concurrent writes', 'differ', [0, 5, 0], 1],
])('comparing the revisions of %s returns "%s"', async (_, kind, offsets, writesPerRead) => {
  expect(await compareRevisions(members(offsets, writesPerRead))).toMatchObject({ kind });
});
