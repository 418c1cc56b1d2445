import { beforeEach, expect, it } from 'vitest';
import { FakeCluster, onEveryNode, originalData } from '../testing/fake-cluster.js';
import { resumeRestoreChange } from './resume-change.js';
import { install, interrupt } from './testing/restores.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

const resume = () => fake.run(resumeRestoreChange(fake.context, 'restore', 100));

it('finishes a restore without resending the snapshot to a node that has restored it', async () => {
  await interrupt(fake, 'operation.place');
  fake.nodes[0].snapshots.clear();
  await resume();
  expect(fake.running).toEqual(onEveryNode('backup'));
  expect(fake.quarantined).toEqual(originalData);
  expect(fake.nodes[0].snapshotContents).toEqual([]);
});

it('tolerates an unhealthy minority, unlike the first attempt, and needs no copy of the snapshot', async () => {
  fake.nodes[0].handlers['operation.start'] = () => {};
  await expect(install(fake)).rejects.toThrow('did not become healthy');
  for (const node of fake.nodes) node.snapshots.clear();
  fake.alarms = [{ memberId: 'a'.repeat(16), type: 'NOSPACE' }] as typeof fake.alarms;
  expect((await resume()).record.underWay).toBeUndefined();
  expect(fake.alarms).toEqual([]);
});

it('finishes without an unreachable node, and updates its agent later', async () => {
  await interrupt(fake, 'operation.place');
  fake.nodes[2].powerOff();
  const { record } = await resume();
  fake.nodes[2].isAgentUp = true;
  await resume();
  expect(fake.nodes[2].spec?.generation).toBe(record.generation);
});

it('fails if no agent is reachable', async () => {
  for (const node of fake.nodes) node.powerOff();
  await expect(resume()).rejects.toThrow('failed on 3 nodes');
});

it('refuses before the bootstrap has finished', async () => {
  await fake.updateRecord({ completedAt: undefined });
  await expect(resume()).rejects.toThrow('not bootstrapped');
});

it('does not tolerate a healthy member with different keys', async () => {
  await interrupt(fake, 'operation.start');
  Object.assign(fake.nodes[2].data!, { content: 'corrupt' });
  await expect(resume()).rejects.toThrow('do not have the same keys');
});

it("keeps the agents paused until each has the cluster's etcd login", async () => {
  await interrupt(fake, 'operation.start');
  await fake.extendTopology('etcd: { clientCertificates: require }');
  await expect(resume()).rejects.toMatchObject({
    parts: { where: onEveryNode(expect.stringContaining('login.set')) },
  });
  expect((await fake.record()).underWay).toBeDefined();
});
