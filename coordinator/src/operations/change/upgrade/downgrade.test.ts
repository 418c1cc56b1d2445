import { expect, it } from 'vitest';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { enableDowngrade } from './downgrade.js';

/** The last member needs `conversionMs` to convert its data. */
async function setUp(conversionMs: number, initialTarget?: string) {
  const cluster = await runningCluster();
  cluster.setAll({ version: '3.6.18' });
  let target = initialTarget;
  const setTarget = async (minor?: string) => {
    target = minor;
    cluster.history.push(minor ?? 'cancel');
  };
  etcdNetwork.connectDowngrade = ({ endpoint }) => ({
    async state() {
      const { name, version } = cluster.memberAt(endpoint);
      const format = name === 'n2' && cluster.nowMs < conversionMs ? '3.6' : '3.5';
      return { target, writtenAs: version.startsWith('3.5') ? '' : format };
    },
    enable: setTarget,
    cancel: setTarget,
    close() {},
  });
  return {
    cluster,
    enable: async () => enableDowngrade(await openMaintenanceContext(cluster.state.path), '3.5', 'resume'),
  };
}

it.each([
  [undefined, ['3.5']],
  ['3.5', []],
  ['3.6', ['cancel', '3.5']],
])(
  'with the previous target %s, a downgrade waits until every member has converted its data',
  async (target, history) => {
    const { cluster, enable } = await setUp(6_000, target);
    await enable();
    expect([cluster.history, cluster.nowMs]).toEqual([history, 6_000]);
  },
);

it('a downgrade fails if one member never converts its data', async () => {
  await expect((await setUp(Infinity)).enable()).rejects.toThrow('did not convert');
});

it('downgrade mode is not enabled again once a member runs the older version', async () => {
  const { cluster, enable } = await setUp(0);
  cluster.node('n0').version = '3.5.37';
  await enable();
  expect(cluster.history).toEqual([]);
});
