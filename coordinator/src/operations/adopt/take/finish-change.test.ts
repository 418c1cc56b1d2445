import { expect, it } from 'vitest';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { failingCall } from '../../../testing/fake-node.js';
import { finishAdoptionChange } from './finish-change.js';
import { type AdoptionWorld, adoptionWorld, allNodes } from './testing/adoption.js';

it('updates and finishes the reachable hosts, then discards the original files', async () => {
  const { run, outline, context, nodes, stages, state } = await adoptionWorld(allNodes);
  const change = finishAdoptionChange(context);
  nodes[2].handlers['adopt.status'] = failingCall;
  expect((await outline(change)).confirmation).toBeDefined();
  await run(change);
  expect(stages).toEqual({ n0: 'finished', n1: 'finished', n2: 'taken' });
  expect(nodes[0].spec!.generation).toBe((await readClusterRecord(state))!.generation);
  expect(await state.names()).not.toContain('before-adoption.json');
  expect((await outline(change)).steps).toEqual([]);
});

it.each<[string, string, (world: AdoptionWorld) => unknown]>([
  ['the record lacks a node', 'not taken yet: n2', ({ adoption }) => adoption.save({ taken: ['n0', 'n1'] })],
  [
    'an agent has rolled back',
    'not taken yet: n1',
    ({ stages }) => {
      stages.n1 = 'none';
    },
  ],
  ['healing has not started', 'interrupted', ({ adoption }) => adoption.save({ stage: 'taking' })],
  [
    'a host fails',
    'injected',
    ({ nodes }) => {
      nodes[1].handlers['adopt.finish'] = failingCall;
    },
  ],
])('leaves the adoption open if %s', async (_, message, arrange) => {
  const world = await adoptionWorld(allNodes);
  await arrange(world);
  await expect(world.run(finishAdoptionChange(world.context))).rejects.toThrow(message);
  expect(await world.recorded()).toBeDefined();
});
