import { expect, test } from 'vitest';
import { settleInterrupted } from '../../store/audit/audit-log.js';
import { beginOperation } from '../../store/audit/operation.js';
import { saveMigration } from '../../store/state/migration-record.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { unfinishedChange } from './unfinished-change.js';

async function killedUpgrade() {
  const { state } = (await bootstrappedTestCluster()).cluster;
  await beginOperation(state, { action: 'upgrade', resume: 'coordinator upgrade' });
  return state;
}

test('a killed change is reported across unrelated commands, but not while the lock is held', async () => {
  const state = await killedUpgrade();
  await (await beginOperation(state, { action: 'snapshot save' })).finish('ok');
  await (await beginOperation(state, { action: 'upgrade' })).finish('refused');
  expect((await unfinishedChange(state))?.next).toMatch(/coordinator upgrade$/);
  expect(await state.whileLocked('test', () => unfinishedChange(state))).toBeUndefined();
});

test('a later change supersedes an unfinished one', async () => {
  const state = await killedUpgrade();
  await (await beginOperation(state, { action: 'restore', resume: 'coordinator restore --resume' })).finish(
    'ok',
  );
  expect(await unfinishedChange(state)).toBeUndefined();
});

test('a rerun with nothing to do clears an unfinished change', async () => {
  const state = await killedUpgrade();
  await settleInterrupted(state, 'upgrade');
  expect(await unfinishedChange(state)).toBeUndefined();
});

test('a migration is unfinished until its keys are compared, even after restore --resume', async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  const source = {
    sourceClusterId: '1',
    revision: '1',
    bumpRevision: 0,
    auth: { enabled: false, users: [] },
  };
  await saveMigration(cluster.state, { ...source, operation: record.bootstrapId });
  expect((await unfinishedChange(cluster.state))?.next).toContain('the same migrate command');
});

test.each([
  { moving: [{ node: 'n0', clientURL: 'https://127.0.0.1:2379' }] },
  { rollout: [{ node: 'n0', settings: { heartbeatInterval: 100, electionTimeout: 1_000 } }] },
])('a record with %j is an unfinished apply', async (fields) => {
  const { cluster, record } = await bootstrappedTestCluster();
  await cluster.state.writeJson({ ...record, ...fields }, 'bootstrap.json');
  expect((await unfinishedChange(cluster.state))?.next).toContain(
    `apply -f ${'moving' in fields ? 'PREVIOUS_FILE' : cluster.state.file('cluster.yaml')}`,
  );
});
