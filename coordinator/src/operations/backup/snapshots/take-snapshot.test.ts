import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { movedStatePath, moveStateAside, saveDestruction } from '../../../store/state/destruction.js';
import { savedSnapshots } from '../../../store/state/saved-snapshots.js';
import { stateFilePaths } from '../../../store/state/state-files.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { snapshotBytes } from '../../recovery/testing/snapshot-bytes.js';
import { replaceDuringTest } from '../../recovery/testing/test-state.js';
import { resolveSnapshotDestination, takeSnapshot } from './take-snapshot.js';

const unnamed = { file: undefined, from: 'etcd0' };

async function saveUnnamed() {
  const { cluster, context } = await FakeCluster.create();
  const client = {
    async *snapshot() {
      yield { pieces: [snapshotBytes], remainingBytes: 0 };
    },
    countKeys: async () => 0,
    close() {},
  };
  replaceDuringTest(etcdNetwork, { connectSnapshots: () => client as never });
  const { file } = await takeSnapshot(cluster, unnamed, context.progress);
  return { state: cluster.state, file };
}

it('keeps an unnamed snapshot in a private folder, lists it, and omits it from exports', async () => {
  const { state, file } = await saveUnnamed();
  expect(dirname(file)).toBe(state.file('safety-snapshots'));
  expect(statSync(dirname(file)).mode & 0o777).toBe(0o700);
  expect(await savedSnapshots(state)).toMatchObject([{ file }]);
  expect((await stateFilePaths(state)).join()).not.toContain('safety-snapshots');
});

it('hides the snapshot from Git if the state directory is a checkout', async () => {
  const { state } = await saveUnnamed();
  const git = (...args: string[]) => execFileSync('git', args, { cwd: state.path, encoding: 'utf8' });
  git('init', '--quiet');
  const untracked = git('status', '--porcelain', '--untracked-files=all');
  expect(untracked).toContain('snapshots.json');
  expect(untracked).not.toContain('safety-snapshots');
});

it('moves the snapshot aside with the state of a destroyed cluster', async () => {
  const { state, file } = await saveUnnamed();
  const mark = 'destroyed-2027-01-05T175945Z';
  await saveDestruction(state, { cluster: 'test', mark, nodes: [] });
  await moveStateAside(state.path);
  expect(existsSync(file.replace(state.path, movedStatePath(state.path, mark)))).toBe(true);
});

it('creates no folder for a dry run', async () => {
  const { cluster } = await FakeCluster.create();
  await resolveSnapshotDestination(cluster, unnamed);
  expect(readdirSync(cluster.state.path)).not.toContain('safety-snapshots');
});
