/** Drives the sampler with an imitated etcd, one poll every 5 s, and checks the verdict. */
import type { LatencyMetrics } from '@etcd-agent/etcd';
import { healingPolicySchema, type MemberLatency } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import type { AgentHost } from '../../../host/agent-host.js';
import { slowMemberRule } from '../../plan/latency/slow-rules.js';
import { latency, observed, testMemberId } from '../../plan/testdata/observed-states.js';
import { type LatencyPoll, LatencyWatch } from './latency-watch.js';

const normal = {
  pid: 100 as number | undefined,
  isLeader: true,
  /** If false, every request times out. */
  responds: true,
  writesPerSecond: 10,
  syncMs: 2,
  commitMs: 4,
  responseMs: 1,
  readMs: 2,
  agentRoundTripsMs: [1, 1],
  etcdRoundTripsMs: [1, 1],
  cpuUsed: 0.02,
  cpuWait: 0,
  pressure: 3,
  bytesPerWrite: 100,
  sentBytesPerSecond: 0,
  peers: [latency(), latency()],
  slowMs: undefined as number | undefined,
};
type Conditions = Partial<typeof normal>;

function member() {
  let now = normal;
  let nowMs = 1_000;
  let waitedMs = 0;
  const calls = { vitals: 0, peers: 0 };
  const timing = () => ({ seconds: 0, count: 0 });
  const totals = {
    sync: timing(),
    commit: timing(),
    roundTrips: { [testMemberId(0)]: timing(), [testMemberId(1)]: timing() },
  };
  const counters = { appliedIndex: 1, walBytes: 0, sentBytes: 0, cpuSeconds: 0 };
  const host = {
    clock: { monotonicMs: () => nowMs },
    log: { warn: ({ err }: { err: Error }) => expect.unreachable(err.stack) },
    machine: {
      pressure: async () => ({ kind: 'known', someAvg10: now.pressure }),
      cpuWaitMs: async () => waitedMs,
    },
    async readLatencyMetrics(): Promise<LatencyMetrics> {
      calls.vitals += 1;
      return structuredClone({ ...totals, ...counters, isLeader: now.isLeader, pendingProposals: 0 });
    },
    peers: {
      async latency({ name }: { name: string }) {
        calls.peers += 1;
        return now.peers[Number(name.at(-1))];
      },
    },
  } as unknown as AgentHost;
  const watch = new LatencyWatch(host, () => {});
  const add = (to: { seconds: number; count: number }, count: number, ms: number) => {
    to.count += count;
    to.seconds += (count * ms) / 1_000;
  };
  const poll = () => {
    const status = {
      memberId: testMemberId(2),
      leader: testMemberId(now.isLeader ? 2 : 0),
      raftIndex: `${counters.appliedIndex}`,
    };
    const own = now.responds
      ? { status, list: [], responseMs: now.responseMs, readMs: now.readMs }
      : { responseMs: 2_000, readMs: 2_000 };
    const agents = [0, 1, 2].map((node) => ({ name: `etcd${node}` }));
    return {
      spec: {
        node: 'etcd2',
        agents,
        unwanted: [],
        healing: healingPolicySchema.parse({ slowMs: now.slowMs }),
      },
      credentials: {},
      pid: now.pid,
      observation: {
        endpoints: [{ node: 'etcd2', admin: {}, ...own }],
        peers: now.agentRoundTripsMs.map((tookMs, at) => ({
          node: `etcd${at}`,
          kind: 'up',
          tookMs,
          view: { memberId: testMemberId(at) },
        })),
      },
    } as unknown as LatencyPoll;
  };
  /** Every verdict that was given. */
  const verdicts: NonNullable<MemberLatency['slow']>[] = [];
  async function run(seconds: number, conditions: Conditions = {}): Promise<MemberLatency> {
    now = { ...normal, ...conditions };
    for (let left = seconds; left > 0; left -= 5) {
      const writes = now.writesPerSecond * 5;
      nowMs += 5_000;
      waitedMs += now.cpuWait * 5_000;
      add(totals.sync, writes, now.syncMs);
      add(totals.commit, writes, now.commitMs);
      for (const at of [0, 1]) add(totals.roundTrips[testMemberId(at)]!, 1, now.etcdRoundTripsMs[at]!);
      counters.appliedIndex += writes;
      counters.walBytes += writes * now.bytesPerWrite;
      counters.sentBytes += now.sentBytesPerSecond * 5;
      counters.cpuSeconds += now.cpuUsed * 5;
      watch.observe(poll());
      await new Promise(setImmediate);
      const { slow } = watch.current();
      if (slow !== null) verdicts.push(slow);
    }
    return watch.current();
  }
  return { run, verdicts, calls };
}

const slowDisk = { syncMs: 300, commitMs: 600, readMs: 400 };
const slowPeer = latency({ figures: { ...latency().figures, syncMs: 300, readMs: 400 }, delayMs: 300 });

describe('a member that stays slow is reported within 45 s, with the cause and the figure', () => {
  it.each<[string, Conditions, string, string]>([
    ['a slow disk', slowDisk, 'disk', 'a WAL sync takes 300 ms'],
    ['a slow data disk with a fast WAL disk', { commitMs: 900 }, 'disk', 'a database commit takes 900 ms'],
    [
      'a disk so slow that requests time out',
      { responds: false, syncMs: 2_000 },
      'disk',
      'a WAL sync takes 2000 ms',
    ],
    [
      'a slow disk under many small writes',
      { ...slowDisk, writesPerSecond: 2_000 },
      'disk',
      'a WAL sync takes 300 ms',
    ],
    [
      'CPU starvation',
      { responseMs: 350, cpuWait: 2 },
      'cpu',
      'a status request takes 350 ms; etcd waits for a CPU, and gets 2% of a core',
    ],
    [
      'CPU starvation that inflates the syncs',
      { ...slowDisk, responseMs: 300, cpuWait: 2 },
      'cpu',
      'a WAL sync takes 300 ms; etcd waits for a CPU, and gets 2% of a core',
    ],
    [
      'a slow link',
      { agentRoundTripsMs: [300, 320], readMs: 310 },
      'network',
      'a round trip to its peers takes 300 ms',
    ],
    [
      'a slow link that only etcd uses',
      { etcdRoundTripsMs: [300, 320], readMs: 310 },
      'network',
      'a round trip to its peers takes 300 ms',
    ],
    [
      'large writes',
      { ...slowDisk, bytesPerWrite: 2 * 1024 ** 2 },
      'load',
      'a WAL sync takes 300 ms; clients write 20.0 MiB/s',
    ],
    [
      'large reads',
      { readMs: 200, sentBytesPerSecond: 50 * 1024 ** 2 },
      'load',
      'a linearizable read takes 199 ms; clients read 50.0 MiB/s',
    ],
    [
      'many writes on a busy host',
      { readMs: 200, writesPerSecond: 3_000, cpuWait: 2 },
      'load',
      'a linearizable read takes 199 ms; 3000 writes/s, 0 pending',
    ],
    [
      'stalls without an explanation',
      { responseMs: 350, readMs: 350 },
      'unknown',
      'a status request takes 350 ms',
    ],
    [
      'an overloaded host',
      { responseMs: 150, pressure: 95 },
      'cpu',
      'a status request takes 150 ms; tasks on the host wait for a CPU 95% of the time',
    ],
    [
      'a slow link on a busy host',
      { responseMs: 120, agentRoundTripsMs: [500, 500], readMs: 600, pressure: 95 },
      'network',
      'a round trip to its peers takes 500 ms',
    ],
  ])('%s', async (_, conditions, cause, figure) => {
    const { run } = member();
    await run(60);
    expect((await run(25, conditions)).slow).toBeNull();
    const own = await run(20, conditions);
    expect(own.slow).toMatchObject({ cause, figure });
    expect(slowMemberRule(observed({ latency: { own, peers: [], progressAgeMs: 0 } }))).toMatchObject({
      blocks: false,
      waiting: { rule: 'slowMember', reason: expect.stringContaining(figure), evidence: { cause } },
    });
    expect((await run(30)).slow).toBeNull();
  });

  it('the first verdict names the disk even if its figure began later than the slow responses', async () => {
    const { run, verdicts } = member();
    await run(60);
    await run(10, { responseMs: 2_000 });
    await run(60, { responseMs: 2_000, syncMs: 2_000 });
    await run(60, { responseMs: 85 });
    expect([...new Set(verdicts.map(({ cause }) => cause))]).toEqual(['disk']);
  });

  it('a slow disk is noticed even if the application writes only every 10 s', async () => {
    const { run } = member();
    for (let round = 0; round < 5; round += 1) {
      await run(5, { writesPerSecond: 0.2, syncMs: 300 });
      await run(5, { writesPerSecond: 0 });
    }
    expect((await run(0)).slow?.cause).toBe('disk');
  });
});

describe('no verdict is given', () => {
  const slowLeader = { ...slowPeer, isLeader: true };
  it.each<[string, Conditions]>([
    [
      "to a follower whose reads wait for the leader's disk",
      { isLeader: false, readMs: 400, peers: [slowLeader, latency()] },
    ],
    ["to a leader whose reads wait for its followers' disks", { readMs: 400, peers: [slowPeer, slowPeer] }],
    ["to a member because of one peer's link", { agentRoundTripsMs: [1, 400], etcdRoundTripsMs: [1, 400] }],
    ["because of etcd's outdated round-trip times", { etcdRoundTripsMs: [400, 400] }],
    ['to a member without a quorum, or a hung one', { responds: false, writesPerSecond: 0 }],
    [
      'to a busy member that keeps up',
      { writesPerSecond: 9_000, cpuUsed: 2, cpuWait: 3, syncMs: 40, readMs: 80 },
    ],
    ['to a leader whose peers are 120 ms away', { agentRoundTripsMs: [120, 120], readMs: 245 }],
    [
      'to a follower that is 120 ms from the others',
      {
        isLeader: false,
        agentRoundTripsMs: [120, 120],
        readMs: 245,
        peers: [latency({ isLeader: true }), latency()],
      },
    ],
    ['below a raised limit', { ...slowDisk, slowMs: 500 }],
  ])('%s', async (_, conditions) => {
    const { run, verdicts } = member();
    await run(60);
    await run(300, conditions);
    expect(verdicts).toEqual([]);
  });

  it("to a follower of a leader with a slow link, while etcd's average for a recovered link is still falling", async () => {
    const { run, verdicts } = member();
    await run(60, { isLeader: false, agentRoundTripsMs: [1, 900], etcdRoundTripsMs: [1, 900] });
    for (let averageMs = 700; averageMs > 150; averageMs *= 0.78)
      await run(5, {
        isLeader: false,
        readMs: 1_800,
        agentRoundTripsMs: [900, 1],
        etcdRoundTripsMs: [900, averageMs],
      });
    expect(verdicts).toEqual([]);
  });

  it('because of two spikes in a cluster that rarely writes', async () => {
    const { run, verdicts } = member();
    await run(30);
    await run(10, { syncMs: 300 });
    await run(5, { syncMs: 300 });
    await run(10);
    await run(15, { writesPerSecond: 0 });
    await run(20, slowDisk);
    expect(verdicts).toEqual([]);
  });

  it('because of repeated spikes, or one slow sync before an idle period', async () => {
    const { run, verdicts } = member();
    for (let round = 0; round < 5; round += 1) {
      await run(30);
      await run(20, slowDisk);
    }
    await run(30);
    await run(5, slowDisk);
    await run(120, { writesPerSecond: 0 });
    expect(verdicts).toEqual([]);
  });
});

it('the verdict does not flap around the limit, and its age is that of the slowness', async () => {
  const { run } = member();
  await run(600);
  await run(60, { syncMs: 110, readMs: 110 });
  const { slow } = await run(120, { syncMs: 90 });
  expect(slow?.forMs).toBeGreaterThanOrEqual(165_000);
  expect(slow?.forMs).toBeLessThanOrEqual(180_000);
});

it('a new etcd process starts without a verdict, and is not compared until it has run for 30 s', async () => {
  const { run } = member();
  expect(await run(60, slowDisk)).toMatchObject({ slow: { cause: 'disk' }, delayMs: 300 });
  expect(await run(20, { pid: 101 })).toMatchObject({ slow: null, delayMs: null });
  expect(await run(20, { pid: 101 })).toMatchObject({ slow: null, delayMs: 2 });
});

it("an idle member costs no reads of etcd's metrics and no requests to peers", async () => {
  const { run, calls } = member();
  const { figures } = await run(600, { writesPerSecond: 0 });
  expect(calls).toEqual({ vitals: 1, peers: 0 });
  expect(figures).toMatchObject({ syncMs: null, readMs: 1, writesPerSecond: 0 });
});
