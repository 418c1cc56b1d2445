import { afterEach, expect, it } from 'vitest';
import { setCommandArgs } from '../../../base/advice/suggested-commands.js';
import {
  planQuorumRecovery,
  type QuorumRecoveryPlan,
} from '../../../operations/recovery/lost-quorum/plan/plan-recover.js';
import { requireRecoveryReport } from '../../../operations/recovery/lost-quorum/plan/refuse-recovery.js';
import {
  reachableNode,
  recoveryInputs,
  unreachableNode,
} from '../../../operations/recovery/lost-quorum/testing/reports.js';
import { recoveryPlanText, withSurvivorSnapshots } from './recover-view.js';
import { recoveryRefusedView } from './recovery-refusal.js';

afterEach(() => setCommandArgs([]));

it('the suggested command adds --without for unreachable nodes and keeps the existing options', () => {
  setCommandArgs(['recover', '--without', 'n2', '--from', 'n0', '--dry-run']);
  const observed = { candidates: [], empty: [], silent: [], voters: [], dataDirs: [] };
  const { notes } = recoveryRefusedView('c1', {
    kind: 'silent',
    missing: ['n3', 'n4'],
    enough: false,
    ...observed,
  });
  expect(String(notes?.[0])).toMatch(
    /: coordinator recover --without n2 --from n0 --without n3 --without n4 --dry-run$/,
  );
});

it('a slow agent is not treated as a host that is down or has moved', () => {
  const slow = { ...unreachableNode(2), isSlow: true };
  const plan = planQuorumRecovery(
    recoveryInputs([reachableNode(0, 3, {}), reachableNode(1, 3, 'wiped'), slow]),
  );
  const [advice] = plan.kind === 'silent' ? recoveryRefusedView('c1', plan).notes!.map(String) : [];
  expect(advice).toMatch(/^next: on etcd2: systemctl status etcd-agent/);
  expect(advice).not.toMatch(/back online|new addresses/);
});

it("the recover command's plan and result promise no snapshot of a surviving node whose log cannot be applied", () => {
  const survivors = [
    reachableNode(0, 5, { committed: 90 }),
    reachableNode(1, 5, { committed: 80, etcd: 'stopped' }),
  ];
  const plan = planQuorumRecovery(
    recoveryInputs([...survivors, ...[2, 3, 4].map((at) => reachableNode(at, 5, 'wiped'))]),
  ) as QuorumRecoveryPlan;
  expect(recoveryPlanText('c1', plan, { plan, preview: { unreadable: '' }, warnings: [] })).toContain(
    'skip etcd1 if the log cannot be applied',
  );
  expect(
    withSurvivorSnapshots({ document: undefined, table: '' }, [
      { node: 'etcd0', kind: 'saved', file: '/etcd0.db' },
      { node: 'etcd1', kind: 'skipped', why: 'its log is damaged' },
    ]).notes,
  ).toEqual([
    expect.stringMatching(/^saved a snapshot of etcd0 for/),
    expect.stringMatching(/^warning: no snapshot of etcd1 was saved/),
  ]);
});

it("a recovery exits with code 3 until every survivor's snapshot is downloaded", () => {
  const postponed = { node: 'etcd0', kind: 'postponed', why: 'interrupted' } as const;
  expect(withSurvivorSnapshots({ document: undefined, table: '' }, [postponed])).toMatchObject({
    exit: 'degraded',
    notes: [expect.stringContaining('recover --resume')],
  });
});

it('recover --from with an invalid node lists the surviving nodes in a shell comment, without pipe characters', () => {
  const plan = { kind: 'noSuchSurvivor', from: 'n2', survivors: ['n0', 'n1'] } as const;
  expect(() => requireRecoveryReport('c1', plan)).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ next: expect.stringContaining('--from NODE   # one of n0, n1') }),
    }),
  );
});
