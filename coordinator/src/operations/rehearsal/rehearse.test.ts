import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Fault } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { silentContext } from '../../base/context.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { parseTopology } from '../../store/topology/read.js';
import { runningCluster, topologyOf } from '../../testing/running-cluster.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { rehearseTopology } from './rehearse.js';

const host = { problems: [], awaitsProbe: false, databaseBytes: null };
const current = { 'rehearsal.checkHost': host, 'rehearsal.run': { kind: 'served' } };

/** Each fake agent maps method names to responses. */
function rehearseOn(agents: readonly Record<string, unknown>[], etcd = '{}'): Promise<string[]> {
  const nodes = agents.map((_, at) => ({
    name: `n${at}`,
    address: `127.0.0.${at + 1}`,
    dataDir: `/data/n${at}`,
  }));
  const text = `name: test\nnodes: ${JSON.stringify(nodes)}\netcd: ${etcd}\n`;
  const { topology } = parseTopology(text, 'cluster.yaml', () => '');
  const stateDir = mkdtempSync(join(tmpdir(), 'etcd-agent-rehearse-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  writeFileSync(join(stateDir, 'cluster.yaml'), text, { mode: 0o600 });
  const links = nodeAddressesOf(topology).map((nodeAddress, at) => ({
    nodeAddress,
    reconnections: () => 0,
    call: async (method: string) => agents[at]![method] ?? Promise.reject(new Fault('unknownMethod', method)),
  })) as unknown as NodeLink[];
  return rehearseTopology(silentContext(stateDir), { connections: { links, failures: [] }, topology });
}

const refusal = (where: string) => ({ parts: { exit: 'refused', where: [expect.stringContaining(where)] } });

test('if agents cannot test new etcd settings in advance, the change proceeds with a warning that names them', async () => {
  const skipping = { ...current, 'rehearsal.run': { kind: 'skipped', why: 'no disk space' } };
  expect(await rehearseOn([current, skipping, skipping])).toEqual([
    expect.stringContaining('not tested in advance on n1, n2: no disk space'),
  ]);
});

test('a settings change is refused if the database exceeds 2 GiB and the topology sets no larger quota', async () => {
  const agents = [{ ...current, 'rehearsal.checkHost': { ...host, databaseBytes: 2.3 * 1024 ** 3 } }];
  for (const etcd of ['{}', '{ quotaBackendBytes: 0 }'])
    await expect(rehearseOn(agents, etcd)).rejects.toMatchObject(refusal('n0: the database size'));
  expect(await rehearseOn(agents, '{ quotaBackendBytes: 4294967296 }')).toEqual([]);
});

test('a new peer address is refused if one peer cannot reach it', async () => {
  const target = { node: 'n0', endpoint: { host: '127.0.0.1', port: 2380 } };
  const peer = (outcome: object) => ({ ...current, 'preflight.probe': { results: [{ target, outcome }] } });
  const moved = { ...current, 'rehearsal.checkHost': { ...host, awaitsProbe: true } };
  await expect(
    rehearseOn([moved, peer({ kind: 'reached' }), peer({ kind: 'failed', why: 'timeout' })]),
  ).rejects.toMatchObject(refusal('n2: cannot reach n0'));
});

test('a change is refused if the agent of a changed node is down', async () => {
  const cluster = await runningCluster();
  cluster.node('n2').isAgentUp = false;
  const rehearse = (node: string) =>
    rehearseTopology(cluster.context, {
      connections: cluster.connect(),
      topology: topologyOf(threeNodeTopology).topology,
      nodes: [node],
    });
  await rehearse('n1');
  await expect(rehearse('n2')).rejects.toThrow('n2');
});

test('a harmful setting is refused unless a bootstrapped cluster already uses the same value', async () => {
  const cluster = await runningCluster();
  const limitedTo = (bytes: number) => `${threeNodeTopology}etcd: { maxRequestBytes: ${bytes} }`;
  const rehearse = (bytes: number) =>
    rehearseTopology(cluster.context, {
      connections: cluster.connect(),
      topology: topologyOf(limitedTo(bytes)).topology,
    });
  await expect(rehearse(100)).rejects.toThrow('would break the cluster');
  await cluster.state.write(limitedTo(100), 'cluster.yaml');
  expect(await rehearse(100)).toEqual([expect.stringContaining('too small')]);
  await expect(rehearse(101)).rejects.toThrow('would break the cluster');
  await cluster.editRecord({ completedAt: undefined });
  await expect(rehearse(100)).rejects.toThrow('would break the cluster');
});

test.each([
  [
    'moves to a peer network',
    threeNodeTopology,
    threeNodeTopology.replace('10.0.0.11', '10.0.0.21, peerAddress: 10.1.0.11'),
  ],
  ['switches to TLS', `${threeNodeTopology}etcd: { plaintext: { peers: true } }`, threeNodeTopology],
])('a member that %s must connect from one of its own old or new addresses', async (_, before, after) => {
  const cluster = await runningCluster();
  await cluster.state.write(before, 'cluster.yaml');
  cluster.node('n0').handlers['rehearsal.checkHost'] = () => ({ ...host, awaitsProbe: true });
  cluster.node('n2').handlers['preflight.probe'] = () => ({ results: [] });
  const { topology } = topologyOf(after);
  const rehearseFrom = (sourceAddress: string) => {
    cluster.node('n1').handlers['preflight.probe'] = ({ targets }) =>
      ({
        results: targets.map((target) => ({ target, outcome: { kind: 'reached', sourceAddress } })),
      }) as never;
    return rehearseTopology(cluster.context, { connections: cluster.connect(), topology });
  };
  cluster.node('n0').handlers['preflight.probe'] = () => ({ results: [] });
  await rehearseFrom('10.0.0.11');
  await rehearseFrom(nodeAddressesOf(topology)[1]!.peerAddress);
  await expect(rehearseFrom('10.0.0.10')).rejects.toMatchObject(refusal('coming from 10.0.0.10'));
});

test("a member's source address is compared with the DNS lookup on its own host", async () => {
  const cluster = await runningCluster();
  const { topology } = topologyOf(
    threeNodeTopology.replace('10.0.0.11', '10.0.0.11, peerAddress: n1.example'),
  );
  const own = '10.1.0.11';
  const other = '10.2.0.11';
  for (const node of cluster.nodes) {
    node.handlers['preflight.probe'] = () => ({ results: [] });
    node.handlers['dns.resolve'] = () => ({
      lookups: [{ name: 'n1.example', addresses: [node.name === 'n1' ? own : other] }],
      local: node.name === 'n1' ? [own, other] : [],
    });
  }
  cluster.node('n0').handlers['rehearsal.checkHost'] = () => ({ ...host, awaitsProbe: true });
  const rehearseFrom = (sourceAddress: string) => {
    cluster.node('n1').handlers['preflight.probe'] = ({ targets }) =>
      ({
        results: targets.map((target) => ({ target, outcome: { kind: 'reached', sourceAddress } })),
      }) as never;
    return rehearseTopology(cluster.context, { connections: cluster.connect(), topology });
  };
  await rehearseFrom(own);
  await expect(rehearseFrom(other)).rejects.toMatchObject(refusal(`coming from ${other}`));
});
