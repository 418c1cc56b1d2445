/** Tests operator-requested member removal: refusals, retries and the recorded events. */
import { EtcdError } from '@etcd-agent/etcd';
import type { DecisionEvidence } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { Healer } from '../heal/healer.js';
import type { ClusterFacts } from '../heal/plan/observed-state.js';
import { cluster, observed, testMemberId } from '../heal/plan/testdata/observed-states.js';
import type { AgentHost } from '../host/agent-host.js';
import { removeMember } from './remove-member.js';

const withMember = cluster([0, 1, 2], [0, 2]);
const withoutMember = cluster([0, 2], [0, 2]);
const unsettled = new EtcdError('unhealthyCluster', 'https://10.0.0.0:2379', 'unhealthy cluster');

interface World {
  /** Errors returned by successive removal attempts. Later attempts succeed. */
  readonly responses?: readonly EtcdError[];
  /** Lock holders for successive attempts. The lock is free afterward. */
  readonly holders?: readonly string[];
  /** Cluster states for successive observations. The last state repeats. */
  readonly observations?: readonly ClusterFacts[];
  /** The observation after which the agent is suspended for a minute. */
  readonly sleepsAfter?: number;
  readonly localId?: number;
}

/** Sets up the agent on etcd2 to remove etcd1. */
function world({
  responses = [],
  holders = [],
  observations = [withMember],
  sleepsAfter,
  localId = 2,
}: World) {
  const eventLines: string[] = [];
  const evidences: DecisionEvidence[] = [];
  let leader = observations[0]?.kind === 'known' ? observations[0].leader : undefined;
  const leadersAtRemoval: unknown[] = [];
  const owners = new Set<string>();
  let sent = 0;
  let locks = 0;
  let observationCount = 0;
  let nowMs = 0;
  const admin = {
    async lock(_key: string, requester: string) {
      owners.add(requester);
      const owner = holders[locks];
      locks += 1;
      return owner === undefined ? { kind: 'held', release: async () => {} } : { kind: 'busy', owner };
    },
    async memberRemove() {
      leadersAtRemoval.push(leader);
      const error = responses[sent];
      sent += 1;
      if (error !== undefined) throw error;
    },
  };
  /** The member that is being removed must receive neither the lock request nor the removal. */
  const leaving = {
    async moveLeader(to: typeof leader) {
      await new Promise(setImmediate);
      leader = to;
    },
  };
  const healer = {
    async assess() {
      const facts = observations[Math.min(observationCount, observations.length - 1)]!;
      observationCount += 1;
      const list = facts.kind === 'known' ? facts.members : undefined;
      const endpoints = [
        { node: 'etcd3' },
        { node: 'etcd1', admin: leaving, list, status: { memberId: testMemberId(1), leader } },
        { node: 'etcd0', admin, list, status: { memberId: testMemberId(0), leader: testMemberId(0) } },
      ];
      const atMs = nowMs;
      if (observationCount === sleepsAfter) nowMs += 60_000;
      return {
        spec: { node: 'etcd2' },
        observation: { endpoints },
        observed: observed({
          cluster: facts,
          localNode: { ...observed().localNode, memberId: testMemberId(localId) },
        }),
        atMs,
      };
    },
    staleReason: ({ atMs }: { atMs: number }) => (nowMs > atMs ? 'it is old' : undefined),
    events: {
      async record(kind: string, rule: string, text: string, evidence: DecisionEvidence = {}) {
        eventLines.push(`${kind} ${rule}: ${text}`);
        evidences.push(evidence);
      },
    },
  } as unknown as Healer;
  const host = {
    clock: {
      monotonicMs: () => nowMs,
      /** A sleep with a signal blocks until aborted, because these tests need no lock renewal. */
      async sleep(ms: number, signal?: AbortSignal) {
        if (signal === undefined) nowMs += ms;
        else await new Promise((resolve) => signal.addEventListener('abort', resolve));
      },
    },
    chance: { uuid: () => crypto.randomUUID() },
    log: { warn() {} },
  } as unknown as AgentHost;
  const run = (dryRun = false) => removeMember({ id: testMemberId(1), dryRun, by: 'ann' }, host, healer);
  return { run, leadersAtRemoval, owners, eventLines, evidences, observed: () => ({ sent, nowMs }) };
}

it('removes the member and records an event', async () => {
  const { run, eventLines, observed } = world({});
  expect(await run()).toMatchObject({ removed: true, guards: [{ guard: 'quorum', ok: true }] });
  expect(eventLines).toEqual([`operator removeMember: member ${testMemberId(1)} removed by ann`]);
  expect(observed()).toEqual({ sent: 1, nowMs: 0 });
});

it('sends no removal on a dry run or if a guard fails', async () => {
  const dry = world({});
  expect(await dry.run(true)).toMatchObject({ removed: false });
  const refused = world({ observations: [cluster([0, 1, 2], [0])] });
  expect(await refused.run()).toMatchObject({ removed: false, guards: [{ guard: 'quorum', ok: false }] });
  expect([dry.observed().sent, refused.observed().sent]).toEqual([0, 0]);
});

it.each([
  [false, 'not removed'],
  [true, 'would not be removed'],
])('records a quorum guard refusal with the voter counts (dry run: %s)', async (dryRun, what) => {
  const { run, eventLines, evidences } = world({ observations: [cluster([0, 1, 2], [0])] });
  await run(dryRun);
  const reason = 'without this member, 1 of 3 voters would be healthy, and a quorum needs 2';
  expect(eventLines).toEqual([
    `operator removeMember: member ${testMemberId(1)} ${what} (requested by ann): quorum: ${reason}`,
  ]);
  expect(evidences).toEqual([{ by: 'ann', quorum: reason }]);
});

it('sends no removal if another voter fails while the lock is being acquired', async () => {
  const { run, observed } = world({ observations: [withMember, cluster([0, 1, 2], [0, 1])] });
  expect(await run()).toMatchObject({ removed: false, guards: [{ guard: 'quorum', ok: false }] });
  expect(observed().sent).toBe(0);
});

it('retries while etcd reports an unhealthy cluster', async () => {
  const { run, observed } = world({ responses: [unsettled, unsettled] });
  expect(await run()).toMatchObject({ removed: true });
  expect(observed()).toEqual({ sent: 3, nowMs: 1_000 });
});

it("stops retrying after 8 s and reports etcd's error", async () => {
  const { run, eventLines, observed } = world({ responses: Array.from({ length: 100 }, () => unsettled) });
  const { removed, guards } = await run();
  expect([removed, guards.at(-1)]).toEqual([
    false,
    { guard: 'etcd', ok: false, reason: expect.stringContaining('unhealthy cluster') },
  ]);
  expect(observed().nowMs).toBe(8_000);
  expect(eventLines).toEqual([
    expect.stringMatching(
      /^operator removeMember: member .* not removed \(requested by ann\): etcd: .*unhealthy cluster/,
    ),
  ]);
});

it('does not retry a permanent error', async () => {
  const { run, observed } = world({
    responses: [new EtcdError('permissionDenied', 'https://x', 'permission denied')],
  });
  expect(await run()).toMatchObject({ removed: false });
  expect(observed().sent).toBe(1);
});

it('waits for a briefly held lock and for a temporarily unreadable member list', async () => {
  const locked = world({ holders: ['etcd0'] });
  expect(await locked.run()).toMatchObject({ removed: true });
  const unread: ClusterFacts = { kind: 'unknown', why: 'no leader', responding: 1 };
  const unreadable = world({
    responses: [unsettled],
    observations: [withMember, withMember, unread, unread, withMember],
  });
  expect(await unreadable.run()).toMatchObject({ removed: true });
});

it('reports success if the member is already gone before a retry', async () => {
  const { run, eventLines, observed } = world({
    responses: [unsettled],
    observations: [withMember, withMember, withMember, withoutMember],
  });
  expect(await run()).toMatchObject({ removed: true });
  expect([observed().sent, eventLines.length]).toEqual([1, 1]);
});

it('sends no removal based on an observation from before the agent was suspended', async () => {
  const { run, observed } = world({ sleepsAfter: 2 });
  expect(await run()).toMatchObject({
    removed: false,
    guards: [{ ok: true }, { guard: 'fresh', ok: false }],
  });
  expect(observed().sent).toBe(0);
});

it('refuses if the member is not listed or the member list is unreadable', async () => {
  await expect(world({ observations: [withoutMember] }).run()).rejects.toMatchObject({
    kind: 'refused',
    message: expect.stringContaining(testMemberId(1)),
    hint: 'coordinator member list',
  });
  const unread: ClusterFacts = { kind: 'unknown', why: 'no leader', responding: 1 };
  await expect(world({ observations: [unread] }).run()).rejects.toMatchObject({
    kind: 'refused',
    message: expect.stringContaining(unread.why),
    hint: 'coordinator status',
  });
});

it.each([
  ['the leader', [1, 0, 2], 2],
  ['a follower', [0, 1, 2], 0],
])('another member leads by the time that %s is removed', async (_, healthy, leader) => {
  const { run, leadersAtRemoval } = world({ observations: [cluster([0, 1, 2], healthy)] });
  await run();
  expect(leadersAtRemoval).toEqual([testMemberId(leader)]);
});

it.each([
  [[0, 1], 1],
  [[0], 0],
])('removes one of two voters only if both are healthy (healthy: %j)', async (healthy, sent) => {
  const { run, observed } = world({ observations: [cluster([0, 1], healthy)] });
  await run();
  expect(observed().sent).toBe(sent);
});

it.each<[string, World]>([
  ['another agent keeps the lock', { holders: Array.from({ length: 100 }, () => 'etcd0') }],
  [
    'the member list becomes unreadable',
    { observations: [withMember, { kind: 'unknown', why: 'no leader', responding: 1 }] },
  ],
])('neither sends nor reports a removal if %s', async (_, situation) => {
  const { run, observed } = world(situation);
  expect([(await run()).removed, observed().sent]).toEqual([false, 0]);
});

it('two requests from one operator do not share the reentrant lock', async () => {
  const { run, owners } = world({});
  await Promise.all([run(), run()]);
  expect(owners.size).toBe(2);
});

it('an agent that removes its own member transfers leadership to another healthy voter', async () => {
  const facts = cluster([1, 3, 4, 0, 2, 5], [1, 4, 0, 2, 5]);
  const members = facts.members.map((each) =>
    each.name === 'etcd4' ? { ...each, role: 'learner' as const } : each,
  );
  const { run, leadersAtRemoval } = world({ observations: [{ ...facts, members }], localId: 1 });
  await run();
  expect(leadersAtRemoval).toEqual([testMemberId(0)]);
});

it.each<[string, World]>([
  ['a voter is briefly down', { observations: [cluster([0, 1, 2], [0]), withMember] }],
  ['the member disappears while the lock is being acquired', { observations: [withMember, withoutMember] }],
  [
    'the removal is committed despite an error',
    {
      observations: [withMember, withMember, withoutMember],
      responses: [new EtcdError('notFound', 'etcd0', 'member not found')],
    },
  ],
])('reports success if %s', async (_, situation) => {
  expect(await world(situation).run()).toMatchObject({ removed: true });
});
