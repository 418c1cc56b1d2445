import { beforeAll, describe, expect, test } from 'vitest';
import {
  bootstrapPhases,
  clusterOf,
  describeOutcome,
  expectBootstrapped,
  expectExit,
  injectFaultAt,
  seeded,
  sleep,
  type TestCluster,
  testCluster,
} from '../support/index.js';
import { rotating } from '../support/rotation.js';

test('a coordinator killed at the start and end of every phase resumes under the same bootstrap ID', async (context) => {
  const cluster = await clusterOf(context);
  await cluster.prepare();
  const ids = new Set<string>();
  const killedAt: string[] = [];
  for (const phase of bootstrapPhases) {
    for (const at of ['begin', 'end'] as const) {
      const { injected, outcome } = await injectFaultAt(cluster, phase, at, ({ kill }) => kill('SIGKILL'));
      // If earlier runs left nothing to do in this phase, the bootstrap completes, which is also valid.
      if (injected) expect(outcome.signal, describeOutcome(outcome)).toBe('SIGKILL');
      else expectExit(outcome, 0);
      if (injected) killedAt.push(`${phase} ${at}`);
      const record = cluster.record();
      if (record !== undefined) ids.add(record.bootstrapId);
    }
  }
  // Enrolment happens only once. Every other phase is repeated until etcd has started.
  expect(killedAt.length, killedAt.join(', ')).toBeGreaterThanOrEqual(11);
  const record = await expectBootstrapped(cluster, await cluster.bootstrap());
  expect([...ids]).toEqual([record.bootstrapId]);
});

// Each seed starts from the same state and kills the coordinator three times, at reproducible delays. Set
// ETCD_AGENT_TEST_SEEDS=37,53 to try other seeds.
const seeds = process.env.ETCD_AGENT_TEST_SEEDS?.split(',').map(Number) ?? [rotating([11, 23])];
describe('a coordinator killed at random times', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await testCluster();
    await cluster.must(['init', '-f', cluster.topologyFile]);
    await cluster.installTokens();
    cluster.saveDiskState();
    return () => cluster.close();
  });

  test.each(seeds)('completes the bootstrap under one ID (seed %i)', async (seed) => {
    const random = seeded(seed);
    await cluster.restoreDiskState();
    await cluster.startAgents();
    const ids = new Set<string>();
    const killTimes: string[] = [];
    for (let kill = 0; kill < 3; kill += 1) {
      // A bootstrap takes about three seconds after half a second of loading; later kills find less to do.
      const afterMs = 400 + Math.round(random() * (kill === 0 ? 3_000 : 1_500));
      const running = cluster.startCoordinator(['bootstrap', '--yes']);
      await Promise.race([sleep(afterMs), running.ended]);
      running.kill('SIGKILL');
      const { signal, stderr } = await running.ended;
      killTimes.push(`${afterMs} ms, ${signal ?? 'over'}: ${stderr.trim().split('\n').at(-1)}`);
      const record = cluster.record();
      if (record !== undefined) ids.add(record.bootstrapId);
    }
    const outcome = await cluster.bootstrap();
    const record = await expectBootstrapped(cluster, outcome).catch((error: Error) => {
      error.message += `\nkilled at: ${killTimes.join('; ')}`;
      throw error;
    });
    expect([...ids].every((id) => id === record.bootstrapId)).toBe(true);
  });
});

test('a second concurrent bootstrap is refused with the PID of the lock holder', async (context) => {
  const cluster = await clusterOf(context, { nodes: 1 });
  await cluster.prepare();
  let second: ReturnType<typeof cluster.bootstrap> | undefined;
  let firstPid = 0;
  const { outcome } = await injectFaultAt(cluster, 'Enrol', 'begin', async (first) => {
    firstPid = first.pid;
    // Suspend the first coordinator until the second has exited.
    first.kill('SIGSTOP');
    second = cluster.bootstrap();
    await second;
    first.kill('SIGCONT');
  });
  expectExit(await second!, 6, `process ${firstPid}`, 'another coordinator');
  await expectBootstrapped(cluster, outcome);
});
