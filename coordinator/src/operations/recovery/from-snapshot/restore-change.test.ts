import { createHash } from 'node:crypto';
import { connectMemberClient } from '@etcd-agent/etcd';
import { beforeEach, describe, expect, it } from 'vitest';
import { loginFile } from '../../../store/ca/etcd-login-file.js';
import { FakeCluster, onEveryNode, originalData } from '../testing/fake-cluster.js';
import type { FakeNode } from '../testing/fake-node.js';
import { testTopology } from '../testing/test-state.js';
import { RestoreChange, type RestoreRequest, readRecordForRestore } from './restore-change.js';
import { interrupt, interruptRollback, openBackup } from './testing/restores.js';
import { undoRestoreChange } from './undo-change.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

async function restore(request: Partial<RestoreRequest> = {}): Promise<RestoreChange> {
  const defaults = { without: [], bumpRevision: undefined, skipHashCheck: false, timeoutMs: 100 };
  return new RestoreChange(fake.context, { ...defaults, snapshot: await openBackup(fake), ...request });
}

it("asks for the cluster's name, and warns about a snapshot from another history", async () => {
  const change = await restore();
  const { plan, observed } = await fake.plan(change);
  expect(change).toMatchObject({
    interruptsMembers: true,
    excludesMaintenance: true,
    duringAdoption: 'refused',
  });
  expect(change.outline(plan, observed).confirmation?.name).toBe('c1');
  expect(plan.warnings).toEqual([expect.stringContaining('had different keys')]);
  expect(fake.running).toEqual(originalData);
});

it('accounts for writes and deleted copies during the prompt', async () => {
  const change = await restore();
  await fake.plan(change);
  fake.nodes[1].revision = 500;
  fake.nodes[2].snapshots.clear();
  const { execute } = await fake.plan(change);
  expect(fake.nodes[2].snapshotContents).toEqual(['backup']);
  const { record } = await execute();
  expect(fake.running).toEqual(onEveryNode('backup'));
  expect(fake.nodes[0].revision).toBe(1_000_000_500);
  expect(record.revisions).toMatchObject({ highest: '500', raises: [{ from: '50', to: '1000000500' }] });
});

it('leaves excluded and removed nodes untouched', async () => {
  await fake.updateRecord({ unwanted: ['etcd1'] });
  const { record } = await fake.run(await restore({ without: ['etcd2'] }));
  expect(fake.running).toEqual(['backup', 'etcd1 data', 'etcd2 data']);
  expect(fake.nodes.map(({ snapshots }) => snapshots.size)).toEqual([1, 0, 0]);
  expect(record.unwanted).toEqual(['etcd1']);
});

it.each([
  [{}, 'edited backup'],
  [{ exact: true }, 'backup'],
])("with Patroni's keys and the options %j, restores the %s", async (options, content) => {
  fake.addPatroni();
  await fake.run(await restore(options));
  expect(fake.running).toEqual(onEveryNode(content));
});

it("does not send the previous cluster's auth token, which would block a restored member", async () => {
  const login = { name: 'restore-test', password: () => 'password' };
  const connection = {
    endpoint: 'https://etcd.invalid:2379',
    ca: '',
    cert: '',
    key: '',
    deadlineMs: 100,
    login,
  };
  let validToken = 'old';
  const client = connectMemberClient(connection, () => ({
    async call(path, _request, _deadlineMs, { token } = {}) {
      if (path.endsWith('Authenticate')) return Buffer.from(`\x12\x03${validToken}`);
      if (token === undefined) throw new Error('7 PERMISSION_DENIED: etcdserver: permission denied');
      if (token !== validToken) throw new Error('4 DEADLINE_EXCEEDED: no response');
      return Buffer.alloc(0);
    },
    close() {},
  }));
  await client.alarms();
  await fake.run(await restore());
  validToken = 'new';
  expect(await client.alarms()).toEqual([]);
});

it('reports that the restored data has authentication disabled', async () => {
  fake.isAuthEnabled = true;
  fake.nodes[0].before['operation.place'] = () => Object.assign(fake, { isAuthEnabled: false });
  expect((await fake.run(await restore())).authDrift?.changes).toHaveLength(1);
});

it.each<[string, (node: FakeNode) => unknown, string]>([
  ['a node is unreachable', () => fake.nodes[2].powerOff(), 'cannot start'],
  [
    'a volume is not mounted',
    (node) => node.amend('operation.look', { fileSystem: 'other' }),
    'cannot start',
  ],
  ['the snapshot has no checksum', (node) => node.store('backup', { seal: 'none' }), 'cannot start'],
  ['the snapshot exceeds the quota', (node) => node.store('backup', { bytes: 2 ** 35 }), 'cannot start'],
  [
    "one node's etcd is older than the snapshot",
    (node) => Object.assign(node, { version: '3.4.30' }),
    'runs 3.4.30',
  ],
  [
    'the bootstrap has not finished',
    () => fake.updateRecord({ completedAt: undefined }),
    'not fully bootstrapped',
  ],
])('refuses before copying the snapshot if %s', async (_, arrange, message) => {
  await arrange(fake.nodes[0]);
  await expect(fake.plan(await restore())).rejects.toThrow(message);
  expect(fake.nodes[1].snapshotContents).toEqual([]);
});

it('refuses a snapshot that would lock out the agents', async () => {
  await fake.extendTopology('etcd: { clientCertificates: require }');
  await fake.cluster.state.write('agents:sixteen-characters', ...loginFile);
  fake.nodes[0].amend('snapshot.describe', { auth: { enabled: true, users: [] } });
  await expect(fake.plan(await restore())).rejects.toThrow('no user agents');
});

describe('during another operation', () => {
  it('refuses while one node of a rollback has data left to move back', async () => {
    await interruptRollback(fake, 'operation.putBack');
    await expect(fake.plan(await restore())).rejects.toThrow('has not finished');
  });

  it('replaces a rollback whose data etcd cannot start on', async () => {
    await interruptRollback(fake, 'operation.start');
    await fake.run(await restore());
    expect(fake.running).toEqual(onEveryNode('backup'));
  });

  it('replaces an address change, but not a restore', async () => {
    await interrupt(fake, 'operation.place');
    await expect(fake.plan(await restore())).rejects.toThrow('has not finished');
    const topology = `${testTopology}# changed\n`;
    await fake.updateRecord({ readdressing: { topology, sources: ['etcd0'], quorum: 1 } });
    await fake.run(await restore());
    expect(await fake.cluster.state.text('cluster.yaml')).toBe(topology);
  });

  it('accepts the new hosts of a rebuild, except during a reset', async () => {
    await fake.cluster.state.writeJson(await fake.record(), 'bootstrap.lost.json');
    await fake.updateRecord({ completedAt: undefined });
    expect(await readRecordForRestore(fake.cluster)).toEqual(await fake.record());
    await fake.updateRecord({ resetting: true });
    await expect(readRecordForRestore(fake.cluster)).rejects.toThrow('has no data yet');
  });
});

describe('with an older etcd in the topology', () => {
  const sha256 = createHash('sha256').update('etcd').digest('hex');
  const programs = () => fake.nodes.map(({ program }) => program);
  beforeEach(async () => {
    await fake.extendTopology(`etcd: { install: { from: file, file: ./etcd, sha256: ${sha256} } }`);
    await fake.cluster.state.makeDirectory('etcd');
    await fake.cluster.state.write('etcd', 'etcd', sha256);
    for (const node of fake.nodes) {
      node.version = '3.6.4';
      node.amend('install.begin', { received: 4 });
      node.handlers['snapshot.beginBinary'] = () => ({ received: node.store('backup').bytes });
      node.amend('install.file', { version: '3.5.30' });
    }
  });

  it("switches etcd, and an undo returns to each node's previous binary", async () => {
    fake.nodes[1].amend('install.look', { installed: { sha256: 'b'.repeat(64) } });
    fake.nodes[2].amend('install.look', { installed: { sha256 } });
    // Both methods would use the installed etcd.
    fake.nodes[0].fail('operation.stage');
    fake.nodes[0].fail('snapshot.test');
    await fake.run(await restore());
    expect(programs()).toEqual(onEveryNode(sha256));
    // The older etcd rejects the previous data, although it is intact.
    for (const node of fake.nodes) node.amend('snapshot.check', { defect: { kind: 'damaged', reason: '' } });
    await fake.run(undoRestoreChange(fake.context, { without: [], timeoutMs: 100 }));
    expect(programs()).toEqual(['package', 'b'.repeat(64), sha256]);
    expect(fake.running).toEqual(originalData);
  });

  it.each<[string, (node: FakeNode) => unknown]>([
    ['one node pins its binary', (node) => node.amend('install.look', { directory: null })],
    ['one agent cannot install etcd', (node) => Object.assign(node, { level: 1 })],
    ['the archive is missing', () => fake.cluster.state.remove('etcd', sha256)],
  ])('keeps the installed etcd if %s', async (_, arrange) => {
    await arrange(fake.nodes[2]);
    expect((await fake.plan(await restore())).observed.etcd.change).toBeUndefined();
  });

  it('keeps the installed etcd if one host has another architecture', async () => {
    const x64Header = '\x7fELF\x02\x01'.padEnd(18, '\0').concat('\x3e').padEnd(64, '\0');
    await fake.cluster.state.write(x64Header, 'etcd', sha256);
    for (const node of fake.nodes) node.amend('install.look', { architecture: 'x64' });
    fake.nodes[2].amend('install.look', { architecture: 'arm64' });
    for (const node of fake.nodes) node.fail('install.begin');
    await fake.run(await restore());
    expect(programs()).toEqual(onEveryNode('package'));
  });

  it('rehearses the other binary before a restore and before its undo', async () => {
    fake.nodes[2].fail('rehearsal.checkHost');
    const change = await restore();
    const { plan, observed, execute } = await fake.plan(change);
    await expect(change.rehearse(plan, observed)).rejects.toThrow('rehearsal.checkHost failed');
    await execute();
    const undo = undoRestoreChange(fake.context, { without: [], timeoutMs: 100 });
    const planned = await fake.plan(undo);
    await expect(undo.rehearse?.(planned.plan, planned.observed)).rejects.toThrow(
      'rehearsal.checkHost failed',
    );
  });

  it('refuses a snapshot from after the upgrade', async () => {
    fake.nodes[0].amend('snapshot.describe', { backend: { clusterVersion: '3.6.0' } });
    await expect(fake.plan(await restore())).rejects.toThrow('written by a newer etcd');
  });

  it('refuses if an agent is too old to switch', async () => {
    fake.nodes[2].level = 2;
    await expect(fake.plan(await restore())).rejects.toThrow('a restore that downgrades');
  });
});
