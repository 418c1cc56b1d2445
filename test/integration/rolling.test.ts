/** Rolling changes that restart each member in turn while clients write. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  kill,
  mountSmall,
  rotatingEtcd,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { hang } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { StreamClient } from '../worlds/loopback/stream-client.js';
import { Writer } from '../worlds/loopback/writer.js';

describe('a running three-member cluster', () => {
  let world: HealingWorld;
  let original: string;

  beforeAll(async () => {
    world = await HealingWorld.start({ version: rotatingEtcd('3.5.30'), nodes: 3 });
    original = readFileSync(world.cluster.topologyFile, 'utf8');
    return () => world.close();
  });

  /** Writes the topology with these etcd settings added, and returns its path. */
  function edited(settings: string): string {
    const text = original.replace('electionTimeout: 1000', `electionTimeout: 1000, ${settings}`);
    expect(text).not.toBe(original);
    world.cluster.writeTopology(text);
    return world.cluster.topologyFile;
  }

  async function pending(): Promise<string[]> {
    const { agents } = JSON.parse((await world.cluster.must(['status', '-o', 'json'])).stdout) as {
      agents: { name: string; pendingRestart: { settings: string[] } | null }[];
    };
    return agents.filter((each) => each.pendingRestart?.settings.length !== 0).map(({ name }) => name);
  }

  /** Reads the variable from the running process, not from etcd.conf. */
  function runsWith(node: TestNode, variable: string): string | undefined {
    const environment = readFileSync(`/proc/${node.etcdPid()}/environ`, 'utf8').split('\0');
    return environment.find((each) => each.startsWith(`${variable}=`))?.slice(variable.length + 1);
  }

  const valuesOnMembers = (variable: string) => world.nodes.map((node) => runsWith(node, variable));

  test('applies new settings without losing a write, even if interrupted between two members', async () => {
    const leader = await world.leader();
    const file = edited('snapshotCount: 5000, options: { ETCD_MAX_TXN_OPS: 256 }');
    await world.roundWithoutOutage(async () => {
      const running = world.cluster.startCoordinator(['apply', '-f', file, '--yes']);
      running.onLine((line) => {
        if (line.startsWith('Restart ') && line.endsWith(' ...')) running.kill('SIGINT');
      });
      const outcome = await running.ended;
      expect(outcome.code, describeOutcome(outcome)).toBe(130);
      expect(outcome.stderr).toMatch(/interrupted; members left to restart: \w+, \w+/);
      expect(world.nodes.filter((node) => node.confValue('ETCD_SNAPSHOT_COUNT') !== undefined)).toHaveLength(
        1,
      );
      expect(runsWith(leader, 'ETCD_SNAPSHOT_COUNT'), 'the leader comes last').toBeUndefined();
      expectExit(await world.cluster.coordinator(['apply', '-f', file, '--yes']), 0);
    });
    expect(valuesOnMembers('ETCD_SNAPSHOT_COUNT')).toEqual(['5000', '5000', '5000']);
    expect(valuesOnMembers('ETCD_MAX_TXN_OPS')).toEqual(['256', '256', '256']);
    expect(await pending()).toEqual([]);
  });

  test('the test client for leases and watches detects expired leases and missed events when its member hangs', async () => {
    const { cluster } = world;
    const [stalled, other] = (await world.followers()) as [TestNode, TestNode];
    const writer = await Writer.start(cluster, 'stalled/');
    const endpoints = [stalled.clientURL];
    const streams = await StreamClient.start(cluster, writer, { ttlSeconds: 3, endpoints: () => endpoints });
    const pid = stalled.etcdPid()!;
    // The agent would restart the member, which closes its connections.
    stalled.pauseAgent();
    hang(stalled);
    try {
      const hasNoLease = async () => (await etcdctl(cluster, other, ['lease', 'list'])).includes('found 0');
      await waitFor('the leases to expire', hasNoLease, 60_000, 500);
      await writer.waitForWrites(3);
      const { revision } = await waitFor('a status', () => world.status(other));
      await etcdctl(cluster, other, ['compact', revision]);
      endpoints.push(other.clientURL);
      expect((await streams.stop()).problems).toEqual([
        '3 of 3 leases of 3 s expired',
        expect.stringMatching(/^the watch missed \d+ writes because its revision was compacted/),
      ]);
    } finally {
      kill(pid, 'SIGCONT');
      stalled.resumeAgent();
      await Promise.all([streams.close(), writer.stop()]);
    }
    await world.waitUntilHealthy(60_000);
  });

  test('an apply dry run lists the planned restarts, and apply rejects invalid etcd options before changing anything', async () => {
    const file = edited('maxRequestBytes: 2000000');
    const planned = await world.cluster.coordinator(['apply', '-f', file, '--dry-run', '--exit-code']);
    expect(planned.code, describeOutcome(planned)).toBe(8);
    expect(planned.stdout).toMatch(/^restart etcd0, etcd1, etcd2, one at a time$/m);
    const unasked = await world.cluster.coordinator(['apply', '-f', file]);
    expect(unasked.code, describeOutcome(unasked)).toBe(2);
    edited('options: { ETCD_MAX_TXN_OPS: many, ETCD_NO_SUCH: 1 }');
    const refused = await world.cluster.coordinator(['apply', '-f', file, '--yes']);
    expect(refused.code, describeOutcome(refused)).toBe(6);
    expect(refused.stderr).toMatch(/ETCD_MAX_TXN_OPS: invalid value "many"/);
    expect(refused.stderr).toMatch(/ETCD_NO_SUCH: flag provided but not defined/);
    world.cluster.writeTopology(original);
    await world.cluster.must(['apply', '-f', file, '--no-restart']);
    expect(await pending()).toHaveLength(3);
    await world.cluster.must(['restart', '--pending', '--yes']);
    expectExit(await world.cluster.coordinator(['apply', '-f', file, '--dry-run', '--exit-code']), 0);
  });

  test('restarts no member if one host has no disk space for the new settings', async ({ skip }) => {
    const [, second] = world.nodes as [TestNode, TestNode];
    const { stateDir } = second;
    const copyTo = (from: string, to: string) => cpSync(from, to, { recursive: true });
    const kept = join(second.dir, 'kept');
    await second.terminateAgent();
    copyTo(stateDir, kept);
    const disk = mountSmall(stateDir, '8m', skip);
    copyTo(kept, stateDir);
    await second.startAgent();
    const pids = world.cluster.etcdPids();
    const file = edited('maxRequestBytes: 3000000');
    disk.fill();
    const refused = await world.cluster.coordinator(['apply', '-f', file, '--yes']);
    expect(refused.code, describeOutcome(refused)).toBe(1);
    expect(refused.stderr).toMatch(/etcd1 failed: .*ENOSPC[\s\S]*next: +free up disk space/);
    expect(world.cluster.etcdPids()).toEqual(pids);
    disk.empty();
    expectExit(await world.cluster.coordinator(['apply', '-f', file, '--yes']), 0);
    expect(valuesOnMembers('ETCD_MAX_REQUEST_BYTES')).toEqual(['3000000', '3000000', '3000000']);
    await second.terminateAgent();
    rmSync(kept, { recursive: true });
    copyTo(stateDir, kept);
    disk.unmount();
    rmSync(stateDir, { recursive: true });
    copyTo(kept, stateDir);
    await second.startAgent();
  });

  test('stops a rolling restart if another member fails, and completes it after the member returns', async () => {
    const { cluster } = world;
    // The leader is restarted last.
    const leader = await world.leader();
    const running = cluster.startCoordinator(['restart', '--yes'], { timeoutMs: 180_000 });
    await waitFor('the first restart', () => /Restart etcd\d: done/.test(running.stderr()), 60_000, 5);
    await leader.terminateAgent();
    await leader.killEtcd();
    const outcome = await running.ended;
    expect(outcome.code, describeOutcome(outcome)).toBe(6);
    expect(outcome.stderr).toMatch(/left to restart: .*etcd\d[\s\S]*next: /);
    for (const node of world.nodes) expect(node.etcdPids()).toHaveLength(node === leader ? 0 : 1);
    await leader.startAgent();
    await world.waitUntilHealthy(60_000);
    expectExit(await cluster.coordinator(['restart', '--yes'], { timeoutMs: 180_000 }), 0);
  });

  test('restarts the canary first, and refuses a restart while a member is down', async () => {
    const pids = world.cluster.etcdPids();
    const canary = await world.leader();
    await world.roundWithoutOutage(async () => {
      const outcome = await world.cluster.must([
        ...['restart', '--yes', '--canary', canary.name, '--soak', '2s', '-o', 'json'],
      ]);
      expect(outcome.stderr).toMatch(
        new RegExp(`Restart ${canary.name}: done[\\s\\S]*Watch the cluster[\\s\\S]*Restart`),
      );
    });
    for (const { name } of world.nodes) expect(world.cluster.etcdPids()[name]).not.toBe(pids[name]);
    const [down] = await world.followers();
    await world.round(async () => {
      // On a busy machine, the agent could restart the member before the command checks it.
      await world.cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
      hang(down!);
      const refused = await world.cluster.coordinator(['restart', canary.name, '--yes']);
      expect(refused.code, describeOutcome(refused)).toBe(6);
      expect(refused.stderr).toContain(`${down!.name} is not healthy`);
      await world.cluster.must(['heal', 'resume']);
    });
  });

  test('leases and watches survive routine operations, with authentication enabled', async () => {
    const { cluster } = world;
    const run = (...args: string[]) => cluster.must(args, { cwd: cluster.dir });
    await run('auth', 'enable', '--yes');
    await run('certs', 'client', 'retired', '--out', 'retired');
    const [follower] = (await world.followers()) as [TestNode];
    await etcdctl(cluster, follower, ['put', '/obsolete/key', 'value']);
    const hasSnapshot = (node: TestNode) => eventLines(node).some((line) => line.startsWith('done snapshot'));
    await world.roundWithoutOutage(async () => {
      // An election on a busy machine can make the transfer fail.
      const move = () => cluster.coordinator(['member', 'move-leader', follower.name]);
      await waitFor('a leadership transfer', async () => (await move()).code === 0, 60_000);
      await run('certs', 'revoke', 'retired', '--yes');
      await run('data', 'delete', '/obsolete/', '--yes', '--confirm', cluster.name);
      await run('compact', '--yes');
      await run('defrag', '--yes');
      await run('quota', 'set', '1GiB', '--yes');
      cluster.writeTopology(
        `${(await run('topology')).stdout}snapshots: { every: 24h, minFreeBytes: 1MiB }\n`,
      );
      await run('apply', '-f', cluster.topologyFile, '--yes');
      await waitFor('a scheduled snapshot', () => world.nodes.some(hasSnapshot), 120_000, 500);
    });
  });
});
