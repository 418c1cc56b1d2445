import { clusterIdOf, memberId } from '@etcd-agent/etcd';
import { Fault } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import * as keptConfigs from '../../locks/kept-configs.js';
import { damagedDatabase, FakeCluster, onEveryNode, originalData } from '../../testing/fake-cluster.js';
import { originalClusterId, testTopology } from '../../testing/test-state.js';
import { install, interrupt, rollBack } from '../testing/restores.js';
import { readRecordBeforeOperation } from './record.js';
import { reviewLossless } from './review.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

const pausedAgents = () => fake.nodes.filter(({ spec }) => spec?.hold !== undefined).length;

describe('a restore', () => {
  it('creates a cluster with new IDs, and keeps the previous data and record', async () => {
    await fake.updateRecord({ pinsKeys: true, replaces: [{ node: 'etcd1', memberId: 'a'.repeat(16) }] });
    const before = await fake.record();
    const { operation } = await install(fake);
    const after = await fake.record();
    expect(fake.running).toEqual(onEveryNode('backup'));
    expect(fake.quarantined).toEqual(originalData);
    expect(pausedAgents()).toBe(0);
    expect(after).toMatchObject({
      bootstrapId: operation.id,
      previous: [{ clusterId: originalClusterId }],
      pinsKeys: true,
      replaces: [],
    });
    expect(after.token).not.toBe(before.token);
    expect(await readRecordBeforeOperation(fake.cluster.state, operation.id)).toEqual(before);
  });

  it('supersedes the newest generation that an agent has, and remembers every previous cluster', async () => {
    await install(fake);
    await fake.updateRecord({ generation: 3 });
    expect((await install(fake)).record.previous).toHaveLength(2);
  });

  it.each(['spec.apply', 'operation.stage'] as const)(
    'leaves every member running if %s fails on one node',
    async (method) => {
      await interrupt(fake, method);
      expect(fake.running).toEqual(originalData);
    },
  );

  it.each(['snapshot.pull', 'snapshot.test'] as const)('is not recorded if %s fails', async (method) => {
    for (const node of fake.nodes.slice(0, 2)) node.fail(method);
    await expect(install(fake)).rejects.toThrow(`${method} failed`);
    expect((await fake.record()).clusterId).toBe(originalClusterId);
  });

  it('derives the cluster ID from the participants only', async () => {
    fake.nodes[2].powerOff();
    const { record } = await install(fake, { nodes: ['etcd0', 'etcd1'] });
    expect(record.clusterId).toBe(
      clusterIdOf(record.members.slice(0, 2).map((each) => memberId(each.memberId))),
    );
  });

  it('installs no data while one previous member is still running', async () => {
    await interrupt(fake, 'operation.quarantine');
    expect(fake.nodes.map(({ data }) => data?.content)).toEqual([undefined, undefined, 'etcd2 data']);
  });

  it('starts no member until every node has the data', async () => {
    await interrupt(fake, 'operation.place');
    expect(fake.running).toEqual(onEveryNode('stopped'));
    expect(pausedAgents()).toBe(3);
  });

  it('resends a copy that was pruned just before the agents were paused', async () => {
    fake.nodes[0].before['spec.apply'] = () => fake.nodes[0].snapshots.clear();
    await install(fake);
    expect(fake.running).toEqual(onEveryNode('backup'));
  });

  it('keeps the agents paused if a member has different keys', async () => {
    const node = fake.nodes[2];
    node.before['operation.start'] = () => Object.assign(node.data!, { content: 'corrupt' });
    await expect(install(fake)).rejects.toThrow('do not have the same keys');
    expect(pausedAgents()).toBe(3);
  });

  it('disarms only the alarms of previous members', async () => {
    fake.nodes[0].before['operation.start'] = () => {
      fake.alarms = [
        { memberId: 'a'.repeat(16), type: 'NOSPACE' },
        { memberId: fake.nodes[0].spec?.memberId, type: 'CORRUPT' },
      ] as typeof fake.alarms;
    };
    await install(fake);
    expect(fake.alarms).toMatchObject([{ type: 'CORRUPT' }]);
  });

  it.each([
    ['{"ttl":30}', ['/db/']],
    ['{"ttl":40}', []],
  ])(
    "records whether it kept Patroni's configuration, which is %s when the members stop",
    async (config, keptPatroniConfig) => {
      fake.addPatroni();
      fake.nodes[0].before['operation.stage'] = () => fake.keys.set('/db/config', config);
      await interrupt(fake, 'operation.quarantine');
      expect((await fake.record()).edited).toMatchObject({ pausedPatroni: ['/db/'], keptPatroniConfig });
    },
  );

  it("stops no member until it has rechecked Patroni's configuration", async () => {
    const recheck = vi.spyOn(keptConfigs, 'findChangedConfigs').mockRejectedValue(new Error('read failed'));
    onTestFinished(() => recheck.mockRestore());
    await expect(install(fake)).rejects.toThrow();
    expect(fake.running).toEqual(originalData);
  });
});

describe('a rollback', () => {
  const refusal = new Fault('refused', 'the data is damaged');

  it('returns to the previous data and cluster ID, and keeps the restored data', async () => {
    const restored = (await install(fake)).record;
    await fake.updateRecord({ pinsKeys: true });
    const { record } = await rollBack(fake);
    expect(fake.running).toEqual(originalData);
    expect(fake.quarantined).toEqual(onEveryNode('backup'));
    expect(record).toMatchObject({
      clusterId: originalClusterId,
      previous: [{ clusterId: restored.clusterId }],
      pinsKeys: true,
    });
  });

  it('does not start a node that has no previous data', async () => {
    fake.nodes[0].wipe();
    await install(fake);
    await rollBack(fake);
    expect(fake.running).toEqual(['stopped', 'etcd1 data', 'etcd2 data']);
  });

  it('keeps the agents paused if a start fails for another reason than a refusal', async () => {
    await install(fake);
    await interrupt(fake, 'operation.start', rollBack);
    expect(pausedAgents()).toBe(3);
  });

  it('finishes if a minority refuses to start', async () => {
    await install(fake);
    fake.nodes[0].fail('operation.start', refusal);
    await rollBack(fake);
    expect(pausedAgents()).toBe(0);
  });

  it('keeps the agents paused if a majority refuses to start', async () => {
    await install(fake);
    for (const node of fake.nodes.slice(1)) node.fail('operation.start', refusal);
    await expect(rollBack(fake)).rejects.toThrow('failed on 2 nodes');
    expect(pausedAgents()).toBe(3);
  });
});

describe('an address change', () => {
  const topology = `${testTopology}# changed\n`;
  const readdress = (sources = ['etcd0', 'etcd1', 'etcd2']) =>
    install(fake, {
      reviewed: reviewLossless({ kind: 'stoppedMembers', readdressing: { topology, sources, quorum: 2 } }),
    });
  beforeEach(() => {
    fake.nodes[1].log.committed = 101;
    fake.nodes[2].log.committed = 102;
  });

  it('stores the new topology and uses the data of the most up-to-date voter', async () => {
    await readdress(['etcd0', 'etcd1']);
    expect(fake.running).toEqual(onEveryNode('etcd1 data'));
    expect(await fake.cluster.state.text('cluster.yaml')).toBe(topology);
  });

  it('skips a damaged database, and records the snapshot before it is restored', async () => {
    fake.nodes[2].amend('snapshot.check', damagedDatabase);
    await interrupt(fake, 'operation.place', () => readdress());
    expect(fake.nodes[0].data?.content).toBe('etcd1 data');
    expect((await fake.record()).readdressing).toBeUndefined();
  });

  it('restores nothing if only a minority has a readable log', async () => {
    for (const node of fake.nodes.slice(1)) node.wipe();
    await expect(readdress()).rejects.toThrow('every acknowledged write');
    expect(fake.quarantined).toEqual(['etcd0 data']);
  });
});
