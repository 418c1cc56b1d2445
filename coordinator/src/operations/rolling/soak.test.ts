import { Fault } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { watchCanary } from './soak.js';

test('a canary whose process ID cannot be read does not pass, at the start or later', async () => {
  const cluster = await runningCluster();
  const [link] = cluster.connect().links;
  const { observe } = await openMaintenanceContext('');
  const watch = () => watchCanary(link!, observe);
  const problems = await watch();
  expect(await problems()).toEqual([]);
  cluster.node('n0').handlers['node.observe'] = () =>
    Promise.reject(new Fault('failed', 'systemd timed out'));
  expect(await problems()).toEqual([expect.stringMatching(/process ID from n0.*systemd timed out/)]);
  await expect(watch()).rejects.toThrow('systemd timed out');
});
