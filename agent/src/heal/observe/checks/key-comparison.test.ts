import { expect, test, vi } from 'vitest';
import { cluster, observed, testMemberId } from '../../plan/testdata/observed-states.js';
import { KeyComparison } from './key-comparison.js';

const nodes = [0, 1, 2];
const status = (at: number) => ({
  memberId: testMemberId(at),
  version: '3.5.30',
  dbSizeBytes: 20_480,
  revision: '7',
});
const observation = {
  endpoints: nodes.map((at) => ({ node: `etcd${at}`, status: status(at), admin: { endpoint: `${at}` } })),
};

/**
 * Fakes members that return the given hashes, one string per round. In "abb", etcd0 returns "a" and the others return
 * "b".
 */
function fakeComparison(hashes: readonly string[], watchedMs = 100_000) {
  const hashCalls = [0, 0, 0];
  const connectEtcd = async ({ endpoint }: { endpoint: string }) => ({
    status: async () => status(Number(endpoint)),
    hashKV: async () => {
      const at = Number(endpoint);
      // The first round queries only two members.
      const round = at === 1 ? hashCalls[at]!++ + 1 : hashCalls[at]!++;
      return { hash: hashes[round]![at], revision: '7', compactRevision: '1' };
    },
    close() {},
  });
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, sleep: async () => {} };
  const keys = new KeyComparison({ connectEtcd, clock, log: { warn() {} } } as never);
  // The other members were started a minute ago.
  nowMs = watchedMs;
  const poll = (change = {}) => keys.observe(observed(change), observation as never, {} as never);
  return { poll, hashCalls };
}
const settled = () => new Promise((resolve) => setTimeout(resolve, 20));

test('if the first two members compared have equal key hashes, no other member is queried', async () => {
  const { poll, hashCalls } = fakeComparison(['aaa']);
  poll();
  await settled();
  expect(poll()).toEqual({ kind: 'notAsked' });
  expect(hashCalls).toEqual([1, 0, 1]);
});

test('an agent restart does not trigger a key hash comparison of members that were already running', async () => {
  const { poll, hashCalls } = fakeComparison(['aaa'], 5_000);
  poll();
  await settled();
  expect(hashCalls).toEqual([0, 0, 0]);
});

test("if two members' key hashes differ, all members are compared twice to identify the divergent one", async () => {
  const { poll } = fakeComparison(['aab', 'aab', 'aab']);
  poll();
  await vi.waitFor(
    () => expect(poll()).toEqual({ kind: 'differ', others: [testMemberId(2)], agreeing: 2 }),
    60_000,
  );
  // That member was replaced.
  expect(poll({ cluster: cluster([0, 1, 3], [0, 1, 3]) })).toEqual({ kind: 'notAsked' });
});

test('a key hash mismatch is not reported if it disappears when all members are compared a second time', async () => {
  const { poll, hashCalls } = fakeComparison(['aab', 'aab', 'aaa']);
  poll();
  await settled();
  expect(poll()).toEqual({ kind: 'notAsked' });
  expect(hashCalls).toEqual([3, 2, 3]);
});
