import { expect, test } from 'vitest';
import { markInterruptedChangeDone } from '../../store/audit/audit-log.js';
import { beginOperation } from '../../store/audit/operation.js';
import { saveMigration } from '../../store/state/migration-record.js';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { unfinishedChange } from './unfinished-change.js';

async function killedUpgrade() {
  const { state } = (await bootstrappedTestCluster()).cluster;
  await beginOperation(state, { action: 'upgrade', resume: 'coordinator upgrade' });
  return state;
}

test('an upgrade whose process was killed is reported as unfinished after unrelated commands, but not while a command is running', async () => {
  const state = await killedUpgrade();
  await (await beginOperation(state, { action: 'snapshot save' })).finish('ok');
  await (await beginOperation(state, { action: 'upgrade' })).finish('refused');
  expect((await unfinishedChange(state))?.next).toMatch(/coordinator upgrade$/);
  expect(await state.whileLocked('test', () => unfinishedChange(state))).toBeUndefined();
});

test('an interrupted upgrade is no longer reported as unfinished after a successful restore', async () => {
  const state = await killedUpgrade();
  await (await beginOperation(state, { action: 'restore', resume: 'coordinator restore --resume' })).finish(
    'ok',
  );
  expect(await unfinishedChange(state)).toBeUndefined();
});

test('an interrupted upgrade is no longer reported as unfinished after a rerun finds nothing to do', async () => {
  const state = await killedUpgrade();
  await markInterruptedChangeDone(state, 'upgrade');
  expect(await unfinishedChange(state)).toBeUndefined();
});

test('a migration whose keys have not been compared is reported as unfinished, with advice to rerun the migrate command', async () => {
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
])(
  'if the stored cluster record contains %j, the advice is to rerun the unfinished apply command',
  async (fields) => {
    const { cluster, record } = await bootstrappedTestCluster();
    await cluster.state.writeJson({ ...record, ...fields }, 'bootstrap.json');
    expect((await unfinishedChange(cluster.state))?.next).toContain(
      `apply -f ${'moving' in fields ? 'PREVIOUS_FILE' : cluster.state.file('cluster.yaml')}`,
    );
  },
);
