/**
 * Runs the simulation's short scenarios against real etcd. The heal-*.test.ts files cover the long ones.
 * Also covers repaired members whose database still lists them as learners.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readBackend } from '@etcd-agent/etcd';
import { beforeAll, expect, test } from 'vitest';
import { scenarios } from '../scenarios/index.js';
import {
  describeOutcome,
  etcdBinaries,
  requestedEtcdVersionOr,
  sleep,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff, wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { runScenario, runsOnLoopback } from '../worlds/loopback/run-scenario.js';

const version = requestedEtcdVersionOr('3.5.16');
const runnable = scenarios.filter(runsOnLoopback);
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version });
  return () => world.close();
});

test('at least twenty scenarios run against real etcd', () => {
  expect(runnable.length).toBeGreaterThanOrEqual(20);
});

test.each(runnable)(
  'a real etcd cluster reaches the expected outcome of the fault scenario $name',
  (scenario) => runScenario(world, scenario),
);

// The remaining tests dismantle the cluster. In etcd 3.5.1 to 3.5.19, the database permanently lists a repaired member
// as a learner.
test('if two previously repaired members are down with intact data, recover advises starting them instead of a lossy recovery', async () => {
  const [lost, ...intact] = world.nodes;
  for (const node of intact) await world.round(() => wipeDataDir(node, 'killed'), { repaired: [node] });
  if (version === '3.5.16') await world.waitForExplanation(intact[0]!, '[memberRecordsWrong]');
  await Promise.all(world.nodes.map(powerOff));
  await wipeDataDir(lost!, 'running');
  for (const node of world.nodes) {
    // etcd exits immediately on every start.
    node.configure({ etcdBinary: '/bin/false' });
    await node.startAgent();
  }
  const outcome = await world.cluster.coordinator(['recover', '--dry-run', '-o', 'json']);
  expect(outcome.code, describeOutcome(outcome)).toBe(6);
  expect(JSON.parse(outcome.stdout)).toMatchObject({
    outcome: 'start',
    voters: 3,
    start: expect.arrayContaining(intact.map(({ name }) => expect.objectContaining({ node: name }))),
  });
});

if (version === '3.5.16') {
  test('after repairs on etcd 3.5.16, a rolling patch upgrade corrects the voter list stored in each database, as 3.6 requires', async () => {
    const start = async (node: TestNode, etcdBinary: string) => {
      await powerOff(node);
      node.configure({ etcdBinary });
      await node.startAgent();
    };
    await Promise.all(world.nodes.map((node) => start(node, node.etcd)));
    await world.waitUntilHealthy(60_000);
    for (const node of world.nodes) {
      await start(node, etcdBinaries('3.5.30').etcd);
      await world.waitUntilHealthy(60_000);
      // An entry that is committed to the database is not reapplied at the next start.
      await etcdctl(world.cluster, node, ['put', 'upgraded', node.name]);
      await sleep(500);
    }
    const voters = (await world.list())!.map(({ id }) => [id, 'voter']).sort();
    for (const node of world.nodes)
      await waitFor(
        `the stored member list of ${node.name}`,
        async () => isDeepStrictEqual(await storedMembersOf(node), voters),
        90_000,
      );
  });
}

/** Returns undefined if a concurrent write by etcd makes the file inconsistent. */
async function storedMembersOf(node: TestNode): Promise<string[][] | undefined> {
  const bytes = readFileSync(join(node.dataDir, 'member', 'snap', 'db'));
  const backend = await readBackend(async (offset, length) => bytes.subarray(offset, offset + length)).catch(
    () => undefined,
  );
  return backend?.members.map(({ id, role }) => [id, role]).sort();
}
