import { EtcdError } from '@etcd-agent/etcd';
import { expect, it, onTestFinished, vi } from 'vitest';
import { setCommandArgs } from '../../../base/advice/suggested-commands.js';
import { silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import type { TakenSnapshot } from '../../backup/snapshots/take-snapshot.js';
import * as takeSnapshotModule from '../../backup/snapshots/take-snapshot.js';
import { promptForConfirmation } from '../../runner/confirm.js';
import { deletePrefixesChange } from './delete-prefixes.js';
import * as failoverKeyClientModule from './failover-key-client.js';

const others = { '/app': 'kept', '/app0': 'kept', '/etcd-agent/lock': 'kept' };
const all = { ...others, '/app/a': '1', '/app/b': '2' };
const snapshot = { file: undefined, directory: '.', from: undefined };

async function setUp(prefixes = ['/app/']) {
  const world = await certifiedCluster();
  const keys = new FakeKeyspace(all);
  const saved = { file: 'saved.db', revision: '2' } as TakenSnapshot;
  const backups: unknown[] = [];
  vi.spyOn(failoverKeyClientModule, 'openKeyClient').mockResolvedValue(keys.keyClient);
  const steps = {
    destination: vi.spyOn(takeSnapshotModule, 'resolveSnapshotDestination').mockResolvedValue({} as never),
    download: vi.spyOn(takeSnapshotModule, 'takeSnapshot').mockImplementation(async () => {
      backups.push(keys.values);
      return saved;
    }),
    verification: vi.spyOn(takeSnapshotModule, 'verifyTakenSnapshot').mockResolvedValue(saved),
  };
  return {
    ...world,
    keys,
    backups,
    steps,
    change: deletePrefixesChange(world.context, { prefixes, snapshot }),
  };
}

it('requires the cluster name, saves a snapshot, and deletes only the keys under the prefix', async () => {
  const { run, outline, change, keys, backups } = await setUp();
  expect(await outline(change)).toMatchObject({ steps: { length: 3 }, confirmation: { name: 'c1' } });
  expect((await run(change)).deletion).toMatchObject({
    deleted: 2,
    left: 0,
    transactions: 1,
    interrupted: false,
  });
  expect(backups).toEqual([all]);
  expect(keys.values).toEqual(others);
  expect((await outline(change)).steps).toEqual([]);
});

it('lists each path that a prefix without a final slash matches', async () => {
  const { change, keys } = await setUp(['/db1', '/db2', '/db1/']);
  keys.put({ '/db1': '', '/db1/a': '', '/db1/b/c': '', '/db10/a': '', '/db2/a': '' });
  const { counts, warnings } = await change.observe({ defer() {} } as never);
  const siblings = [
    { prefix: '/db1', keys: 1 },
    { prefix: '/db1/', keys: 2 },
    { prefix: '/db10/', keys: 1 },
  ];
  expect(counts).toEqual([
    { prefix: '/db1', keys: 4, siblings },
    { prefix: '/db2', keys: 1 },
    { prefix: '/db1/', keys: 2 },
  ]);
  expect(warnings).toEqual([expect.stringContaining('/db1 has no final slash')]);
});

it("keeps the agents' keys under a prefix that encloses them", async () => {
  const { run, change, keys } = await setUp(['/']);
  await run(change);
  expect(keys.values).toEqual({ '/etcd-agent/lock': 'kept' });
});

it.each([[[]], [['/app/', '']], [['/app/', '/etcd-agent/lock']]])('refuses the prefixes %j', (prefixes) => {
  expect(() => deletePrefixesChange(silentContext('unused'), { prefixes, snapshot })).toThrow(Failure);
});

it.each(['destination', 'download', 'verification'] as const)(
  'deletes nothing if the snapshot %s fails',
  async (step) => {
    const { run, change, keys, steps } = await setUp();
    steps[step].mockRejectedValue(new Error('no snapshot'));
    await expect(run(change)).rejects.toThrow('no snapshot');
    expect(keys.values).toEqual(all);
  },
);

it('deletes nothing after an interruption during the test restore', async () => {
  const { run, change, keys, steps, context } = await setUp();
  steps.verification.mockImplementation(async (_, saved) => {
    context.cancellation.request();
    return { ...saved, warnings: [] };
  });
  await expect(run(change)).rejects.toThrow('nothing was deleted');
  expect(keys.values).toEqual(all);
});

it('deletes one key per revision under a running API server', async () => {
  const { run, change, keys } = await setUp(['/registry/pods/', '/app/']);
  keys.put({ '/registry/masterleases/a': '', '/registry/pods/a': '', '/registry/pods/b': '' }, '7');
  expect((await run(change)).deletion).toMatchObject({ deleted: 4, transactions: 3 });
});

it('deletes a page with both watched and other keys one key at a time', async () => {
  const { run, change, keys } = await setUp(['/r']);
  keys.put({ '/r': '', '/registry/masterleases/a': '', '/registry/pods/a': '' }, '7');
  expect((await run(change)).deletion).toMatchObject({ deleted: 3, transactions: 3 });
});

it('names the snapshot if etcd fails during the deletion', async () => {
  const { run, change, keys } = await setUp();
  keys.client.deleteRange = () => Promise.reject(new EtcdError('noLeader', '', ''));
  await expect(run(change)).rejects.toMatchObject({
    parts: { next: expect.stringContaining('--from saved.db') },
  });
});

it('suggests the final slash first if a prefix matches other paths', async () => {
  const { outline, change } = await setUp(['/app']);
  setCommandArgs(['data', 'delete', '/app']);
  onTestFinished(() => setCommandArgs([]));
  const { confirmation } = await outline(change);
  await expect(promptForConfirmation(confirmation!, { show() {}, prompt: undefined })).rejects.toMatchObject({
    parts: {
      next: expect.stringMatching(/delete \/app\/ --yes --confirm c1\nor: .* \/app --yes .*# also deletes/),
    },
  });
});
