/** `status` reports an agent that needs an operator, although its member is healthy. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { type TestCluster, testCluster } from '../support/test-cluster.js';

const patiently = { timeout: 60_000, interval: 500 };
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await testCluster({ nodes: 1, healing: '{ mode: watch }' });
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  return () => cluster.close();
});

/** Returns the exit code, followed by the names of the conditions. */
async function status(): Promise<string> {
  const env = { ETCD_AGENT_TEST_TIMERS: 'blockedMs=1000' };
  const { code, stdout } = await cluster.coordinator(['status', '-o', 'json'], { env });
  return [code, ...JSON.parse(stdout).conditions.map(({ name }: { name: string }) => name)].join(' ');
}

test('a repair that watch mode withholds makes status exit 3, except during a pause', async () => {
  expect(await status()).toBe('0');
  const node = cluster.node('etcd0');
  await node.terminateAgent();
  appendFileSync(join(node.confDir, 'etcd.conf'), 'ETCD_MAX_WALS=9\n');
  await node.startAgent();
  await expect.poll(status, patiently).toBe('3 restoreFiles');
  await cluster.must(['health']);
  await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  await expect.poll(status, patiently).toBe('0');
});

test('an agent that has lost its spec makes status exit 3', async () => {
  const node = cluster.node('etcd0');
  await node.terminateAgent();
  writeFileSync(join(node.stateDir, 'member-spec.json'), '');
  await node.startAgent();
  expect(await status()).toBe('3 specLost');
  await cluster.must(['health']);
});
