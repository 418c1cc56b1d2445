import { encodeMessage } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { loopbackCredentials, serveGrpc } from '../../../testing/grpc-server.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { disableDowngrade, enableDowngrade } from './downgrade.js';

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

it('downgrade mode is cancelled only through a healthy member that supports it', async () => {
  const tls = await loopbackCredentials((await certifiedCluster()).cluster);
  const cancelled: string[] = [];
  // Field 13 of the status describes the downgrade.
  const status = encodeMessage(...Array<undefined>(12).fill(undefined), encodeMessage(1n, '3.5.0'));
  const member = async (node: string, version: string, healthy: boolean) => ({
    version,
    healthy,
    endpoint: await serveGrpc({ Status: () => status, Downgrade: () => cancelled.push(node) }, { tls }),
  });
  const members = [await member('n0', '3.5.30', true), await member('n1', '3.6.18', false)];
  const maintenance = { observe: async () => ({ members }), credentials: tls } as never;
  await disableDowngrade(maintenance);
  members.push(await member('n2', '3.6.0', true));
  await disableDowngrade(maintenance);
  expect(cancelled).toEqual(['n2']);
});
