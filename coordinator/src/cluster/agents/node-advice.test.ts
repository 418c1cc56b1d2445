import { expect, test } from 'vitest';
import { adviceStepTexts } from '../../base/advice/advice.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { healStatusOf, peerView } from '../../testing/healing.js';
import { adviceForNodes, agentsReportQuorum } from './node-advice.js';

test('an isolated node in a cluster that has quorum gets no recovery advice', () => {
  const isolated = healStatusOf('n2', { waiting: [{ rule: 'quorumLost', reason: 'reads fail' }] });
  const [advice] = adviceForNodes([isolated], nodeAddresses(3));
  expect(adviceStepTexts(advice!).join()).toContain('recover');
  const [givenQuorum] = adviceForNodes([isolated], nodeAddresses(3), { hasQuorum: true });
  expect(givenQuorum).toMatchObject({ situation: 'isolated', nodes: ['n2'] });
  expect(adviceStepTexts(givenQuorum!).join()).not.toContain('recover');
});

test.each([
  ['is healthy', {}, true],
  ['is unhealthy', { view: peerView('n1', { etcd: 'unhealthy' }) }, false],
  ['was healthy long ago', { seen: [{ what: 'age', text: '' }] }, false],
  ['was healthy before its disk stalled', { waiting: [{ rule: 'diskStalled', reason: '' }] }, false],
])(
  'only current, healthy reports from a majority prove a quorum: the second of three members %s',
  (_, second, expected) => {
    expect(agentsReportQuorum([healStatusOf('n0'), healStatusOf('n1', second)], 3)).toBe(expected);
  },
);

test.each([
  ['192.0.2.7', 1472],
  ['2001:db8::7', 1452],
])('the MTU test for a failing link to %s fills a 1,500-byte packet', (address, bytes) => {
  const waiting = [{ rule: 'hostSilent', cause: 'linkDown', reason: '', evidence: { nodes: 'n2' } }];
  const nodes = nodeAddresses(3).map((node) => (node.name === 'n2' ? { ...node, address } : node));
  const [advice] = adviceForNodes([healStatusOf('n0', { waiting })], nodes);
  expect(adviceStepTexts(advice!).at(-1)).toMatch(new RegExp(`^on n0, .* -M do -s ${bytes} ${address} `));
});
