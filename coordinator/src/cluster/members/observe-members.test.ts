import { EtcdError } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { runningCluster } from '../../testing/running-cluster.js';
import { openMaintenanceContext } from '../record/open-maintenance.js';

async function setUp() {
  const cluster = await runningCluster();
  return { cluster, observe: (await openMaintenanceContext(cluster.state.path)).observe };
}

it('a member without quorum responds but is not healthy, and a silent member keeps its ID', async () => {
  const { cluster, observe } = await setUp();
  for (const name of ['n0', 'n1']) cluster.node(name).isUp = false;
  expect((await observe()).members).toMatchObject(
    cluster.nodes.map(({ isUp, entry }) => ({ responds: isUp, healthy: false, memberId: entry.id })),
  );
});

it('a member that cannot list the active alarms is not healthy', async () => {
  const { cluster, observe } = await setUp();
  cluster.raise('CORRUPT');
  cluster.etcd = { alarms: () => Promise.reject(new EtcdError('deadline', 'n0', 'timeout')) };
  expect((await observe()).members.map(({ healthy }) => healthy)).toEqual([false, true, true]);
});

it('alarms are found on etcd 3.3, whose status omits them', async () => {
  const { cluster, observe } = await setUp();
  cluster.raise('CORRUPT');
  cluster.etcd = { status: async () => ({ errors: [], raftAppliedIndex: '0' }) };
  expect((await observe()).alarms).toEqual(cluster.alarms);
});

it.each([
  ['NOSPACE', '3.5.36', true],
  ['NOSPACE', '3.5.37', undefined],
  ['CORRUPT', '3.5.36', undefined],
])('during %s, one member with etcd %s skips permission checks: %s', async (alarm, version, expected) => {
  const { cluster, observe } = await setUp();
  cluster.setAll({ version: '3.5.37' });
  cluster.node('n2').version = version;
  cluster.raise(alarm);
  cluster.etcd = { isAuthEnabled: async () => true };
  expect((await observe()).skipsPermissions).toBe(expected);
});
