import { beforeEach, expect, it } from 'vitest';
import type { FakeNode } from '../testing/fake-node.js';
import { rankSurvivors } from './plan/survivors.js';
import { saveSurvivorSnapshot } from './save-survivors.js';
import { clusterWithoutQuorum } from './testing/lost-quorum.js';
import { type FakeDisk, reachableNode, recoveryInputs } from './testing/reports.js';

let node: FakeNode;
beforeEach(async () => {
  [node] = (await clusterWithoutQuorum()).nodes;
});

function save(disk: FakeDisk) {
  node.isRunning = disk.etcd !== 'stopped';
  const [survivor] = rankSurvivors(recoveryInputs([reachableNode(0, 3, disk)]));
  return saveSurvivorSnapshot(survivor!, { incarnationId: '', link: node.link, report: { note() {} } });
}

it('includes the log entries that the database lacks, without starting etcd', async () => {
  await save({ etcd: 'stopped' });
  expect(node).toMatchObject({ snapshotContents: ['etcd0 data and log'], isRunning: false });
});

it('does not settle for the database if the replay fails', async () => {
  node.fail('snapshot.ofWal');
  await expect(save({ more: 1 })).rejects.toThrow('up to index 101');
  expect(node.snapshotContents).toEqual([]);
});

it('on a learner, starts etcd and waits until it has applied the last entry', async () => {
  node.log.committed = 97;
  node.before['disk.report'] = () => node.log.committed++;
  await save({ etcd: 'stopped', isLearner: true });
  expect(node).toMatchObject({ snapshotContents: ['etcd0 data'], isRunning: true, log: { committed: 100 } });
});

it('saves nothing if etcd stalls before the last entry', async () => {
  node.log.committed = 99;
  await expect(save({ etcd: 'stopped', isLearner: true })).rejects.toMatchObject({
    parts: { cause: expect.stringContaining('at index 99') },
  });
  expect(node.snapshotContents).toEqual([]);
});
