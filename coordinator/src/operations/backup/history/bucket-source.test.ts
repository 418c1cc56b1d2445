import { randomUUID } from 'node:crypto';
import { beforeEach, expect, it } from 'vitest';
import {
  type ArchivedLog,
  archivedLog,
  untilEnd,
  untilRevision,
  untilTimeOf,
} from '../../rebuild/testing/archived-log.js';
import { readDecryptionKeys } from '../snapshots/sources/decryption-keys.js';
import { findReplaySource } from './bucket-source.js';
import { openBucketSearch } from './replay-from-bucket.js';

let log: ArchivedLog;
beforeEach(async () => {
  log = await archivedLog();
  await log.segment(1, 3);
});

/** `revisions` are those of the base and of each segment's end. */
async function find(until = untilEnd, name = 'latest', defective?: string) {
  const keys = await readDecryptionKeys(log.request.recoveryFile, 'the log');
  const search = await openBucketSearch(log.cluster, { until, argument: `s3:${name}` }, keys);
  const snapshots = search.snapshots.map((each) =>
    each.name === defective ? { ...each, defective: true as const } : each,
  );
  const { base, chain, point, warnings } = await findReplaySource(
    log.cluster,
    { ...search, snapshots },
    name,
  );
  return { revisions: [base.from, ...chain].map(({ revision }) => revision), target: point.target, warnings };
}

it.each([
  ['the end', untilEnd, [3, 5, 7], 'end'],
  ['an earlier revision', untilRevision(2), [1, 3], { revision: 2, index: 0 }],
  ["a snapshot's revision", untilRevision(3), [3], { revision: 3, index: 0 }],
  ['an entry before that snapshot', untilRevision(3, 29), [1, 3], { revision: 3, index: 29 }],
  ["a segment's last entry", untilRevision(5, 50), [3, 5], { revision: 5, index: 50 }],
  ['the entry after it', untilRevision(5, 51), [3, 5, 7], { revision: 5, index: 51 }],
  ['a time', untilTimeOf(2.4), [1, 3], { revision: 2, index: 20 }],
])('reaches %s from the newest base that is not beyond it', async (_, until, revisions, target) => {
  await log.snapshot(3);
  await log.segment(3, 5);
  await log.segment(5, 7);
  expect(await find(until)).toMatchObject({ revisions, target });
});

it('skips a newer base if it is marked as defective, or if another one is named', async () => {
  const newer = await log.snapshot(2);
  expect((await find(untilEnd, 'latest', newer)).revisions).toEqual([1, 3]);
  expect((await find(untilEnd, log.base)).revisions).toEqual([1, 3]);
});

it('skips a base that is dated before the time but has later writes', async () => {
  await log.snapshot(2, { revision: 3, logIndex: 25 });
  expect((await find(untilTimeOf(2.1))).revisions).toEqual([1, 3]);
});

it('never crosses a gap, or stops at one silently', async () => {
  await log.segment(4, 5);
  await expect(find()).rejects.toThrow('has a gap');
  for (const until of [untilRevision(4), untilTimeOf(5)])
    await expect(find(until)).rejects.toThrow('after the end of the unbroken log');
  expect((await find(untilTimeOf(3))).revisions).toEqual([1, 3]);
});

it('refuses the end of a log that is older than a snapshot', async () => {
  await log.snapshot(3, { logIndex: undefined });
  expect((await find()).revisions).toEqual([1, 3]);
  await log.snapshot(4, { logIndex: undefined });
  await expect(find()).rejects.toThrow('is newer');
});

it('uses the history from before a restore only if its snapshot is named', async () => {
  await log.fake.updateRecord({ bootstrapId: randomUUID() });
  await expect(find()).rejects.toThrow(`s3:${log.base}`);
  await expect(find(untilRevision(2))).rejects.toThrow('no archived log');
  expect((await find(untilEnd, log.base)).revisions).toEqual([1, 3]);
});

it('follows a history that is newer than the state only if the cluster is lost', async () => {
  await log.snapshot(9, { incarnationId: randomUUID() });
  await expect(find()).rejects.toThrow('which history');
  await log.cluster.state.writeJson(await log.fake.record(), 'bootstrap.lost.json');
  await log.fake.updateRecord({ completedAt: undefined });
  expect(await find()).toMatchObject({ revisions: [9], warnings: [expect.stringContaining('predates')] });
});

it('ignores the segments and snapshots of a branch that the cluster has lost', async () => {
  await log.segment(3, 6);
  await log.snapshot(6);
  await log.segment(3, 4, { value: 'other', delayMs: 50_000 });
  expect(await find()).toMatchObject({ revisions: [1, 3, 4], warnings: [expect.stringContaining('forked')] });
});

it.each([
  [-3_000, -3_001],
  [60_000, 60_001],
])('resolves a time if the upload took %i ms, but not %i ms', async (plausible, implausible) => {
  await log.segment(1, 3, { delayMs: plausible });
  expect((await find(untilTimeOf(2))).warnings).toHaveLength(plausible > 0 ? 1 : 0);
  await log.segment(1, 3, { delayMs: implausible });
  await expect(find(untilTimeOf(2))).rejects.toThrow('cannot determine the revision');
});

it.each([
  ['revision', '-rev5-', '-rev6-'],
  ['time', '0.age', '1.age'],
])('rejects a segment whose name has the wrong %s', async (_, from, to) => {
  const key = await log.segment(3, 5);
  log.objects.set(key.replace(from, to), log.objects.get(key)!).delete(key);
  await expect(find(untilTimeOf(4))).rejects.toThrow('than its name says');
});
