import { resolve } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import { localDisk } from '../../../../base/local-disk.js';
import { FakeCluster } from '../../../recovery/testing/fake-cluster.js';
import { replaceDuringTest } from '../../../recovery/testing/test-state.js';
import { withSnapshotArgument } from './resolve-snapshot.js';

it("a local file named latest takes precedence over the hosts' snapshots", async () => {
  const { context, cluster } = await FakeCluster.create();
  // The state directory stands in for the working directory, which all tests of a worker share.
  replaceDuringTest(localDisk.files, { stat: (path) => linuxFiles.stat(resolve(context.stateDir, path)) });
  const find = () => withSnapshotArgument(context, cluster, { argument: 'latest' }, async ({ name }) => name);
  await expect(find()).rejects.toThrow('snapshot');
  await cluster.state.write('data', 'latest');
  expect(await find()).toBe(resolve('latest'));
});
