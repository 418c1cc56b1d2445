import { beforeEach, describe, expect, it } from 'vitest';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { type RunningCluster, runningCluster, topologyOf, unaudited } from '../../testing/running-cluster.js';
import { brokenConnection, failedGuard } from '../../testing/running-node.js';
import { threeNodeTopology } from '../../testing/topologies.js';
import { type RollingRestartOptions, restartMembers } from './restart-members.js';

let cluster: RunningCluster;
beforeEach(async () => {
  cluster = await runningCluster();
});

const tuned = topologyOf(`${threeNodeTopology}etcd: { snapshotCount: 777 }`).topology;
const moved = topologyOf(threeNodeTopology.replace('10.0.0.11', '10.0.0.21')).topology;
const refuseRestart = () => ({ restarted: false, guards: [failedGuard('data')] });

async function restart(options: Partial<RollingRestartOptions> = {}) {
  return restartMembers(cluster.context, {
    maintenance: await openMaintenanceContext(cluster.state.path),
    connections: cluster.connect(),
    nodes: ['n0', 'n1', 'n2'],
    operation: unaudited,
    resume: () => 'resume',
    ...options,
  });
}

const tunedNodes = () =>
  cluster.nodes.filter(({ spec }) => spec?.etcd.snapshotCount === 777).map(({ name }) => name);

it('each member receives its settings and revocation lists just before its restart, and the leader goes last', async () => {
  const atRestart: string[] = [];
  for (const node of cluster.nodes)
    node.afterRestart = () => node.revoked && atRestart.push(tunedNodes().join());
  await restart({ topology: tuned });
  expect(cluster.history).toEqual(['restart n1', 'restart n2', 'elect n1', 'restart n0']);
  expect(atRestart).toEqual(['n1', 'n1,n2', 'n0,n1,n2']);
});

it('a member that is down is restarted first, and only if it is to be repaired', async () => {
  cluster.node('n2').isUp = false;
  await expect(restart({ repairs: ['n1'] })).rejects.toThrow('no member can be stopped safely');
  await restart({ nodes: ['n1', 'n2'] });
  expect(cluster.history).toEqual(['repair n2', 'restart n1']);
});

it('without quorum, the failed members restart together and a new peer URL is set afterward', async () => {
  for (const name of ['n1', 'n2']) cluster.node(name).isUp = false;
  cluster.raise('NOSPACE', 'n0');
  cluster.node('n0').fileBytes = 2 * 1024 ** 3;
  cluster.etcd = { records: async () => ({ keys: [], count: 0 }) };
  await restart({ nodes: ['n1', 'n2'], topology: moved });
  expect(cluster.history).toEqual(['repair n1', 'repair n2', 'readdress n1']);
});

it('a member whose agent refuses because the quorum has just returned is restarted after the others', async () => {
  for (const name of ['n1', 'n2']) cluster.node(name).isUp = false;
  const { handlers } = cluster.node('n0');
  handlers['etcd.restart'] = async () => {
    delete handlers['etcd.restart'];
    await expect.poll(() => cluster.history).toContain('repair n2');
    return { restarted: false, guards: [failedGuard('notLeader')] };
  };
  await restart({ topology: tuned });
  expect(cluster.history).toEqual(['repair n1', 'repair n2', 'elect n1', 'restart n0']);
});

it('the agent may interrupt the service if a failed node is bypassed or only two members remain', async () => {
  cluster.node('n2').isUp = false;
  await restart({ nodes: ['n1'], bypassed: ['n2'] });
  cluster.node('n2').isListed = false;
  await cluster.editRecord({ unwanted: ['n2'] });
  await restart({ nodes: ['n1'] });
  expect(cluster.history).toEqual(['restart n1 with downtime', 'restart n1 with downtime']);
});

it.each<[string, () => unknown, string]>([
  ['its data differs', () => cluster.node('n1').set({ hash: 2 }), 'inconsistent data'],
  [
    'its large database differs under a new version',
    () => cluster.node('n1').set({ hash: 2, fileBytes: 1e8, version: '3.5.31' }),
    'inconsistent data',
  ],
  ['etcd raises an alarm', () => cluster.raise('CORRUPT'), 'raised the CORRUPT alarm'],
  ['another member fails', () => cluster.node('n0').set({ isUp: false }), 'no member can be stopped'],
  [
    'the next database outgrows the new quota',
    () => cluster.node('n2').set({ fileBytes: 3e9, quotaBytes: 8e9 }),
    'cannot restart n2',
  ],
  ['the operator presses Ctrl-C', () => cluster.context.cancellation.request(), 'interrupted'],
])('the rollout stops after the first member if %s', async (_, afterRestart, message) => {
  cluster.node('n1').afterRestart = afterRestart;
  await expect(restart()).rejects.toThrow(message);
  expect(cluster.history).toEqual(['restart n1']);
});

it.each<[string, () => unknown]>([
  ['a NOSPACE alarm although the data fits the quota', () => cluster.raise('NOSPACE')],
  [
    'a database that is too large to hash routinely',
    () => cluster.node('n1').set({ hash: 2, fileBytes: 1e8 }),
  ],
])('the rollout continues with %s', async (_, afterRestart) => {
  cluster.node('n1').afterRestart = afterRestart;
  await restart({ nodes: ['n1', 'n2'] });
  expect(cluster.history).toEqual(['restart n1', 'restart n2']);
});

it.each(['before', 'after'])(
  'with authentication and NOSPACE active %s a restart, differing revisions stop the rollout',
  async (when) => {
    cluster.etcd = { isAuthEnabled: async () => true };
    if (when === 'before') cluster.raise('NOSPACE');
    cluster.node('n1').afterRestart = () => {
      cluster.node('n1').revision = '99';
      cluster.alarms = [];
      if (when === 'after') cluster.raise('NOSPACE');
    };
    await expect(restart()).rejects.toThrow('inconsistent data');
    expect(cluster.history).toEqual(['restart n1']);
  },
);

it('the leader is not restarted if the leadership transfer fails', async () => {
  cluster.etcd = { moveLeader: async () => {} };
  await expect(restart({ nodes: ['n0'] })).rejects.toThrow('failed to transfer leadership');
  expect(cluster.history).toEqual([]);
});

it('the canary restarts first, and the others wait for the soak period', async () => {
  cluster.node('n1').afterRestart = () => expect(cluster.nowMs).toBeGreaterThanOrEqual(8_000);
  await restart({ nodes: ['n1', 'n2'], canary: { node: 'n2', soakMs: 8_000 } });
  expect(cluster.history).toEqual(['restart n2', 'restart n1']);
});

it.each([
  ['crashes and restarts', { pid: 99 }],
  ['stops serving', { isUp: false }],
])('no other member restarts if the canary %s', async (_, change) => {
  cluster.afterSleep = () => cluster.nowMs > 4_000 && cluster.node('n2').set(change);
  await expect(restart({ canary: { node: 'n2', soakMs: 8_000 } })).rejects.toThrow('after the canary');
  expect(cluster.history).toEqual(['restart n2']);
});

it.each([0, 1, 2])(
  'the rollout stops if a unit that depends on etcd fails on the first host after %i restarts',
  async (restarts) => {
    for (const node of cluster.nodes)
      node.handlers['node.dependents'] = () => {
        const hasFailed = node.name === 'n1' && cluster.history.length >= restarts;
        const healthy = { name: 'web.service', isBound: true, state: 'running', restart: 'none' } as const;
        return {
          units: hasFailed
            ? [healthy, { ...healthy, name: 'db.service', state: 'failed', restart: 'failed' }]
            : [healthy],
        };
      };
    await expect(restart()).rejects.toThrow('db.service');
    expect(cluster.history).toHaveLength(restarts);
  },
);

describe('new settings', () => {
  it.each([
    ['the agent refuses the restart', 'n1', { 'etcd.restart': refuseRestart }],
    ['the agent rolls back', 'n1', { 'etcd.trial': () => ({ state: 'rolledBack', why: '' }) as const }],
    ['another agent misses the update', 'n2', { 'spec.apply': brokenConnection }],
  ])('are rolled back if %s', async (_, node, handlers) => {
    cluster.node(node).handlers = handlers;
    await expect(restart({ topology: tuned })).rejects.toThrow(node);
    expect(tunedNodes()).toEqual([]);
    expect((await cluster.record()).rollout).toBeUndefined();
  });

  it.each<[string, () => unknown]>([
    [
      'the member is slow to start',
      () => cluster.node('n1').set({ afterRestart: () => cluster.node('n1').set({ isUp: false }) }),
    ],
    [
      'the member was already down',
      () => cluster.node('n1').set({ isUp: false, handlers: { 'etcd.restart': refuseRestart } }),
    ],
    [
      'the agent stops responding',
      () => {
        cluster.node('n1').handlers['etcd.restart'] = () => {
          cluster.node('n1').isAgentUp = false;
          return refuseRestart();
        };
      },
    ],
  ])('are kept after a failure if %s', async (_, arrange) => {
    arrange();
    await expect(restart({ topology: tuned })).rejects.toThrow('n1');
    expect(tunedNodes()).toEqual(['n1']);
    expect((await cluster.record()).rollout).toMatchObject([{ node: 'n1' }]);
  });
});

describe('a new address', () => {
  it('enters the member list before the restart', async () => {
    await restart({ nodes: ['n1'], topology: moved });
    expect(cluster.history).toEqual(['readdress n1', 'restart n1']);
    expect(cluster.node('n1').entry.peerURLs).toEqual(['https://10.0.0.21:2380']);
    expect((await cluster.record()).moving).toBeUndefined();
  });

  it('is reverted in the member list and the state directory if the restart is refused', async () => {
    const { members } = await cluster.record();
    cluster.node('n1').handlers = { 'etcd.restart': refuseRestart };
    await expect(restart({ nodes: ['n1'], topology: moved })).rejects.toThrow('refused to restart');
    expect(cluster.node('n1').entry.peerURLs).toEqual(['https://10.0.0.11:2380']);
    expect(await cluster.state.text('cluster.yaml')).toBe(threeNodeTopology);
    expect(await cluster.record()).toMatchObject({ members });
    expect((await cluster.record()).moving).toBeUndefined();
  });
});

it('the peer URL is reverted even if the rolled-back member is still down', async () => {
  const node = cluster.node('n1');
  node.afterRestart = () => node.set({ isUp: false });
  node.handlers['etcd.trial'] = () => ({ state: 'rolledBack', why: '' });
  await expect(restart({ topology: moved })).rejects.toThrow('rolled back');
  expect(node.entry.peerURLs).toEqual(['https://10.0.0.11:2380']);
});
