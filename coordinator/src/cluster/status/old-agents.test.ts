/** An agent that is too old for this coordinator needs an upgrade, and says nothing about its host or its member. */
import { actionTexts } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { runningCluster } from '../../testing/running-cluster.js';
import type { StagedNode } from '../../testing/status-facts.js';
import { AgentTooOldFailure } from '../link/dial-error.js';
import { openCluster } from '../record/open-cluster.js';
import { viewAgents } from './gather-agents.js';
import { diagnosisOf, everyNode, listOf, lost, survivor } from './testing/staged.js';
import { headlineText, statusHeadline } from './verdict.js';

const old: StagedNode = { failure: 'tooOld' };

test('the row of an agent that is too old has its version', async () => {
  const cluster = await runningCluster();
  const [first, ...links] = cluster.connect().links;
  const failures = [{ nodeAddress: first!.nodeAddress, failure: new AgentTooOldFailure(['n0'], '0.5.0') }];
  const view = await viewAgents(await openCluster(''), await cluster.record(), { links, failures });
  expect(view.rows[0]).toMatchObject({ version: '0.5.0', state: expect.stringContaining('too old') });
  expect(view.failures).toMatchObject([{ node: 'n0', kind: 'tooOld', version: '0.5.0' }]);
});

test.each([
  ['one agent is', { n1: old }, 'n1'],
  ['all agents are', everyNode(old), 'n0 n1 n2'],
])('if %s too old, the members are healthy and the only step is the upgrade', (_, staged, nodes) => {
  const { problems, quorum, verdict } = diagnosisOf(staged, {}, { snapshots: { every: '1h' } });
  expect([verdict, quorum.healthy]).toEqual(['degraded', 3]);
  expect(problems).toMatchObject([
    {
      id: 'buildsDiffer',
      nodes: nodes.split(' '),
      severity: 'warning',
      cause: expect.stringContaining('etcd-agent 0.5.0 is too old'),
      action: { command: `coordinator install ${nodes} --package etcd-agent_*.deb` },
      alternatives: [],
    },
  ]);
});

test('a recovery does not leave out a node because its agent is too old', () => {
  const staged = { n0: survivor, n1: { ...old, etcd: 'unhealthy' }, n2: lost } as const;
  expect(listOf(staged)).toContain('buildsDiffer n1');
  expect(diagnosisOf(staged).problems.flatMap(actionTexts).join('\n')).not.toMatch(/--without.* n1/);
});

test('if no member responds, the agents that are too old are not called unreachable', () => {
  const staged = everyNode({ ...old, etcd: 'silent' });
  expect(listOf(staged)).toEqual(['buildsDiffer n0 n1 n2']);
  expect(headlineText(statusHeadline(diagnosisOf(staged)))).toBe(
    'all members are unreachable from this host',
  );
});
