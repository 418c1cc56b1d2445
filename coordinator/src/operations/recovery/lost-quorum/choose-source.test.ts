import { salvage } from '@etcd-agent/etcd';
import { restoreReserveBytes } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, it } from 'vitest';
import { warningText } from '../../../base/advice/warning.js';
import { type FakeCluster, interruption } from '../testing/fake-cluster.js';
import { gradeRecovery } from './plan/recovery-grade.js';
import { addArchive, clusterWithoutQuorum, recovery } from './testing/lost-quorum.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await clusterWithoutQuorum();
});

const choose = async (from?: string) => (await fake.plan(recovery(fake, { from }))).observed.source;
const distributed = () => fake.nodes[2].snapshotContents;

describe('with a log archive that has more writes than the survivor', () => {
  beforeEach(async () => {
    await fake.extendTopology('snapshots: { every: 1h, continuous: true }');
    addArchive(fake.nodes[1], 120);
  });

  it('salvages the archive, and commits to the plan that worked', async () => {
    addArchive(fake.nodes[0], 120);
    fake.nodes[0].fail('salvage.run');
    expect((await choose()).plan).toMatchObject({ best: { base: { owner: 'etcd1' } }, alternatives: [] });
    expect(distributed()).toEqual(['salvage to 120']);
  });

  it('names the backups that it cannot read, and then does not grade the result as exact', async () => {
    fake.nodes[2].loseBackupMount();
    const source = await choose();
    expect(source.warnings.map(warningText)).toContain(
      'the backups on etcd2 could not be read, and may have newer data: /mnt is not mounted',
    );
    const base = { kind: 'snapshot', warnings: [] };
    const grade = salvage.gradeSalvage({ base, lastIndex: 120, lost: [], witnesses: [] } as never);
    const exact = { ...source.plan, grade } as never;
    expect(gradeRecovery(exact)).toMatchObject({ grade: 'exact', summary: 'Exact up to raft entry 120.' });
    expect(gradeRecovery(exact, source)).toMatchObject({
      grade: 'noDamageFound',
      summary: 'No damage found in the result, which ends at raft entry 120.',
      caveats: expect.arrayContaining(['Later writes may exist in the unread backups on etcd2.']),
    });
  });

  it('falls back to the survivor and reports the loss if the salvage fails', async () => {
    fake.nodes[1].fail('salvage.run');
    const { plan, warnings } = await choose();
    expect(plan).toMatchObject({ kind: 'recover', surveyedIndex: 120 });
    expect(warnings.at(-1)).toContain('may have more writes');
    expect(distributed()).toEqual(['etcd0 data']);
  });

  it.each(['salvage.survey', 'salvage.run'] as const)(
    'does not fall back if %s is interrupted',
    async (method) => {
      fake.nodes[1].fail(method, interruption);
      await expect(choose()).rejects.toBe(interruption);
    },
  );

  it('fails if the salvage fails and there is no survivor', async () => {
    fake.nodes[0].wipe();
    fake.nodes[1].fail('salvage.run');
    await expect(choose()).rejects.toThrow('no host could combine');
  });

  it('ignores the archive of a removed node', async () => {
    await fake.updateRecord({ unwanted: ['etcd1'] });
    expect((await choose()).plan.kind).toBe('recover');
  });

  it('uses the survivor if one host cannot replay a log', async () => {
    addArchive(fake.nodes[2], 40);
    fake.nodes[2].amend('salvage.survey', { canReplay: false });
    expect((await choose()).plan.kind).toBe('recover');
  });
});

it('does not prolong the outage with a survey if nothing points to more data', async () => {
  addArchive(fake.nodes[1], 100);
  expect(await choose()).toMatchObject({ plan: { kind: 'recover' }, survey: undefined });
});

it.each([
  ['salvages the same writes', 100, undefined, ['salvage to 100']],
  ['does not salvage fewer writes', 99, undefined, []],
  ['does not override --from', 100, 'etcd0', []],
])("if the survivor's snapshot fails, a recovery %s", async (_, last, from, expected) => {
  addArchive(fake.nodes[0], last);
  fake.nodes[0].fail('snapshot.ofDatabase');
  await choose(from);
  expect(distributed()).toEqual(expected);
});

it('does not start a stopped learner before the confirmation', async () => {
  fake.nodes[0].isRunning = false;
  Object.assign(fake.nodes[0].log, { isLearner: true });
  expect((await choose()).preview).toHaveProperty('unreadable');
  expect(fake.nodes[0].isRunning).toBe(false);
});

it('copies nothing to a node that is short of disk space', async () => {
  fake.nodes[2].freeBytes = 1;
  await expect(choose()).rejects.toThrow('cannot start the recovery');
  expect(distributed()).toEqual([]);
});

describe('on full disks', () => {
  const mebibyte = 1024 ** 2;
  const setSpace = (freeBytes: number, databaseBytes: number) => {
    for (const node of fake.nodes) {
      node.freeBytes = freeBytes;
      node.handlers['work.space'] = () => ({
        otherDiskBytes: 0,
        memberCopyBytes: 0,
        evictableBytes: 0,
        databaseBytes: node.data === undefined ? 0 : databaseBytes,
      });
    }
  };

  it.each(['a running survivor', 'a salvage'])('asks for the space of every copy of %s', async (source) => {
    if (source === 'a salvage') {
      await fake.extendTopology('snapshots: { every: 1h, continuous: true }');
      addArchive(fake.nodes[0], 120);
    }
    setSpace(120 * mebibyte, 16 * mebibyte);
    await expect(choose()).rejects.toMatchObject({
      parts: { next: expect.stringMatching(/etcd0: at least 152 MiB.*\n.*etcd1: at least 136 MiB/) },
    });
  });

  it('a dry run refuses if the snapshot is larger than expected, and would not fit', async () => {
    const dryRun = () => fake.plan(recovery(fake, { dryRun: true }));
    const neededBytes = restoreReserveBytes + 2 * 'etcd0 data'.length;
    setSpace(neededBytes - 1, 1);
    await expect(dryRun()).rejects.toThrow('cannot start the recovery');
    setSpace(neededBytes, 1);
    await dryRun();
  });
});
