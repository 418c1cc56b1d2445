import { LinkError } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { ResponseLostError } from '../../../cluster/link/dial-error.js';
import { failingCall } from '../../../testing/fake-node.js';
import { takeOverNode } from './take-node.js';
import { type AdoptionWorld, adoptionWorld } from './testing/adoption.js';

async function setUp() {
  const world = await adoptionWorld(['n0']);
  const { link, certificates } = world.nodes[1];
  const before = (await world.access.observe()).members[1]!;
  return { ...world, take: () => takeOverNode({ ...world, link }, before, certificates) };
}

const lostResponse = new ResponseLostError('adopt.take', new LinkError('closed', 'reset', 1006));

it('records the node before it switches, and survives a lost response', async () => {
  const { take, nodes, stages, recorded, takenNodes } = await setUp();
  nodes[1].handlers['adopt.take'] = async ({ spec }) => {
    if ((await recorded())!.taken.at(-1) === spec.node) stages.n1 = 'taken';
    throw lostResponse;
  };
  await take();
  expect(takenNodes()).toEqual(['n0', 'n1']);
  expect(nodes[0].spec).toMatchObject({ node: 'n0' });
});

it.each<[string, (world: AdoptionWorld) => unknown]>([
  [
    'the agent reports a failure',
    ({ nodes, stages }) => {
      nodes[1].handlers['adopt.take'] = () => {
        stages.n1 = 'taken';
        return failingCall();
      };
    },
  ],
  [
    'the request is lost',
    ({ nodes }) => {
      nodes[1].handlers['adopt.take'] = () => Promise.reject(lostResponse);
    },
  ],
  [
    'the original credentials are rejected',
    ({ members }) => {
      members[1].error = 'tls';
    },
  ],
  [
    "the coordinator's credentials are rejected",
    ({ nodes }) => {
      nodes[1].etcdError = () => 'tls';
    },
  ],
  [
    'the member ID changes',
    ({ members }) => {
      members[1].status.memberId = 'other';
    },
  ],
  [
    'the version changes',
    ({ members }) => {
      members[1].status.version = '3.5.17';
    },
  ],
  [
    'the data differs',
    ({ members }) => {
      members[1].hash = 2;
    },
  ],
  [
    'another member cannot be compared',
    ({ members }) => {
      members[2].error = 'deadline';
    },
  ],
])('rolls the node back if %s', async (_, arrange) => {
  const world = await setUp();
  arrange(world);
  await expect(world.take()).rejects.toThrow(Failure);
  expect([world.takenNodes(), (await world.recorded())!.taken]).toEqual([['n0'], ['n0']]);
});

it('keeps the node recorded as taken if the rollback fails', async () => {
  const { take, nodes, members, recorded } = await setUp();
  members[1].hash = 2;
  nodes[1].handlers['adopt.undo'] = failingCall;
  await expect(take()).rejects.toThrow('same data');
  expect((await recorded())!.taken).toEqual(['n0', 'n1']);
});
