/** A database is damaged while etcd runs. A restart must not start etcd on it, and a defragmentation must not rewrite it. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, kill, rotatingEtcdVersion, type TestNode, waitFor } from '../support/index.js';
import { damageDatabase, keyPages } from '../worlds/damage/page-faults.js';
import { readPastRepairs } from '../worlds/loopback/agent-record.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { suspendEtcd } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const patiently = { timeout: 90_000, interval: 500 };
const keyCount = 300;
let world: HealingWorld;

const databaseIn = (dataDir: string) => join(dataDir, 'member', 'snap', 'db');
const json = async (...args: string[]) =>
  JSON.parse((await world.cluster.must([...args, '-o', 'json'])).stdout);

async function start(nodes: number): Promise<() => Promise<void>> {
  world = await HealingWorld.start({ nodes, version: rotatingEtcdVersion('3.5.37', '3.7.5', '3.6.18') });
  await write('keys/', keyCount, 100);
  return () => world.close();
}

async function write(prefix: string, count: number, bytes: number): Promise<void> {
  const admin = world.admin(world.nodes[0]!);
  for (let at = 0; at < count; at++)
    await waitFor('a write', () =>
      admin.put(`${prefix}${at}`, 'x'.repeat(bytes)).then(
        () => true,
        () => false,
      ),
    );
}

async function damage(node: TestNode): Promise<void> {
  // A snapshot commits the pending writes, which would otherwise overwrite the damaged page from memory.
  await etcdctl(world.cluster, node, ['snapshot', 'save', join(node.dir, 'commit.db')]);
  await suspendEtcd(node);
  damageDatabase(node.dataDir, 'staleTop');
  kill(node.etcdPid()!, 'SIGCONT');
}

async function expectRefused(...command: string[]): Promise<void> {
  const outcome = await world.cluster.coordinator([...command, '--yes']);
  expectExit(outcome, 6, 'database is damaged', / explain etcd\d/);
}

describe('three members', () => {
  beforeAll(() => start(3));

  async function expectStoppedAndReplaced(command: string): Promise<void> {
    const { cluster } = world;
    const node = (await world.followers())[0]!;
    const others = world.nodes.filter((each) => each !== node);
    const identify = (each: TestNode) => [each.etcdPid(), statSync(databaseIn(each.dataDir)).ino];
    const before = others.map(identify);
    const { ino } = statSync(databaseIn(node.dataDir));
    const repairs = readPastRepairs(node).length;
    // Otherwise, a routine comparison could replace the member before the command reaches it.
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    await damage(node);
    await expectRefused(command);
    expect(others.map(identify)).toEqual(before);
    await cluster.must(['heal', 'resume']);
    await world.withEventsOnFailure(
      expect.poll(() => readPastRepairs(node), patiently).toHaveLength(repairs + 1),
    );
    expect(statSync(databaseIn(world.quarantinesOfLastRepair(node)[0]!)).ino).toBe(ino);
    await world.waitUntilHealthy(patiently.timeout);
    const listed = await etcdctl(cluster, node, ['get', 'keys/', '--prefix', '--keys-only']);
    expect(listed.split('\n').filter(Boolean)).toHaveLength(keyCount);
  }

  test('an online defragmentation stops at a damaged database, and the member is replaced', () =>
    expectStoppedAndReplaced('defrag'));

  test('a rolling restart stops at a damaged database, and the member is replaced', () =>
    expectStoppedAndReplaced('restart'));

  test('an offline defragmentation stops at a damaged database, and the member is replaced', async () => {
    await write('large/', 18, 1_000_000);
    await write('keys/', keyCount, 100);
    expect(Object.values((await json('defrag', '--dry-run')).methods)).not.toContain('online');
    await expectStoppedAndReplaced('defrag');
  });
});

describe('one member', () => {
  beforeAll(() => start(1));

  test('a damaged database is neither defragmented nor restarted', async () => {
    const node = world.nodes[0]!;
    const path = databaseIn(node.dataDir);
    const { ino } = statSync(path);
    const pids = node.etcdPids();
    await damage(node);
    const damaged = keyPages(readFileSync(path));
    await expectRefused('defrag');
    expect(keyPages(readFileSync(path))).toEqual(damaged);
    await expectRefused('restart');
    expect(node.etcdPids()).toEqual(pids);
    expect(statSync(path).ino).toBe(ino);
    await world.waitForExplanation(node, 'the database is damaged');
  });
});

describe('one member that etcdctl has defragmented', () => {
  beforeAll(() => start(1));

  test('saving, verifying and restoring its snapshot warn about the missing revisions', async () => {
    const { cluster } = world;
    const node = world.nodes[0]!;
    await damage(node);
    await etcdctl(cluster, node, ['defrag']);
    cluster.writeTopology(`${readFileSync(cluster.topologyFile, 'utf8')}snapshots: { every: 1h }\n`);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    const file = join(cluster.dir, 'saved.db');
    const warning = /the database may be damaged: revisions \d+ to \d+ are missing/;
    expect((await cluster.must(['snapshot', 'save', file, '--verify'])).stdout).toMatch(warning);
    expect((await cluster.must(['snapshot', 'verify', file])).stdout).toMatch(warning);
    const findScheduled = async () =>
      /\S+\.snapshot\.db/.exec((await cluster.must(['snapshot', 'list'])).stdout)?.[0];
    const onHost = `${node.name}:${await waitFor('a scheduled snapshot', findScheduled, patiently.timeout)}`;
    for (const command of [
      ['snapshot', 'verify', file, '--etcd', node.etcd],
      ['restore', file, '--dry-run'],
      ['snapshot', 'verify', onHost],
      ['restore', onHost, '--dry-run'],
    ])
      expect((await json(...command)).warnings.join(), command.join(' ')).toMatch(warning);
  });
});
