import { expect, it, vi } from 'vitest';
import * as etcdLoginModule from '../../../cluster/auth/etcd-login.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { failingCall } from '../../../testing/fake-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { originalTopology } from './adoption-state.js';
import { adoptionWorld } from './testing/adoption.js';

it('abandoning restores the files from before the first attempt', async () => {
  const { adoption, state, originalFiles, connection, takenNodes } = await adoptionWorld(['n0']);
  await state.write('adopted key', 'ca', 'etcd-root-ca-key.pem');
  await state.write('added', 'admin', 'added');
  await adoption.begin('second attempt');
  expect([await originalTopology(state), await state.text('cluster.yaml')]).toEqual([
    threeNodeTopology,
    'second attempt',
  ]);
  await adoption.abandon(connection);
  expect(await readStateFiles(state)).toEqual(originalFiles);
  expect(takenNodes()).toEqual([]);
});

it('abandoning keeps the CA keys if no originals were saved', async () => {
  const { adoption, state, originalFiles, connection } = await adoptionWorld();
  await adoption.abandon(connection);
  expect(await readStateFiles(state)).toEqual(originalFiles);
});

it('keeps the record if one agent cannot undo its takeover', async () => {
  const { adoption, nodes, connection, recorded } = await adoptionWorld(['n0']);
  nodes[2].handlers['adopt.undo'] = failingCall;
  await expect(adoption.abandon(connection)).rejects.toThrow('injected');
  expect(await recorded()).toBeDefined();
});

it.each([
  [null, null],
  [{}, 'agent:secret'],
])('if an agent has the spec %j after the undo, its login is %j', async (spec, login) => {
  const {
    adoption,
    nodes: [node],
    connection,
  } = await adoptionWorld(['n0']);
  node.login = 'agent:secret';
  node.handlers['spec.get'] = () => ({ spec });
  vi.spyOn(etcdLoginModule, 'removeEtcdLogin').mockImplementation(async () => {
    node.login = null;
  });
  await adoption.abandon(connection);
  expect(node.login).toBe(login);
});

it('publishes each new generation only to the taken nodes', async () => {
  const { adoption, nodes, state } = await adoptionWorld(['n1', 'n2']);
  await adoption.publish({});
  await adoption.publish({});
  expect(nodes.map(({ spec }) => spec)).toMatchObject([null, { node: 'n1', generation: 5 }, { node: 'n2' }]);
  expect((await readClusterRecord(state))!.generation).toBe(5);
});
