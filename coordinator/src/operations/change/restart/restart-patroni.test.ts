import { expect, test } from 'vitest';
import { patroniRegistration } from '../../../testing/patroni.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { restartChange } from './restart-change.js';

test('with authentication, a restart says to pause an older Patroni, and is not refused', async () => {
  const cluster = await runningCluster();
  await cluster.editRecord({ etcdVersion: '3.6.18' });
  cluster.keys.set('/service/db/members/pg1', patroniRegistration('3.0.2'));
  cluster.etcd = { isOn: async () => true, users: async () => [], needsPasswords: () => false };
  const { kind, warnings } = await cluster.run(restartChange(cluster.context, { nodes: [] } as never));
  expect(kind).toBe('done');
  expect(warnings.join()).toMatch(
    /pg1 3.0.2[\s\S]*patronictl pause --wait db[\s\S]*patronictl resume --wait db/,
  );
});
