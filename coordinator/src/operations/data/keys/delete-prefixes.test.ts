import { EtcdError, type RunningPatroni } from '@etcd-agent/etcd';
import { expect, it, onTestFinished, vi } from 'vitest';
import { setCommandArgs } from '../../../base/advice/suggested-commands.js';
import { silentContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import * as observePatroniModule from '../../../cluster/patroni/observe-patroni.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import type { TakenSnapshot } from '../../backup/snapshots/take-snapshot.js';
import * as takeSnapshotModule from '../../backup/snapshots/take-snapshot.js';
import { deletePrefixesChange } from './delete-prefixes.js';
import * as failoverKeyClientModule from './failover-key-client.js';
import { type DeletionRequest, planDeletion } from './plan/plan-deletion.js';

const others = { '/app': 'kept', '/app0': 'kept', '/etcd-agent/lock': 'kept' };
const all = { ...others, '/app/a': '1', '/app/b': '2' };
const snapshot = { file: undefined, directory: '.', from: undefined };

async function setUp(prefixes = ['/app/'], options: Partial<DeletionRequest> = {}) {
  const world = await certifiedCluster();
  const keys = new FakeKeyspace(all);
  const saved = {
    file: 'saved.db',
    revision: '2',
    source: { name: 'etcd0', role: 'follower' },
  } as TakenSnapshot;
  const patroni = vi
    .spyOn(observePatroniModule, 'searchPatroni')
    .mockResolvedValue({ clusters: [], problem: null });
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
    saved,
    patroni,
    steps,
    change: deletePrefixesChange(world.context, { prefixes, snapshot, ...options }),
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
  const { counts } = await change.observe({ defer() {} } as never);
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
  const { run, change, keys } = await setUp(['/r'], { withSiblings: true, force: true });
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

const databases = { '/db1/a': '', '/db10/a': '', '/db2/a': '', '/db20/a': '' };

it('refuses a prefix that matches other paths, and suggests the final slashes before the override', async () => {
  const { run, change, keys } = await setUp(['/db1', '/db2']);
  keys.put(databases);
  setCommandArgs(['data', 'delete', '/db1', '/db2']);
  onTestFinished(() => setCommandArgs([]));
  await expect(run(change)).rejects.toMatchObject({
    parts: {
      exit: 'refused',
      where: ['/db10/'],
      next: expect.stringMatching(/delete \/db1\/ \/db2\/\nor: .* \/db1 \/db2 --with-siblings/),
    },
  });
  expect(keys.values).toEqual({ ...all, ...databases });
});

it.each<[string[], Partial<DeletionRequest>, number]>([
  [['/db1/'], {}, 1],
  [['/db10'], {}, 1],
  [['/db1', '/db10'], {}, 2],
  [['/db1'], { withSiblings: true }, 2],
])('%j with %j deletes %i keys', async (prefixes, options, deleted) => {
  const { run, change, keys } = await setUp(prefixes, options);
  keys.put(databases);
  expect((await run(change)).deletion).toMatchObject({ deleted });
});

it.each<[string[], Partial<DeletionRequest>]>([
  [[], { preset: 'openshift' }],
  [['/openshift.io', '/kubernetes.io'], {}],
])(
  "%j with %j deletes every key that starts with OpenShift's prefixes, as etcdctl does",
  async (...request) => {
    const { run, change, keys } = await setUp(...request);
    keys.put({ '/openshift.io/a': '', '/openshift.iox/b': '', '/kubernetes.io/masterleases/a': '' }, '7');
    await run(change);
    expect(keys.values).toEqual(all);
  },
);

it.each<[string[], Partial<DeletionRequest>, boolean]>([
  [['/'], {}, true],
  [['/registry/'], {}, true],
  [['/registry/'], { force: true }, false],
  [['/registry/'], { dryRun: true }, false],
  [[], { preset: 'kubernetes' }, false],
])('under a running API server, %j with %j is refused: %s', async (prefixes, options, isRefused) => {
  const { outline, change, keys } = await setUp(prefixes, options);
  keys.put({ '/registry/masterleases/a': '' }, '7');
  if (isRefused) await expect(outline(change)).rejects.toThrow('deletes all of its keys');
  else expect((await outline(change)).steps).toHaveLength(3);
});

it('deletes more than 5,000 watched keys in batches only if they are events, or with --force', () => {
  const plan = (prefix: string, force = false) =>
    planDeletion(
      { prefixes: [prefix], force },
      {
        counts: [{ prefix, keys: 5_001 }],
        patroni: { clusters: [], problem: null },
        watched: { prefixes: [prefix], keys: 5_001 },
      },
    );
  expect(() => plan('/registry/pods/')).toThrow('can miss deletes');
  for (const allowed of [plan('/registry/pods/', true), plan('/registry/events/')])
    expect(allowed).toMatchObject({ singleRanges: [], warnings: [expect.stringContaining('restart')] });
});

it.each<[string, boolean, boolean]>([
  ['/service/', false, true],
  ['/service/db/sync', false, true],
  ['/service/db/', true, false],
  ['/app/', false, false],
])('while Patroni runs, %s with --force set to %s is refused: %s', async (prefix, force, isRefused) => {
  const { outline, change, keys, patroni } = await setUp([prefix], { force });
  keys.put({ '/service/db/sync': '' });
  patroni.mockResolvedValue({ clusters: [{ prefix: '/service/db/' } as RunningPatroni], problem: null });
  if (isRefused) await expect(outline(change)).rejects.toThrow('a running Patroni uses these keys');
  else expect((await outline(change)).steps).toHaveLength(3);
});

it('continues if the search for Patroni fails', async () => {
  const { run, change, patroni } = await setUp();
  patroni.mockResolvedValue({ clusters: [], problem: 'a timeout' });
  expect((await run(change)).deletion).toMatchObject({ deleted: 2 });
});

it('deletes nothing if the snapshot is from a member that has lost contact', async () => {
  const { run, change, keys, steps, saved } = await setUp();
  steps.download.mockResolvedValue({ ...saved, source: { ...saved.source, role: 'out of touch' } });
  await expect(run(change)).rejects.toThrow('nothing was deleted');
  expect(keys.values).toEqual(all);
});
