/**
 * Data and maintenance commands, on one shared cluster: listing, reading and deleting keys, recovery
 * from NOSPACE, rolling defragmentation and its refusals, and quota changes.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd, type EtcdAdmin } from '@etcd-agent/etcd';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  type ProgramOutcome,
  rotatingEtcdVersion,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { expectOnlyDelays } from '../worlds/loopback/availability.js';
import { etcdCredentials, etcdctl } from '../worlds/loopback/etcd-access.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

const quotaBytes = 20 * 1024 * 1024;
const largerQuotaBytes = 64 * 1024 * 1024;

const version = rotatingEtcdVersion('3.4.23');

describe(`data and maintenance commands on etcd ${version}`, () => {
  let cluster: TestCluster;
  let admin: EtcdAdmin;

  beforeAll(async () => {
    cluster = await testCluster({ version });
    // The long timeout prevents unplanned elections, which would change the order of the members.
    const text = cluster
      .topologyText()
      .replace('electionTimeout: 1000', `electionTimeout: 5000, quotaBackendBytes: ${quotaBytes}`);
    cluster.writeTopology(text);
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    const endpoint = cluster.nodes[0]!.clientURL;
    admin = await connectEtcd({ endpoint, ...(await etcdCredentials(cluster)), deadlineMs: 20_000 });
  });
  afterAll(async () => {
    admin?.close();
    await cluster?.close();
  });

  async function runExpecting(args: readonly string[], code: number): Promise<ProgramOutcome> {
    const outcome = await cluster.coordinator(args);
    expect(outcome.code, `coordinator ${args.join(' ')} ${describeOutcome(outcome)}`).toBe(code);
    return outcome;
  }
  // biome-ignore lint/suspicious/noExplicitAny: the JSON output differs by command
  async function runJson(args: readonly string[], code = 0): Promise<any> {
    return JSON.parse((await runExpecting([...args, '-o', 'json'], code)).stdout);
  }
  const etcdOf = (args: readonly string[]) => etcdctl(cluster, cluster.nodes[0]!, args);
  /** The steps of the newest audited operation with this action, in order. */
  async function stepsOf(action: string): Promise<string[]> {
    const { operations } = await runJson(['audit', 'list']);
    const newest = operations.filter((each: { action: string }) => each.action === action).at(-1);
    const { operation } = await runJson(['audit', 'show', newest.id]);
    return operation.steps.map(({ step }: { step: string }) => step);
  }
  const quotaUsage = async () =>
    (await runJson(['quota'], 0)).members as {
      node: string;
      leads: boolean;
      quotaBytes: number;
      fileBytes: number;
    }[];

  test('data list groups keys by prefix, data get prints raw values, and both hide internal keys', async () => {
    const names = Array.from(
      { length: 300 },
      (_, at) => `/kubernetes.io/${at % 3 === 0 ? 'pods' : 'secrets'}/ns/${at}`,
    );
    const others = ['/openshift.io/a', '/openshift.iox/b', '/keep/c', '/etcd-agent/mine', 'plain'];
    // Write in batches, because 300 concurrent writes would time out on a busy machine.
    const all = [...names, ...others];
    for (let at = 0; at < all.length; at += 20)
      await Promise.all(all.slice(at, at + 20).map((name) => admin.put(name, `value of ${name}`)));
    const { groups, total } = await runJson(['data', 'list']);
    expect(groups).toEqual([
      { group: '/keep/c', keys: 1 },
      { group: '/kubernetes.io/pods', keys: 100 },
      { group: '/kubernetes.io/secrets', keys: 200 },
      { group: '/openshift.io/a', keys: 1 },
      { group: '/openshift.iox/b', keys: 1 },
      { group: 'plain', keys: 1 },
    ]);
    expect(total).toBe(304);
    expect((await runJson(['data', 'list', '/kubernetes.io', '--depth', '1'])).groups).toEqual([
      { group: '/kubernetes.io', keys: 300 },
    ]);
    const lines = (await runExpecting(['data', 'list', '/kubernetes.io', '--keys'], 0)).stdout
      .trimEnd()
      .split('\n');
    expect(lines).toEqual([...names].sort());
    expect((await runExpecting(['data', 'get', '/keep/c'], 0)).stdout).toBe('value of /keep/c');
    expect(await runJson(['data', 'get', '/keep/c'])).toMatchObject({
      key: '/keep/c',
      version: '1',
      value: 'value of /keep/c',
    });
    await runExpecting(['data', 'get', '/etcd-agent/mine'], 1);
  });

  test('data delete refuses a missing or wrong cluster name, an empty prefix and internal keys', async () => {
    await runExpecting(['data', 'delete', '/keep', '--yes'], 2);
    await runExpecting(['data', 'delete', '/keep', '--yes', '--confirm', 'another'], 6);
    await runExpecting(['data', 'delete', '', '--yes', '--confirm', 'test'], 2);
    await runExpecting(
      ['data', 'delete', '/etcd-agent', '/etcd-agent/lock', '--yes', '--confirm', 'test'],
      2,
    );
    expect((await runJson(['data', 'list', '/keep'])).total).toBe(1);
  });

  test('data delete --preset openshift test-restores a snapshot, then deletes during concurrent writes', async () => {
    const snapshot = join(cluster.dir, 'before.snapshot.db');
    const writer = await BackgroundWriter.start(cluster, '/others/');
    const done = await runJson([
      'data',
      'delete',
      '--preset',
      'openshift',
      '--snapshot',
      snapshot,
      '--yes',
      '--confirm',
      'test',
    ]);
    await writer.waitForWrites(1);
    const written = await writer.stop();
    expect(done).toMatchObject({ outcome: 'deleted', deleted: 302, left: 0 });
    // Like etcdctl del --prefix, the preset also matches /openshift.iox/b.
    expect(done.counts[0]).toMatchObject({ prefix: '/openshift.io', keys: 2 });
    expect(existsSync(snapshot)).toBe(true);
    // A write that timed out after one second may still have been applied.
    const { total } = await runJson(['data', 'list', '/others']);
    expect(written.acknowledged.length).toBeGreaterThan(0);
    expect(total).toBeGreaterThanOrEqual(written.acknowledged.length);
    expect(total).toBeLessThanOrEqual(written.acknowledged.length + written.unknown);
    expectOnlyDelays(written);
    const left = await etcdOf(['get', '/', '--prefix', '--keys-only']);
    expect(left).toContain('/keep/c');
    expect(left).toContain('/etcd-agent/mine');
    expect(left).not.toMatch(/kubernetes|openshift/);
    // The snapshot is saved and tested before any key is deleted.
    expect(await stepsOf('data delete')).toEqual(['save a snapshot', 'test the restore', 'delete']);
    expect(
      (await runExpecting(['data', 'delete', '--preset', 'openshift', '--yes', '--confirm', 'test'], 0))
        .stderr,
    ).toContain('nothing to delete');
  });

  test('compact, defrag and alarm disarm recover from NOSPACE, and disarming first is refused', async () => {
    const value = 'x'.repeat(200 * 1024);
    await expect(
      (async () => {
        for (let at = 0; at < 200; at += 1) await admin.put('/big', `${at}${value}`);
      })(),
    ).rejects.toMatchObject({ kind: 'alarmed' });
    const listed = await runExpecting(['alarm', 'list'], 3);
    expect(listed.stdout).toContain('NOSPACE');
    expect(listed.stderr).toMatch(
      /coordinator --state \S+ compact[\s\S]*coordinator --state \S+ defrag[\s\S]*coordinator --state \S+ alarm disarm NOSPACE/,
    );
    const refused = await runExpecting(['alarm', 'disarm', 'NOSPACE'], 6);
    expect(refused.stderr).toContain('of its quota');
    await runExpecting(['compact', '--yes'], 0);
    const before = await quotaUsageWhileAlarmed();
    const { order } = await runJson(['defrag', '--dry-run']);
    expect(order.at(-1)).toBe(before.find(({ leads }) => leads)!.node);
    const { members } = await runJson(['defrag']);
    expect(members.map(({ node }: { node: string }) => node)).toEqual(order);
    for (const { beforeBytes, afterBytes } of members) expect(afterBytes).toBeLessThan(beforeBytes / 2);
    const steps = await stepsOf('defrag');
    expect(steps[0]).toBe(`defragment ${order[0]}`);
    expect(steps.at(-2)).toMatch(`transfer leadership from ${order[2]} to`);
    expect(steps.at(-1)).toBe(`defragment ${order[2]}`);
    expect(await runJson(['alarm', 'disarm'])).toMatchObject({ outcome: 'disarmed', left: [] });
    await admin.put('/big', 'small');
    await runExpecting(['alarm', 'list'], 0);
  });
  const quotaUsageWhileAlarmed = async () =>
    (await runJson(['quota'], 3)).members as { node: string; leads: boolean }[];

  test('while a member is down, defrag requires --yes and quota set is refused', async () => {
    const node = cluster.nodes[2]!;
    await runExpecting(['member', 'move-leader', 'etcd0'], 0);
    await node.terminateAgent();
    await node.killEtcd();
    const refused = await runExpecting(['defrag'], 6);
    expect(refused.stderr).toContain(`${node.name} is not healthy`);
    expect(refused.stderr).toContain('defrag --yes');
    const others = cluster.nodes.map(({ name }) => name).filter((name) => name !== node.name);
    const partial = await runExpecting(['defrag', '--yes', '--allow-downtime', '-o', 'json'], 3);
    expect(partial.stderr).toContain(`${node.name} is down, and was not defragmented`);
    const done = JSON.parse(partial.stdout).members as { node: string }[];
    expect(done.map((each) => each.node).sort()).toEqual(others);
    await runExpecting(['quota', 'set', String(largerQuotaBytes), '--yes'], 6);
    await node.startAgent();
    await waitFor(
      'the member to be healthy again',
      async () => (await cluster.coordinator(['health'])).code === 0,
      60_000,
      500,
    );
    // The refused quota was not stored in the topology.
    await runExpecting(['apply', '-f', cluster.topologyFile, '--no-converge'], 0);
  });

  test('quota set applies the quota with a rolling restart, leader last, while a client writes', async () => {
    const leader = (await quotaUsage()).find(({ leads }) => leads)!.node;
    const pids = cluster.etcdPids();
    const writer = await BackgroundWriter.start(cluster, '/quota/');
    await runExpecting(['quota', 'set', '64MiB', '--yes'], 0);
    const written = await writer.stop();
    expect((await quotaUsage()).map((each) => each.quotaBytes)).toEqual([
      largerQuotaBytes,
      largerQuotaBytes,
      largerQuotaBytes,
    ]);
    const restarts = (await stepsOf('quota set')).filter((step) => step.startsWith('restart '));
    expect(restarts).toHaveLength(3);
    expect(restarts.at(-1)).toBe(`restart ${leader}`);
    const now = cluster.etcdPids();
    for (const { name } of cluster.nodes) expect(now[name]).not.toBe(pids[name]);
    expect((await runJson(['data', 'list', '/quota'])).total).toBeGreaterThanOrEqual(
      written.acknowledged.length,
    );
    // Repeating the command restarts no member.
    expect((await runJson(['quota', 'set', '64MiB', '--yes'])).restarted).toEqual([]);
    expect(cluster.etcdPids()).toEqual(now);
    // The file would restore the previous quota and restart members, so apply requires confirmation.
    await runExpecting(['apply', '-f', cluster.topologyFile, '--no-converge'], 2);
  });

  test('with authentication enabled, data, compact, defrag and restore work with the operator certificate', async () => {
    // etcd 3.4 and later create this role automatically when it is needed.
    await etcdOf(['role', 'add', 'root']).catch(() => {});
    await etcdOf(['user', 'add', 'root:secret']);
    await etcdOf(['user', 'grant-role', 'root', 'root']);
    await etcdOf(['auth', 'enable']);
    expect((await runJson(['data', 'list', '/keep'])).total).toBe(1);
    const snapshot = join(cluster.dir, 'auth.snapshot.db');
    const confirmFlags = ['--snapshot', snapshot, '--yes', '--confirm', 'test'];
    expect(await runJson(['data', 'delete', '/keep', ...confirmFlags])).toMatchObject({
      outcome: 'deleted',
      deleted: 1,
    });
    await runExpecting(['compact', '--yes'], 0);
    expect((await runJson(['defrag', 'etcd0'])).members).toHaveLength(1);
    // Authentication is also enabled in the restored cluster.
    await runExpecting(['restore', snapshot, '--yes', '--confirm', 'test'], 0);
    expect((await runJson(['data', 'list', '/keep'])).total).toBe(1);
    await etcdOf(['auth', 'disable']);
  });
});
