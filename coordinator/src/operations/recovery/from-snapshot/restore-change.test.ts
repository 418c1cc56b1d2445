import { createHash } from 'node:crypto';
import { connectMemberClient } from '@etcd-agent/etcd';
import { beforeEach, describe, expect, it } from 'vitest';
import { loginFile } from '../../../store/ca/etcd-login-file.js';
import { runChange } from '../../runner/run-change.js';
import { FakeCluster, onEveryNode, originalData } from '../testing/fake-cluster.js';
import type { FakeNode } from '../testing/fake-node.js';
import { originalClusterId, testTopology } from '../testing/test-state.js';
import { RestoreChange, type RestoreRequest, readRecordForRestore } from './restore-change.js';
import { resumeRestoreChange } from './resume-change.js';
import { interrupt, interruptRollback, openBackup, rollBack } from './testing/restores.js';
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

describe('a snapshot that the archive continues', () => {
  const omission = { what: 'omits 3 archived revisions', command: 'restore --until end' };

  it.each([
    ['every member was wiped', { data: undefined, isRunning: false }],
    ['no member starts on its data', { isRunning: false }],
  ])('is restored only by name if %s', async (_, loss) => {
    for (const node of fake.nodes) Object.assign(node, loss);
    await expect(fake.plan(await restore({ alias: 'latest', omission }))).rejects.toMatchObject({
      parts: { exit: 'refused', next: expect.stringMatching(/--until end .*\nor: .*only the snapshot/) },
    });
    expect(fake.nodes[1].snapshotContents).toEqual([]);
    await fake.run(await restore({ omission }));
    expect(fake.running).toEqual(onEveryNode('backup'));
  });

  it('is accepted as latest only while a member runs on its data', async () => {
    for (const node of fake.nodes.slice(1)) Object.assign(node, { data: undefined, isRunning: false });
    const change = await restore({ alias: 'latest', omission });
    await fake.plan(change);
    fake.nodes[0].isRunning = false;
    await expect(fake.plan(change)).rejects.toThrow('latest omits 3 archived revisions');
  });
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

it('refuses to disable authentication, and reports it if the operator insists', async () => {
  fake.nodes[0].fail('snapshot.readBinary');
  fake.isAuthEnabled = true;
  fake.nodes[0].before['operation.place'] = () => Object.assign(fake, { isAuthEnabled: false });
  await expect(fake.plan(await restore())).rejects.toMatchObject({
    parts: { where: [expect.stringContaining('authentication would be disabled')] },
  });
  expect((await fake.run(await restore({ force: true }))).authDrift).toMatchObject({ isDisabled: true });
});

it('does not mistake a snapshot of an earlier cluster at the same addresses for its own', async () => {
  const { peerURL } = fake.nodes[0].nodeAddress;
  const lineage = { memberIds: ['a'.repeat(16)], authRevision: '1' };
  const backend = { revision: '500', members: [{ name: 'etcd0', peerURLs: [peerURL] }], lineage };
  fake.nodes[0].amend('snapshot.describe', { backend });
  const { plan } = await fake.plan(await restore());
  expect(plan.warnings).toEqual([expect.stringContaining('from another cluster, whose data replaces all')]);
  expect(plan.losses.join()).toContain('all of its data will be replaced');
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
      node.amend('install.beginBinary', { received: 4 });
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
    for (const node of fake.nodes) node.fail('install.beginBinary');
    await fake.run(await restore());
    expect(programs()).toEqual(onEveryNode('package'));
  });

  it('rehearses the other binary before a restore and before its undo', async () => {
    fake.nodes[0].fail('rehearsal.checkHost');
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
});

describe('data that was restored manually', () => {
  const foreignId = 'f'.repeat(16);
  const byFlags = { yes: true, confirm: 'c1' };
  const agreeingTo = (clusterIds?: string) => restore({ consent: { clusterIds } });
  const replaceableIds = () => fake.nodes[0].spec?.cluster.previous?.map(({ clusterId }) => clusterId);

  function plant(clusterId: string, nodes: readonly FakeNode[] = fake.nodes, term = '1'): void {
    for (const node of nodes) {
      node.isRunning = false;
      node.data = { clusterId, content: 'manual' };
      const database = { kind: 'read', revision: '42', consistentIndex: '3' };
      const end = { kind: 'read', term, lastIndex: '3' };
      node.amend('disk.report', {
        etcd: { kind: 'notRunning' },
        data: { kind: 'wal', clusterId, end, database },
      });
    }
  }

  it.each([foreignId, originalClusterId])(
    'moves aside only if its cluster ID %s is confirmed',
    async (id) => {
      plant(id);
      for (const given of [undefined, 'c1', id.slice(1)])
        await expect(runChange(fake.context, await agreeingTo(given), byFlags)).rejects.toThrow(
          'separate confirmation',
        );
      expect(fake.quarantined).toEqual([]);
      await runChange(fake.context, await agreeingTo(id), byFlags);
      expect([fake.running, fake.quarantined]).toEqual([onEveryNode('backup'), onEveryNode('manual')]);
    },
  );

  it('is named in a second prompt, whose answer does not cover data that appears meanwhile', async () => {
    plant(foreignId);
    const answering = async (answer: () => string) => {
      const prompt = async (text: string) => (text.includes(`${foreignId} at revision 42`) ? answer() : 'c1');
      return runChange({ ...fake.context, terminal: { show() {}, prompt } }, await agreeingTo());
    };
    await expect(answering(() => 'yes')).rejects.toThrow('separate confirmation');
    const afterSwap = () => {
      plant('e'.repeat(16), [fake.nodes[1]]);
      return foreignId;
    };
    await expect(answering(afterSwap)).rejects.toThrow('has changed');
    plant(foreignId);
    expect((await answering(() => foreignId)).kind).toBe('done');
  });

  it('is not confused with the data of a stopped member', async () => {
    plant(originalClusterId, fake.nodes, '2');
    expect((await runChange(fake.context, await agreeingTo(), byFlags)).kind).toBe('done');
  });

  it('blocks a command that cannot ask, and a restore while an unmanaged etcd runs', async () => {
    plant(foreignId);
    await expect(fake.plan(await restore())).rejects.toThrow('cannot start');
    fake.nodes[0].isRunning = true;
    await expect(fake.plan(await agreeingTo(foreignId))).rejects.toThrow('cannot start');
  });

  it.each([
    [1, true],
    [2, false],
  ])(
    'on %i nodes may be moved until a resumed restore ends; an undo is offered: %s',
    async (count, canUndo) => {
      plant(foreignId, fake.nodes.slice(-count));
      await interrupt(fake, 'operation.quarantine', async () => fake.run(await agreeingTo(foreignId)));
      expect(replaceableIds()).toEqual([originalClusterId, foreignId]);
      expect(await fake.run(resumeRestoreChange(fake.context, 'restore', 100))).toMatchObject({
        operation: { canUndo },
      });
      expect(replaceableIds()).toEqual([originalClusterId]);
      expect(await fake.record()).not.toHaveProperty('irreversible');
    },
  );

  it('may no longer be moved after an undo', async () => {
    plant(foreignId, [fake.nodes[2]]);
    await interrupt(fake, 'operation.quarantine', async () => fake.run(await agreeingTo(foreignId)));
    await interrupt(fake, 'operation.putBack', rollBack);
    expect(replaceableIds()).not.toContain(foreignId);
  });
});
