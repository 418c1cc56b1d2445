import { expect, test } from 'vitest';
import { untakenNodes } from './etcd-view.js';

test('during an adoption, the health command skips only the nodes that the agents do not manage yet', () => {
  const nodes = [{ name: 'n0' }, { name: 'n1' }, { name: 'n2' }];
  expect(untakenNodes(nodes, { adoption: { stage: 'taking', taken: ['n1'], endpoints: [] } })).toEqual([
    'n0',
    'n2',
  ]);
  expect(untakenNodes(nodes, {})).toEqual([]);
});
