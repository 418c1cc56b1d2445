import { expect, it } from 'vitest';
import { parsePointInTime } from '../../base/point-in-time.js';
import type { UnfinishedOperation } from '../../cluster/record/unfinished-restore.js';
import { rebuildAuditAliases, refuseOtherRecoveryPoint } from './refuse-other-recovery-point.js';
import type { RebuildRequest } from './request.js';

const nowMs = Date.parse('2026-01-01T12:00:00Z');
const request = (until?: string, more = {}) =>
  ({
    snapshot: 'latest',
    exact: false,
    recoveryFile: 'r.txt',
    until: until && parsePointInTime(until, nowMs),
    ...more,
  }) as RebuildRequest;
const interrupted = {
  isFinished: false,
  operation: { resume: 'coordinator restore --resume', canUndo: false } as UnfinishedOperation,
};
const started = { ...rebuildAuditAliases(request('10m')), exact: false, restoredRevision: '19' };

it('an interrupted rebuild resumes with the same age, or with the time that it printed', () => {
  for (const until of ['10m', started.pinnedAlias.split(' ').at(-1)])
    expect(() => refuseOtherRecoveryPoint(started, request(until), interrupted)).not.toThrow();
  expect(started.pinnedAlias).toContain('2026-01-01T');
});

it('an interrupted rebuild refuses another point, snapshot or --exact', () => {
  for (const other of [request('12'), request(), request('10m', { snapshot: 'other' })])
    expect(() => refuseOtherRecoveryPoint(started, other, interrupted)).toThrow(
      'being rebuilt from revision 19',
    );
  expect(() => refuseOtherRecoveryPoint(started, request('10m', { exact: true }), interrupted)).toThrow(
    'without --exact',
  );
});

it('a finished rebuild refuses only an explicit other point', () => {
  expect(() => refuseOtherRecoveryPoint(started, request(), { isFinished: true })).not.toThrow();
  expect(() => refuseOtherRecoveryPoint(started, request('12'), { isFinished: true })).toThrow(
    'already rebuilt from revision 19',
  );
});
