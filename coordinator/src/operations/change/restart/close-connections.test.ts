import { beforeEach, expect, it } from 'vitest';
import {
  nodesWithRevokedConnections,
  scheduleRevocationRestart,
} from '../../../cluster/revocation/open-connections.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { brokenConnection } from '../../../testing/running-node.js';
import { closeRevokedConnections } from './close-connections.js';
import { restartChange } from './restart-change.js';

const all = ['n0', 'n1', 'n2'];
let cluster: RunningCluster;
beforeEach(async () => {
  cluster = await runningCluster();
  await scheduleRevocationRestart(cluster.state, all);
});

const close = () => closeRevokedConnections(cluster.context, { yes: true });
const restarts = () => cluster.history.filter((each) => each.startsWith('restart'));

it('restarts every member once', async () => {
  expect(await close()).toEqual({ restarted: all, pending: [] });
  expect(await close()).toEqual({ restarted: [], pending: [] });
  expect(restarts()).toEqual(['restart n1', 'restart n2', 'restart n0']);
});

it.each<[string, () => unknown]>([
  ['a member is down', () => cluster.node('n2').set({ isUp: false })],
  ['an agent is unreachable', () => cluster.node('n2').set({ isAgentUp: false })],
  [
    'only two members are left',
    () => {
      cluster.node('n2').isListed = false;
      return cluster.editRecord({ unwanted: ['n2'] });
    },
  ],
])('leaves the restart pending if %s', async (_, arrange) => {
  await arrange();
  expect(await close()).toMatchObject({ restarted: [], pending: expect.arrayContaining(['n0', 'n1']) });
  expect(cluster.history).toEqual([]);
});

it('restart --pending finishes a restart that has stopped halfway', async () => {
  cluster.node('n2').handlers['etcd.restart'] = brokenConnection;
  expect(await close()).toMatchObject({ restarted: ['n1'], pending: ['n0', 'n2'] });
  cluster.node('n2').handlers = {};
  const request = { nodes: [], pending: true, reboot: false, canary: undefined, yes: true };
  await cluster.run(restartChange(cluster.context, request));
  expect(restarts()).toEqual(['restart n1', 'restart n2', 'restart n0']);
  expect(await nodesWithRevokedConnections(cluster.state)).toEqual([]);
});

it('a member that restarts without the revocation lists stays pending', async () => {
  cluster.node('n2').handlers['pki.revoke'] = brokenConnection;
  expect(await close()).toMatchObject({ pending: ['n2'] });
});

it('a restore cancels the restart, and a damaged record schedules it for every member', async () => {
  await cluster.editRecord({ bootstrapId: crypto.randomUUID() });
  expect(await nodesWithRevokedConnections(cluster.state)).toEqual([]);
  await cluster.state.write('{', 'revocation-restarts.json');
  expect(await nodesWithRevokedConnections(cluster.state)).toEqual(all);
});
