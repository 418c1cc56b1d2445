import { expect, test } from 'vitest';
import { latencyOf } from '../../../testing/healing.js';
import { walSourceRank } from './measure-load.js';

test('data top reads the WAL of a slow follower only after those of the other healthy members', () => {
  const names = ['down', 'slow', 'leader', 'follower'];
  const members = names.map((node) => ({
    node,
    healthy: node !== 'down',
    responds: node !== 'down',
    isLeader: node === 'leader',
  }));
  const rank = (name: string) => walSourceRank(name, members, [{ node: 'slow', latency: latencyOf('disk') }]);
  expect(names.toSorted((a, b) => rank(a) - rank(b))).toEqual(['follower', 'leader', 'slow', 'down']);
});
