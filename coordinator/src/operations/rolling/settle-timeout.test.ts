import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { ClusterState } from '../../cluster/members/plan/member-states.js';
import { runRollingChange } from './rolling-change.js';

test('if a changed member stays unhealthy, the operation fails after a minute and changes no other member', async () => {
  const nodes = ['n0', 'n1', 'n2'];
  const changed: string[] = [];
  let nowMs = 0;
  const sleep = async (ms: number) => {
    nowMs += ms;
  };
  const memberOf = (node: string) => ({ node, healthy: !changed.includes(node), isLeader: node === 'n2' });
  const rolling = runRollingChange({
    nodes,
    operation: { step: (_name, work) => work() },
    observe: async () =>
      ({ members: nodes.map(memberOf), listed: [], alarms: [] }) as unknown as ClusterState,
    connect: () => expect.unreachable(),
    clock: { ...systemClock, monotonicMs: () => nowMs, sleep },
    cancellation: { requested: false },
    verb: 'restart',
    changeMember: async ({ node }) => changed.push(node),
    moreBlockers: () => [],
    resume: () => 'restart',
  });
  await expect(rolling).rejects.toThrow('members left to restart: n1, n2');
  expect(changed).toEqual(['n0']);
  expect(nowMs).toBe(60_000);
});
