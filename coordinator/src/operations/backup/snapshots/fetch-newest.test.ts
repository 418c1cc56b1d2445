import { readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, it } from 'vitest';
import { damagedDatabase, FakeCluster, interruption } from '../../recovery/testing/fake-cluster.js';
import { snapshotContent } from '../../recovery/testing/fake-node.js';
import { temporaryDirectory } from '../../recovery/testing/test-state.js';
import { fetchNewestSnapshot } from './fetch-newest.js';
import { fetchedFileName, keepRecordName } from './plan/fetched-files.js';

let fake: FakeCluster;
let to: string;
let incarnationId: string;
const nameOf = (day: number) => `c1-2020010${day}T000000Z-rev${day}.snapshot.db`;
const pathOf = (day: number) => join(to, fetchedFileName({ name: nameOf(day) }, incarnationId));
const fetch = (keep = 1) => fetchNewestSnapshot(fake.context, { to, keep });
const contents = () =>
  readdirSync(to)
    .filter((name) => !name.endsWith('.keep'))
    .map((name) => readFileSync(join(to, name), 'utf8'))
    .sort();

function schedule(day: number, more: Partial<StoredSnapshot> = {}): void {
  const at = `2020-01-0${day}T00:00:00.000Z`;
  fake.nodes[0].store(`day ${day}`, {
    name: nameOf(day),
    origin: 'scheduled',
    at,
    verified: { at, content: snapshotContent },
    ...more,
  });
}

beforeEach(async () => {
  fake = await FakeCluster.create();
  to = temporaryDirectory();
  incarnationId = (await fake.record()).bootstrapId;
  for (const day of [1, 2]) writeFileSync(pathOf(day), `day ${day}`);
});

it('copies the newest verified scheduled snapshot once, and keeps the requested number', async () => {
  schedule(3);
  schedule(4, { verified: null });
  schedule(5, { origin: 'received' });
  schedule(6, { name: nameOf(6).replace('c1', 'c2') });
  await fetch(2);
  expect((await fetch(2)).copied).toBe(false);
  expect(contents()).toEqual(['day 2', 'day 3']);
});

describe('without --keep, a directory with 11 copies', () => {
  const recordOf = (id: string, cluster = 'c1') =>
    join(to, keepRecordName(fetchedFileName({ name: nameOf(1).replace('c1', cluster) }, id)));
  const fetchDay = async (day: number, keep?: number) => {
    schedule(day);
    await fetchNewestSnapshot(fake.context, { to, keep });
    return contents().length;
  };
  beforeEach(() => {
    for (let year = 2011; year <= 2019; year++)
      writeFileSync(pathOf(1).replace('c1-2020', `c1-${year}`), `year ${year}`);
  });

  it('uses the last --keep', async () => {
    expect([await fetchDay(2, 30), await fetchDay(3), await fetchDay(4)]).toEqual([11, 12, 13]);
    expect([await fetchDay(5, 2), await fetchDay(6)]).toEqual([2, 2]);
  });

  it.each([
    ['no record', () => {}],
    ['a damaged record', () => writeFileSync(recordOf(incarnationId), '3')],
    ['a lower count of a cluster with the same name', () => writeFileSync(recordOf('00000000'), '1\n')],
    ['a higher count of another cluster', () => writeFileSync(recordOf('00000000', 'c2'), '30\n')],
  ])('and %s replaces only the oldest with each new one', async (_, arrange) => {
    arrange();
    expect([await fetchDay(2), await fetchDay(3), await fetchDay(4)]).toEqual([11, 11, 11]);
    expect(contents()).not.toContain('year 2012');
  });

  it('grows to the count from before a restore', async () => {
    writeFileSync(recordOf('00000000'), '12\n');
    expect([await fetchDay(3), await fetchDay(4)]).toEqual([12, 12]);
  });
});

it('fills a directory without a record to 8 copies', async () => {
  for (const day of [3, 4, 5, 6, 7, 8, 9]) {
    schedule(day);
    await fetchNewestSnapshot(fake.context, { to, keep: undefined });
  }
  expect(contents()).toEqual([2, 3, 4, 5, 6, 7, 8, 9].map((day) => `day ${day}`));
});

it('neither copies a defective snapshot nor deletes an earlier copy of one', async () => {
  schedule(1);
  schedule(2, { verified: null });
  schedule(3);
  schedule(4, { verified: null });
  const { defect } = damagedDatabase;
  fake.nodes[0].amend('snapshot.defects', { defects: { [nameOf(4)]: defect, [nameOf(2)]: defect } });
  await fetch();
  expect(contents()).toEqual(['day 2', 'day 3']);
});

it('reports a newer snapshot with damaged metadata as skipped', async () => {
  schedule(3);
  fake.nodes[0].amend('snapshot.withoutMetadata', { names: [nameOf(2), nameOf(4)] });
  expect((await fetch()).skipped).toMatchObject([{ node: 'etcd0', name: nameOf(4) }]);
});

it('moves a damaged copy aside and downloads it again', async () => {
  schedule(3);
  writeFileSync(pathOf(3), 'damaged');
  await fetch();
  expect(contents()).toEqual(['damaged', 'day 3']);
});

it.each<[string, () => unknown, string]>([
  ['the download fails', () => fake.nodes[0].fail('snapshot.readBinary'), 'could be downloaded'],
  [
    'the download is interrupted',
    () => fake.nodes[0].fail('snapshot.readBinary', interruption),
    'interrupted',
  ],
  ['the snapshot would fill the disk', () => schedule(4, { bytes: 2 ** 60 }), 'is free'],
])('deletes nothing if %s', async (_, arrange, message) => {
  schedule(3);
  arrange();
  await expect(fetch()).rejects.toThrow(message);
  expect(contents()).toEqual(['day 1', 'day 2']);
});

it('deletes nothing if a concurrent run writes a damaged copy first', async () => {
  schedule(3);
  fake.nodes[0].before['snapshot.readBinary'] = () => writeFileSync(pathOf(3), 'damaged');
  await expect(fetch()).rejects.toThrow('changed after it was written');
  expect(contents()).toEqual(['damaged', 'day 1', 'day 2']);
});

it('deletes only its own partial files, after 30 minutes', async () => {
  schedule(2);
  const files = [
    [`${pathOf(3)}.a.part`, 31, 'abandoned'],
    [`${pathOf(3)}.b.part`, 25, 'running'],
    [join(to, 'other.part'), 31, 'foreign'],
  ] as const;
  for (const [path, minutes, text] of files) {
    writeFileSync(path, text);
    utimesSync(path, 0, Date.now() / 1000 - minutes * 60);
  }
  await fetch();
  expect(contents()).toEqual(['day 2', 'foreign', 'running']);
});

it('refuses a missing directory or an empty path', async () => {
  to = join(to, 'unmounted');
  await expect(fetch()).rejects.toThrow('no such directory');
  to = '';
  await expect(fetch()).rejects.toThrow('--to is empty');
});
