/** Tests which specs and generations are published, and that the record is saved first. */

import { Fault, type MemberSpec } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { addRevocations } from '../../store/ca/ledger/ledger.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { ownIncarnationId } from '../../testing/bootstrap-scenarios.js';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../testing/fake-agents.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { brokenConnection } from '../../testing/running-node.js';
import type { NodeLink } from '../link/dial-node.js';
import { openCluster, readClusterRecord } from '../record/open-cluster.js';
import { areSpecsPublished, nodesWithLostSpec, publishSpecs, syncEtcdVersion } from './publish-specs.js';

async function setUp(generations: readonly number[] = [3, 3, 3]) {
  const { cluster, record } = await bootstrappedTestCluster();
  const sent: MemberSpec[] = [];
  const onDisk: (number | undefined)[] = [];
  const links = cluster.nodeAddresses.map(
    (nodeAddress, index): NodeLink =>
      fakeLink(
        nodeAddress,
        {
          async 'spec.apply'({ spec }) {
            sent.push(spec);
            onDisk.push((await readClusterRecord(cluster.state))?.generation);
            return { changed: true };
          },
        },
        generations[index],
      ),
  );
  return { cluster, record, sent, onDisk, links };
}

describe("publishing each node's configuration (spec) to the agents", () => {
  it('sends nothing and keeps the generation if nothing changed', async () => {
    const { cluster, record, sent, links } = await setUp();
    const published = await publishSpecs(cluster, record, fakeConnections(links));
    expect([published.record.generation, sent]).toEqual([3, []]);
  });

  it('increments the generation for a removed node and saves the record before sending', async () => {
    const { cluster, record, sent, onDisk, links } = await setUp();
    const published = await publishSpecs(cluster, { ...record, unwanted: ['n2'] }, fakeConnections(links));
    expect(published.updated).toEqual(['n0', 'n1', 'n2']);
    expect(sent.map(({ generation, unwanted }) => [generation, unwanted])).toEqual(
      Array.from({ length: 3 }, () => [4, ['n2']]),
    );
    expect(onDisk).toEqual([4, 4, 4]);
  });

  it('sends the same generation on a retry, only to the agents that missed it', async () => {
    const { cluster, record, sent, links } = await setUp();
    const first = await publishSpecs(
      cluster,
      { ...record, unwanted: ['n2'] },
      fakeConnections(links.slice(0, 2), [cluster.nodeAddresses[2]!]),
    );
    expect(first.missed.map(({ nodeAddress }) => nodeAddress.name)).toEqual(['n2']);
    const later = links.map((link, index) => ({
      ...link,
      hello: { ...link.hello, generation: index === 2 ? 3 : 4 },
    }));
    const second = await publishSpecs(
      cluster,
      (await readClusterRecord(cluster.state))!,
      fakeConnections(later),
    );
    expect([second.record.generation, second.missed]).toEqual([4, []]);
    expect(sent.map(({ node, generation }) => `${node} ${generation}`)).toEqual(['n0 4', 'n1 4', 'n2 4']);
  });

  it('is refused without writing anything if an agent has a newer generation', async () => {
    const { cluster, record, sent, links } = await setUp([3, 5, 3]);
    let kept = false;
    const keep = async () => {
      kept = true;
    };
    const published = publishSpecs(cluster, { ...record, unwanted: ['n2'] }, fakeConnections(links), keep);
    await expect(published).rejects.toMatchObject({
      exitCode: 6,
      parts: { where: ['n1 has configuration generation 5'] },
    });
    expect([(await readClusterRecord(cluster.state))?.unwanted, sent, kept]).toEqual([[], [], false]);
  });

  /** The agents that `others` names have received generation 3 from a directory that removes n2. */
  async function afterRace(others: readonly string[]) {
    const { cluster, record, sent, links } = await setUp([2, 2, 2]);
    await publishSpecs(cluster, record, fakeConnections(links));
    const received = sent.splice(0);
    const raced = links.map(({ nodeAddress }, index) => {
      const spec = { ...received[index]!, ...(others.includes(nodeAddress.name) && { unwanted: ['n2'] }) };
      return fakeLink(
        nodeAddress,
        { 'spec.get': () => ({ spec }), 'spec.apply': ({ spec }) => ({ changed: sent.push(spec) > 0 }) },
        3,
      );
    });
    return { cluster, record, sent, connections: fakeConnections(raced) };
  }

  it('is refused if every agent has received the same generation from another state directory', async () => {
    const { cluster, record, sent, connections } = await afterRace(['n0', 'n1', 'n2']);
    await expect(publishSpecs(cluster, record, connections)).rejects.toMatchObject({
      exitCode: 6,
      parts: { next: expect.stringContaining('state refresh') },
    });
    expect(sent).toEqual([]);
  });

  it('reports a stale directory if another one sends the same generation first', async () => {
    const { cluster, record, sent, links } = await setUp([2, 2, 2]);
    await publishSpecs(cluster, record, fakeConnections(links));
    const raced = sent.map((spec, index) =>
      fakeLink(
        links[index]!.nodeAddress,
        {
          'spec.get': () => ({ spec: { ...spec, generation: 4 } }),
          'spec.apply': () => Promise.reject(new Fault('staleGeneration', 'different content')),
        },
        3,
      ),
    );
    await expect(
      publishSpecs(cluster, { ...record, unwanted: ['n2'] }, fakeConnections(raced)),
    ).rejects.toThrow('this state directory is stale');
  });

  it.each([
    [['n1'], false, [4, 4, 4]],
    [[], true, []],
  ])(
    'sends a new generation only if another directory has reached some agents first: %j',
    async (others, isPublished, generations) => {
      const { cluster, record, sent, connections } = await afterRace(others);
      expect(await areSpecsPublished(cluster, record, connections)).toBe(isPublished);
      await publishSpecs(cluster, record, connections);
      expect(sent.map(({ generation }) => generation)).toEqual(generations);
    },
  );

  it('skips a re-enrolled node and suggests apply, which also issues its certificates', async () => {
    const { cluster, record, sent, links } = await setUp([3, 3, 0]);
    const replaces = [{ node: 'n2', memberId: record.members[2]!.memberId }];
    const { missed } = await publishSpecs(cluster, { ...record, replaces }, fakeConnections(links));
    expect(sent.map(({ node }) => node)).toEqual(['n0', 'n1']);
    expect(missed.map(({ failure }) => failure.parts.next)).toEqual(['coordinator apply -f FILE']);
  });
});

async function upgraded() {
  const { cluster, record } = await bootstrappedTestCluster();
  const sent: MemberSpec[] = [];
  const links = cluster.nodeAddresses.map((nodeAddress) =>
    fakeLink(nodeAddress, {
      'node.observe': () => ({ etcd: { kind: 'answering', version: '3.5.30' } }) as never,
      'spec.apply': ({ spec }) => {
        sent.push(spec);
        return { changed: true };
      },
    }),
  );
  return { cluster, record, sent, reached: fakeConnections(links) };
}

it('after an upgrade, agents receive the new version and any topology applied in the meantime', async () => {
  const { cluster, sent, reached } = await upgraded();
  await cluster.state.write(
    `${await cluster.state.text('cluster.yaml')}\nhealing: { mode: watch }\n`,
    'cluster.yaml',
  );
  const record = await syncEtcdVersion(cluster, reached);
  expect([record?.etcdVersion, record?.generation]).toEqual(['3.5.30', 4]);
  expect(sent.map(({ etcd, healing }) => [etcd.version, healing?.mode])).toEqual(
    Array.from({ length: 3 }, () => ['3.5.30', 'watch']),
  );
  expect((await readClusterRecord(cluster.state))?.generation).toBe(4);
});

it('an agent that lost its spec counts as updated only once it also has the revocation lists', async () => {
  const cluster = await runningCluster();
  const record = await cluster.record();
  const publish = async () => publishSpecs(await openCluster(cluster.state.path), record, cluster.connect());
  const node = cluster.node('n2');
  await addRevocations(cluster.state, { etcd: ['a1'], peer: [] });
  node.set({ generation: 0, handlers: { 'spec.restore': () => ({}) as never } });
  expect(nodesWithLostSpec(record, cluster.connect())).toEqual(['n2']);
  for (const change of [{ unwanted: ['n2'] }, { replaces: [{ node: 'n2', memberId: node.entry.id }] }])
    expect(nodesWithLostSpec({ ...record, ...change }, cluster.connect())).toEqual([]);
  expect([(await publish()).missed, node.revoked?.etcd]).toEqual([[], ['a1']]);
  node.set({ revoked: null, handlers: { ...node.handlers, 'pki.revoke': brokenConnection } });
  expect((await publish()).updated).toEqual(['n0', 'n1']);
});

it('specs count as published only if the record is current and no agent is behind', async () => {
  const cluster = await runningCluster();
  const stored = await openCluster(cluster.state.path);
  const record = await cluster.record();
  expect(await areSpecsPublished(stored, record, cluster.connect())).toBe(true);
  expect(await areSpecsPublished(stored, { ...record, unwanted: ['n2'] }, cluster.connect())).toBe(false);
  cluster.node('n2').generation = 2;
  expect(await areSpecsPublished(stored, record, cluster.connect())).toBe(false);
});

it.each<[string, Partial<ClusterRecord>]>([
  ['a bootstrap', { completedAt: undefined }],
  ['a reset', { resetting: true }],
  [
    'a restore',
    {
      underWay: {
        id: ownIncarnationId,
        kind: 'restore',
        snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
        nodes: ['n0'],
        command: 'coordinator restore --resume',
      },
    },
  ],
])('a new etcd version is not published if %s begins before the lock is taken', async (_, change) => {
  const cluster = await runningCluster();
  cluster.setAll({ version: '3.5.37' });
  const lock = cluster.state.lock.bind(cluster.state);
  cluster.state.lock = (purpose) => cluster.editRecord(change).then(() => lock(purpose));
  await syncEtcdVersion(await openCluster(cluster.state.path), cluster.connect());
  expect(await cluster.record()).toMatchObject({ generation: 3, etcdVersion: '3.5.30' });
});
