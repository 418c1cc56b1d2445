import { expect, it, onTestFinished, vi } from 'vitest';
import { inspectedLayouts, inspectionOfLayout } from '../../../testing/inspected-layouts.js';
import * as observeClusterModule from '../inspect/observe-cluster.js';
import * as observeHostsModule from '../inspect/observe-hosts.js';
import { observeTakeover } from './observe-take.js';
import { type AdoptionWorld, adoptionWorld } from './testing/adoption.js';

it.each<[string, string, (world: AdoptionWorld) => unknown]>([
  ['the adoption is finished', 'already manages', ({ adoption }) => adoption.finish()],
  [
    'an agent has a newer generation',
    'stale',
    ({ nodes }) => {
      nodes[0].link.hello.generation = 9;
    },
  ],
  [
    'an agent is unreachable',
    'needs an agent',
    ({ nodes }) => {
      nodes[2].isAgentDown = true;
    },
  ],
  [
    'a switch is unfinished',
    'has not finished',
    ({ stages }) => {
      stages.n2 = 'switching';
    },
  ],
  ['the endpoints belong to another cluster', 'is being adopted', () => {}],
  [
    'a dry run cannot lock the state to enrol nodes',
    'another coordinator',
    async ({ state }) => {
      const lock = await state.lock('other command');
      onTestFinished(() => lock.release());
    },
  ],
])('refuses if %s', async (_, message, arrange) => {
  const world = await adoptionWorld(['n0']);
  vi.spyOn(observeHostsModule, 'inspectHosts').mockResolvedValue([]);
  vi.spyOn(observeClusterModule, 'observeCluster').mockResolvedValue(
    inspectionOfLayout(inspectedLayouts.debian),
  );
  await arrange(world);
  await expect(observeTakeover(world.state.path, world.connection, world.scope, false)).rejects.toThrow(
    message,
  );
});
