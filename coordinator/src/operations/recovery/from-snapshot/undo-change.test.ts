import { beforeEach, describe, expect, it } from 'vitest';
import { recordBackupFileName } from '../../../cluster/record/cluster-record.js';
import { recordRecoveryGrade } from '../../../store/state/recovery-files.js';
import {
  damagedDatabase,
  FakeCluster,
  interruption,
  onEveryNode,
  originalData,
} from '../testing/fake-cluster.js';
import { originalClusterId } from '../testing/test-state.js';
import { install, interrupt, rollBack } from './testing/restores.js';
import { undoRestoreChange } from './undo-change.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

const undo = (request: { without?: string[]; exact?: boolean; force?: boolean } = {}) =>
  undoRestoreChange(fake.context, { without: [], timeoutMs: 100, ...request });
const method = async (change = undo()) => (await fake.plan(change)).observed.previous.kind;
const dispute = (clusterId = originalClusterId) => fake.nodes[2].amend('heal.dispute', { clusterId });

it('moves the data back unchecked if the restored cluster never served', async () => {
  fake.addPatroni();
  await interrupt(fake, 'operation.place');
  for (const node of fake.nodes) node.amend('snapshot.check', damagedDatabase);
  fake.nodes[0].log.committed = 500;
  const { record } = await fake.run(undo());
  expect(fake.running).toEqual(originalData);
  expect(record.revisions).toMatchObject({ highest: '90', repeated: false });
});

describe('after a finished restore', () => {
  let restoreId: string;
  beforeEach(async () => {
    fake.nodes[1].log.committed = 101;
    restoreId = (await install(fake)).operation.id;
  });

  it('does not move data back to a node that was removed since, and whose certificates are revoked', async () => {
    dispute();
    await fake.updateRecord({ unwanted: ['etcd1'] });
    await expect(method()).rejects.toThrow('needs etcd1, removed since the restore');
    expect(await method(undo({ without: ['etcd1'] }))).toBe('moveBack');
  });

  it('restores the most up-to-date previous data at a higher revision, and only once', async () => {
    dispute('f'.repeat(16));
    fake.isAuthEnabled = true;
    fake.nodes[0].before['operation.place'] = () => Object.assign(fake, { isAuthEnabled: false });
    const change = undo({ force: true });
    const { plan, observed, execute } = await fake.plan(change);
    expect(change).toMatchObject({
      interruptsMembers: true,
      excludesMaintenance: true,
      duringAdoption: 'refused',
    });
    expect(change.outline(plan, observed).confirmation?.name).toBe('c1');
    expect(plan).toMatchObject({ source: 'etcd1', goesBack: false });
    expect((await execute()).authDrift).toBeDefined();
    expect(fake.running).toEqual(onEveryNode('etcd1 data'));
    expect(fake.nodes[0].revision).toBe(1_000_001_050);
    await expect(method()).rejects.toThrow('no record of a restore');
  });

  it('gives each member its own data back if one agent reports that they differed', async () => {
    dispute();
    fake.isAuthEnabled = true;
    fake.nodes[0].before['operation.putBack'] = () => Object.assign(fake, { isAuthEnabled: false });
    const { record, authDrift } = await fake.run(undo());
    expect(fake.running).toEqual(originalData);
    expect(record.revisions).toMatchObject({ highest: '1050', repeated: true });
    expect(authDrift).toBeDefined();
  });

  it('does not move data back that is damaged on a majority', async () => {
    dispute();
    for (const node of fake.nodes.slice(1)) node.amend('snapshot.check', damagedDatabase);
    await expect(method()).rejects.toThrow('damaged on too many nodes');
  });

  it('uses older data than that of a damaged member only if the operator excludes that node', async () => {
    fake.nodes[1].amend('snapshot.check', damagedDatabase);
    await expect(method()).rejects.toThrow('a zeroed page');
    await fake.run(undo({ without: ['etcd1'] }));
    expect(fake.running).toEqual(['etcd0 data', 'backup', 'etcd0 data']);
  });

  it("moves the data back if a disk is full, unless Patroni's keys need an edit", async () => {
    fake.nodes[2].freeBytes = 1;
    expect((await fake.plan(undo())).plan).toMatchObject({ source: undefined, goesBack: true });
    fake.addPatroni();
    await expect(method()).rejects.toThrow('cannot restore a snapshot of the previous data');
  });

  it("without a revision bump, uses a snapshot only to edit Patroni's keys", async () => {
    fake.nodes[2].version = '3.5.9';
    expect(await method()).toBe('moveBack');
    fake.addPatroni();
    await fake.run(undo());
    expect(fake.running).toEqual(onEveryNode('edited etcd1 data'));
  });

  it('moves unreviewed data back under Patroni only with --exact', async () => {
    fake.addPatroni();
    fake.nodes[1].fail('snapshot.ofOperation');
    await expect(method()).rejects.toThrow('leader key of Patroni');
    expect(await method(undo({ exact: true }))).toBe('moveBack');
    for (const node of fake.nodes)
      node.amend('operation.look', { quarantine: { clusterId: originalClusterId } });
    await expect(method()).rejects.toThrow('leader key of Patroni');
  });

  it('does not fall back to moving the data after an interruption', async () => {
    fake.nodes[1].fail('snapshot.test', interruption);
    await expect(method()).rejects.toBe(interruption);
  });

  it('never moves data back that has the previous addresses', async () => {
    const { state } = fake.cluster;
    const file = recordBackupFileName(restoreId);
    await state.write((await state.text(file))!.replace('192.0.2.10', '192.0.2.20'), file);
    dispute();
    expect(await method()).toBe('snapshot');
    fake.nodes[1].fail('snapshot.ofOperation');
    await expect(method()).rejects.toThrow('snapshot.ofOperation failed');
  });

  it('prepares the data again if a copy or the record changes during the prompt', async () => {
    const change = undo();
    await fake.plan(change);
    fake.nodes[2].snapshots.clear();
    await fake.plan(change);
    expect(fake.nodes[2].snapshotContents).toEqual(['etcd1 data']);
    dispute();
    await fake.updateRecord({ generation: 9 });
    expect(await method(change)).toBe('moveBack');
  });

  it('restarts an interrupted rollback only to exclude a known node', async () => {
    await interrupt(fake, 'operation.putBack', rollBack);
    fake.nodes[2].powerOff();
    await expect(method()).rejects.toThrow('has not finished');
    await expect(method(undo({ without: ['etcd9'] }))).rejects.toThrow('no node etcd9');
    await fake.run(undo({ without: ['etcd2'] }));
    expect(fake.running).toEqual(['etcd0 data', 'etcd1 data', 'stopped']);
  });

  it('assumes that the restored cluster has served even if one node has lost its data', async () => {
    fake.nodes[0].wipe();
    expect(await method()).toBe('snapshot');
  });

  it('lets a rollback that has started finish, despite Patroni and damaged data', async () => {
    fake.addPatroni();
    await interrupt(fake, 'spec.apply', rollBack);
    for (const node of fake.nodes) node.amend('snapshot.check', damagedDatabase);
    expect(await method(undo({ without: ['etcd2'] }))).toBe('moveBack');
  });

  it('refuses to undo a salvage', async () => {
    const grade = { summary: '', caveats: [], lost: [], isDegraded: false };
    await recordRecoveryGrade(fake.cluster.state, restoreId, { ...grade, source: 'salvage', grade: 'exact' });
    await expect(method()).rejects.toThrow('cannot be undone');
  });

  it("refuses data that predates the agents' etcd user", async () => {
    await fake.extendTopology('etcd: { clientCertificates: require }');
    expect(await method()).toBe('snapshot');
    await fake.cluster.state.write(restoreId, 'admin', 'etcd-login-since');
    await expect(method()).rejects.toThrow('predates the etcd user');
  });
});
