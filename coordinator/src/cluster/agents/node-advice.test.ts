import { expect, test } from 'vitest';
import { adviceStepTexts } from '../../base/advice/advice.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { healStatusOf } from '../../testing/healing.js';
import { adviceForNodes } from './node-advice.js';

test('an isolated node in a cluster that has quorum gets no recovery advice', () => {
  const isolated = healStatusOf('n2', { waiting: [{ rule: 'quorumLost', reason: 'reads fail' }] });
  const [advice] = adviceForNodes([isolated], nodeAddresses(3));
  expect(adviceStepTexts(advice!).join()).toContain('recover');
  const [givenQuorum] = adviceForNodes([isolated], nodeAddresses(3), { servingNodes: ['n0', 'n1'] });
  expect(givenQuorum).toMatchObject({ situation: 'isolated', nodes: ['n2'] });
  expect(adviceStepTexts(givenQuorum!).join()).not.toContain('recover');
});

test('a report of quorum loss gets no advice if the member serves reads again', () => {
  const outdated = healStatusOf('n2', { waiting: [{ rule: 'quorumLost', reason: 'reads fail' }] });
  expect(adviceForNodes([outdated], nodeAddresses(3), { servingNodes: ['n0', 'n2'] })).toEqual([]);
});

test.each([
  ['192.0.2.7', 1472],
  ['2001:db8::7', 1452],
])('the MTU test for a failing link to %s fills a 1,500-byte packet', (address, bytes) => {
  const waiting = [{ rule: 'hostSilent', cause: 'linkDown', reason: '', evidence: { nodes: 'n2' } }];
  const nodes = nodeAddresses(3).map((node) => (node.name === 'n2' ? { ...node, address } : node));
  const [advice] = adviceForNodes([healStatusOf('n0', { waiting })], nodes);
  expect(adviceStepTexts(advice!).at(-1)).toMatch(new RegExp(`^on n0, .* -M do -s ${bytes} ${address} `));
});

test.each([
  ['unhang', 'mode', 'coordinator restart n2'],
  ['startEtcd', 'mode', 'coordinator restart n2'],
  ['rejoinDataGone', 'mode', 'coordinator member replace n2'],
  ['rejoinDataGone', 'notFlapping', 'coordinator member replace n2'],
  ['defragment', 'mode', expect.stringContaining('to enable healing')],
  ['rejoinDataGone', 'notPaused', 'to resume healing now: coordinator heal resume'],
])('if %s is blocked by %s, the first step fits both', (rule, cause, step) => {
  const policy = { ...healStatusOf('n0').policy!, mode: cause === 'mode' ? 'watch' : 'heal' } as const;
  const failed = healStatusOf('n2', { policy, waiting: [{ rule, cause, reason: '' }] });
  const [advice] = adviceForNodes([healStatusOf('n0', { policy }), failed], nodeAddresses(3));
  expect(adviceStepTexts(advice!)[0]).toEqual(step);
});

test('the advice for lost writes covers every member that has them', () => {
  const waiting = [{ rule: 'writesLost', reason: '' }];
  const statuses = [healStatusOf('n0', { waiting }), healStatusOf('n1', { waiting }), healStatusOf('n2')];
  const steps = adviceStepTexts(adviceForNodes(statuses, nodeAddresses(3))[0]!).join('\n');
  expect(steps).toMatch(/--data-dir n0-data --data-dir n1-data$/m);
  expect(steps).toMatch(/member replace n0 && coordinator member replace n1$/m);
});
