import { beforeEach, describe, expect, it } from 'vitest';
import { damagedSnapshotBytes } from '../recovery/testing/snapshot-bytes.js';
import { findRecoveryPoint, refuseChangedRecoveryPoint, refuseDamagedLatest } from './recovery-point.js';
import type { RebuildRequest } from './request.js';
import { type ArchivedLog, archivedLog, untilRevision } from './testing/archived-log.js';

it('a rebuild uses a damaged database only if the operator names it', () => {
  const damaged = { name: 's3:a', defect: { kind: 'damaged', reason: 'a zeroed page' } } as const;
  expect(() => refuseDamagedLatest({ snapshot: 'latest' } as RebuildRequest, damaged)).toThrow(
    'a zeroed page',
  );
  expect(() => refuseDamagedLatest({ snapshot: 'a' } as RebuildRequest, damaged)).not.toThrow();
});

describe('with an archived log', () => {
  let log: ArchivedLog;
  beforeEach(async () => {
    log = await archivedLog();
    await log.segment(1, 3);
  });
  const find = (more: Partial<RebuildRequest> = {}) =>
    findRecoveryPoint(log.fake.context, log.cluster, { ...log.request, ...more });

  it('replays to the end or to the requested revision', async () => {
    const { point, verify } = await find({ snapshot: log.base });
    expect(point).toMatchObject({ snapshot: `s3:${log.base}`, replaysLog: true, revision: '3' });
    expect(await verify()).toEqual([]);
    expect((await find({ until: untilRevision(2) })).point.revision).toBe('2');
  });

  it('uses a snapshot without a log only if it is named or no log goes further', async () => {
    const snapshot = await log.snapshot(3, { logIndex: undefined });
    expect((await find()).point).toMatchObject({ replaysLog: false, revision: '3' });
    expect((await find({ until: untilRevision(2) })).point).toMatchObject({
      replaysLog: true,
      revision: '2',
    });
    await log.segment(4, 5);
    await expect(find()).rejects.toThrow('has a gap');
    await log.segment(3, 4);
    expect((await find()).point).toMatchObject({ replaysLog: true, revision: '5' });
    expect((await find({ snapshot })).point).toMatchObject({ replaysLog: false, revision: '3' });
  });

  it('refuses if the log has grown since the plan', async () => {
    const { point } = await find();
    await log.segment(3, 4);
    await expect(refuseChangedRecoveryPoint(log.cluster, log.request, point)).rejects.toThrow('has changed');
  });

  it('detects a damaged segment or base while planning', async () => {
    log.objects.set(await log.segment(3, 4), Buffer.from('damaged'));
    await expect((await find()).verify()).rejects.toThrow('cannot read the log segment');
    await log.snapshot(4, {}, damagedSnapshotBytes);
    await expect((await find()).verify()).rejects.toThrow('damaged');
  });
});
