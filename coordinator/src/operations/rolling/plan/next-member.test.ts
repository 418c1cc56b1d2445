import { expect, it } from 'vitest';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { nextMember, withoutDownNodes } from './next-member.js';

async function observe(role: 'voter' | 'learner', isUp: boolean) {
  const cluster = await runningCluster();
  const node = cluster.node('n1');
  node.set({ isUp, entry: { ...node.entry, role } });
  return (await openMaintenanceContext(cluster.state.path)).observe();
}

it.each([
  ['learner', true],
  ['voter', false],
] as const)('leadership does not go to a %s (healthy: %s)', async (role, isUp) => {
  expect(nextMember(await observe(role, isUp), ['n0'], ['n1'])?.transferee?.node).toBe('n2');
});

it('a bypassed member is left out of the checks only while it is down', async () => {
  expect(withoutDownNodes(await observe('voter', false), ['n1', 'n2']).members).toMatchObject([
    { node: 'n0' },
    { node: 'n2' },
  ]);
});
