import { createHash } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { assert, beforeEach, expect, it } from 'vitest';
import { openCluster } from '../../cluster/record/open-cluster.js';
import { uploadStateBackup } from '../backup/bucket/upload-state.js';
import { onEveryNode, originalData } from '../recovery/testing/fake-cluster.js';
import { damagedSnapshotBytes, snapshotBytes } from '../recovery/testing/snapshot-bytes.js';
import { executeRebuildStage } from './execute-rebuild.js';
import { planRebuild, type RebuildStage } from './plan/plan-rebuild.js';
import { refuseChangedRecoveryPoint } from './recovery-point.js';
import { addReplay, archivedLog } from './testing/archived-log.js';
import { type LostCluster, lostCluster } from './testing/lost-cluster.js';

let lost: LostCluster;
beforeEach(async () => {
  lost = await lostCluster();
});

async function planned(
  name: RebuildStage['name'],
  ...args: Parameters<LostCluster['observe']>
): Promise<RebuildStage> {
  return planRebuild(await lost.observe(...args), lost.request).stages.find((stage) => stage.name === name)!;
}

function execute(stage: RebuildStage, stateDir = lost.fake.context.stateDir) {
  const approve = (effects: readonly string[]) => {
    for (const effect of effects)
      if (!stage.effects.includes(effect)) throw new Error(`unconfirmed: ${effect}`);
  };
  return executeRebuildStage({ ...lost.fake.context, stateDir }, lost.request, stage, {
    approve,
    onStep() {},
  });
}

it('forgets only the hosts of the cluster that the operator confirmed', async () => {
  const stage = await planned('forget-hosts');
  const { clusterId } = await lost.fake.record();
  await lost.fake.updateRecord({ clusterId: 'f'.repeat(16) });
  await expect(execute(stage)).rejects.toThrow('unconfirmed');
  await lost.fake.updateRecord({ clusterId });
  await execute(stage);
  expect(await lost.fake.cluster.state.names('nodes')).toEqual([]);
});

it('stops if the previous hosts have uploaded another revision or snapshot since the plan', async () => {
  const stage = await planned('restore');
  assert(stage.name === 'restore');
  await expect(
    refuseChangedRecoveryPoint(stage.preview, lost.request, { ...stage.point, revision: '0' }),
  ).rejects.toThrow('has changed');
  await lost.upload(2);
  await expect(execute(stage)).rejects.toThrow('has changed');
});

it('restores and resumes on new hosts, but never over a cluster that has data', async () => {
  const { fake } = lost;
  const stage = await planned('restore');
  for (const node of fake.nodes) {
    Object.assign(node, { isAgentUp: true, isRunning: true });
    node.handlers['snapshot.beginBinary'] = () => ({ received: node.store(snapshotBytes).bytes });
  }
  await expect(execute(stage)).rejects.toThrow('unconfirmed: replace the data');
  expect(fake.running).toEqual(originalData);

  for (const node of fake.nodes) node.wipe();
  await fake.cluster.state.writeJson(await fake.record(), 'bootstrap.lost.json');
  await fake.updateRecord({ completedAt: undefined });
  await execute(stage);
  expect(fake.running).not.toContain('stopped');
  fake.nodes[2].spec = undefined;
  await execute(await planned('resume-restore'));
  expect(fake.nodes[2].spec).toBeDefined();
});

it('recreates a lost file privately, and never overwrites one', async () => {
  const path = lost.fake.cluster.state.file('secrets', 'credentials');
  const files = ['first', 'second'].map((text) => ({ path, description: '', text: () => text }));
  await execute({ name: 'copy-files', files, etcdFile: undefined, nodes: [], steps: [], effects: [] });
  expect(readFileSync(path, 'utf8')).toBe('first');
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

it('stores the etcd file only while it holds the state lock', async () => {
  const { state } = lost.fake.cluster;
  const etcdFile = {
    path: `${state.path}.etcd`,
    sha256: createHash('sha256').update('etcd').digest('hex'),
    bytes: 4,
  };
  writeFileSync(etcdFile.path, 'etcd');
  const copy = () => execute({ name: 'copy-files', files: [], etcdFile, nodes: [], steps: [], effects: [] });
  await state.whileLocked('another command', () => expect(copy()).rejects.toThrow());
  expect(await state.names('etcd')).toEqual([]);
  await copy();
  expect(await state.names('etcd')).toEqual([etcdFile.sha256]);
});

it('imports the state, but not over a directory that was created since the plan', async () => {
  const { stateDir } = lost.fake.context;
  await uploadStateBackup(await openCluster(stateDir), 60_000, new AbortController().signal);
  const stage = await planned('import-state', {}, `${stateDir}2`);
  await execute(stage, `${stateDir}2`);
  expect((await openCluster(`${stateDir}2`)).topology.name).toBe('c1');
  await expect(execute(stage, `${stateDir}2`)).rejects.toThrow(`${stateDir}2`);
});

it('applies the planned topology even if the file has changed since', async () => {
  const { state } = lost.fake.cluster;
  const file = `${state.path}.yaml`;
  writeFileSync(file, (await state.text('cluster.yaml'))!.replace('2.10', '2.20'));
  const stage = await planned('apply', { file });
  writeFileSync(file, '');
  await execute(await planned('forget-hosts'));
  await execute(stage);
  expect(await state.text('cluster.yaml')).toContain('192.0.2.20');
});

it('refuses the latest snapshot if its damage shows only after the plan', async () => {
  const stage = await planned('restore');
  await lost.upload(1, {}, damagedSnapshotBytes);
  await expect(execute(stage)).rejects.toThrow('damaged');
});

it('restores the replayed log, not only its base', async () => {
  const { fake, segment } = await archivedLog(lost);
  await segment(1, 3);
  const stage = await planned('restore');
  for (const node of fake.nodes) {
    node.wipe();
    addReplay(node, 3);
  }
  await fake.cluster.state.writeJson(await fake.record(), 'bootstrap.lost.json');
  await fake.updateRecord({ completedAt: undefined });
  await execute(stage);
  expect(fake.running).toEqual(onEveryNode('replay to 3'));
});
