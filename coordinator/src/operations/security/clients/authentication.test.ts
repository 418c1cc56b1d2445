import type { EtcdAuthClient } from '@etcd-agent/etcd';
import { clientCertificateName, type NodeObservation } from '@etcd-agent/protocol';
import { expect, it, vi } from 'vitest';
import { readAuthRecord, saveAuthRecord } from '../../../cluster/auth/auth-drift.js';
import * as etcdLoginModule from '../../../cluster/auth/etcd-login.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { addApplication, certifiedCluster } from '../../../testing/certified-cluster.js';
import { failingCall } from '../../../testing/fake-node.js';
import { authChange } from './authentication.js';

async function setUp(enabled = false) {
  const world = await certifiedCluster();
  const etcd = { enabled, hasRoot: false };
  const client = {
    isOn: async () => etcd.enabled,
    users: async () => [],
    roles: async () => [],
    needsPasswords: () => false,
    async addRoot() {
      etcd.hasRoot = true;
    },
    async enable() {
      etcd.enabled = etcd.hasRoot;
    },
    async disable() {
      etcd.enabled = false;
    },
    close() {},
  };
  vi.spyOn(etcdNetwork, 'connectAuthClient').mockResolvedValue(client as unknown as EtcdAuthClient);
  for (const node of world.nodes) node.observation = withCertificates('etcd', clientCertificateName);
  return { ...world, etcd, change: authChange(world.state.path, !enabled) };
}

const withCertificates = (...names: string[]) =>
  ({ certificates: names.map((name) => ({ name })) }) as Partial<NodeObservation>;

it.each([true, false])(
  'sets authentication to %s after a confirmation, and records the setting',
  async (enabled) => {
    const { run, outline, change, etcd, state } = await setUp(!enabled);
    expect((await outline(change)).confirmation).toBeDefined();
    await run(change);
    expect(etcd.enabled).toBe(enabled);
    expect(await readAuthRecord(state)).toEqual({ enabled });
  },
);

it.each<[string, string, (world: Awaited<ReturnType<typeof setUp>>) => unknown]>([
  [
    'an agent is unreachable',
    'n1',
    ({ nodes }) => {
      nodes[1].isAgentDown = true;
    },
  ],
  [
    'an agent has no client certificate',
    'n1 have no client certificate',
    ({ nodes }) => {
      nodes[1].observation = withCertificates('etcd');
    },
  ],
  [
    'a member is down',
    'not healthy',
    ({ nodes }) => {
      nodes[1].etcdError = () => 'unreachable';
    },
  ],
  ['an application has no user', 'would lock out', ({ cluster }) => addApplication(cluster, 'app')],
  [
    "the agents' login cannot be created",
    'injected',
    () => vi.spyOn(etcdLoginModule, 'ensureEtcdLogin').mockImplementation(failingCall),
  ],
  [
    'one member then rejects the operator',
    'disabled again',
    ({ nodes, etcd }) => {
      nodes[2].etcdError = () => (etcd.enabled ? 'permissionDenied' : undefined);
    },
  ],
])('leaves authentication disabled if %s', async (_, message, arrange) => {
  const world = await setUp();
  await arrange(world);
  await expect(world.run(world.change)).rejects.toThrow(message);
  expect(world.etcd.enabled).toBe(false);
  expect(await readAuthRecord(world.state)).toBeUndefined();
});

it('does not confirm restored settings that lock out an application', async () => {
  const { run, state, cluster } = await setUp(true);
  await saveAuthRecord(state, { enabled: true, unconfirmed: true });
  await addApplication(cluster, 'app');
  await expect(run(authChange(state.path, true))).rejects.toThrow('locks out');
});

it('disables authentication even while an agent and a member are down', async () => {
  const { run, change, etcd, nodes } = await setUp(true);
  nodes[1].isAgentDown = true;
  nodes[1].etcdError = () => 'unreachable';
  await run(change);
  expect(etcd.enabled).toBe(false);
});
