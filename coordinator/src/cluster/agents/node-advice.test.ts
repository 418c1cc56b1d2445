import { expect, test } from 'vitest';
import { adviceStepTexts } from '../../base/advice/advice.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { healStatusOf } from '../../testing/healing.js';
import { adviceForNodes, adviceGivenQuorum } from './node-advice.js';

test('an isolated node in a cluster that has quorum gets no recovery advice', () => {
  const isolated = healStatusOf('n2', { waiting: [{ rule: 'quorumLost', reason: 'reads fail' }] });
  const [advice] = adviceForNodes([isolated], nodeAddresses(3));
  expect(adviceStepTexts(advice!).join()).toContain('recover');
  expect(adviceGivenQuorum(advice!)).toMatchObject({ situation: 'isolated', nodes: ['n2'] });
  expect(adviceStepTexts(adviceGivenQuorum(advice!)).join()).not.toContain('recover');
});
