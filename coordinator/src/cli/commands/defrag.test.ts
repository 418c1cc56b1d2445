import { expect, it } from 'vitest';
import { downOf } from './defrag.js';

const member = (node: string, healthy: boolean) => ({
  node,
  healthy,
  endpoint: '',
  answers: healthy,
  why: '',
  memberId: node,
});

it('defrag --yes leaves members out that are down, but none that was named: that is refused, not passed over', () => {
  const members = [member('n0', true), member('n1', false), member('n2', true)];
  expect(downOf({ members })).toEqual(['n1']);
  expect(downOf({ members }, ['n1', 'n2'])).toEqual([]);
  expect(downOf({ members: [member('n0', false)] })).toEqual([]);
});
