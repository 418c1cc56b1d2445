/**
 * What can happen to a cluster, as the simulation runs it too, with real etcds: all scenarios that need no minutes.
 * The others have each of these faults in the heal- files. And what comes of repaired members whose etcd forgets that they vote.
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
  requestedOr,
  sleep,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff, wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { isRunHere, runScenario } from '../worlds/loopback/run-scenario.js';

const version = requestedOr('3.5.16');
const here = scenarios.filter(isRunHere);
let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version });
  return () => world.close();
});

test('twenty of them', () => {
  expect(here.length).toBeGreaterThanOrEqual(20);
});

test.each(here)('$name', (scenario) => runScenario(world, scenario));

// From here on the cluster is taken apart. Databases of 3.5.1 to 3.5.19 show a repaired member as a learner for ever.
test('two intact disks of repaired members are to be started; no recovery that loses writes is offered', async () => {
  const [lost, ...intact] = world.nodes;
  for (const node of intact) await world.round(() => wipe(node, 'killed'), { repaired: [node] });
  if (version === '3.5.16') await world.explains(intact[0]!, 'install etcd 3.5.32 or a later');
  await Promise.all(world.nodes.map(powerOff));
  await wipe(lost!, 'running');
  for (const node of world.nodes) {
    // Their etcd ends at once, however often it is started.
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
}, 180_000);

test.runIf(version === '3.5.16')(
  'started, they are the cluster again; upgraded one by one, every database comes to list its voters, as etcd 3.6 needs it',
  async () => {
    const start = async (node: TestNode, etcdBinary: string) => {
      await powerOff(node);
      node.configure({ etcdBinary });
      await node.startAgent();
    };
    await Promise.all(world.nodes.map((node) => start(node, node.etcd)));
    await world.whole(60_000);
    for (const node of world.nodes) {
      await start(node, etcdBinaries('3.5.30').etcd);
      await world.whole(60_000);
      // What is in the database for good is not applied again at the next start.
      await etcdctl(world.cluster, node, ['put', 'upgraded', node.name]);
      await sleep(500);
    }
    const voters = (await world.list())!.map(({ id }) => [id, 'voter']).sort();
    for (const node of world.nodes)
      await waitFor(
        `the rows of ${node.name}`,
        async () => isDeepStrictEqual(await rowsOf(node), voters),
        90_000,
      );
  },
  240_000,
);

/** While etcd writes, what is read may not fit together. */
async function rowsOf(node: TestNode): Promise<string[][] | undefined> {
  const bytes = readFileSync(join(node.dataDir, 'member', 'snap', 'db'));
  const backend = await readBackend(async (offset, length) => bytes.subarray(offset, offset + length)).catch(
    () => undefined,
  );
  return backend?.members.map(({ id, role }) => [id, role]).sort();
}
