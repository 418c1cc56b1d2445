import { existsSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, it } from 'vitest';
import { openCluster } from '../../cluster/record/open-cluster.js';
import { readStateFiles } from '../../store/state/state-files.js';
import { uploadStateBackup } from '../backup/bucket/upload-state.js';
import { install, interrupt } from '../recovery/from-snapshot/testing/restores.js';
import { rebuildChange } from '../recovery/lost-hosts/rebuild-change.js';
import { planRebuild } from './plan/plan-rebuild.js';
import { type LostCluster, lostCluster } from './testing/lost-cluster.js';

let lost: LostCluster;
beforeEach(async () => {
  lost = await lostCluster();
});

async function stages(...args: Parameters<LostCluster['observe']>): Promise<string[]> {
  const plan = planRebuild(await lost.observe(...args), lost.request);
  expect(plan.confirmation.name).toBe('c1');
  return plan.stages.map(({ name }) => name);
}

async function editedTopology(from: string, to: string): Promise<{ file: string }> {
  const { state } = lost.fake.cluster;
  const file = `${state.path}.yaml`;
  writeFileSync(file, (await state.text('cluster.yaml'))!.replace(from, to));
  return { file };
}

it('plans a rebuild at a new address without changing the state directory', async () => {
  const before = await readStateFiles(lost.fake.cluster.state);
  expect(await stages(await editedTopology('2.10', '2.20'))).toEqual([
    'forget-hosts',
    'apply',
    'bootstrap',
    'restore',
  ]);
  expect(await readStateFiles(lost.fake.cluster.state)).toEqual(before);
});

it('plans from the state backup without creating the directory, unless the topology names another bucket', async () => {
  const { stateDir } = lost.fake.context;
  await uploadStateBackup(await openCluster(stateDir), 60_000, new AbortController().signal);
  expect(await stages({}, `${stateDir}2`)).toEqual(['import-state', 'forget-hosts', 'bootstrap', 'restore']);
  await expect(stages(await editedTopology('"backups"', '"others"'), `${stateDir}2`)).rejects.toThrow(
    'different S3 destinations',
  );
  expect(existsSync(`${stateDir}2`)).toBe(false);
});

it('refuses while one host responds, also after an earlier run forgot it', async () => {
  const { fake } = lost;
  fake.nodes[1].isRunning = true;
  await expect(stages()).rejects.toThrow('etcd1 still responds');
  fake.nodes[1].powerOff();
  await fake.run(rebuildChange(fake.context));
  expect(await stages()).toEqual(['bootstrap', 'restore']);
  fake.nodes[1].isAgentUp = true;
  await expect(stages()).rejects.toThrow('previous host of etcd1 responded');
});

it.each([
  ['name: c1', 'name: c2', 'describes cluster c2'],
  ['pki: {', 'pki: { etcdCa: { cert: state/ca/agent-ca.pem, key: /ca-key.pem },', 'changes pki.etcdCa'],
])('refuses a topology that changes "%s"', async (from, to, message) => {
  await expect(stages(await editedTopology(from, to))).rejects.toThrow(message);
});

it('refuses a snapshot that cannot be decrypted', async () => {
  for (const [key, bytes] of lost.objects) if (key.endsWith('.db.age')) bytes.fill(0, 1_000);
  await expect(stages()).rejects.toThrow('cannot read s3:');
});

it.each([
  [{ testRestore: 'failed' }, 'failed its test restore'],
  [{ takenAt: '2999-01-01T00:00:00.000Z' }, 'later than its upload'],
] as const)('uses a newest snapshot with %j only by name', async (description, message) => {
  const { name } = await lost.upload(2, description);
  await expect(stages()).rejects.toThrow(message);
  expect(await lost.observe({ snapshot: name })).toMatchObject({ point: { snapshot: `s3:${name}` } });
});

it('regards a rebuild as finished only if every agent has been resumed', async () => {
  const { fake } = lost;
  for (const node of fake.nodes) node.isAgentUp = true;
  await fake.updateRecord({ completedAt: undefined });
  await install(fake);
  expect(await stages()).toEqual([]);
  await expect(stages({ snapshot: 'another' })).rejects.toThrow('was already rebuilt');
  fake.nodes[2].spec = undefined;
  await expect(stages({ snapshot: 'another' })).rejects.toThrow('is already being rebuilt');
});

it("does not continue another directory's rebuild, and starts over if the new hosts are lost too", async () => {
  const { fake } = lost;
  const { stateDir } = fake.context;
  for (const node of fake.nodes) node.isAgentUp = true;
  await fake.updateRecord({ completedAt: undefined });
  await interrupt(fake, 'operation.place');
  await expect(stages({ snapshot: 'another' })).rejects.toThrow('is already being rebuilt');
  await uploadStateBackup(await openCluster(stateDir), 60_000, new AbortController().signal);
  await expect(stages({}, `${stateDir}2`)).rejects.toThrow('still respond');
  for (const node of fake.nodes) node.powerOff();
  expect(await stages({ snapshot: (await lost.upload(2)).name })).toContain('forget-hosts');
});

it('refuses other addresses once the new hosts are configured', async () => {
  await lost.fake.cluster.state.writeJson(await lost.fake.record(), 'bootstrap.lost.json');
  await lost.fake.updateRecord({ completedAt: undefined });
  await expect(stages(await editedTopology('2.10', '2.20'))).rejects.toThrow('differs from the topology');
});
