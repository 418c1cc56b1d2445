/**
 * Tests how a repair resumes from its journal and the observed state. Default values come from
 * testdata/observed-states.ts.
 */
import { describe, expect, it } from 'vitest';
import type { ObservedState } from '../observed-state.js';
import {
  cluster,
  journal,
  member,
  observed,
  peer,
  stoppedState,
  testMemberId,
  wipedState,
} from '../testdata/observed-states.js';
import { dataDirFacts, expectWaiting, localNode, plannedStep } from '../testdata/plan-assertions.js';

describe('a repair in progress', () => {
  const repairing = (change: Partial<ObservedState> = {}) => wipedState({ journal: journal(), ...change });

  it('transfers leadership first, and stops the leader anyway after a timeout', () => {
    const leads = {
      kind: 'answers',
      ...(observed().own as object),
      leader: testMemberId(2),
    } as ObservedState['own'];
    const running = { service: observed().service, own: leads, cluster: cluster([0, 1, 2], [0, 1, 2]) };
    expect(plannedStep(repairing(running))).toEqual({ kind: 'moveLeader', to: testMemberId(0) });
    expect(plannedStep(repairing({ ...running, durations: { leading: 6_000 } }))).toEqual({
      kind: 'stopVoter',
    });
  });

  it('does not remove the member while its data cannot be moved aside', () => {
    const state = repairing();
    expect(plannedStep(state)).toMatchObject({ kind: 'removeMember' });
    expect(plannedStep({ ...state, data: { ...state.data, moveBlocker: 'immutable' } })).toBeUndefined();
  });

  it('does not transfer leadership to a member that is also about to rejoin', () => {
    const leads = {
      kind: 'answers',
      ...(observed().own as object),
      leader: testMemberId(2),
    } as ObservedState['own'];
    const running = { service: observed().service, own: leads, cluster: cluster([0, 1, 2], [0, 1, 2]) };
    const leaving = [peer(0, { intent: 'rejoin' }), peer(1)];
    expect(plannedStep(repairing({ ...running, peers: leaving }))).toEqual({
      kind: 'moveLeader',
      to: testMemberId(1),
    });
    const both = [peer(0, { intent: 'rejoin' }), peer(1, { intent: 'rejoin' })];
    expect(plannedStep(repairing({ ...running, peers: both }))).toEqual({ kind: 'stopVoter' });
  });

  it('is abandoned if it was started for corrupt data and etcd serves that data again', () => {
    const serving = {
      service: observed().service,
      own: observed().own,
      cluster: cluster([0, 1, 2], [0, 1, 2]),
    };
    expect(plannedStep(repairing({ ...serving, journal: journal({ rule: 'rejoinCorrupt' }) }))).toEqual({
      kind: 'abandonRepair',
    });
    expect(plannedStep(repairing({ ...serving, journal: journal({ rule: 'replaceMember' }) }))).toEqual({
      kind: 'stopVoter',
    });
  });

  it('is abandoned if etcd refused the removal and the member serves again', () => {
    const refused = {
      service: observed().service,
      own: observed().own,
      cluster: cluster([0, 1, 2], [0, 1, 2]),
      access: { kind: 'refused', user: 'etcd', why: 'removeMember was refused' },
    } as const;
    const attempted = journal({ rule: 'replaceMember', stage: 'removing' });
    expect(plannedStep(repairing({ ...refused, journal: attempted }))).toEqual({ kind: 'abandonRepair' });
    expectWaiting(
      repairing({ ...refused, journal: journal({ rule: 'replaceMember' }) }),
      /accessDenied: .*user etcd/,
    );
  });

  it('restarts an etcd with intact data if healing is paused after the repair has stopped it', () => {
    const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
    const intact = { pause, data: dataDirFacts({}), journal: journal({ rule: 'replaceMember' }) };
    expect(plannedStep(repairing({ ...intact, stalledMs: 20_000 }))).toEqual({ kind: 'checkDisk' });
    expectWaiting(repairing({ ...intact, stalledMs: 1_000 }), /paused/);
    const files = { kind: 'damaged', which: ['etcd.conf'] } as const;
    expect(plannedStep(repairing({ ...intact, files, stalledMs: 20_000 }))).toEqual({ kind: 'restoreFiles' });
  });

  it("waits if the host no longer has the node's address, because it may be a clone", () => {
    expectWaiting(repairing({ localNode: localNode({ addressHere: false }) }), /wrongAddress: .*10\.0\.0\.2/);
  });

  it('stops etcd before it removes the old member entry', () => {
    expect(plannedStep(repairing({ service: observed().service, own: observed().own }))).toEqual({
      kind: 'stopVoter',
    });
    expect(plannedStep(repairing())).toEqual({ kind: 'removeMember', id: testMemberId(2) });
  });

  it('does not remove the member while too few other voters are healthy', () => {
    expectWaiting(repairing({ cluster: cluster([0, 1, 2], [1]) }), /quorum: without this member, 1 of 3/);
  });

  it('is abandoned if the data reappears before the member is removed', () => {
    expect(plannedStep(repairing({ data: dataDirFacts({}) }))).toEqual({ kind: 'abandonRepair' });
  });

  it('waits if healing is paused before the old member is removed, but continues if it is already removed', () => {
    const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
    expectWaiting(repairing({ pause }), /paused/);
    expect(plannedStep(repairing({ pause, cluster: cluster([0, 1], [0, 1]) }))).toEqual({
      kind: 'addMember',
      role: 'learner',
    });
  });

  it('is abandoned if an operator has removed the node', () => {
    const removed = localNode({ removedBy: 'generation 9 does not want it' });
    expect(plannedStep(repairing({ localNode: removed, cluster: cluster([0, 1], [0, 1]) }))).toEqual({
      kind: 'abandonRepair',
    });
  });

  it('does not quarantine a data directory other than the one recorded when the repair began', () => {
    const other = dataDirFacts({ wal: { kind: 'none' }, dir: { dev: 1, ino: 99 } });
    expectWaiting(repairing({ data: other, cluster: cluster([0, 1], [0, 1]) }), /not the same directory/);
  });

  it('recognizes a directory without a WAL under another device number', () => {
    const data = dataDirFacts({ wal: { kind: 'none' }, dir: { dev: 7, ino: 2 } });
    expect(plannedStep(repairing({ data, cluster: cluster([0, 1], [0, 1]) }))).toEqual({
      kind: 'quarantineData',
    });
  });

  it('quarantines the data even if a reboot changed the device number of its directory', () => {
    const moved = dataDirFacts({ dir: { dev: 7, ino: 2 } });
    expect(plannedStep(repairing({ data: moved, cluster: cluster([0, 1], [0, 1]) }))).toEqual({
      kind: 'quarantineData',
    });
  });

  it.each([undefined, testMemberId(8)])(
    'is abandoned if the member was replaced manually (entry added by the repair: %s)',
    (newId) => {
      const manualMember = member(9, { node: 'etcd2', peerURLs: ['https://10.0.0.2:2380'] });
      const change = {
        journal: journal({ stage: 'added', ...(newId === undefined ? {} : { newId }) }),
        data: dataDirFacts({
          wal: { kind: 'present', clusterId: localNode({}).clusterId, memberId: testMemberId(9) },
          dir: { dev: 1, ino: 99 },
        }),
        cluster: cluster([0, 1], [0, 1], { members: [member(0), member(1), manualMember] }),
      };
      expect(plannedStep(repairing(change))).toEqual({ kind: 'abandonRepair' });
      const elsewhere = { ...manualMember, peerURLs: ['https://10.0.0.9:2380'] };
      const others = cluster([0, 1], [0, 1], { members: [member(0), member(1), elsewhere] });
      expect(plannedStep(repairing({ ...change, cluster: others }))).not.toEqual({ kind: 'abandonRepair' });
    },
  );

  it('restarts a member with intact data if the cluster is unreadable, because quorum may need it', () => {
    const lost = { kind: 'unknown', why: 'no leader', responding: 1 } as const;
    const back = { cluster: lost, data: dataDirFacts({}), stalledMs: 20_000 };
    expect(plannedStep(repairing(back))).toEqual({ kind: 'checkDisk' });
    expectWaiting(repairing({ ...back, stalledMs: 1_000 }), /no leader/);
    expectWaiting(repairing({ ...back, journal: journal({ rule: 'rejoinCorrupt' }) }), /no leader/);
  });

  it('quarantines the data only after the old member entry is removed', () => {
    const left = { data: dataDirFacts({ wal: { kind: 'none' } }) };
    expect(plannedStep(repairing(left))?.kind).toBe('removeMember');
    expect(plannedStep(repairing({ ...left, cluster: cluster([0, 1], [0, 1]) }))).toEqual({
      kind: 'quarantineData',
    });
  });

  it('adds a voter if etcd lacks learners, but only if the enlarged cluster has quorum', () => {
    const old = localNode({ learners: false });
    expect(plannedStep(repairing({ localNode: old, cluster: cluster([0, 1], [0, 1]) }))).toEqual({
      kind: 'addMember',
      role: 'voter',
    });
    expectWaiting(
      repairing({ localNode: old, cluster: cluster([0, 1, 3, 4], [0, 1]) }),
      /2 of 4 voters healthy, 3 needed/,
    );
  });

  it('does not add a member if there is too little disk space to complete the join', () => {
    expectWaiting(
      repairing({ localNode: localNode({ freeBytes: 100 * 1024 * 1024 }), cluster: cluster([0, 1], [0, 1]) }),
      /100 MiB of disk space free, 160 MiB needed/,
    );
  });

  it("requires disk space for only one copy of the leader's database, plus 160 MiB", () => {
    const mib = 1024 * 1024;
    const others = { ...cluster([0, 1], [0, 1]), leaderDbBytes: 148 * mib };
    const disk = (free: number) =>
      repairing({ localNode: localNode({ freeBytes: free * mib }), cluster: others });
    expect(plannedStep(disk(400))).toMatchObject({ kind: 'addMember' });
    expectWaiting(disk(300), /300 MiB of disk space free, 308 MiB needed/);
  });

  it("reuses an unstarted member entry with this node's peer URL", () => {
    const own = member(9, {
      name: '',
      started: false,
      role: 'learner',
      node: 'etcd2',
      peerURLs: ['https://10.0.0.2:2380'],
    });
    const state = cluster([0, 1], [0, 1], { members: [member(0), member(1), own] });
    expect(plannedStep(repairing({ cluster: state }))).toEqual({ kind: 'adoptEntry', id: testMemberId(9) });
  });

  describe('after the new member entry is added', () => {
    const entry = member(9, {
      name: '',
      started: false,
      role: 'learner',
      node: 'etcd2',
      peerURLs: ['https://10.0.0.2:2380'],
    });
    const list = [member(0), member(1), entry];
    const everywhere = [0, 1].map((node) => ({ node: `etcd${node}`, ids: list.map((each) => each.id) }));
    const joining = (change: Partial<ObservedState> = {}) =>
      repairing({
        journal: journal({ newId: testMemberId(9), stage: 'added' }),
        localNode: localNode({ memberId: testMemberId(9) }),
        cluster: cluster([0, 1], [0, 1], { members: list, local: everywhere }),
        ...change,
      });
    const serving = {
      service: observed().service,
      data: dataDirFacts({
        wal: { kind: 'present', clusterId: observed().localNode.clusterId, memberId: testMemberId(9) },
      }),
      own: {
        ...observed().own,
        memberId: testMemberId(9),
        isLearner: true,
        healthy: false,
      } as ObservedState['own'],
    };

    it('starts etcd once every peer lists the new entry and not the old one', () => {
      expect(plannedStep(joining())).toEqual({ kind: 'startJoin', id: testMemberId(9), permit: 'join' });
    });

    it('does not start etcd while a peer still lists the old entry', () => {
      const stale = [
        everywhere[0]!,
        { node: 'etcd1', ids: [testMemberId(0), testMemberId(1), testMemberId(2)] },
      ];
      expectWaiting(
        joining({ cluster: cluster([0, 1], [0, 1], { members: list, local: stale }) }),
        /appear in the member list on etcd1/,
      );
    });

    it('stops etcd and quarantines its data if it started with another member ID', () => {
      const otherMemberData = dataDirFacts({
        wal: { kind: 'present', clusterId: observed().localNode.clusterId, memberId: testMemberId(2) },
      });
      expect(plannedStep(joining({ data: otherMemberData, service: observed().service }))).toEqual({
        kind: 'stopEtcd',
      });
      expect(plannedStep(joining({ data: otherMemberData }))).toEqual({ kind: 'quarantineData' });
    });

    it('promotes the learner once it responds, and finishes once it serves a read', () => {
      expect(plannedStep(joining(serving))).toEqual({ kind: 'promote', id: testMemberId(9) });
      const voter = { ...entry, role: 'voter', started: true } as const;
      const promoted = joining({
        ...serving,
        cluster: cluster([0, 1], [0, 1, 9], { members: [member(0), member(1), voter], local: everywhere }),
        own: { ...serving.own, isLearner: false, healthy: true } as ObservedState['own'],
      });
      expect(plannedStep(promoted)).toEqual({ kind: 'finishRepair', id: testMemberId(9) });
    });

    it('restarts etcd once if it is stuck at startup after it receives a snapshot', () => {
      const late = { ...serving, own: { kind: 'silent', why: 'no answer' } } as const;
      const durations = { nameCame: 300 };
      expect(plannedStep(joining({ ...late, durations }))).toEqual({ kind: 'restartEtcd' });
      expectWaiting(joining({ ...late, durations: { nameCame: 1 } }), /waiting for member/);
      const restarted = { ...serving.service, ineffectiveRestarts: 1 };
      expectWaiting(joining({ ...late, durations, service: restarted }), /waiting for member/);
      const requested = { ...serving.service, isStartShared: true } as const;
      expectWaiting(joining({ ...late, durations, service: requested }), /waiting for member/);
      const busy = { ...serving.service, hasResponded: true };
      expectWaiting(joining({ ...late, durations, service: busy }), /waiting for member/);
      const fewer = cluster([0, 1], [0], { members: list, local: everywhere });
      expectWaiting(joining({ ...late, durations, cluster: fewer }), /waiting for member/);
    });

    it('restores lost etcd configuration files before it waits for etcd', () => {
      const files = { kind: 'damaged', which: ['/etc/etcd/etcd.conf'] } as const;
      const restarting = { ...stoppedState().service, kind: 'restarting' } as const;
      const own = { kind: 'notAsked' } as const;
      expect(plannedStep(joining({ ...serving, own, files, service: restarting }))).toEqual({
        kind: 'restoreFiles',
      });
    });

    it('stops etcd and removes the entry if the join stalls', () => {
      const stalled = { ...serving, own: { kind: 'silent', why: 'no answer' }, stalledMs: 400_000 } as const;
      expect(plannedStep(joining(stalled))).toEqual({ kind: 'stopEtcd' });
      expect(plannedStep(joining({ ...stalled, service: stoppedState().service }))).toEqual({
        kind: 'takeBack',
        id: testMemberId(9),
      });
    });

    it('removes the new entry if the agent has already stopped the joining etcd and the other voters have quorum', () => {
      const given = {
        ...{ service: stoppedState().service, own: stoppedState().own, data: serving.data },
        journal: journal({ newId: testMemberId(9), stage: 'stopping' }),
      };
      expect(plannedStep(joining(given))).toEqual({ kind: 'takeBack', id: testMemberId(9) });
      const fewer = cluster([0, 1], [0], { members: list, local: everywhere });
      expect(plannedStep(joining({ ...given, cluster: fewer }))).toEqual({ kind: 'checkDisk' });
    });

    it('removes a started member that lost its data again, if the other voters have quorum', () => {
      const served = { ...entry, name: 'etcd2', role: 'voter', started: true } as const;
      const members = [member(0), member(1), served];
      const all = cluster([0, 1], [0, 1], { members, local: everywhere });
      expect(plannedStep(joining({ cluster: all }))).toEqual({ kind: 'takeBack', id: testMemberId(9) });
      expect(plannedStep(joining({ cluster: all, service: observed().service }))).toEqual({
        kind: 'stopEtcd',
      });
      expectWaiting(
        joining({ cluster: { ...all, healthy: [testMemberId(1)] } }),
        /lost its data.*quorum: without this member, 1 of 3/,
      );
    });

    it('removes the new entry instead of starting etcd a second time on an empty data directory', () => {
      const attempted = journal({ newId: testMemberId(9), stage: 'joining', joining: true });
      expect(plannedStep(joining({ journal: attempted }))).toEqual({ kind: 'takeBack', id: testMemberId(9) });
      expectWaiting(
        joining({ journal: attempted, service: { ...observed().service, forMs: 1_000 } }),
        /has not written its WAL yet/,
      );
    });

    it('stops a new member that exits because of an outdated member list, but lets other exits restart', () => {
      const attempted = journal({ newId: testMemberId(9), stage: 'joining', joining: true });
      const service = { ...stoppedState().service, kind: 'restarting', forMs: 100 } as const;
      const exited = (code: string) =>
        joining({ journal: attempted, service, exits: { corruptInARow: 0, code, text: '' } });
      expect(plannedStep(exited('joinMismatch'))).toEqual({ kind: 'stopEtcd' });
      expectWaiting(exited('peersUnreachable'), /has not written its WAL yet/);
    });

    it("deletes a failed learner's data before removing it if the next attempt lacks disk space", () => {
      const failed = {
        ...serving,
        own: { kind: 'silent', why: 'no answer' },
        service: stoppedState().service,
        stalledMs: 400_000,
        localNode: localNode({ memberId: testMemberId(9), freeBytes: 100 * 1024 * 1024 }),
      } as const;
      expect(plannedStep(joining(failed))).toEqual({ kind: 'removeReceived', id: testMemberId(9) });
      // After the data has been removed.
      const none = dataDirFacts({ wal: { kind: 'none' } });
      const attempted = journal({ newId: testMemberId(9), stage: 'joining', joining: true });
      expect(plannedStep(joining({ ...failed, data: none, journal: attempted }))).toEqual({
        kind: 'takeBack',
        id: testMemberId(9),
      });
      const voter = { ...entry, role: 'voter' } as const;
      const voters = cluster([0, 1], [0, 1], { members: [member(0), member(1), voter], local: everywhere });
      expect(plannedStep(joining({ ...failed, cluster: voters }))).toEqual({
        kind: 'takeBack',
        id: testMemberId(9),
      });
    });

    it('forgets an entry that was removed externally and starts over', () => {
      expect(plannedStep(joining({ cluster: cluster([0, 1], [0, 1]) }))).toEqual({
        kind: 'forgetEntry',
        id: testMemberId(9),
      });
    });
  });
});
