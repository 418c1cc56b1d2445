import { actionTexts, type DiskBudgetView } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import { snapshotsSchema } from '../../../store/topology/schema/snapshot-settings.js';
import { type StagedNode, waitOf } from '../../../testing/status-facts.js';
import { diagnosisOf, everyNode, failed } from '../testing/staged.js';

const MiB = 1024 ** 2;

describe('a full disk', () => {
  const problemOf = (node: StagedNode, walBytes: number, kept: DiskBudgetView['kept'] = []) => {
    const usage = { databaseBytes: 20 * MiB, walBytes, hasWalDisk: false };
    const report = { diskBudget: { shortRetention: null, kept, usage } };
    return diagnosisOf({ n1: { ...node, report } }).problems[0]!;
  };
  const low = { waits: [waitOf('lowDiskSpace')] };

  test.each([low, failed('etcdCrashes/diskFull')])(
    'names a large WAL and the setting that shrinks it',
    (node) => {
      const problem = problemOf(node, 611 * MiB);
      expect(problem.detail).toMatch(/n1: the WAL uses 611 MiB, the database 20/);
      expect(actionTexts(problem).join()).toContain('lower etcd.snapshotCount');
    },
  );

  test('names the quarantines that only an operator deletes', () => {
    const problem = problemOf(low, MiB, [
      { path: '/d.quarantine-1', bytes: MiB, reason: 'operator' },
      { path: '/d.quarantine-2', bytes: MiB, reason: 'latestRepair' },
    ]);
    expect(actionTexts(problem).at(-1)).toMatch(/on n1, delete \/d.quarantine-1$/);
  });

  test('does not suggest that setting for the WAL files that etcd always keeps', () => {
    expect(actionTexts(problemOf(low, 366 * MiB)).join()).not.toContain('snapshotCount');
  });
});

describe('a disk without space for the next snapshot', () => {
  const full = (next?: { missingBytes: number; minFreeBytes: number }): StagedNode => {
    const shortRetention = { directory: '/s', fits: 0, keep: 8, missingBytes: 900 * MiB, next };
    return { report: { diskBudget: { shortRetention, kept: [] } } };
  };
  const withMargin = (minFreeBytes: string) => ({
    snapshots: snapshotsSchema.parse({ every: '1h', minFreeBytes }),
  });
  const settings = withMargin('1GiB');
  const short = full({ missingBytes: 110 * MiB, minFreeBytes: 1024 * MiB });

  test('degrades the cluster right after a restore or an apply, and names the amount and minFreeBytes', () => {
    const scheduleHistory = { unchangedMs: 0, isComplete: true, isRestored: true, agents: [] };
    const { exit, problems } = diagnosisOf(everyNode(short), { scheduleHistory }, settings);
    expect(exit).toBe('degraded');
    expect(problems.map(({ id }) => id)).not.toContain('snapshotPending');
    expect(problems[0]!.detail).toContain('n0 needs 142 MiB more in /s');
    expect(problems[0]!.action.text).toMatch(
      /add that disk space, or lower snapshots.minFreeBytes by as much$/,
    );
  });

  test('is reported with one amount, even if snapshots are overdue', () => {
    const message =
      'the snapshot directory has 1.20 GiB free, but a snapshot, its test restore and minFreeBytes require 1.29 GiB; add 95.0 MiB';
    const agents = [{ node: 'n0', events: [{ kind: 'waiting', message, ageMs: 0 } as const] }];
    const scheduleHistory = { unchangedMs: 1, isComplete: true, isRestored: true, agents };
    const { problems } = diagnosisOf(everyNode(short), { scheduleHistory }, settings);
    const overdue = problems.find(({ id }) => id === 'snapshotsOverdue')!;
    expect(overdue.detail).toBe('n0: there is no disk space for the next snapshot');
    expect(actionTexts(overdue)).toEqual([expect.stringContaining('add the missing disk space')]);
  });

  test('is resolved as soon as a low enough minFreeBytes is applied', () => {
    expect(diagnosisOf(everyNode(short), {}, withMargin('915MiB')).exit).toBe('degraded');
    expect(diagnosisOf(everyNode(short), {}, withMargin('914MiB')).exit).toBe('ok');
  });

  test('is only a note while another node can take snapshots', () => {
    expect(diagnosisOf({ n1: short }, {}, settings)).toMatchObject({
      exit: 'ok',
      problems: [{ id: 'retentionShort' }],
    });
  });

  test('does not suggest a lower minFreeBytes if that is not enough', () => {
    const { problems } = diagnosisOf(
      everyNode(full({ missingBytes: 110 * MiB, minFreeBytes: MiB })),
      {},
      withMargin('1MiB'),
    );
    expect(problems[0]!.action.text).toMatch(/add that disk space$/);
  });
});
