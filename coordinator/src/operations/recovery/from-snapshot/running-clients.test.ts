import { beforeEach, describe, expect, it } from 'vitest';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { FakeCluster, onEveryNode } from '../testing/fake-cluster.js';
import { replaceDuringTest } from '../testing/test-state.js';
import { RestoreChange } from './restore-change.js';
import { install, openBackup } from './testing/restores.js';
import { undoRestoreChange } from './undo-change.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
});

type Options = { readonly force?: boolean; readonly dryRun?: boolean };
const defaults = { without: [], bumpRevision: undefined, skipHashCheck: false, timeoutMs: 100 };
const restore = async (options: Options = {}) =>
  new RestoreChange(fake.context, { ...defaults, snapshot: await openBackup(fake), ...options });
const planners = {
  restore: async (options?: Options) => fake.plan(await restore(options)),
  'restore undo': (options?: Options) =>
    fake.plan(undoRestoreChange(fake.context, { ...defaults, ...options })),
};

function runControllerManager(root = '/registry/'): void {
  fake.keys.set(`${root}leases/kube-system/kube-controller-manager`, 'lease');
  fake.areKeysRenewed = true;
}

describe.each(Object.entries(planners))('%s', (_, plan) => {
  beforeEach(async () => {
    await install(fake);
  });

  it.each(['/registry/', '/tenant/'])(
    'refuses while the controller manager renews its Lease in %s',
    async (root) => {
      runControllerManager(root);
      await expect(plan()).rejects.toMatchObject({
        parts: {
          exit: 'refused',
          where: [expect.stringContaining('controller manager is running')],
          next: expect.stringMatching(/^stop kube-controller-manager.*--force/s),
        },
      });
      await plan({ dryRun: true });
      expect((await plan({ force: true })).plan.warnings.join()).toContain('controller manager is running');
      fake.areKeysRenewed = false;
      await plan();
    },
  );

  it('proceeds without a quorum', async () => {
    runControllerManager();
    fake.nodes[1].isRunning = false;
    fake.nodes[2].isRunning = false;
    await plan();
  });

  it('refuses open watches only if the revision moves backward', async () => {
    replaceDuringTest(etcdNetwork, { getText: async () => 'etcd_debugging_mvcc_watcher_total 2\n' });
    await plan();
    for (const node of fake.nodes) node.version = '3.5.9';
    await expect(plan()).rejects.toMatchObject({ parts: { where: [expect.stringContaining('6 watches')] } });
  });

  it('refuses to leave etcd less than its reserve of disk space', async () => {
    fake.nodes[1].amend('work.forecast', { remainingBytes: 1, snapshotMissingBytes: 0, displaced: [] });
    await expect(plan()).rejects.toMatchObject({
      parts: { next: expect.stringContaining('free up disk space on etcd1') },
    });
    await plan({ force: true });
  });
});

it('refuses while Stolon runs, and otherwise keeps its cluster data', async () => {
  fake.keys.set('db/clusterdata', '{"formatVersion":1,"keepers":{}}').set('db/keepers/info/a', '{}');
  for (const node of fake.nodes) node.amend('snapshot.scan', { stolonKeys: ['db/clusterdata'] });
  await expect(planners.restore()).rejects.toMatchObject({
    parts: { where: [expect.stringContaining('Stolon is running')] },
  });
  fake.keys.delete('db/keepers/info/a');
  await fake.run(await restore());
  expect(fake.running).toEqual(onEveryNode('edited backup'));
});
