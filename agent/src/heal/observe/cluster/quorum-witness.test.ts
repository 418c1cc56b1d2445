import type { PeerView } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { member, peer, testMemberId, unreachablePeer } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
import { QuorumWitness } from './quorum-witness.js';

// The witness is etcd2, the leader is etcd0, and etcd1 leaves.
let node: StepFixture;
let witness: QuorumWitness;
let barriers: number;
/** The views of the reachable agents, by node number. */
let views: Record<number, Partial<PeerView>>;

const sight = (etcd: 'silent' | 'healthy' | 'unknown'): Partial<PeerView> => ({
  sights: [{ node: 'etcd1', agent: 'silent', agentForMs: 1, etcd, etcdForMs: 1 }],
});
const peerAt = (at: number) => (views[at] === undefined ? unreachablePeer(at) : peer(at, views[at]));

/** `states` has a letter for each member: serves (s), has no quorum (n), or is silent (-). */
async function poll(states: string, afterMs = 1_000): Promise<void> {
  await vi.advanceTimersByTimeAsync(afterMs);
  if (states[2] !== 's') node.etcd.failOn('barrier', 'deadline');
  const endpoints = node.etcd.observation().endpoints.map((each, at) => ({
    ...each,
    ...(states[at] !== 's' && { list: undefined }),
    ...(states[at] === '-' && { status: undefined }),
  }));
  const observation = { light: false, endpoints, peers: [0, 1].map(peerAt) };
  const { spec, pid } = node;
  witness.add({ spec, identity: {} as never, observation, pid, fromMs: Date.now(), untilMs: Date.now() });
  await settle();
}

/** The fake cluster responds on the real event loop. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 10; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

async function loseQuorum(): Promise<void> {
  delete views[0];
  await poll('--n');
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'Date'] });
  node = new StepFixture();
  node.spec.initialCluster = node.etcd.members.map(({ name, id, peerURLs }) => ({
    name,
    memberId: id,
    peerURLs: [...peerURLs],
  }));
  barriers = 0;
  views = { 0: sight('silent') };
  node.etcd.beforeRequest = (method) => {
    if (method !== 'barrier') return;
    barriers += 1;
    node.etcd.statuses[2] = { ...node.etcd.statuses[2], raftIndex: String(3 + barriers) };
  };
  witness = new QuorumWitness({
    ...node.host,
    clock: {
      ...node.host.clock,
      monotonicMs: () => Date.now(),
      sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    },
    peers: {
      ...node.host.peers,
      async view({ name }) {
        const other = peerAt(Number(name.at(-1)));
        return other.kind === 'up' ? other.view : Promise.reject(new Error(other.why));
      },
    },
  });
  onTestFinished(() => {
    witness.close();
    vi.useRealTimers();
  });
});

it('a healthy cluster gets no barrier', async () => {
  await poll('sss');
  expect([barriers, await witness.report()]).toEqual([0, null]);
});

it('a barrier confirms an absence after one poll, and the record outlasts the quorum', async () => {
  await poll('s-s');
  node.etcd.failOn('barrier', 'deadline');
  await loseQuorum();
  expect(await witness.report()).toEqual({
    ageMs: 1_000,
    serving: [testMemberId(0), testMemberId(2)],
    absent: ['etcd1'],
    barrier: {
      term: '2',
      index: '4',
      voters: [0, 1, 2].map((at) => ({ id: testMemberId(at), node: `etcd${at}` })),
    },
  });
});

it('the barrier is repeated while the member may still be stopping, and then once per poll', async () => {
  await poll('s-s');
  for (let second = 0; second < 40; second += 1) {
    await vi.advanceTimersByTimeAsync(1_000);
    await settle();
  }
  expect(barriers).toBe(31);
  await poll('s-s');
  await poll('s-s', 5_000);
  expect(await witness.report()).toMatchObject({ ageMs: 0, barrier: { index: '36' } });
});

it("the witness does not wait for its next poll until the leader's agent agrees", async () => {
  views[0] = sight('healthy');
  await poll('s-s');
  views[0] = sight('silent');
  await vi.advanceTimersByTimeAsync(250);
  await settle();
  expect(await witness.report()).toMatchObject({ absent: ['etcd1'] });
});

it("the witness does not wait for its next poll to reach a leader's agent that has just started", async () => {
  views = {};
  await poll('s-s');
  views[0] = sight('silent');
  await vi.advanceTimersByTimeAsync(250);
  await settle();
  expect(await witness.report()).toMatchObject({ absent: ['etcd1'] });
});

it('a leader needs no other agent to agree', async () => {
  node.etcd.leader = testMemberId(2);
  views = {};
  await poll('s-s');
  expect(await witness.report()).toMatchObject({ absent: ['etcd1'] });
});

describe('an absence is not confirmed', () => {
  it.each<[string, () => unknown]>([
    ["the leader's agent reaches the member", () => Object.assign(views, { 0: sight('healthy') })],
    ["the leader's agent has not polled yet", () => Object.assign(views, { 0: sight('unknown') })],
    ["the leader's agent is unreachable", () => delete views[0]],
    ["the member's own agent reports that it runs", () => Object.assign(views, { 1: { etcd: 'starting' } })],
    ['the barrier is not committed', () => node.etcd.failOn('barrier', 'deadline')],
    ['the witness is a learner', () => Object.assign(node.etcd.statuses, { 2: { isLearner: true } })],
    ['the member is a learner', () => node.etcd.members.splice(1, 1, member(1, { role: 'learner' }))],
    ['the witness is in another cluster', () => Object.assign(node.etcd.statuses, { 2: { clusterId: 'f' } })],
  ])('if %s', async (_, stage) => {
    stage();
    await poll('s-s');
    expect(await witness.report()).toBeNull();
  });

  it('if the barrier needed the acknowledgement of a silent member', async () => {
    node.etcd.leader = testMemberId(2);
    views = {};
    await poll('--s');
    expect([barriers, await witness.report()]).toEqual([1, null]);
  });
});

describe('after a barrier', () => {
  beforeEach(async () => {
    await poll('sss');
    await poll('s-s');
    node.etcd.failOn('barrier', 'deadline');
  });

  it('the member stays absent while its agent checks the disk after a boot', async () => {
    views = { 1: { etcd: 'down' } };
    await poll('--n');
    expect(await witness.report()).toMatchObject({ absent: ['etcd1'], barrier: { index: '4' } });
  });

  it.each<[string, typeof views, string]>([
    ['the witness', {}, 'nnn'],
    ['its own agent', { 1: { etcd: 'starting' } }, '--n'],
    ['another agent', { 0: sight('healthy') }, 'n-n'],
  ])('the absence ends if %s sees the member run', async (_, reachable, states) => {
    views = reachable;
    await poll(states);
    views = {};
    await poll('--n');
    expect(await witness.report()).toBeNull();
  });

  it.each<[string, () => unknown]>([
    ["the witness's etcd has restarted since the last poll", () => (node.pid += 1)],
    ["the witness's agent is suspended", () => vi.advanceTimersByTimeAsync(31_000)],
    ["the witness's agent was suspended", () => poll('--n', 31_000)],
  ])('the barrier is withheld if %s', async (_, stage) => {
    await stage();
    const report = await witness.report();
    expect([report?.absent, report?.barrier]).toEqual([['etcd1'], undefined]);
  });

  it('even a new barrier is withheld if the voters have changed during the absence', async () => {
    node.etcd.beforeRequest = () => {};
    node.etcd.members = [...node.etcd.members, member(3)];
    await poll('s-s');
    await poll('s-s');
    const report = await witness.report();
    expect([report?.absent, report?.barrier]).toEqual([['etcd1'], undefined]);
  });
});
