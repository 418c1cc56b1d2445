/** Tests which steps the guards block and which they allow. */
import { describe, expect, it } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import { cluster, member, observed, testMemberId } from '../testdata/observed-states.js';
import { dataDirFacts, expectWaiting, localNode } from '../testdata/plan-assertions.js';
import { guardMemberAdd, guardMemberReAdd, type KnownClusterFacts } from './guards.js';

const stepOf = (state: ObservedState) => planHeal(state).decision?.step;

describe('a start of the etcd unit on the host while healing is paused', () => {
  const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
  const refused = { ...observed().service, kind: 'conditionFailed', detail: '', forMs: 1_000 } as const;
  const down = { kind: 'notAsked' } as const;
  const checked = {
    kind: 'checked',
    position: { term: '2', index: '9' },
    why: 'its WAL ends at index 9',
    forMs: 0,
    remembered: undefined,
    behind: false,
  } as const;

  it('proceeds after the agent has checked the data, unless its raft log was rolled back or the unit has failed', () => {
    const after = { service: refused, own: down, disk: checked, cluster: cluster([0, 1, 2], [0, 1]) };
    expect(stepOf(observed({ ...after, pause }))).toEqual({ kind: 'startEtcd', permit: 'boot' });
    const behind = { ...checked, behind: true };
    expect(stepOf(observed({ ...after, pause, disk: behind }))).toBeUndefined();
    const failed = { ...refused, kind: 'failed' } as const;
    expect(stepOf(observed({ ...after, pause, service: failed }))).toBeUndefined();
  });

  it('ends the plan if the pause skips it, so that no later rule acts on a stopped member', () => {
    const service = { ...refused, kind: 'failed' } as const;
    const lost = { kind: 'unknown', why: 'no leader', responding: 1 } as const;
    const { waiting } = planHeal(observed({ service, own: down, disk: checked, cluster: lost, pause }));
    expect(waiting.at(-1)).toMatchObject({ rule: 'startEtcd', cause: 'notPaused' });
  });

  it('first restores a damaged etcd.conf, which is only reported if etcd is already running', () => {
    const files = { kind: 'damaged', which: ['/etc/etcd/etcd.conf'] } as const;
    const after = { files, pause, own: down, disk: checked, cluster: cluster([0, 1, 2], [0, 1]) };
    expect(stepOf(observed({ ...after, service: refused }))).toEqual({ kind: 'restoreFiles' });
    expect(stepOf(observed({ files, pause }))).toBeUndefined();
    // Later rules are still reported.
    const lost = { kind: 'unknown', why: 'no leader', responding: 1 } as const;
    expectWaiting(observed({ files, pause, cluster: lost }), /restoreFiles: would run.*quorumLost: /s);
  });
});

describe('a member that an operator added manually while healing is paused', () => {
  it("is accepted as this node's member as soon as the etcd unit is started on the host", () => {
    const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
    const service = { ...observed().service, kind: 'conditionFailed', detail: '', forMs: 1_000 } as const;
    const manualMember = member(7, { peerURLs: ['https://10.0.0.2:2380'], node: 'etcd2' });
    const state = cluster([0, 1], [0, 1], { members: [member(0), member(1), manualMember] });
    const wal = {
      kind: 'present',
      clusterId: observed().localNode.clusterId,
      memberId: testMemberId(7),
    } as const;
    const own = { kind: 'notAsked' } as const;
    const startRequested = { pause, service, own, cluster: state, data: dataDirFacts({ wal }) };
    expect(stepOf(observed(startRequested))).toEqual({ kind: 'adoptMember', id: testMemberId(7) });
  });
});

describe('a disconnected member that would block adding a member', () => {
  const five = cluster([0, 1, 2, 3, 4], [0, 1, 2]) as KnownClusterFacts;

  it('is reported with a coordinator command that removes it', () => {
    expect(guardMemberReAdd(observed(), five, testMemberId(2)).reason).toBe(
      'this etcd version cannot add a member while etcd3, etcd4 are not connected; if the outage is permanent, run: coordinator member remove etcd3; coordinator member remove etcd4',
    );
  });

  it('is reported with an etcdctl command if it belongs to no known node', () => {
    const members = five.members.map((member) =>
      member.id === testMemberId(4) ? { ...member, node: '' } : member,
    );
    expect(guardMemberReAdd(observed(), { ...five, members }, testMemberId(2)).reason).toMatch(
      new RegExp(
        `: coordinator member remove etcd3; eval "\\$\\(coordinator env\\)"; etcdctl member remove ${testMemberId(4)}$`,
      ),
    );
  });
});

describe('a member is added only if the cluster has quorum before that member starts', () => {
  it.each([
    { role: 'voter', voters: [0], healthy: [0], ok: false },
    { role: 'voter', voters: [0, 1], healthy: [0, 1], ok: true },
    { role: 'voter', voters: [0, 1, 3], healthy: [0, 1], ok: false },
    { role: 'voter', voters: [0, 1, 3, 4], healthy: [0, 1, 3], ok: true },
    { role: 'learner', voters: [0], healthy: [0], ok: true },
    { role: 'learner', voters: [0, 1], healthy: [0], ok: false },
    { role: 'learner', voters: [0, 1, 3], healthy: [0, 1], ok: true },
  ])('a $role may join $voters if $healthy are healthy: $ok', ({ role, voters, healthy, ok }) => {
    const state = observed({ localNode: localNode({ learners: role === 'learner' }) });
    expect(guardMemberAdd(cluster(voters, healthy), state, testMemberId(2)).every((guard) => guard.ok)).toBe(
      ok,
    );
  });
});
