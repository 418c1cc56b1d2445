import { DialError } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import { nodeAddresses } from '../../../testing/bootstrap-scenarios.js';
import { healStatusOf, peerView } from '../../../testing/healing.js';
import { agentFindings, healingFindings, outageFindings } from './agent-findings.js';

const context = { nodeAddresses: nodeAddresses(3) };

test('repeated outages are listed once, under the affected node', () => {
  const waiting = [{ rule: 'repeatedOutages', reason: '', evidence: { nodes: 'n2' } }];
  const statuses = ['n0', 'n1'].map((node) => healStatusOf(node, { waiting }));
  expect(statuses.flatMap((status) => healingFindings(status, context))).toEqual([]);
  expect(outageFindings(statuses)).toMatchObject([
    { node: 'n2', check: 'healing', result: 'warn', next: expect.stringContaining('kernel log on n2') },
  ]);
});

test('a stalled handshake with an agent that responds to its peers suggests only the MTU', () => {
  const nodeAddress = context.nodeAddresses[2]!;
  const failures = [
    { nodeAddress, failure: toNodeFailure(nodeAddress, new DialError('stalled', 'timed out')) },
  ];
  const view = peerView('n0', {
    sights: [{ node: 'n2', agent: 'up', agentForMs: 0, etcd: 'healthy', etcdForMs: 0 }],
  });
  expect(agentFindings({ links: [], failures }, [healStatusOf('n0', { view })])).toMatchObject([
    { node: 'n2', result: 'fail', next: expect.stringMatching(/^check the MTU.*$/) },
  ]);
});

test('without a quorum, check does not suggest itself', () => {
  const status = healStatusOf('n0', { waiting: [{ rule: 'quorumLost', reason: '' }] });
  const [finding] = healingFindings(status, context);
  expect(finding?.next).toContain('recover --dry-run');
  expect(finding?.next).not.toContain('coordinator check');
});

test.each([
  { rule: 'dnsFailure', reason: '' },
  { rule: 'etcdCrashes', cause: 'tooManyLearners', reason: '' },
])('check does not suggest itself for $rule', (wait) => {
  const findings = healingFindings(healStatusOf('n0', { waiting: [wait] }), context);
  expect(findings).toHaveLength(1);
  expect(findings[0]?.next ?? 'none').not.toMatch(/^$|coordinator check/);
});
