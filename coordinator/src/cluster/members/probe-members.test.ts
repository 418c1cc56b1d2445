import { EtcdError } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { runningCluster } from '../../testing/running-cluster.js';
import { probeCluster } from './probe-members.js';

const credentials = { ca: '', cert: '', key: '' };
const timeout = () => Promise.reject(new EtcdError('deadline', 'n0', 'timeout'));

it('an isolated member neither supplies the member list nor receives a test write', async () => {
  const cluster = await runningCluster();
  const connect = ({ endpoint }: { endpoint: string }) => {
    const { name } = cluster.memberAt(endpoint);
    return {
      ...cluster.memberClient(endpoint),
      ...(name === 'n0' && { linearizableRead: timeout }),
      memberList: async ({ linearizable }: { linearizable: boolean }) =>
        name === 'n1' ? timeout() : [{ name, linearizable }],
      probeWrite: async () => cluster.history.push(name),
    } as never;
  };
  const addresses = cluster.nodes.map(({ address }) => address);
  await probeCluster(addresses, credentials, 1, { connect });
  const { members } = await probeCluster(addresses, credentials, 1, { connect, probeWrites: true });
  expect([members, cluster.history]).toEqual([[{ name: 'n2', linearizable: true }], ['n1', 'n2']]);
});

it('a member that has yet to move is found at its previous address', async () => {
  const { clientURL } = (await runningCluster()).node('n1');
  const { endpoints } = await probeCluster(
    [{ name: 'n1', clientURL: 'https://new:2379', formerClientURL: clientURL }],
    credentials,
  );
  expect(endpoints).toMatchObject([{ endpoint: clientURL, health: { kind: 'healthy' } }]);
});

it.each([true, false])(
  'if all reads time out, a slow cluster is distinguished from a lost quorum (it commits: %s)',
  async (commits) => {
    const cluster = await runningCluster();
    const connect = ({ endpoint }: { endpoint: string }) =>
      ({
        ...cluster.memberClient(endpoint),
        linearizableRead: timeout,
        status: async () => ({
          memberId: cluster.memberAt(endpoint).name,
          leader: commits || cluster.nowMs === 0 ? 'n0' : 'none',
          raftTerm: '2',
          raftIndex: String(commits ? cluster.nowMs + 9 : 9),
        }),
      }) as never;
    const { endpoints } = await probeCluster(
      cluster.nodes.map(({ address }) => address),
      credentials,
      1,
      { connect },
    );
    expect(endpoints[0]!.commits === true).toBe(commits);
  },
);
