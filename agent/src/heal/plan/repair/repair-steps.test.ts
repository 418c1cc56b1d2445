/** The preconditions of each step of a repair. Each case changes a state in which the repair proceeds. */
import { describe, expect, it } from 'vitest';
import type { ClusterMember, ObservedState } from '../observed-state.js';
import {
  cluster,
  clusterId,
  journal,
  type KnownCluster,
  member,
  observed,
  stoppedState,
  testMemberId,
  wipedState,
} from '../testdata/observed-states.js';
import { dataDirFacts, localNode } from '../testdata/plan-assertions.js';
import { continueRepair } from './continue-repair.js';

type Facts = Partial<ObservedState>;
/** A string is the expected step, and a pattern is the reason for a wait. */
type Case = [situation: string, facts: Facts, expected: string | RegExp];

const oldId = testMemberId(2);
const newId = testMemberId(7);
const otherCluster = 'd000000000000000' as typeof clusterId;
const otherDir = { dev: 1, ino: 99 };
const noWal = { kind: 'none' } as const;
const wal = (memberId = oldId, of = clusterId) => ({ kind: 'present', clusterId: of, memberId }) as const;
const data = (change: Partial<ObservedState['data']>): Facts => ({ data: dataDirFacts(change) });
const running = (change: object = {}): Facts => ({
  service: observed().service,
  own: { ...observed().own, ...change },
});
const stopped = (change: Parameters<typeof stoppedState>[0] = {}): Facts => ({
  service: stoppedState(change).service,
  own: { kind: 'notAsked' },
});
const listed = (entry: Partial<ClusterMember>, change: Partial<KnownCluster> = {}): Facts => ({
  cluster: cluster([0, 1], [0, 1], {
    members: [member(0), member(1), member(2, { id: newId, ...entry })],
    ...change,
  }),
});
const oneHealthy = { healthy: [testMemberId(0)] };

function testCases(base: Facts, cases: Case[]): void {
  it.each(cases)('%s', (_, facts, expected) => {
    const state = observed({ ...base, ...facts });
    const outcome = continueRepair(state, state.journal ?? journal());
    if (typeof expected === 'string') expect(outcome).toMatchObject({ step: { kind: expected } });
    else
      expect(outcome).toMatchObject({ blocks: true, waiting: { reason: expect.stringMatching(expected) } });
  });
}

describe('before the old member is removed,', () => {
  const corrupt = { journal: journal({ rule: 'rejoinCorrupt' }) };
  const outvoted = { journal: journal({ rule: 'rejoinHashDiffers' }) };
  const equal = { hashes: { kind: 'equal', voters: 3 } } as const;
  const disputed = { hashes: { kind: 'disputed', groups: [], copies: [] } } as const;
  const noQuorum = {
    cluster: { kind: 'unknown', why: 'no leader', responding: 0 },
    stalledMs: 60_000,
  } as const;
  testCases({ ...stoppedState(), journal: journal({ rule: 'replaceMember' }) }, [
    ['an outvoted member is removed', outvoted, 'removeMember'],
    ['it is kept if the members agree again', { ...outvoted, ...equal }, 'abandonRepair'],
    ['it is kept if the majority is in doubt', { ...outvoted, ...disputed }, 'abandonRepair'],
    ['a requested replacement continues if the members agree', equal, 'removeMember'],
    ['a requested replacement continues in a dispute', disputed, 'removeMember'],
    [
      'a corrupt member that responds but does not serve is stopped',
      { ...corrupt, ...running({ healthy: false }) },
      'stopVoter',
    ],
    [
      'a node that has left the topology waits',
      { localNode: localNode({ removedBy: 'removed by root' }) },
      /removed by root/,
    ],
    ['a lost quorum starts the intact member again', noQuorum, 'checkDisk'],
    ['a lost quorum does not start a corrupt member', { ...noQuorum, ...corrupt }, /member list/],
    ['a lost quorum does not start a running member', { ...noQuorum, ...running() }, /member list/],
    [
      "a lost quorum does not start another member's data",
      { ...noQuorum, ...data({ wal: wal(newId) }) },
      /member list/,
    ],
    [
      "a lost quorum does not start another cluster's data",
      { ...noQuorum, ...data({ wal: wal(oldId, otherCluster) }) },
      /member list/,
    ],
  ]);
});

describe("the removed member's data", () => {
  const restored = { localNode: localNode({ previousIds: [otherCluster] }) };
  const foreign = data({ wal: wal(oldId, otherCluster) });
  testCases({ ...stopped(), cluster: cluster([0, 1], [0, 1]) }, [
    ['is moved aside', {}, 'quarantineData'],
    ['is recognized by its WAL in another directory', data({ dir: otherDir }), 'quarantineData'],
    ['is moved aside if a restore abandoned it', { ...foreign, ...restored }, 'quarantineData'],
    ['stays until etcd has stopped', running(), 'stopEtcd'],
    ['stays if it cannot be inspected', data({ kind: 'unknown' }), /cannot inspect/],
    ['stays if another disk is mounted', data({ fileSystem: 'other' }), /different file system/],
    ["stays if it is another cluster's", foreign, /belongs to cluster d0/],
    [
      "stays if another member's directory has replaced it",
      data({ dir: otherDir, wal: wal(newId) }),
      /not the same directory/,
    ],
    [
      'stays if only its inode matches, on an unknown disk',
      data({ dir: { dev: 9, ino: 2 }, wal: noWal, fileSystem: 'neverSeen' }),
      /not the same directory/,
    ],
  ]);
});

describe('before the new member is added,', () => {
  const inactive = { durations: { [`inactive:${newId}`]: 3_600_000 } };
  const retried = (attempts: number, stalledMs: number) => ({ journal: journal({ attempts }), stalledMs });
  testCases(wipedState({ cluster: cluster([0, 1], [0, 1]) }), [
    ['a failed attempt delays the next', retried(2, 9_000), /attempt 3 starts in/],
    ['the delay is at most five minutes', retried(20, 300_000), 'addMember'],
    ["an unstarted voter with this node's peer URL is reused", listed({ started: false }), 'adoptEntry'],
    ["a learner with this node's peer URL is reused", listed({ role: 'learner' }), 'adoptEntry'],
    ['a voter that another host may run is left alone', listed({}), /two hosts/],
    ['that voter is removed once it is inactive', { ...listed({}), ...inactive }, 'removeMember'],
    ['that voter stays if the quorum needs it', { ...listed({}, oneHealthy), ...inactive }, /1 of 3 voters/],
  ]);
});

describe("the new member's first start", () => {
  const peerLists = (...lists: (typeof newId)[][]) =>
    listed(
      { role: 'learner', started: false },
      { local: lists.map((ids, at) => ({ node: `etcd${at}`, ids })) },
    );
  testCases(wipedState({ journal: journal({ newId }), ...peerLists([newId]) }), [
    ['proceeds if the peers list it', {}, 'startJoin'],
    ['waits if no peer responds', peerLists(), /member list on a peer/],
    ['waits for a peer that does not list it', peerLists([newId], []), /member list on etcd1/],
    ['waits for a peer that still lists the old member', peerLists([oldId, newId]), /member list on etcd0/],
    ['waits if another disk is mounted', data({ wal: noWal, fileSystem: 'other' }), /different file system/],
    ['waits if the unit is masked', stopped({ kind: 'masked' }), /masked/],
    ['waits while etcd is stopping', stopped({ kind: 'deactivating', forMs: 1 }), /not written its WAL/],
    ['is stopped if it writes no WAL for a minute', running(), 'stopEtcd'],
  ]);
});

describe('the new member', () => {
  const responds = (change: object) => running({ memberId: newId, ...change });
  const exits = (corruptInARow: number, code = '') => ({ exits: { corruptInARow, code, text: '' } });
  const unreadable = { kind: 'unreadable', why: 'empty' } as const;
  const disk = (behind: boolean) =>
    ({
      disk: { kind: 'checked', position: undefined, remembered: undefined, why: '', behind, forMs: 0 },
    }) as const;
  const joining = {
    journal: journal({ newId, joining: true }),
    localNode: localNode({ memberId: newId }),
    ...listed({ role: 'learner' }),
  };
  testCases({ ...joining, ...data({ wal: wal(newId) }), ...responds({}) }, [
    ['is promoted once it has caught up', {}, 'promote'],
    ['is not promoted while it lags', responds({ appliedIndex: '89' }), /applied 89 of 100/],
    ['is not promoted without a quorum', listed({ role: 'learner' }, oneHealthy), /1 of 2 voters/],
    ['is not promoted if another member responds', responds({ memberId: oldId }), /to respond/],
    ['completes the repair once it serves', listed({}), 'finishRepair'],
    ['does not complete it before', { ...listed({}), ...responds({ healthy: false }) }, /linearizable read/],
    ['is stopped if it has been removed', { cluster: cluster([0, 1], [0, 1]) }, 'stopEtcd'],
    ['is stopped if it has joined another cluster', data({ wal: wal(newId, otherCluster) }), 'stopEtcd'],
    ['has an unreadable WAL moved aside', { ...stopped(), ...data({ wal: unreadable }) }, 'quarantineData'],
    [
      'leaves the data of another disk alone',
      { ...stopped(), ...data({ wal: unreadable, fileSystem: 'other' }) },
      /different file system/,
    ],
    [
      'is started again after two corruption errors',
      { ...stopped(), ...disk(false), ...exits(2) },
      'startEtcd',
    ],
    ['is removed after three', { ...stopped(), ...exits(3) }, 'takeBack'],
    ['is kept if it runs after three', exits(3), 'promote'],
    ['is removed if etcd reports lost entries', { ...stopped(), ...exits(1, 'tocommit') }, 'takeBack'],
    ['is removed if its WAL was rolled back', { ...stopped(), ...disk(true) }, 'takeBack'],
    [
      'is removed if its database is damaged',
      { ...stopped(), database: { kind: 'damaged', reason: '', override: '' } },
      'takeBack',
    ],
  ]);
});
