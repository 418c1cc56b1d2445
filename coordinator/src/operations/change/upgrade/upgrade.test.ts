import { parseEtcdVersion } from '@etcd-agent/etcd';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import * as authority from '../../../store/ca/authority.js';
import { ownIncarnationId } from '../../../testing/bootstrap-scenarios.js';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../../testing/fake-agents.js';
import { healStatusOf } from '../../../testing/healing.js';
import { patroniRegistration } from '../../../testing/patroni.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { brokenConnection, type RunningNode } from '../../../testing/running-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as snapshots from '../../backup/snapshots/take-snapshot.js';
import * as verification from '../../backup/snapshots/take-snapshot.js';
import * as destinations from '../../backup/snapshots/take-snapshot.js';
import * as staging from '../../install-etcd/install-on-nodes.js';
import * as downgrade from './downgrade.js';
import * as logs from './shorten-raft-logs.js';
import { upgradeChange } from './upgrade.js';

const upgraded = { kind: 'answering', version: '3.6.18' };

test.each([
  ['misses a status request', '3.6.18', { kind: 'unreachable', why: 'deadline' }],
  ['reports an older version', '3.5.37', { kind: 'answering', version: '3.5.37' }],
])('if a member %s at the end of an upgrade, etcd %s is recorded', async (_, etcdVersion, last) => {
  const { cluster } = await bootstrappedTestCluster();
  const credentials = vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue({} as never);
  onTestFinished(() => credentials.mockRestore());
  const links = [upgraded, upgraded, last].map((etcd, at) =>
    fakeLink(cluster.nodeAddresses[at]!, { 'node.observe': () => ({ etcd }) as never }),
  );
  await upgradeChange({ stateDir: cluster.state.path } as never, {} as never).execute(
    { members: [], steps: [{ kind: 'record' }], warnings: [], patroniSteps: [] },
    { connections: fakeConnections(links), target: { version: parseEtcdVersion('3.6.18') } } as never,
    { step: (_name: string, act: () => unknown) => act() } as never,
  );
  expect(await readClusterRecord(cluster.state)).toMatchObject({ etcdVersion });
});

describe('an upgrade from etcd 3.5 to 3.6', () => {
  const rollout = ['restart n1', 'restart n2', 'elect n1', 'restart n0'];
  const disk = { freeBytes: 1e12, memberChangesInLog: 0, v2Keys: 0, v2Requests: 0 };
  let cluster: RunningCluster;
  let node: RunningNode;

  const upgrade = (yes = true, disconnectClients = false) =>
    cluster.run(
      upgradeChange(cluster.context, {
        canary: undefined,
        disconnectClients,
        snapshot: { file: '/nonexistent/db' } as never,
        resume: 'resume',
      }),
      { yes },
    );
  const logging = (effect: string) => async () => cluster.history.push(effect) as never;
  const handle = (handlers: RunningNode['handlers']) => Object.assign(node.handlers, handlers);
  const setDisk = (change: object) => handle({ 'etcd.upgradeFacts': () => ({ ...disk, ...change }) });

  beforeEach(async () => {
    cluster = await runningCluster();
    node = cluster.node('n2');
    cluster.etcd = { state: async () => ({}), isOn: async () => true };
    const members = cluster.nodes.map(({ entry }) => entry);
    for (const each of cluster.nodes)
      each.set({
        version: '3.5.37',
        installedVersion: '3.6.18',
        handlers: { 'etcd.upgradeFacts': () => disk, 'etcd.storedMembers': () => ({ members }) as never },
      });
    vi.spyOn(destinations, 'resolveSnapshotDestination').mockResolvedValue({} as never);
    vi.spyOn(snapshots, 'takeSnapshot').mockImplementation(logging('snapshot'));
    vi.spyOn(verification, 'verifyTakenSnapshot').mockResolvedValue({} as never);
    vi.spyOn(downgrade, 'enableDowngrade').mockImplementation(logging('convert'));
    vi.spyOn(downgrade, 'disableDowngrade').mockImplementation(logging('cancel downgrade'));
  });

  test('a conflict with Patroni needs --disconnect-clients', async () => {
    cluster.keys.set('/service/db/members/pg1', patroniRegistration('3.0.2'));
    Object.assign(cluster.etcd, {
      users: async () => [],
      roles: async () => [],
      needsPasswords: () => false,
    });
    for (const each of cluster.nodes) each.set({ version: '3.6.8', installedVersion: '3.6.9' });
    await expect(upgrade()).rejects.toThrow('can demote a PostgreSQL primary');
    expect(cluster.history).toEqual([]);
    const { kind, warnings } = await upgrade(true, true);
    expect(kind).toBe('done');
    expect(warnings.join('\n')).toMatch(
      /\(pg1 3.0.2\)[\s\S]*patronictl pause --wait db[\s\S]*only to the root role/,
    );
  });

  test('needs confirmation, saves a snapshot, restarts each member and records the version', async () => {
    node.generation = 2;
    await expect(upgrade(false)).rejects.toThrow('requires confirmation');
    await upgrade();
    expect(cluster.history).toEqual(['snapshot', ...rollout]);
    expect(node.spec?.etcd.version).toBe('3.6.18');
  });

  test.each<[string, () => unknown, string]>([
    ['an agent is down', () => node.set({ isAgentUp: false }), 'n2'],
    ['a member is down', () => node.set({ isUp: false }), 'requires a healthy cluster'],
    ['a disk is nearly full', () => setDisk({ freeBytes: 1024 }), 'cannot be upgraded'],
    ['a member has v2 keys', () => setDisk({ v2Keys: 1 }), 'cannot be upgraded'],
    ['the v2 keys cannot be counted', () => setDisk({ v2Keys: null }), 'cannot be upgraded'],
    [
      'a stored member list is unreadable',
      () => handle({ 'etcd.storedMembers': brokenConnection }),
      'cannot be upgraded',
    ],
    [
      'the new etcd fails its test',
      () => handle({ 'rehearsal.run': () => ({ kind: 'failed', problems: ['exits'] }) }),
      'failed a test',
    ],
    [
      'the snapshot has no destination',
      () => vi.mocked(destinations.resolveSnapshotDestination).mockRejectedValue(new Error('exists')),
      'exists',
    ],
  ])('is refused if %s', async (_, arrange, message) => {
    arrange();
    await expect(upgrade()).rejects.toThrow(message);
    expect(cluster.history).toEqual([]);
  });

  test.each<[string, () => unknown, string]>([
    [
      'the snapshot is damaged',
      () => vi.mocked(verification.verifyTakenSnapshot).mockRejectedValue(new Error('damaged')),
      'damaged',
    ],
    [
      'a member fails during the snapshot',
      () =>
        vi.mocked(verification.verifyTakenSnapshot).mockImplementation(async () => {
          node.set({ isUp: false });
          return {} as never;
        }),
      'no member can be stopped',
    ],
    [
      'truncating the raft logs reveals v2 keys',
      () => {
        setDisk({ v2Requests: 1 });
        vi.spyOn(logs, 'shortenRaftLogs').mockImplementation(async () => void setDisk({ v2Keys: 1 }));
      },
      'cannot be upgraded',
    ],
  ])('restarts no member if %s', async (_, arrange, message) => {
    arrange();
    await expect(upgrade()).rejects.toThrow(message);
    expect(cluster.history).toEqual(['snapshot']);
  });

  test('is reverted only after the data has been converted', async () => {
    cluster.setAll({ version: '3.6.18', installedVersion: '3.5.37' });
    cluster.etcd = { state: async () => ({ target: '3.5' }) };
    await upgrade();
    expect(cluster.history).toEqual(['convert', 'snapshot', ...rollout]);
  });

  test('first cancels an abandoned downgrade', async () => {
    for (const name of ['n0', 'n1']) cluster.node(name).version = '3.6.18';
    cluster.etcd = { state: async () => ({ target: '3.5' }) };
    await upgrade();
    expect(cluster.history).toEqual(['cancel downgrade', 'snapshot', 'restart n2']);
  });

  test.each([
    ['3.4.40', '3.5.37', 'authentication enabled'],
    ['3.3.27', '3.4.40', '2 keys in the etcd v2 API'],
  ])('cannot be prepared by going from %s to %s with %s', async (version, installedVersion, reason) => {
    cluster.setAll({ version, installedVersion });
    etcdNetwork.getText = async () => JSON.stringify({ node: { nodes: [{ nodes: [{}, {}] }] } });
    await expect(upgrade()).rejects.toMatchObject({
      parts: { where: expect.arrayContaining([expect.stringContaining(reason)]) },
    });
  });

  describe('that left the last member down', () => {
    const sha256 = 'b'.repeat(64);

    beforeEach(async () => {
      await cluster.state.write(
        `${threeNodeTopology}etcd: { install: { from: file, file: etcd.tgz, sha256: ${sha256} } }`,
        'cluster.yaml',
      );
      vi.spyOn(staging, 'stageEtcdOnNodes').mockResolvedValue('3.6.18');
      cluster.setAll({ version: '3.6.18' });
      node.set({ isUp: false, version: '3.5.37', installedVersion: '3.5.37' });
      for (const each of cluster.nodes.slice(0, 2))
        each.handlers['install.look'] = () =>
          ({ etcd: { kind: 'found', version: '3.6.18' }, installed: { sha256 } }) as never;
    });

    test('starts it with the new binary', async () => {
      await upgrade();
      expect(cluster.history).toEqual(['snapshot', `repair n2 ${sha256}`]);
    });

    test.each<[string, () => unknown]>([
      ['only the coordinator cannot reach it', () => node.set({ isUp: true, clientURL: 'blocked' })],
      ['its data is gone', () => node.set({ observation: { dataDir: { kind: 'empty' } } })],
      [
        'its WAL is gone',
        () =>
          node.set({
            observation: { dataDir: { kind: 'ours', bootstrapId: ownIncarnationId, wal: { kind: 'none' } } },
          }),
      ],
      [
        'it is being repaired',
        () => handle({ 'heal.status': () => healStatusOf('n2', { repair: {} as never }) }),
      ],
    ])('does not start it if %s', async (_, arrange) => {
      arrange();
      await expect(upgrade()).rejects.toThrow('requires a healthy cluster');
    });
  });
});
