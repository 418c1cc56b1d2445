import { expect, it, vi } from 'vitest';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { addressMovesOf } from '../../../store/topology/changes/address-moves.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { runningCluster, topologyOf, unaudited } from '../../../testing/running-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as restoreFacts from '../../recovery/from-snapshot/observe.js';
import * as data from '../../recovery/from-snapshot/pipeline/stages.js';
import * as issuing from '../../security/certificates/issue-node-certificates.js';
import { isReaddressingTo, readdressChange } from './readdress-change.js';

const text = threeNodeTopology.replace('10.0.0.11', '10.0.0.21');
const plan = { nodes: ['n0', 'n1', 'n2'], sources: ['n0', 'n1'], quorum: 2, steps: ['stop'] };

async function setUp() {
  const cluster = await runningCluster();
  const reading = topologyOf(text);
  const stored = await openCluster(cluster.state.path);
  const observed = {
    cluster: stored,
    record: await cluster.record(),
    connections: cluster.connect(),
    moves: addressMovesOf(stored.nodeAddresses, nodeAddressesOf(reading.topology)),
    restore: {},
    etcd: { text: '3.5.30' },
  } as never;
  vi.spyOn(issuing, 'issueCertificatesForNodes').mockImplementation(async (_, links) =>
    links.map(({ nodeAddress }) => ({ nodeAddress, certificates: {} as never })),
  );
  vi.spyOn(data, 'installData').mockImplementation(
    async (_, { nodes }) => cluster.history.push(`restore ${nodes}`) as never,
  );
  cluster.node('n1').handlers['pki.replace'] = () => {
    cluster.history.push('certify n1');
    return { problem: null };
  };
  return {
    cluster,
    observed,
    change: readdressChange(cluster.context, { reading, resume: '', timeoutMs: 1 }),
  };
}

it('the change needs the cluster name and settings that pass their test', async () => {
  const { cluster, observed, change } = await setUp();
  expect(change.outline(plan, observed).confirmation?.name).toBe('c1');
  cluster.node('n2').handlers['rehearsal.run'] = () => ({ kind: 'failed', problems: ['exits'] });
  await expect(change.rehearse?.(plan, observed)).rejects.toThrow('failed a test');
});

it('the members are stopped only after the new certificates are tested and installed', async () => {
  const { cluster, observed, change } = await setUp();
  await change.execute(plan, observed, unaudited);
  cluster.node('n1').handlers['pki.rehearse'] = () => ({ kind: 'failed', problems: ['bad chain'] });
  await expect(change.execute(plan, observed, unaudited)).rejects.toThrow();
  expect(cluster.history).toEqual(['certify n1', 'restore n0,n1,n2']);
});

it('only an interrupted change to the same topology is resumed without confirmation', async () => {
  const cluster = await runningCluster();
  const resumes = (target: string) => isReaddressingTo(cluster.state.path, topologyOf(target).topology);
  const record = await cluster.record();
  const id = record.bootstrapId;
  await cluster.state.writeJson(record, `bootstrap.before-${id}.json`);
  await cluster.editRecord({
    underWay: {
      id,
      kind: 'restore',
      snapshot: { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 },
      nodes: ['n0'],
      command: 'coordinator recover --resume',
    },
  });
  expect(await resumes(threeNodeTopology)).toBe(false);
  await cluster.editRecord({
    members: record.members.map((each) => ({ ...each, peerURLs: ['https://10.0.0.21:2380'] })),
    readdressing: { topology: text, sources: ['n0'], quorum: 2 },
  });
  expect([await resumes(text), await resumes(threeNodeTopology)]).toEqual([true, false]);
});

it('a bootstrapped cluster is inspected at the new addresses, without its removed nodes', async () => {
  const { cluster, change } = await setUp();
  vi.spyOn(restoreFacts, 'observeForRestore').mockResolvedValue({} as never);
  await cluster.editRecord({ unwanted: ['n2'] });
  cluster.setAll({ handlers: { 'snapshot.available': () => ({ freeBytes: 7 }) as never } });
  cluster.node('n1').set({ installedVersion: '3.5.16', clientURL: 'https://10.0.0.21:2379' });
  const observe = () =>
    change.observe({ agents: async (_, addresses) => cluster.connect(addresses), defer() {} });
  expect(await observe()).toMatchObject({
    connections: { links: [{}, { nodeAddress: { address: '10.0.0.21' } }] },
    etcd: { text: '3.5.16' },
    changes: [{ path: expect.stringContaining('address') }],
    moves: [{ before: { address: '10.0.0.11' }, after: { address: '10.0.0.21' } }],
    disks: { reads: ['n0', 'n1'], givenUp: [], from: undefined },
    snapshotDirs: [
      { node: 'n0', freeBytes: 7 },
      { node: 'n1', freeBytes: 7 },
    ],
  });
  await cluster.editRecord({ completedAt: undefined });
  await expect(observe()).rejects.toThrow('bootstrap');
});
