/** `data log` and `--until`, as an operator uses them on real etcd. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { HealStatus } from '@etcd-agent/protocol';
import { beforeAll, describe, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  expectExit,
  rotatingEtcdVersion,
  sleep,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import {
  archiveSegmentPaths,
  bootstrapWithArchiving,
  continuousBackupYaml,
  currentRecoveryTime,
  etcdctl,
  listRecoveryWindows,
  putKey,
  runSuggestedUndo,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitForTestReplays,
  waitMs,
  workerPid,
} from '../worlds/history/archived-cluster.js';

const confirmed = ['--yes', '--confirm', 'test'];

const expectOutput: typeof expectExit = (outcome, ...expected) =>
  expectExit({ ...outcome, stderr: outcome.stdout + outcome.stderr }, ...expected);

const json = async (cluster: TestCluster, ...args: string[]) =>
  JSON.parse((await cluster.must([...args, '-o', 'json'])).stdout);

describe('a cluster without an archive', () => {
  let cluster: TestCluster;
  const asUser = (...args: string[]) => etcdctl(cluster, '--user', 'alice:hunter2', ...args);

  beforeAll(async () => {
    cluster = await testCluster({ version: rotatingEtcdVersion('3.4.23', '3.7.5'), nodes: 1 });
    await cluster.prepare();
    await cluster.must(['bootstrap', '--yes']);
    await etcdctl(cluster, 'user', 'add', 'alice:hunter2');
    await cluster.must(['auth', 'enable', '--yes']);
    await etcdctl(cluster, 'user', 'grant-role', 'alice', 'root');
    await waitFor('the first sample', () => existsSync(join(cluster.nodes[0]!.stateDir, 'timeline')), waitMs);
    return () => cluster.close();
  });

  test('data log names the user, summarizes a mass delete, hides values and prints an undo that works', async () => {
    for (const name of ['a', 'b', '\x1b[2J', 'a']) await putKey(cluster, `/app/config/${name}`);
    await putKey(cluster, '/other');
    const deleted = (await asUser('del', '--prefix', '/app/')).header.revision;
    const deletedMs = Date.now();
    const { changes } = await json(cluster, 'data', 'log', '/app/');
    expect(changes).toMatchObject([
      { operation: 'create', key: '/app/config/a', user: 'root', undo: null },
      { operation: 'create', key: '/app/config/b' },
      { operation: 'create', key: '/app/config/\\x1b[2J' },
      { operation: 'update', key: '/app/config/a', undo: null },
      { operation: 'delete', key: '/app/config/', keys: 3, user: 'alice', revision: String(deleted) },
    ]);
    expect(Date.parse(changes[4].at)).toBeLessThan(deletedMs);
    const log = await cluster.must(['data', 'log', '/app/']);
    expect(log.stdout).toMatch(/delete +alice +\/app\/config\/\* \(3 keys\)/);
    expect(JSON.stringify([changes, log])).not.toMatch(/classified|hunter2/);
    expectOutput(await cluster.coordinator(['data', 'log', '/other', '--values']), 0, 'classified');
    expectOutput(await runSuggestedUndo(log), 0, '3 keys restored');
    expect(
      await json(cluster, 'data', 'log', '/app/', '--until', String(deleted), '--limit', '1'),
    ).toMatchObject({ more: true, changes: [{ keys: 3 }] });
  });

  test('the end of a lease is listed as an expiry, without an undo', async () => {
    const lease = /lease (\w+)/.exec((await cluster.etcdctl(['lease', 'grant', '600'])).stdout)![1]!;
    await etcdctl(cluster, 'put', '/session', 'x', '--lease', lease);
    await etcdctl(cluster, 'lease', 'revoke', lease);
    expect((await json(cluster, 'data', 'log', '/session')).changes[1]).toMatchObject({
      operation: 'expire',
      undo: null,
    });
  });

  test('a local time resolves to the writes from 5 s earlier and to no later one, and is shown with its zone', async () => {
    const revision = await putKey(cluster, '/timed', 'before');
    await sleep(5_000);
    const atMs = Date.now();
    await putKey(cluster, '/timed', 'after');
    const local = new Date(atMs + 8 * 3_600_000).toISOString().replace('T', ' ').slice(0, -1);
    const plan = await cluster.must(
      ['data', 'restore', '/timed', '--until', local, '--overwrite', '--dry-run'],
      { env: { TZ: 'Asia/Shanghai' } },
    );
    expect(plan.stdout).toMatch(new RegExp(`is revision ${revision}, the state at \\S+\\+08:00`));
    expectOutput(await runSuggestedCommand(plan, ...confirmed), 0);
    expect(await valuesWithPrefix(cluster, '/timed')).toEqual(['before']);
  });

  test.each([
    ['2999-01-01 10:04', 2, 'is in the future'],
    ['lunchtime', 2, 'Expected a time such as'],
    ['99999', 2, 'does not exist yet'],
    ['30d', 6, 'the record of revisions begins at'],
    ['end', 6, 'snapshots.continuous is not enabled'],
  ])('--until %s is rejected with its reason', async (until, code, reason) => {
    expectOutput(
      await cluster.coordinator(['data', 'restore', '/app/', '--until', until, '--yes']),
      code,
      reason,
    );
  });

  test('after a compaction, both commands say that the history is gone', async () => {
    await cluster.must(['compact', '--yes']);
    expectOutput(
      await cluster.coordinator(['data', 'log', '/app/', '--since', '1h']),
      0,
      'no changes found',
      'etcd has compacted',
    );
    expectOutput(
      await cluster.coordinator(['data', 'restore', '/app/', '--until', '3', '--yes']),
      6,
      'snapshots.continuous',
    );
    expect(workerPid(cluster.nodes[0]!, 'archive')).toBeUndefined();
  });

  test('once apply enables the archive, a replay keeps the writes that authentication allowed and no others', async () => {
    cluster.writeTopology(cluster.topologyText() + continuousBackupYaml);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
    await waitForRecoveryWindows(cluster);
    await asUser('put', '/auth/1', 'allowed');
    await etcdctl(cluster, 'user', 'revoke-role', 'alice', 'root');
    expectOutput(await cluster.etcdctl(['--user', 'alice:hunter2', 'put', '/auth/2', 'denied']), 1);
    await putKey(cluster, '/auth/3', 'root');
    await etcdctl(cluster, 'user', 'add', 'early:pass');
    const time = await currentRecoveryTime(cluster);
    await etcdctl(cluster, 'user', 'add', 'late:pass');
    await cluster.must(['restore', '--until', time, '--restore-users', ...confirmed]);
    expect(await valuesWithPrefix(cluster, '/auth/')).toEqual(['allowed', 'root']);
    expect((await etcdctl(cluster, 'user', 'list')).users).toEqual(['alice', 'early', 'root']);
  });

  test('without --restore-users, a replay keeps a user that was added later', async () => {
    await waitForRecoveryWindows(cluster);
    await putKey(cluster, '/auth/4', 'kept');
    const time = await currentRecoveryTime(cluster);
    await etcdctl(cluster, 'user', 'add', 'later:pass');
    await putKey(cluster, '/auth/5', 'lost');
    await cluster.must(['restore', '--until', time, ...confirmed]);
    expect(await valuesWithPrefix(cluster, '/auth/')).toEqual(['allowed', 'root', 'kept']);
    expect((await etcdctl(cluster, 'user', 'list')).users).toEqual(['alice', 'early', 'later', 'root']);
  });
});

describe('a cluster whose first agent has missed a delete', { tags: 'extended' }, () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await testCluster({ nodes: 2 });
    await cluster.prepare();
    await cluster.must(['bootstrap', '--yes']);
    const timelineOf = (node: string) => join(cluster.node(node).stateDir, 'timeline');
    await waitFor('the first sample', () => existsSync(timelineOf('etcd1')), waitMs);
    await cluster.node('etcd0').terminateAgent();
    rmSync(timelineOf('etcd0'), { recursive: true, force: true });
    await putKey(cluster, '/app/key');
    await etcdctl(cluster, 'del', '/app/key');
    await cluster.startAgents();
    // `data log` tries the first of the healthy hosts.
    const areHealthy = async () => {
      const { nodes } = JSON.parse((await cluster.coordinator(['heal', 'status', '-o', 'json'])).stdout);
      return nodes.filter(({ view }: HealStatus) => view?.etcd === 'healthy').length === 2;
    };
    await waitFor('both agents to report a healthy member', areHealthy, waitMs, 500);
    return () => cluster.close();
  });

  test('data log takes the time and the user from another host', async () => {
    const log = await cluster.must(['data', 'log', '/app/']);
    expect(log.stderr).toContain('Read the history on etcd0');
    expect(log.stdout).toMatch(/^\d{4}-\S+ +\d+ +delete +root +\/app\/key$/m);
  });

  test('data log lists the delete without them if the other agent is down', async () => {
    await cluster.node('etcd1').terminateAgent();
    const log = await cluster.must(['data', 'log', '/app/', '--since', '1h']);
    expect(log.stdout).toMatch(/^- +\d+ +delete +- +\/app\/key$/m);
    expect(log.stderr).toContain('was not monitoring etcd, and may be outside the period');
  });
});

describe('a cluster with snapshots.continuous', () => {
  let cluster: TestCluster;
  let beforeDelete: string;
  const revisions: number[] = [];

  beforeAll(async () => {
    cluster = await testCluster({ version: rotatingEtcdVersion('3.6.18', '3.5.30'), nodes: 2 });
    await bootstrapWithArchiving(cluster);
    for (const name of 'abc') {
      revisions.push(await putKey(cluster, `/app/${name}`, name));
      await waitForRecoveryWindows(cluster, revisions.at(-1));
    }
    beforeDelete = await currentRecoveryTime(cluster);
    await etcdctl(cluster, 'del', '--prefix', '/app/');
    await putKey(cluster, '/later', 'later');
    await cluster.must(['compact', '--yes']);
    return () => cluster.close();
  });

  test('every agent tests a replay after its snapshot, and an idle cluster archives nothing', async () => {
    await waitForTestReplays(cluster);
    await listRecoveryWindows(cluster);
    const before = cluster.nodes.map(archiveSegmentPaths);
    await cluster.coordinator(['status']);
    await cluster.must(['alarm', 'list']);
    expectOutput(await cluster.coordinator(['snapshot', 'list']), 0, /^etcd1 +\S+ +\S+ +\d+-\d+ +current$/m);
    expect(cluster.nodes.map(archiveSegmentPaths)).toEqual(before);
  });

  test('a compacted delete is found in the archive and undone, even with one agent down', {
    tags: 'extended',
  }, async () => {
    await cluster.node('etcd0').terminateAgent();
    const log = await cluster.must(['data', 'log', '/app/', '--since', '1h']);
    expect(log.stdout.match(/create|delete/g)).toEqual(['create', 'create', 'create', 'delete']);
    expectOutput(await runSuggestedUndo(log), 0, '3 keys restored');
    expect(await valuesWithPrefix(cluster, '/app/')).toEqual(['a', 'b', 'c']);
    await cluster.startAgents();
    await waitForRecoveryWindows(cluster, await putKey(cluster, '/later', 'later'));
  });

  test('end is the last acknowledged write, and the plan fixes its revision', {
    tags: 'extended',
  }, async () => {
    const revision = String(await putKey(cluster, '/later', 'later'));
    expect(await json(cluster, 'snapshot', 'verify', '--until', 'end')).toMatchObject({
      until: { revision },
      content: { revision },
      ofThisCluster: true,
    });
    for (const { stateDir } of cluster.nodes)
      expect(readdirSync(join(stateDir, 'snapshots'), { recursive: true }).join()).not.toMatch(
        /replayed|received|work\/trial/,
      );
    expectOutput(
      await cluster.coordinator(['restore', '--until', 'end', '--dry-run']),
      0,
      new RegExp(`next: .* restore --until ${revision}@\\d+ etcd\\d:\\S+$`, 'm'),
    );
  });

  test('a missing, truncated or altered segment is never skipped, and an intact host or the WAL is used instead', async () => {
    const paths = cluster.nodes.map(
      (node) => archiveSegmentPaths(node).find((path) => basename(path).includes(`-rev${revisions[1]}-`))!,
    );
    const saved = paths.map((path) => readFileSync(path));
    const verify = (until: string) => cluster.coordinator(['snapshot', 'verify', '--until', until]);
    const last = await putKey(cluster, '/later', 'later');
    rmSync(paths[0]!);
    expect((await json(cluster, 'snapshot', 'verify', '--until', beforeDelete)).path).toMatch(/^etcd1:/);
    for (const path of paths) rmSync(path, { force: true });
    expectOutput(await verify('end'), 0, `is revision ${last},`, 'has a missing or damaged segment');
    writeFileSync(paths[0]!, saved[0]!.subarray(0, -1));
    writeFileSync(paths[1]!, saved[1]!.with(50, saved[1]![50]! ^ 1));
    expectOutput(
      await verify(beforeDelete),
      0,
      `is revision ${revisions[2]},`,
      /etcd0 has .* damaged segment/,
      /etcd1 has .* damaged segment/,
    );
    const isMarked = (path: string) => existsSync(path.replace(/log$/, 'damaged'));
    await waitFor('the agents to record the damage', () => paths.every(isMarked), waitMs, 200);
    for (const [at, path] of paths.entries()) writeFileSync(path, saved[at]!);
  });

  test('an interrupted restore to a time resumes, raises the revision and leaves the abandoned history restorable', {
    tags: 'extended',
  }, async () => {
    const newest = await putKey(cluster, '/later', 'abandoned');
    const args = ['restore', '--until', beforeDelete, ...confirmed];
    const running = cluster.startCoordinator(args);
    await waitFor('the restore to begin', () => 'underWay' in cluster.record()!, waitMs, 5);
    process.kill(running.pid, 'SIGKILL');
    expect((await running.ended).stderr).toMatch(
      new RegExp(`is revision ${revisions[2]}, the state at [^]* newest revisions will be lost`),
    );
    await cluster.must(args);
    expect([await valuesWithPrefix(cluster, '/app/'), await valuesWithPrefix(cluster, '/later')]).toEqual([
      ['a', 'b', 'c'],
      [],
    ]);
    await waitForRecoveryWindows(cluster);
    const raised = await putKey(cluster, '/raised');
    // The first snapshot after a restore must not precede the archive, which would leave a gap.
    expect((await waitForRecoveryWindows(cluster, raised)).filter(({ current }) => current)).toHaveLength(2);
    expect(raised).toBeGreaterThan(newest);
    expect((await json(cluster, 'snapshot', 'verify', '--until', String(raised))).content.revision).toBe(
      String(raised),
    );

    const refused = await cluster.coordinator([
      'data',
      'restore',
      '/later',
      '--until',
      String(newest),
      '--yes',
    ]);
    expectOutput(refused, 6, 'uses the data from before a restore');
    expectOutput(await runSuggestedCommand(refused, '--yes'), 0);
    expect(await valuesWithPrefix(cluster, '/later')).toEqual(['abandoned']);
  });
});
