import { expect, test } from 'vitest';
import { untakenNodes } from './etcd-view.js';

test('health skips nodes only while an adoption has not yet taken them over', () => {
  const nodes = [{ name: 'n0' }, { name: 'n1' }, { name: 'n2' }];
  expect(untakenNodes(nodes, { adoption: { stage: 'taking', taken: ['n1'], endpoints: [] } })).toEqual([
    'n0',
    'n2',
  ]);
  expect(untakenNodes(nodes, {})).toEqual([]);
});
