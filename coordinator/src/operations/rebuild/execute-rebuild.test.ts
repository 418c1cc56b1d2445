import { readFileSync, statSync } from 'node:fs';
import { assert, beforeEach, expect, it } from 'vitest';
import { originalData } from '../recovery/testing/fake-cluster.js';
import { snapshotBytes } from '../recovery/testing/snapshot-bytes.js';
import { executeRebuildStage } from './execute-rebuild.js';
import { planRebuild, type RebuildStage } from './plan/plan-rebuild.js';
import { refuseChangedRecoveryPoint } from './recovery-point.js';
import { type LostCluster, lostCluster } from './testing/lost-cluster.js';

let lost: LostCluster;
beforeEach(async () => {
  lost = await lostCluster();
});

async function planned(name: RebuildStage['name']): Promise<RebuildStage> {
  return planRebuild(await lost.observe(), lost.request).stages.find((stage) => stage.name === name)!;
}

function execute(stage: RebuildStage) {
  const approve = (effects: readonly string[]) => {
    for (const effect of effects)
      if (!stage.effects.includes(effect)) throw new Error(`unconfirmed: ${effect}`);
  };
  return executeRebuildStage(lost.fake.context, lost.request, stage, { approve, onStep() {} });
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
