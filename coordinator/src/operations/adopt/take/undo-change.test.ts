import * as etcdModule from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import { expect, it, vi } from 'vitest';
import { LiveKeyReader } from '../../../cluster/members/live-key-reader.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { patroniOf } from '../../../testing/patroni.js';
import { runChange } from '../../runner/run-change.js';
import { type AdoptionWorld, adoptionWorld, allNodes } from './testing/adoption.js';
import { undoAdoptionChange } from './undo-change.js';

const change = ({ context, connection }: AdoptionWorld, node?: string) =>
  undoAdoptionChange(context, { node, connection, allowDowntime: false });

it('stops healing first, restores the stopped member before the others, and resets the state directory', async () => {
  const world = await adoptionWorld(allNodes);
  const { nodes, members } = world;
  members[2].error = 'unreachable';
  nodes[2].etcdError = () => members[2].error;
  const atFirstUndo: unknown[] = [];
  nodes[2].handlers['adopt.undo'] = async () => {
    atFirstUndo.push([(await world.recorded())!.stage, world.takenNodes()]);
    members[2].error = undefined;
    world.stages.n2 = 'none';
  };
  expect((await world.outline(change(world))).confirmation).toBeDefined();
  await world.run(change(world));
  expect(atFirstUndo[0]).toEqual(['taking', allNodes]);
  expect(world.takenNodes()).toEqual([]);
  expect(await readStateFiles(world.state)).toEqual(world.originalFiles);
});

it('restores only the requested node, after its agent has finished a switch', async () => {
  const world = await adoptionWorld(allNodes);
  const { handlers } = world.nodes[1];
  handlers['adopt.status'] = vi
    .fn(handlers['adopt.status'])
    .mockReturnValueOnce({ stage: 'switching', isBusy: true });
  await world.run(change(world, 'n1'));
  expect([world.takenNodes(), (await world.recorded())!.taken]).toEqual([
    ['n0', 'n2'],
    ['n0', 'n2'],
  ]);
});

it('warns that stopping an older etcd can demote a Patroni primary', async () => {
  const world = await adoptionWorld(allNodes);
  vi.spyOn(LiveKeyReader, 'open').mockResolvedValue(LiveKeyReader.withoutQuorum());
  const clusters = [patroniOf(['4.1.6'])];
  vi.spyOn(etcdModule, 'findPatroniClusters').mockResolvedValue({ clusters, problem: null });
  const { warnings } = await runChange(world.context, change(world), {
    dryRun: true,
    disconnectClients: true,
  });
  expect(warnings.join()).toMatch(/aborts requests[\s\S]*patronictl pause --wait db/);
});

it('stops if a restored member does not recover', async () => {
  const world = await adoptionWorld(allNodes);
  world.nodes[1].handlers['adopt.undo'] = () => {
    world.members[1].error = 'unreachable';
  };
  await expect(world.run(change(world))).rejects.toThrow('its member is not healthy');
  expect((await world.recorded())!.taken).toEqual(['n0', 'n2']);
});

it.each<[string, string, (world: AdoptionWorld) => unknown]>([
  ['the adoption is finished', 'no unfinished adoption', ({ adoption }) => adoption.finish()],
  [
    'an agent that may still heal is unreachable',
    'n2',
    ({ nodes }) => {
      nodes[2].isAgentDown = true;
    },
  ],
  [
    'another undo is unfinished',
    'has not finished',
    ({ stages }) => {
      stages.n2 = 'undoing';
    },
  ],
  [
    'running members reject the given credentials',
    'stopped safely',
    ({ members }) => {
      for (const member of members) member.error = 'tls';
    },
  ],
])('restores nothing if %s', async (_, message, arrange) => {
  const world = await adoptionWorld(allNodes);
  await arrange(world);
  await expect(world.run(change(world, 'n1'))).rejects.toThrow(message);
  expect(world.stages.n1).toBe('taken');
});

it('restores all members of a stopped cluster, and waits only for the last', async () => {
  const world = await adoptionWorld(allNodes);
  for (const member of world.members) member.error = 'unreachable';
  for (const node of world.nodes) node.etcdError = () => 'unreachable';
  await expect(world.run(change(world))).rejects.toThrow('n2 has its previous configuration');
  expect(world.takenNodes()).toEqual([]);
  expect(systemClock.monotonicMs()).toBe(180_000);
});

it("before healing has started, only the requested node's agent must be reachable", async () => {
  const world = await adoptionWorld(['n1', 'n2']);
  world.nodes[2].isAgentDown = true;
  await expect(world.outline(change(world, 'n2'))).rejects.toThrow('n2');
  await world.run(change(world, 'n1'));
  expect(world.takenNodes()).toEqual(['n2']);
});
