import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { recoveryPlanText } from '../../../../cli/commands/recovery/recover-view.js';
import {
  type FakeDisk,
  fixedTimestamp,
  memberIdOf,
  reachableNode,
  recoveryInputs,
  unreachableNode,
} from '../testing/reports.js';
import { describeDataLoss } from './data-loss.js';
import type { RecoveryInputs } from './inputs.js';
import { isRecoveryPlanStillValid, planQuorumRecovery, type QuorumRecoveryDecision } from './plan-recover.js';

function recovery(inputs: RecoveryInputs): Extract<QuorumRecoveryDecision, { kind: 'recover' }> {
  const plan = planQuorumRecovery(inputs);
  if (plan.kind !== 'recover') expect.unreachable(plan.kind);
  return plan;
}

describe('a recovery is refused', () => {
  it('if a linearizable read succeeds on any node, for its agent or for the coordinator', () => {
    const lost = [reachableNode(0, 3, {}), reachableNode(1, 3, 'wiped'), reachableNode(2, 3, 'wiped')];
    expect(planQuorumRecovery(recoveryInputs(lost)).kind).toBe('recover');
    expect(
      planQuorumRecovery(recoveryInputs([reachableNode(0, 3, { healthy: true }), ...lost.slice(1)])),
    ).toEqual({
      kind: 'quorum',
      through: ['etcd0'],
    });
    expect(planQuorumRecovery(recoveryInputs(lost, { reads: ['etcd2'] }))).toEqual({
      kind: 'quorum',
      through: ['etcd2'],
    });
  });

  it('if a majority has its data, and the plan lists the commands that start those members', () => {
    const plan = planQuorumRecovery(
      recoveryInputs([
        reachableNode(0, 3, 'wiped'),
        reachableNode(1, 3, { etcd: 'stopped', paused: true }),
        reachableNode(2, 3, { etcd: 'stopped', service: 'masked' }),
      ]),
    );
    expect(plan).toMatchObject({
      kind: 'start',
      intact: [
        { node: 'etcd1', runs: false, commands: ['coordinator heal resume'] },
        {
          node: 'etcd2',
          runs: false,
          commands: ['on etcd2: systemctl unmask etcd && systemctl enable --now etcd'],
        },
      ],
    });
  });

  it('if a majority has its data, even if the database misreports the voters as learners', () => {
    const stopped = [1, 2].map((at) => asLearners(reachableNode(at, 3, { etcd: 'stopped' })));
    expect(planQuorumRecovery(recoveryInputs([reachableNode(0, 3, 'wiped'), ...stopped]))).toMatchObject({
      kind: 'start',
      intact: [{ node: 'etcd1' }, { node: 'etcd2' }],
    });
  });

  it('if a majority is running without a leader', () => {
    expect(
      planQuorumRecovery(
        recoveryInputs([reachableNode(0, 3, {}), reachableNode(1, 3, {}), unreachableNode(2)]),
      ),
    ).toMatchObject({
      kind: 'start',
      intact: [{ runs: true }, { runs: true }],
    });
  });

  it('if an unreachable node is not named in --without', () => {
    const inputs = [
      reachableNode(0, 5, {}),
      reachableNode(1, 5, 'wiped'),
      unreachableNode(2),
      unreachableNode(3),
      unreachableNode(4),
    ];
    expect(planQuorumRecovery(recoveryInputs(inputs, { givenUp: ['etcd3'] }))).toMatchObject({
      kind: 'silent',
      missing: ['etcd2', 'etcd4'],
      enough: true,
    });
    expect(
      planQuorumRecovery(recoveryInputs(inputs, { givenUp: ['etcd2', 'etcd3', 'etcd4'] })),
    ).toMatchObject({
      kind: 'recover',
      takePart: ['etcd0', 'etcd1'],
      mayGoOn: true,
    });
  });

  it('if no node has data, and the plan lists the newest quarantined copies', () => {
    const of = (at: number, ...quarantines: readonly [string, string][]) => {
      const inputs = reachableNode(at, 3, 'wiped');
      if (inputs.kind !== 'reported') expect.unreachable();
      const kept = quarantines.map(([path, clusterId], day) => {
        return { path, clusterId, at: `2026-01-0${day + at + 1}T00:00:00.000Z`, bytes: 1, memberId: null };
      });
      return { ...inputs, report: { ...inputs.report, quarantines: kept } };
    };
    const ownClusterId = recoveryInputs([]).cluster.clusterId;
    const plan = planQuorumRecovery(
      recoveryInputs([
        of(0, ['/a', ownClusterId], ['/b', ownClusterId]),
        of(1, ['/c', 'ffffffffffffffff']),
        of(2, ['/d', ownClusterId]),
      ]),
    );
    expect(plan).toMatchObject({ kind: 'noData', aside: [{ path: '/d' }, { path: '/b' }] });
  });

  it('if --without names a reachable node, no node has data, or --from names a node without data', () => {
    const lost = [reachableNode(0, 3, {}), reachableNode(1, 3, 'wiped'), reachableNode(2, 3, 'wiped')];
    expect(planQuorumRecovery(recoveryInputs(lost, { givenUp: ['etcd1'] }))).toEqual({
      kind: 'notSilent',
      nodes: ['etcd1'],
    });
    expect(
      planQuorumRecovery(recoveryInputs([1, 2, 3].map((at) => reachableNode(at, 3, 'wiped')))).kind,
    ).toBe('noData');
    expect(planQuorumRecovery(recoveryInputs(lost, { from: 'etcd2' }))).toMatchObject({
      kind: 'noSuchSurvivor',
      survivors: ['etcd0'],
    });
  });
});

it('a re-enrolled host that has no member configuration yet can be excluded from a recovery with --without', () => {
  const fresh = reachableNode(1, 3, 'wiped');
  if (fresh.kind !== 'reported') expect.unreachable();
  const enrolled = { ...fresh, report: { ...fresh.report, spec: { kind: 'none' as const } } };
  const lost = [reachableNode(0, 3, {}), enrolled, reachableNode(2, 3, 'wiped')];
  expect(recovery(recoveryInputs(lost)).takePart, 'the restore rejects it later').toContain('etcd1');
  expect(recovery(recoveryInputs(lost, { givenUp: ['etcd1'] })).takePart).toEqual(['etcd0', 'etcd2']);
});

describe('a disk that was rolled back', () => {
  it('does not count toward a majority, because it may lack acknowledged writes', () => {
    const plan = recovery(
      recoveryInputs(
        [
          reachableNode(0, 3, { committed: 100 }),
          reachableNode(1, 3, { committed: 40, etcd: 'stopped' }),
          reachableNode(2, 3, 'wiped'),
          // The agent on etcd0 has seen member 1 at a much higher index than that member has now.
        ].map((each, at) =>
          at === 0 ? reachableNode(0, 3, { committed: 100, remembers: { 1: 90 } }) : each,
        ),
      ),
    );
    expect(plan.recommended.survivor.node).toBe('etcd0');
    expect(plan.candidates[1]!.survivor.behind).toEqual({ by: 'etcd0', index: '90' });
  });
});

describe('the surviving member that is recommended as the recovery source', () => {
  it.each<[string, FakeDisk, FakeDisk, string]>([
    ['the longest log', { committed: 95 }, { committed: 90, more: 20 }, 'index 110 in term 2'],
    [
      "a later term than a deposed leader's longer log",
      { more: 30 },
      { more: 1, term: 3 },
      'index 101 in term 3',
    ],
    ['every committed entry', { committed: 90, more: 1, term: 3 }, {}, 'highest commit index'],
    ['a log that can be replayed', { more: 5, isLearner: true }, { more: 4 }, 'up to index 104'],
  ])('has %s', (_title, worse, better, reason) => {
    const wiped = [2, 3, 4].map((at) => reachableNode(at, 5, 'wiped'));
    const plan = recovery(
      recoveryInputs([reachableNode(0, 5, worse), reachableNode(1, 5, better), ...wiped]),
    );
    expect(plan.recommended.survivor.node).toBe('etcd1');
    expect(plan.reason).toContain(reason);
  });

  it('has the highest commit index if a longer log cannot be replayed', () => {
    const plan = recovery(
      recoveryInputs([
        reachableNode(0, 5, { committed: 90, more: 20, isLearner: true }),
        reachableNode(1, 5, { committed: 95 }),
        reachableNode(2, 5, 'wiped'),
        reachableNode(3, 5, 'wiped'),
        reachableNode(4, 5, 'wiped'),
      ]),
    );
    expect(plan.recommended.survivor.node).toBe('etcd1');
    expect(plan.reason).toContain('(95, compared with 90 on etcd0)');
  });

  it('is chosen by last term, then last index, then a running etcd, if commit indexes are equal', () => {
    const wiped = [2, 3, 4].map((at) => reachableNode(at, 5, 'wiped'));
    const of = (first: FakeDisk, second: FakeDisk) =>
      recovery(recoveryInputs([reachableNode(0, 5, first), reachableNode(1, 5, second), ...wiped]))
        .recommended.survivor.node;
    expect(of({ more: 2, term: 3 }, { more: 9, term: 2 })).toBe('etcd0');
    expect(of({ more: 2 }, { more: 3 })).toBe('etcd1');
    expect(of({ etcd: 'stopped' }, {})).toBe('etcd1');
  });

  it('can be overridden with --from', () => {
    const plan = recovery(
      recoveryInputs(
        [
          reachableNode(0, 5, {}),
          reachableNode(1, 5, { committed: 50 }),
          ...[2, 3, 4].map((at) => reachableNode(at, 5, 'wiped')),
        ],
        {
          from: 'etcd1',
        },
      ),
    );
    expect(plan.chosen.survivor.node).toBe('etcd1');
    expect(plan.recommended.survivor.node).toBe('etcd0');
  });
});

describe('a confirmed recovery plan', () => {
  const wiped = [2, 3, 4].map((at) => reachableNode(at, 5, 'wiped'));
  const of = (first: FakeDisk, second: FakeDisk, from?: string) =>
    recovery(recoveryInputs([reachableNode(0, 5, first), reachableNode(1, 5, second), ...wiped], { from }));

  it('stays valid if another member ties with the chosen one, but not if another gets ahead or the chosen one loses entries', () => {
    const before = of({}, { etcd: 'stopped' });
    expect(isRecoveryPlanStillValid(before, of({ etcd: 'stopped' }, {}, 'etcd0'), false)).toBe(true);
    const further = of({}, { committed: 101 }, 'etcd0');
    expect(isRecoveryPlanStillValid(before, further, false)).toBe(false);
    expect(isRecoveryPlanStillValid(before, further, true)).toBe(true);
    expect(isRecoveryPlanStillValid(before, of({ committed: 99 }, { committed: 99 }, 'etcd0'), true)).toBe(
      false,
    );
  });

  it('becomes invalid if the set of reachable nodes changes', () => {
    const inputs = [
      reachableNode(0, 5, {}),
      reachableNode(1, 5, 'wiped'),
      ...wiped.slice(0, 2),
      unreachableNode(4),
    ];
    const before = recovery(recoveryInputs(inputs, { givenUp: ['etcd4'] }));
    expect(
      isRecoveryPlanStillValid(before, recovery(recoveryInputs([...inputs.slice(0, 4), wiped[2]!])), false),
    ).toBe(false);
  });
});

describe('the potential data loss', () => {
  const wiped = [reachableNode(1, 3, 'wiped'), reachableNode(2, 3, 'wiped')];
  const lossesOf = (disk: FakeDisk, others = wiped) =>
    recovery(recoveryInputs([reachableNode(0, 3, disk), ...others])).chosen.losses;

  it("is an unknown number of writes after the survivor's last linearizable read", () => {
    expect(lossesOf({ servedIndex: 100 })).toEqual({
      kept: { before: fixedTimestamp },
      missing: undefined,
      unconfirmed: '0',
    });
  });

  it.each([
    ['no WAL ends later', {}, 'no sign of lost writes'],
    ['a WAL has another entry', { more: 1 }, 'unknown number'],
    ['a WAL is gone', 'wiped', 'unknown number'],
  ] as const)('takes the WALs of damaged databases into account if %s', (_, disk, text) => {
    const damage = { kind: 'database', reason: 'page 3', override: '' } as const;
    const others = [reachableNode(1, 3, {}), reachableNode(2, 3, disk)].map((node) => ({ ...node, damage }));
    const { chosen } = recovery(recoveryInputs([reachableNode(0, 3, { servedIndex: 100 }), ...others]));
    expect(describeDataLoss(chosen)).toEqual([expect.stringContaining(text)]);
  });

  it('has no time bound if no read was recorded or the data is older than that read', () => {
    expect(lossesOf({}).kept).toHaveProperty('notKnown');
    expect(lossesOf({ servedIndex: 101 }).kept).toHaveProperty('notKnown');
  });

  it('excludes the entries after the stored commit index', () => {
    expect(lossesOf({ more: 3, servedIndex: 103, remembers: { 1: 103 } })).toEqual({
      kept: { before: fixedTimestamp },
      missing: undefined,
      unconfirmed: '0',
    });
  });

  it("includes entries seen on other members and a learner's uncommitted log tail", () => {
    const other = reachableNode(1, 3, {
      committed: 0,
      etcd: 'stopped',
      remembers: { 1: 130, 2: 125, 7: 900 },
    });
    const losses = recovery(
      recoveryInputs([reachableNode(0, 3, { more: 3, isLearner: true }), noData(other), wiped[1]!]),
    ).chosen.losses;
    expect(losses.missing).toEqual({ entries: '30', memberId: memberIdOf(1), index: '130', by: 'etcd1' });
    expect(losses.unconfirmed).toBe('3');
  });
});

describe('for any combination of disks', () => {
  const disk = fc.record({
    etcd: fc.constantFrom('runs' as const, 'stopped' as const),
    committed: fc.integer({ min: 20, max: 60 }),
    more: fc.integer({ min: 0, max: 4 }),
    term: fc.integer({ min: 1, max: 3 }),
    remembers: fc.dictionary(
      fc.constantFrom<string>('0', '1', '2', '3', '4'),
      fc.integer({ min: 0, max: 70 }),
    ),
    servedIndex: fc.integer({ min: 10, max: 70 }),
  });
  const kinds = fc.array(fc.oneof(disk, fc.constant('wiped' as const), fc.constant('silent' as const)), {
    minLength: 3,
    maxLength: 5,
  });

  it('recovery keeps every committed entry, never runs if a majority is intact, and never overstates which writes are kept', async () => {
    await fc.assert(
      fc.property(kinds, (all) => {
        const nodes = all.map((each, at) =>
          each === 'silent' ? unreachableNode(at) : reachableNode(at, all.length, each as FakeDisk | 'wiped'),
        );
        const givenUp = nodes.filter(({ kind }) => kind === 'silent').map(({ name }) => name);
        const plan = planQuorumRecovery(recoveryInputs(nodes, { givenUp }));
        expect(plan.kind).not.toBe('silent');
        if (plan.kind !== 'recover') return;
        const disks = all.flatMap((each, at) => (typeof each === 'string' ? [] : [{ ...each, at }]));
        const intact = disks.filter(({ at, term, committed, more }) =>
          disks.every((witness) => {
            const index = witness.remembers[at];
            return index === undefined || (index <= committed + more && witness.term <= term);
          }),
        );
        expect(2 * intact.length).toBeLessThanOrEqual(all.length);
        const { survivor, losses } = plan.recommended;
        for (const { committed } of disks)
          expect(Number(survivor.keptIndex)).toBeGreaterThanOrEqual(committed);
        if ('before' in losses.kept)
          expect(BigInt(survivor.report.served!.index) <= BigInt(survivor.keptIndex)).toBe(true);
        expect(describeDataLoss(plan.chosen).length).toBeGreaterThan(0);
      }),
      { numRuns: 500 },
    );
  });
});

describe('the recovery preview', () => {
  it('shows the survivors, the potential data loss and the steps', () => {
    const plan = recovery(
      recoveryInputs(
        [
          reachableNode(0, 5, { committed: 160, more: 2, servedIndex: 150, remembers: { 0: 140, 4: 170 } }),
          reachableNode(1, 5, { committed: 158, etcd: 'stopped', servedIndex: 150 }),
          reachableNode(2, 5, 'wiped'),
          unreachableNode(3),
          unreachableNode(4, true),
        ],
        { givenUp: ['etcd3', 'etcd4'] },
      ),
    );
    expect(
      recoveryPlanText('prod', plan, {
        plan,
        preview: { unreadable: 'etcd0 has no disk space' },
        warnings: [],
      }),
    ).toMatchInlineSnapshot(`
      "Cluster prod has no quorum, and too few of its 5 voters have data to form one.

      NODE   ETCD     REVISION  COMMITTED  LAST INDEX    LOG WRITTEN               COMPLETE UNTIL
      etcd0  running  150       160        162 (term 2)  2026-01-31T10:00:00.000Z  2026-01-31T10:00:00.000Z
      etcd1  stopped  >= 146    158        158 (term 2)  2026-01-31T10:00:00.000Z  2026-01-31T10:00:00.000Z
      etcd2: there is no WAL in /var/lib/etcd
      etcd3: abandoned: etcd3 (10.0.0.13:2400) does not answer
      etcd4: abandoned: etcd4 (10.0.0.14:2400) does not answer; etcd is still running

      Recommended: etcd0, because it has the most up-to-date log (index 162 in term 2, compared with 158 in term 2 on etcd1).

      If you recover from etcd0:
        - Incomplete. The result ends at raft entry 162.
        - All writes acknowledged before 2026-01-31T10:00:00.000Z (etcd0's clock) are kept. An unknown number of later writes may be lost.
        - At least 8 entries in the raft log will be lost: the agent on etcd0 has a record of member a000000000000004 at index 170, but etcd0 can be recovered only up to 162.
        - The whole raft log on etcd0 is kept, including 2 entries not marked as committed. Writes that timed out may therefore take effect.
        - etcd3, etcd4 cannot form a quorum, but clients connected only to those hosts may read stale data until the agents there are back online.
        - etcd is still running on etcd4: stop it first.
        warning: the data cannot be reviewed yet (etcd0 has no disk space); a lock may change its holder, Patroni is restored paused unless you pass --exact, and kube-controller-manager must be stopped first

      Steps:
        1. replay the raft log of etcd0 up to index 162 on a copy of its data
        2. replay the raft log of etcd1 up to index 158 on a copy of its data
        3. save a snapshot of etcd0, etcd1; skip etcd1 if the log cannot be applied
        4. copy the snapshot of etcd0 to every participating node, and test it
        5. move all data on etcd0, etcd1, etcd2 aside; nothing is deleted
        6. restore that snapshot on etcd0, etcd1, etcd2 with a new cluster ID
        7. start all members and compare their keys
        8. once the cluster serves, download the saved snapshots to this host
      To recover from another node: --from etcd1
      etcd3, etcd4: will rejoin once back online, after you run coordinator recover --resume.
      Initial members: etcd0, etcd1, etcd2."
    `);
  });
});

/** Returns the node with its data wiped. The log positions recorded by its agent are kept. */
function noData(inputs: ReturnType<typeof reachableNode>): ReturnType<typeof reachableNode> {
  if (inputs.kind !== 'reported') return inputs;
  return { ...inputs, report: { ...inputs.report, data: { kind: 'none', why: 'there is no WAL' } } };
}

/** Simulates etcd 3.5.1 to 3.5.19 after every member has been repaired once: the database lists only learners. */
function asLearners(inputs: ReturnType<typeof reachableNode>): ReturnType<typeof reachableNode> {
  if (inputs.kind !== 'reported' || inputs.report.data.kind !== 'wal') return inputs;
  const { data } = inputs.report;
  if (data.database.kind !== 'read') return inputs;
  const members = data.database.members.map((each) => ({ ...each, role: 'learner' as const }));
  return {
    ...inputs,
    report: { ...inputs.report, data: { ...data, database: { ...data.database, members } } },
  };
}

describe.each([
  { kind: 'database', reason: 'the database is damaged: page 5 is empty', override: 'touch ignore-damage' },
  { kind: 'startsFail', reason: "snapshot file doesn't exist" },
] as const)('if two of three members report "$reason"', (damage) => {
  it('the recovery uses the third, and counts the entries that only the others have', () => {
    const damaged = [0, 1].map((at) => ({
      ...reachableNode(at, 3, { etcd: 'stopped', committed: 105 }),
      damage,
    }));
    const plan = recovery(recoveryInputs([...damaged, reachableNode(2, 3, {})]));
    expect(plan.chosen).toMatchObject({ survivor: { node: 'etcd2' }, losses: { missing: { entries: '5' } } });
    expect(
      recoveryPlanText('prod', plan, { plan, preview: { unreadable: 'not read' }, warnings: [] }),
    ).toContain(damage.reason);
  });
});
