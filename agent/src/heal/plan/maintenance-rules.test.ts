import type { MaintenancePolicy } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import { guardQuorumWithout } from './guards/guards.js';
import { planHeal } from './plan-heal.js';
import {
  defragged,
  full,
  mib,
  noSpace,
  type Situation,
  small,
  state,
  withPeer,
} from './testdata/maintenance-states.js';
import {
  cluster,
  member,
  observed,
  peer,
  testMemberId,
  unreachablePeer,
  wipedState,
} from './testdata/observed-states.js';

const closed: MaintenancePolicy['window'] = { days: ['sun'], from: '01:00', to: '02:00', timeZone: 'UTC' };
const pause = { until: '2030-01-01T00:00:00Z', by: 'operator', reason: 'test' };

/** Returns the planned step, or else the first reason why maintenance is waiting. */
function outcome(situation: Situation): string | undefined {
  const { decision, waiting } = planHeal(state(situation));
  const wait = waiting.find(({ rule }) => !['noSpace', 'hostSilent', 'lowDiskSpace'].includes(rule));
  return decision?.step.kind ?? (wait && `${wait.rule}/${wait.cause ?? ''}`);
}

const oldPatroni = { patroni: { kind: 'checked', endangered: ['/service/db/'] } } as const;

const replacing = {
  nodes: [0, 2],
  peers: [peer(0), peer(1, { intent: 'repairing' })],
  sizes: full,
  alarms: [noSpace],
};

test.each<[string, Situation, string | undefined]>([
  ['a fragmented follower', {}, 'defragment'],
  ['no maintenance section', { maintenance: undefined }, undefined],
  ['too few reclaimable bytes', { sizes: { fileBytes: 100 * mib, usedBytes: 10 * mib } }, undefined],
  ['too small a reclaimable share', { sizes: { fileBytes: 500 * mib, usedBytes: 300 * mib } }, undefined],
  ['etcd 3.3 far from the quota', { sizes: { usedBytes: undefined } }, undefined],
  ['etcd 3.3 near the quota', { sizes: { ...full, usedBytes: undefined } }, 'defragment'],
  ['a defragmentation within the hour', { facts: { lastDefrag: defragged } }, undefined],
  [
    'a failed attempt',
    { facts: { lastDefrag: { ...defragged, failed: true, setbacks: 1 } } },
    'defragment/backoff',
  ],
  ['a closed window', { settings: { window: closed } }, 'defragment/window'],
  [
    'a closed window near the quota',
    { settings: { window: closed }, sizes: { fileBytes: 900 * mib } },
    'defragment',
  ],
  ['two members near the quota', { nodes: [0, 2], sizes: { fileBytes: 900 * mib } }, 'defragment/noWindow'],
  [
    'one member inside a window',
    { nodes: [2], settings: { window: { ...closed, days: ['wed'], to: '13:00' } } },
    'defragment',
  ],
  ['two members on NOSPACE', { nodes: [0, 2], sizes: full, alarms: [noSpace] }, 'defragment'],
  [
    'two of three members during a repair',
    {
      nodes: [0, 2],
      peers: [peer(0), unreachablePeer(1)],
      settings: { window: { ...closed, days: ['wed'], to: '13:00' } },
    },
    'defragment/members',
  ],
  [
    'NOSPACE long after an ineffective attempt',
    {
      sizes: full,
      alarms: [noSpace],
      facts: { lastDefrag: { ...defragged, agoMs: 600_000, afterBytes: full.fileBytes, setbacks: 1 } },
    },
    'defragment',
  ],
  [
    'NOSPACE while a member is being replaced',
    { ...replacing, durations: { peerRepairing: 0 } },
    'defragment/members',
  ],
  [
    'NOSPACE while a replacement is stuck',
    { ...replacing, durations: { peerRepairing: 120_000 } },
    'defragment',
  ],
  ['etcd 3.5.5', { sizes: { version: '3.5.5' } }, 'defragment/defragBug'],
  ['a full disk', { localNode: { ...observed().localNode, freeBytes: 150 * mib } }, 'defragment/copySpace'],
  ['an old Patroni', { facts: oldPatroni }, 'defragment/oldPatroni'],
  [
    'an old Patroni and a leader',
    { nodes: [2, 3, 4], others: small, facts: oldPatroni },
    'defragment/oldPatroni',
  ],
  ['an old Patroni near the quota', { facts: oldPatroni, sizes: { fileBytes: 900 * mib } }, 'defragment'],
  ['an old Patroni on NOSPACE', { facts: oldPatroni, sizes: full, alarms: [noSpace] }, 'defragment'],
  [
    'a failed search for Patroni',
    { facts: { patroni: { kind: 'unreadable', why: '' } } },
    'defragment/oldPatroni',
  ],
  ['a pause', { pause }, 'defragment/notPaused'],
  ['a paused peer', withPeer({ paused: true }), 'defragment/notPaused'],
  ['an unreachable agent', { peers: [peer(0), unreachablePeer(1)] }, 'defragment/agents'],
  ['an agent that missed the spec', withPeer({ generation: 0 }), 'defragment/agents'],
  ['a peer that needs a repair', withPeer({ intent: 'rejoin' }), 'defragment/members'],
  ['an unhealthy member', { cluster: cluster([0, 1, 2], [0, 2]) }, 'defragment/members'],
  ['a lagging member', { others: { appliedIndex: '100' } }, 'defragment/members'],
  [
    'a learner',
    {
      cluster: cluster([0, 1, 2, 3], [0, 1, 2, 3], {
        members: [member(0), member(1), member(2), member(3, { role: 'learner' })],
      }),
    },
    'defragment/members',
  ],
  ["an operator's command", { facts: { blockedBy: 'coordinator restart' } }, 'defragment/otherWork'],
  [
    'a drain',
    { cluster: cluster([0, 1, 2], [0, 1, 2], { drain: { node: 'etcd1', remainingMs: 1 } }) },
    'defragment/otherWork',
  ],
  ['a snapshot on a peer', withPeer({ maintenance: 'held' }), 'defragment/turn'],
  ['a peer that is defragmenting', withPeer({ maintenance: 'defragmenting' }), 'defragment/turn'],
  ['a queued follower with a lower name', withPeer({ maintenance: 'queued' }), 'defragment/turn'],
  ['a queued leader', { peers: [peer(0, { maintenance: 'queued' }), peer(1)] }, 'defragment'],
  ['a leader with fragmented followers', { nodes: [2, 3, 4] }, 'defragment/turn'],
  ['a leader whose followers are done', { nodes: [2, 3, 4], others: small }, 'handOver'],
  [
    'a leader whose followers never queue',
    { nodes: [2, 3, 4], durations: { defragDue: 20_000 } },
    'handOver',
  ],
])(
  'the agent decides whether to defragment the local member, wait or do nothing, given %s',
  (_, situation, expected) => {
    expect(outcome(situation)).toBe(expected);
  },
);

describe('when the database is near its quota', () => {
  const settings = { emergencyRetention: 1_000 };
  const compacted = {
    agoMs: 20_000,
    revision: '3000',
    failed: false,
    wasAlarmed: false,
    lowestBytes: 980 * mib,
  };

  test('the history is compacted to the configured emergencyRetention, even with a member down', () => {
    const situation = { settings, sizes: full, cluster: cluster([0, 1, 2], [0, 2]) };
    expect(planHeal(state(situation)).decision?.step).toEqual({ kind: 'compact', revision: '4000' });
  });

  test.each<[string, Situation]>([
    ['without an emergency retention', { settings: {} }],
    ['if the history is within the retention', { settings: { emergencyRetention: 5_000 } }],
    ['again before the data has grown', { facts: { lastCompaction: compacted } }],
    ['during a pause', { pause }],
    ["during an operator's command", { facts: { blockedBy: 'coordinator quota set' } }],
    ['during a CORRUPT alarm', { alarms: [{ memberId: testMemberId(0), type: 'CORRUPT' }] }],
    ['for an alarm that outlived its cause', { sizes: small, alarms: [noSpace] }],
  ])('the history is not compacted %s', (_, situation) => {
    expect(outcome({ settings, sizes: full, ...situation })).not.toBe('compact');
  });

  const measured = { prefixes: { agoMs: 0, revision: '5000', text: 'largest prefixes: /a/', evidence: {} } };
  const settled = { sizes: full, facts: measured, durations: { nearQuota: 60_000 } };
  test.each<[string, Situation]>([
    ['compactHistory/otherWork', { settings, sizes: full, facts: { blockedBy: 'coordinator restart' } }],
    ['quotaFull/', { ...settled, settings: { emergencyRetention: 5_000 } }],
    ['quotaFull/noRetention', settled],
  ])('the agent reports why it cannot free space by compacting (rule/cause: %s)', (expected, situation) => {
    expect(outcome(situation)).toBe(expected);
  });

  test('if live data fills the quota, the agent measures the largest key prefixes instead of compacting and defragmenting again', () => {
    const facts = {
      lastCompaction: { ...compacted, revision: '4000', wasAlarmed: true },
      lastDefrag: { ...defragged, afterBytes: 1_000 * mib, setbacks: 1 },
    };
    expect(outcome({ nodes: [2, 3, 4], settings, sizes: full, alarms: [noSpace], facts })).toBe(
      'measurePrefixes',
    );
  });

  test.each([
    ['keys were deleted during the alarm', '4999', 15_000, [noSpace], true],
    ['keys are still being deleted', '4999', 1_000, [noSpace], false],
    ['nothing has changed', '5000', 15_000, [noSpace], false],
    ['clients are writing', '4999', 15_000, [], false],
  ])(
    'the largest key prefixes are measured again only after deletions during a NOSPACE alarm have finished: %s',
    (_, revision, agoMs, alarms, isDue) => {
      const facts = {
        lastDefrag: { ...defragged, afterBytes: 1_000 * mib, setbacks: 1 },
        prefixes: { ...measured.prefixes, revision, agoMs },
      };
      expect(outcome({ ...settled, nodes: [2, 3, 4], alarms, facts }) === 'measurePrefixes').toBe(isDue);
    },
  );

  test.each([
    [1, 'defragment'],
    [2, 'defragment/backoff'],
  ])(
    'after %i ineffective defragmentations, a new compaction allows one immediate retry at most (next step: %s)',
    (setbacks, expected) => {
      const facts = {
        lastCompaction: { ...compacted, agoMs: 1_000, revision: '4000', wasAlarmed: true },
        lastDefrag: { ...defragged, afterBytes: 1_000 * mib, setbacks },
        prefixes: { agoMs: 0, revision: '5000', text: '', evidence: {} },
      };
      expect(outcome({ settings, sizes: full, alarms: [noSpace], facts })).toBe(expected);
    },
  );

  test.each([
    ['is smaller', small.fileBytes, '5000', true],
    ['is as large', full.fileBytes, '5000', false],
    ['is smaller, but has other data', small.fileBytes, '10', false],
  ])(
    "on etcd 3.3, another member's file that %s decides whether a defragmentation is repeated",
    (_, fileBytes, revision, isRepeated) => {
      const situation = {
        sizes: { ...full, usedBytes: undefined },
        others: { fileBytes, revision, usedBytes: undefined },
        alarms: [noSpace],
        facts: { lastDefrag: { ...defragged, agoMs: 40_000, afterBytes: full.fileBytes, setbacks: 1 } },
      };
      expect(outcome(situation) === 'defragment').toBe(isRepeated);
    },
  );

  test.each<[string, Situation, string | undefined]>([
    ['every member has space', {}, 'disarm'],
    ['a member is still full', { others: full }, undefined],
    ['it has just returned', { facts: { lastDisarmAgoMs: 5_000 } }, 'disarmNoSpace/backoff'],
    ['healing is paused', { pause }, 'disarmNoSpace/notPaused'],
    [
      'CORRUPT is also active',
      { alarms: [noSpace, { memberId: testMemberId(0), type: 'CORRUPT' }] },
      undefined,
    ],
  ])('the agent decides whether to disarm a NOSPACE alarm when %s', (_, situation, expected) => {
    expect(outcome({ nodes: [2, 3, 4], sizes: small, alarms: [noSpace], ...situation })).toBe(expected);
  });
});

describe('during NOSPACE with a member or agent unavailable', () => {
  const alarmed = { sizes: full, alarms: [noSpace] };
  const oneDown = cluster([0, 1, 2], [0, 2], { alarms: [noSpace] });
  const noAgent = { peers: [peer(0), unreachablePeer(1)] };
  const reachability = { node: 'etcd1', agent: 'up', agentForMs: 1, etcd: 'healthy', etcdForMs: 1 } as const;

  test.each<[string, Situation, string]>([
    ['an unreachable agent', noAgent, 'defragment'],
    ['a dead host', { ...noAgent, cluster: oneDown, durations: { memberMissing: 10_000 } }, 'defragment'],
    ['an agent that missed the spec', withPeer({ generation: 0 }), 'defragment'],
    [
      'a member that may be restarting',
      { cluster: oneDown, durations: { memberMissing: 1 } },
      'defragment/members',
    ],
    [
      'an agent that has just become unreachable',
      { peers: [peer(0), { node: 'etcd1', kind: 'silent', forMs: 1_000, why: '' }] },
      'defragment/turn',
    ],
    [
      'an agent that vanished while defragmenting',
      { ...noAgent, facts: { defragmentingPeers: ['etcd1'] } },
      'defragment/turn',
    ],
    [
      'an agent that a peer still reaches',
      { peers: [peer(0, { sights: [reachability] }), unreachablePeer(1)] },
      'defragment/agents',
    ],
    [
      'a minority of the members',
      { cluster: { ...oneDown, healthy: [testMemberId(2)] } },
      'defragment/members',
    ],
    ['a minority of the agents', { peers: [unreachablePeer(0), unreachablePeer(1)] }, 'defragment/agents'],
  ])(
    'the agent decides whether to defragment the local member or wait, given %s',
    (_, situation, expected) => {
      expect(outcome({ ...alarmed, ...situation })).toBe(expected);
    },
  );

  const stepOf = (situation: Situation) =>
    planHeal(state({ alarms: [noSpace], sizes: small, others: full, ...situation })).decision?.step;

  test('a member whose agent is unreachable is defragmented remotely, by only the first of the other agents', () => {
    expect(stepOf({ nodes: [2, 3, 4], peers: [peer(3), unreachablePeer(4)] })).toEqual({
      kind: 'defragment',
      peer: 'etcd4',
    });
    expect(stepOf(noAgent)).toBeUndefined();
  });

  test('a leader whose agent is unreachable is defragmented last, after a leadership transfer', () => {
    const situation = { nodes: [4, 2, 3], durations: { defragDue: 20_000 } };
    expect(
      stepOf({ ...situation, peers: [peer(3, { maintenance: 'queued' }), unreachablePeer(4)] }),
    ).toBeUndefined();
    expect(stepOf({ ...situation, peers: [peer(3), unreachablePeer(4)] })).toEqual({
      kind: 'handOver',
      to: testMemberId(2),
      peer: 'etcd4',
    });
  });

  test('the alarm is disarmed once a quorum has space', () => {
    const { members } = state({ nodes: [2, 3], sizes: small }).maintenance!;
    expect(stepOf({ nodes: [2, 3, 4], facts: { members } })?.kind).toBe('disarm');
    expect(stepOf({ nodes: [2, 3, 4], facts: { members: members.slice(0, 1) } })).toBeUndefined();
  });

  test('the alarm that a returning member raised is disarmed as soon as that member is defragmented', () => {
    const facts = { lastDisarmAgoMs: 5_000, nearQuotaAgoMs: 1_000 };
    expect(stepOf({ nodes: [2, 3, 4], others: small, facts })?.kind).toBe('disarm');
  });
});

test.each<[string, MaintenancePolicy['emergencyRetention'], Situation, string | undefined]>([
  ['auto keeps 1000 revisions at first', 'auto', { facts: {} }, '4000'],
  ['auto keeps 1000 revisions without an alarm', 'auto', { alarms: [] }, '4000'],
  ['auto keeps no history that fills the quota', 'auto', {}, '5000'],
  ['a number of revisions is always kept', 1_000, {}, '4000'],
])(
  'the emergencyRetention setting selects the revision to compact to near the quota: %s',
  (_, emergencyRetention, situation, revision) => {
    const facts = { lastDefrag: { ...defragged, afterBytes: full.fileBytes, setbacks: 1 } };
    const observedState = state({
      settings: { emergencyRetention },
      sizes: full,
      alarms: [noSpace],
      facts,
      ...situation,
    });
    expect(planHeal(observedState).decision?.step).toEqual({ kind: 'compact', revision });
  },
);

test('a member that lost its data is repaired before any compaction or defragmentation', () => {
  expect(planHeal(wipedState({ maintenance: state({}).maintenance })).decision?.step.kind).toBe(
    'beginRepair',
  );
});

test('a member that is blocked by defragmentation is not restarted', () => {
  const blocked = { own: { kind: 'silent', why: 'timeout' }, durations: { silent: 600_000 } } as const;
  expect(outcome(blocked)).toBe('restartEtcd');
  expect(outcome({ ...blocked, facts: { running: 'defragment' } })).toBe('defragment/');
});

test('no voter is stopped if quorum depends on a member that is about to be defragmented', () => {
  expect(
    guardQuorumWithout(cluster([0, 1, 2], [0, 1, 2], { defragmenting: [testMemberId(1)] }), testMemberId(2))
      .ok,
  ).toBe(false);
});
