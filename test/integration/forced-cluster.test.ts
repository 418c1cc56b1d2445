/** An operator runs `etcd --force-new-cluster` on a member that lags. The tests share one cluster, and run in order. */
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import {
  expectExit,
  killAndWait,
  type ProgramOutcome,
  rotatingEtcdVersion,
  type TestNode,
} from '../support/index.js';
import { listQuarantinedDirs, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { changeMembers, etcdctl } from '../worlds/loopback/etcd-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { forceNewCluster } from '../worlds/loopback/manual-replacement.js';

const patiently = { timeout: 90_000, interval: 500 };
const keyCount = 20;
let world: HealingWorld;
let victims: readonly TestNode[];
let forced: TestNode;

beforeAll(async () => {
  world = await HealingWorld.start({
    version: rotatingEtcdVersion('3.5.37', '3.7.5', '3.6.18'),
    healing: { quarantine: '1s' },
  });
  victims = world.nodes.slice(0, 2);
  forced = world.nodes[2]!;
  return () => world.close();
});

const hasKey = (dataDir: string, key: string) =>
  readFileSync(join(dataDir, 'member', 'snap', 'db')).includes(key);

async function countKeys(prefix: string): Promise<number> {
  const listed = await etcdctl(world.cluster, forced, ['get', prefix, '--prefix', '--keys-only']);
  return listed.split('\n').filter(Boolean).length;
}

/** Returns the advice that `status` prints. */
async function loseWrites(prefix: string): Promise<string> {
  const { cluster } = world;
  await world.makeLeader(victims[0]!);
  await powerOff(forced);
  for (let key = 0; key < keyCount; key++)
    await etcdctl(cluster, victims[0]!, ['put', `${prefix}${key}`, 'x']);
  const pid = forceNewCluster(forced);
  // If it exited before their agents have stopped them, the other members would form a quorum again.
  for (const node of victims) await world.waitForExplanation(node, 'the only copy');
  await killAndWait(pid);
  await forced.startAgent();
  const conditions = async () =>
    JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout).conditions;
  const alerts = victims.map(({ name }) => ({ node: name, name: 'writesLost', severity: 'critical' }));
  await world.withEventsOnFailure(expect.poll(conditions, patiently).toMatchObject(alerts));
  await etcdctl(cluster, forced, ['put', `after-${prefix}`, 'x']);
  const status = await cluster.coordinator(['status']);
  expectExit(status, 3);
  expect(status.stdout).toContain('--force-new-cluster');
  for (const { dataDir } of victims) expect(hasKey(dataDir, prefix)).toBe(true);
  return status.stdout;
}

function advisedCommand(advice: string, condition: string): string {
  const line = new RegExp(`(?:next|or): ${condition}.*?: (coordinator .*)`).exec(advice)?.[1];
  expect(line, advice).toBeDefined();
  return line!.replace(/ +#.*/, '');
}

async function follow(line: string, options: string): Promise<ProgramOutcome> {
  const outcome = await pasteCommand(line.replace(/ &&|$/g, ` ${options}$&`), world.cluster.dir);
  expectExit(outcome, 0);
  return outcome;
}

test('members with writes that a forced cluster lacks keep their data, and the advice restores those writes', async () => {
  const advice = await loseWrites('restored/');
  for (const [, from, to] of advice.matchAll(/(?:copy|and) (\/\S+) from \S+ to ([^\s,]+)/g))
    cpSync(from!, join(world.cluster.dir, to!), { recursive: true });
  await follow(advisedCommand(advice, 'save the data first'), `--etcd ${forced.etcd}`);
  expect(victims.flatMap(readPastRepairs)).toEqual([]);
  await follow(advisedCommand(advice, 'to keep those writes'), '--yes --confirm test');
  await world.waitUntilHealthy(patiently.timeout);
  expect(await countKeys('restored/')).toBe(keyCount);
  expect(listQuarantinedDirs(forced).some((path) => hasKey(path, 'after-restored/'))).toBe(true);
});

test('the advice for keeping the forced cluster states the loss, and replaces both members', async () => {
  const advice = await loseWrites('discarded/');
  const { stderr } = await follow(advisedCommand(advice, 'to continue without'), '--yes');
  for (const { name } of victims) expect(stderr).toMatch(new RegExp(`^warning: ${name}: .*kept`, 'm'));
  await world.waitUntilHealthy(patiently.timeout);
  expect([await countKeys('discarded/'), await countKeys('after-discarded/')]).toEqual([0, 1]);
  await world.cluster.must(['status']);
});

test('a member that etcdctl removed rejoins by itself, and only its quarantine is pruned', async () => {
  const node = victims[0]!;
  const id = await world.memberId(node);
  await world.round(async () => void (await changeMembers(world.cluster, forced, 'remove', id)), {
    repaired: [node],
  });
  world.expectRepaired(node, 'rejoinRemoved', id);
  const ordinary = world.quarantinesOfLastRepair(node);
  expect(ordinary).toHaveLength(1);
  await world.cluster.must(['member', 'replace', node.name, '--yes']);
  await expect.poll(() => existsSync(ordinary[0]!), patiently).toBe(false);
  expect(listQuarantinedDirs(node).filter((path) => hasKey(path, 'discarded/19'))).toHaveLength(1);
});

test.for([
  ['logForked', ['get', 'key'], /^\S+ .*member replace etcd2/],
  ['writesLost', ['put', 'key', 'x'], /^save the data first/],
] as const)(
  'a member that was briefly forced is reported as %s, and no first step discards the writes of the others',
  { tags: 'extended' },
  async ([id, request, firstStep]) => {
    const { cluster } = world;
    await world.waitUntilHealthy(patiently.timeout);
    await etcdctl(cluster, forced, ['put', 'common', id]);
    await etcdctl(cluster, forced, ['put', 'common', 'commits the previous write']);
    await powerOff(forced);
    // The others would exit if they reached a member that has removed them.
    const pid = forceNewCluster(forced, { ETCD_LISTEN_PEER_URLS: 'https://127.0.0.1:0' });
    await expect.poll(async () => (await cluster.etcdctl([...request], [forced])).code, patiently).toBe(0);
    await killAndWait(pid);
    for (let key = 0; key < keyCount; key++)
      await etcdctl(cluster, victims[0]!, ['put', `${id}/${key}`, 'x']);
    await forced.startAgent();
    const first = async () =>
      JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout).problems[0];
    await world.withEventsOnFailure(
      expect
        .poll(first, patiently)
        .toMatchObject({ id, nodes: ['etcd2'], action: { text: expect.stringMatching(firstStep) } }),
    );
    await cluster.must(['member', 'replace', 'etcd2', '--yes']);
    expect(await countKeys(`${id}/`)).toBe(keyCount);
    expect(listQuarantinedDirs(forced).some((path) => hasKey(path, id))).toBe(true);
  },
);
