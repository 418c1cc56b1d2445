import { expect, test, vi } from 'vitest';
import { addRevocations } from '../../../store/ca/ledger/ledger.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { statusFactsOf } from '../../../testing/status-facts.js';
import { openCluster } from '../../record/open-cluster.js';
import { diagnose } from '../diagnose.js';
import { viewAgents } from '../gather-agents.js';
import { listOf } from '../testing/staged.js';

const revoked = { etcd: ['0a'], peer: [] };

test('the agents are asked for their revocations only if the ledger has any', async () => {
  const cluster = await runningCluster();
  const query = vi.fn(() => ({ lists: { etcd: [], peer: [] } }));
  cluster.node('n0').revoked = revoked;
  cluster.node('n1').handlers['pki.revocations'] = () => Promise.reject(new Error('unknown method'));
  cluster.node('n2').handlers['pki.revocations'] = query;
  const lacking = async () => {
    const { reports } = await viewAgents(await openCluster(''), await cluster.record());
    expect(reports).toHaveLength(3);
    return reports.filter(({ lacksRevocations }) => lacksRevocations).map(({ node }) => node);
  };
  expect(await lacking()).toEqual([]);
  expect(query).not.toHaveBeenCalled();
  await addRevocations(cluster.state, revoked);
  expect(await lacking()).toEqual(['n2']);
});

test('a node that lacks a revocation is named, unless it has missed a restore', () => {
  const staged = { n2: { report: { lacksRevocations: true } } };
  const facts = statusFactsOf(staged);
  expect(diagnose(facts).problems).toMatchObject([
    {
      id: 'changeMissed',
      nodes: ['n2'],
      detail: 'outdated: the revocation lists',
      consequence: 'It may accept revoked certificates',
    },
  ]);
  const agents = { ...facts.agents, olderSpecs: [{ node: 'n2', cluster: { bootstrapId: 'previous' } }] };
  expect(listOf(staged, { agents })).toEqual([]);
  const missedChanges = [{ node: 'n2', subjects: ['healing'], lacksKeyPins: false }];
  expect(diagnose(statusFactsOf(staged, { agents, missedChanges })).problems).toMatchObject([
    { detail: 'outdated: healing, the revocation lists' },
  ]);
});
