import type { ClusterId } from '@etcd-agent/etcd';
import { beforeEach, describe, expect, it } from 'vitest';
import { otherBootstrapId } from '../../member/testing/fake-node.js';
import { member, observed, peer, testMemberId, unreachablePeer } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';
import {
  deriveClusterFacts,
  deriveDiskCheck,
  deriveLocalEtcd,
  deriveLocalNode,
  deriveQuorumProbes,
  type HostFacts,
} from './derive-state.js';

describe('cluster facts', () => {
  let node: StepFixture;
  beforeEach(() => {
    node = new StepFixture();
  });
  const derive = (observation = node.etcd.observation()) =>
    deriveClusterFacts(node.spec, observation, [], 'lost');
  const foreign = { clusterId: 'd000000000000000' as ClusterId };

  it("include the highest index and size, the other members' lists and any defragmentation", () => {
    node.etcd.statuses[1] = { raftIndex: '10', dbSizeBytes: 99_999 };
    const local = [member(0)];
    const observation = node.etcd.observation({
      1: { local, list: node.etcd.members.toReversed() },
      2: { local },
    });
    expect(
      derive({ ...observation, peers: [peer(0), peer(1, { maintenance: 'defragmenting' })] }),
    ).toMatchObject({
      members: node.etcd.members,
      healthy: [0, 1, 2].map(testMemberId),
      inSomeList: [0, 1, 2].map(testMemberId),
      defragmenting: [testMemberId(1)],
      lists: 2,
      leader: testMemberId(0),
      leaderIndex: '10',
      leaderDbBytes: 99_999,
      local: [{ node: 'etcd1', ids: [testMemberId(0)] }],
    });
  });

  it.each([
    ['serves no reads', {}, { list: undefined }],
    ['belongs to another cluster', foreign, {}],
    ['is not in the member list', { memberId: testMemberId(9) }, {}],
  ])('do not count a member as healthy if it %s', (_, status, change) => {
    node.etcd.statuses[0] = status;
    expect(derive(node.etcd.observation({ 0: change }))).toMatchObject({ healthy: [1, 2].map(testMemberId) });
  });

  it.each([{ id: testMemberId(7) }, { role: 'learner' }, { peerURLs: [] }] as const)(
    'are unknown if one member list differs by %j',
    (change) => {
      expect(
        derive(node.etcd.observation({ 2: { list: [member(0), member(1), member(2, change)] } })).kind,
      ).toBe('unknown');
    },
  );

  it('are unknown without a linearizable read', () => {
    const failed = { list: undefined };
    expect(derive(node.etcd.observation([failed, failed, failed]))).toMatchObject({
      kind: 'unknown',
      responding: 3,
      reading: 0,
    });
  });

  it('count neither a removed node nor another cluster toward the quorum', () => {
    node.etcd.statuses[0] = foreign;
    const reads = (unwanted: string[]) =>
      deriveQuorumProbes({ ...node.spec, unwanted }, node.etcd.observation({ 2: { list: undefined } })).map(
        ({ servesReads }) => servesReads,
      );
    expect(reads([])).toEqual([false, true, false]);
    expect(reads(['etcd1'])).toEqual([false, false]);
  });

  it.each([
    [{ generation: 2 }, true],
    [{ generation: 1 }, false],
    [{ generation: 2, bootstrapId: otherBootstrapId }, false],
    [{ generation: 2, unwanted: ['etcd0'] }, false],
  ])("a peer's spec with %j removes this node: %s", (view, isRemoved) => {
    const peers = [unreachablePeer(0), peer(1, { unwanted: ['etcd2'], ...view })];
    expect(
      deriveLocalNode(node.spec, { ...node.etcd.observation(), peers }, {} as HostFacts).removedBy !==
        undefined,
    ).toBe(isRemoved);
  });

  it.each([
    ['activating', {}, { kind: 'answers', healthy: true, memberId: testMemberId(2), appliedIndex: '1' }],
    ['active', { list: undefined, permitted: false }, { kind: 'answers', healthy: false }],
    ['active', { status: undefined, permitted: false }, { kind: 'refuses', healthy: true }],
    ['active', { status: undefined }, { kind: 'silent' }],
    ['failed', {}, { kind: 'notAsked' }],
  ] as const)('a local etcd that is %s with %o is reported as %j', (kind, change, expected) => {
    node.etcd.statuses[2] = { raftAppliedIndex: '1' };
    expect(
      deriveLocalEtcd(node.spec, node.etcd.observation({ 2: change }), { ...observed().service, kind }),
    ).toMatchObject(expected);
  });
});

const position = { term: '2', index: '9' };
const same = { ...position, by: 'etcd1', memberId: testMemberId(2) };

it.each([
  ['reaches the recorded position', false, {}, [same]],
  ['has no recorded position', false, {}, []],
  ['is damaged after the recorded position', false, { damaged: true }, [same]],
  ['is one entry short of one record', true, {}, [same, { ...same, index: '10' }]],
  ['has an older term', true, {}, [{ ...same, term: '3' }]],
  ['was truncated', true, { isCut: true }, [same]],
  ['has a hole', true, { hasHole: true }, [same]],
  ['is damaged and has no recorded position', true, { damaged: true }, []],
  ['is unreadable', true, { damaged: true, position: undefined }, [same]],
] as const)('a WAL that %s is behind: %s', (_, behind, change, records) => {
  const end = { position, why: '', isCut: false, ...change };
  expect(deriveDiskCheck(end, records)).toMatchObject({ behind });
});
