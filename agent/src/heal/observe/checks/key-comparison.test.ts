import { expect, test, vi } from 'vitest';
import { cluster, member, observed, testMemberId } from '../../plan/testdata/observed-states.js';
import { KeyComparison } from './key-comparison.js';
import { RoutineWork } from './routine-work.js';
import { VoteRecords } from './vote-records.js';

const nodes = [0, 1, 2];
const status = (at: number, dbSizeBytes = 20_480) => ({
  memberId: testMemberId(at),
  dbSizeBytes,
  revision: '7',
});
const observation = (dbSizeBytes: number | undefined, versions: readonly string[]) => ({
  endpoints: nodes.map((at) => ({
    node: `etcd${at}`,
    status: { ...status(at, dbSizeBytes), version: versions[at] },
    admin: { endpoint: `${at}` },
  })),
});

/**
 * Fakes members that return the given hashes, one string per round. In "abb", etcd0 returns "a" and the others return
 * "b".
 */
function fakeComparison(hashes: readonly string[], watchedMs = 100_000, dbSizeBytes?: number) {
  const versions = nodes.map(() => '3.5.30');
  const hashCalls = [0, 0, 0];
  const connectEtcd = async ({ endpoint }: { endpoint: string }) => ({
    status: async () => status(Number(endpoint)),
    hashKV: async () => {
      const at = Number(endpoint);
      // The first round queries only two members.
      const round = at === 1 ? hashCalls[at]!++ + 1 : hashCalls[at]!++;
      return { hash: (hashes[round] ?? hashes.at(-1))![at], revision: '7', compactRevision: '1' };
    },
    records: async () => ({
      keys: [{ key: Buffer.from('key'), bytes: Buffer.from(hashes[0]![Number(endpoint)]!) }],
      count: 1,
    }),
    close() {},
  });
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, sleep: async () => {} };
  const records = new VoteRecords({ paths: {} } as never);
  const independent = new Set(nodes.map(testMemberId));
  const routine = new RoutineWork(clock);
  const keys = new KeyComparison(
    { connectEtcd, clock, log: { info() {}, warn() {} } } as never,
    records,
    routine,
  );
  // The other members were started a minute ago.
  nowMs = watchedMs;
  const poll = (change = {}) =>
    keys.observe(
      observed(change),
      observation(dbSizeBytes, versions) as never,
      {} as never,
      async () => independent,
    );
  /** Polls for several minutes, and returns the last result. */
  const watch = async (change = {}) => {
    for (let polls = 0; polls < 3; polls++) {
      nowMs += 61_000;
      poll(change);
      await settled();
    }
    return poll(change);
  };
  return { keys, poll, watch, hashCalls, records, independent, versions, routine };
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

test('a copy regains its vote only when every voter has matched', async () => {
  const hashes = ['aba'];
  const { watch, records, independent } = fakeComparison(hashes);
  records.copy = { memberId: testMemberId(2), file: '1 1', raftSnapshot: null };
  independent.delete(testMemberId(2));
  const oneDown = { cluster: cluster([0, 1, 2], [0, 2]) };
  expect(await watch(oneDown)).toEqual({ kind: 'notAsked' });
  expect(await watch()).toMatchObject({ kind: 'disputed', copies: [testMemberId(2)] });
  // The remaining members match, which settles nothing.
  expect(await watch(oneDown)).toMatchObject({ kind: 'disputed' });
  expect(records.copy).toBeDefined();
  hashes[0] = 'aaa';
  expect((await watch()).kind).not.toBe('disputed');
  expect(records.copy).toBeUndefined();
});

test('a dispute becomes a repair once an agent that was unreachable confirms its vote', async () => {
  const { watch, independent } = fakeComparison(['aab']);
  independent.delete(testMemberId(1));
  expect(await watch()).toMatchObject({ kind: 'disputed' });
  independent.add(testMemberId(1));
  expect(await watch()).toMatchObject({ kind: 'differ', others: [testMemberId(2)] });
});

test('a member with 2 GiB that differs is found without HashKV, and every requester gets the result', async () => {
  const { keys, poll, hashCalls } = fakeComparison(['aab'], 100_000, 2 * 1024 ** 3);
  const requests = [keys.request(), keys.request()];
  poll();
  expect(await Promise.all(requests)).toEqual(['different', 'different']);
  expect(poll()).toMatchObject({ kind: 'differ', others: [testMemberId(2)] });
  expect(hashCalls).toEqual([0, 0, 0]);
});

const alarmed = {
  cluster: cluster(nodes, nodes, { alarms: [{ type: 'CORRUPT', memberId: testMemberId(2) }] }),
};
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

test('during a CORRUPT alarm, even large databases are hashed once, and the result applies only to that alarm', async () => {
  const { poll, hashCalls } = fakeComparison(['aab'], 100_000, 2 * 1024 ** 3);
  poll(alarmed);
  poll(alarmed);
  await nextTurn();
  expect(poll(alarmed)).toMatchObject({ kind: 'differ', others: [testMemberId(2)] });
  await nextTurn();
  expect(hashCalls).toEqual([1, 1, 1]);
  expect(poll()).toEqual({ kind: 'notAsked' });
});

test('a comparison that began before an alarm does not decide it', async () => {
  const { poll } = fakeComparison(['aab']);
  poll();
  poll(alarmed);
  await nextTurn();
  expect(poll(alarmed)).toEqual({ kind: 'notAsked' });
});

test("a learner's hash is not a vote", async () => {
  const { poll } = fakeComparison(['aab']);
  const members = [member(0), member(1, { role: 'learner' }), member(2)];
  const state = { cluster: { ...alarmed.cluster, members } };
  poll(state);
  await nextTurn();
  expect(poll(state).kind).not.toBe('differ');
});

test.each([
  ['aaa', 'equal', 100_000],
  ['aab', 'different', Number.NEGATIVE_INFINITY],
])('hashes %s are reported as %s, and only a match is recorded', async (hashes, result, matchedMs) => {
  const { keys, poll } = fakeComparison([hashes]);
  const first = keys.request();
  poll();
  expect([await first, keys.matchedMs]).toEqual([result, matchedMs]);
  expect(keys.request()).not.toBe(first);
});

test.each(['3.5.37', '3.6.18'])('a member on etcd %s is compared with members on 3.5.30', async (version) => {
  const { keys, poll, versions } = fakeComparison(['aab']);
  versions[2] = version;
  const result = keys.request();
  poll();
  await nextTurn();
  expect(poll()).toMatchObject({ kind: 'differ', others: [testMemberId(2)] });
  expect(await result).toBe('different');
});

test('a copy regains its vote among members of different versions', async () => {
  const { watch, records, versions } = fakeComparison(['aaa']);
  versions[2] = '3.6.18';
  records.copy = { memberId: testMemberId(2), file: '1 1', raftSnapshot: null };
  await watch();
  expect(records.copy).toBeUndefined();
});

test('equal pages neither end a CORRUPT alarm nor outvote the version that has another hash', async () => {
  const { poll, versions } = fakeComparison(['aaa', 'aba']);
  versions[1] = '3.5.37';
  poll(alarmed);
  await nextTurn();
  expect(poll(alarmed).kind).toBe('unclear');
});

test('a restore interrupts and postpones a routine comparison, but not a requested one', async () => {
  const { keys, poll, watch, routine } = fakeComparison(['aaa'], 7 * 3_600_000, 2 ** 31);
  poll();
  routine.postpone(3_600_000);
  await watch();
  expect(keys.matchedMs).toBe(Number.NEGATIVE_INFINITY);
  const result = keys.request();
  await watch();
  expect(await result).toBe('equal');
});
