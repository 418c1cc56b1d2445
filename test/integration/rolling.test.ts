/** Rolling changes that restart each member in turn while clients write. */

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  kill,
  mountSmallDisk,
  rotatingEtcdVersion,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { interruptInTerminal } from '../support/terminal.js';
import { needs } from '../tools/needs.js';
import { eventLines } from '../worlds/loopback/agent-record.js';
import { etcdctl } from '../worlds/loopback/etcd-access.js';
import { suspendEtcd } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { StreamClient } from '../worlds/loopback/stream-client.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

describe('a running three-member cluster', () => {
  let world: HealingWorld;
  let original: string;

  beforeAll(async () => {
    world = await HealingWorld.start({
      healing: { hang: '5m' },
      version: rotatingEtcdVersion('3.5.30'),
      nodes: 3,
    });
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
    const file = edited('snapshotCount: 5000, options: { ETCD_MAX_TXN_OPS: 256 }');
    await world.roundWithoutOutage(async () => {
      const running = world.cluster.startCoordinator(['apply', '-f', file, '--no-converge', '--yes']);
      running.onLine((line) => {
        if (line.startsWith('Restart ') && line.endsWith(' ...')) running.kill('SIGINT');
      });
      const outcome = await running.ended;
      expect(outcome.code, describeOutcome(outcome)).toBe(130);
      expect(outcome.stderr).toMatch(/interrupted; members left to restart: \w+, \w+/);
      expect(world.nodes.filter((node) => node.confValue('ETCD_SNAPSHOT_COUNT') !== undefined)).toHaveLength(
        1,
      );
      expectExit(await world.cluster.coordinator(['apply', '-f', file, '--no-converge', '--yes']), 0);
    });
    expect(valuesOnMembers('ETCD_SNAPSHOT_COUNT')).toEqual(['5000', '5000', '5000']);
    expect(valuesOnMembers('ETCD_MAX_TXN_OPS')).toEqual(['256', '256', '256']);
    expect(await pending()).toEqual([]);
  });

  test('the test client for leases and watches detects expired leases and missed events when its member hangs', {
    tags: 'extended',
  }, async () => {
    const { cluster } = world;
    const [stalled, other] = (await world.followers()) as [TestNode, TestNode];
    const writer = await BackgroundWriter.start(cluster, 'stalled/');
    const endpoints = [stalled.clientURL];
    const streams = await StreamClient.start(cluster, writer, {
      ttlSeconds: 3,
      endpoints: () => endpoints,
    });
    const pid = stalled.etcdPid()!;
    // The agent would restart the member, which closes its connections.
    stalled.pauseAgent();
    await suspendEtcd(stalled);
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

  test('an apply dry run lists the planned restarts, and --no-restart leaves them pending', async () => {
    const file = edited('maxRequestBytes: 2000000');
    const planned = await world.cluster.coordinator([
      'apply',
      '-f',
      file,
      '--no-converge',
      '--dry-run',
      '--exit-code',
    ]);
    expect(planned.code, describeOutcome(planned)).toBe(8);
    expect(planned.stdout).toMatch(/^restart etcd0, etcd1, etcd2, one at a time$/m);
    const unconfirmed = await world.cluster.coordinator(['apply', '-f', file, '--no-converge']);
    expect(unconfirmed.code, describeOutcome(unconfirmed)).toBe(2);
    await world.cluster.must(['apply', '-f', file, '--no-restart']);
    expect(await pending()).toHaveLength(3);
  });

  test('a rolling restart stops if another member fails, and is refused until that member returns', async () => {
    const { cluster } = world;
    const [canary, failing, untouched] = world.nodes as [TestNode, TestNode, TestNode];
    const pid = untouched.etcdPid();
    const running = cluster.startCoordinator(['restart', '--yes', '--canary', canary.name, '--soak', '2m']);
    await waitFor('the soak period', () => running.stderr().includes('Watch the cluster'), 120_000);
    await suspendEtcd(failing);
    expectExit(await running.ended, 3, failing.name);
    expectExit(
      await cluster.coordinator(['restart', untouched.name, '--yes']),
      6,
      `${failing.name} is not healthy`,
    );
    expect(untouched.etcdPid()).toBe(pid);
    kill(failing.etcdPid()!, 'SIGCONT');
    await world.waitUntilHealthy(60_000);
  });

  test("in a terminal, Ctrl-C stops a rolling restart only after the current member's restart", {
    tags: 'extended',
  }, async () => {
    const { cluster } = world;
    const before = cluster.etcdPids();
    const pendingBefore = await pending();
    const args = ['--state', cluster.stateDir, 'restart', '--pending', '--yes'];
    const { code, screen } = await interruptInTerminal(args, /Restart etcd\d/);
    expect(code, screen).toBe(130);
    expect(screen).toContain('interrupted; members left to restart:');
    expect(world.nodes.filter((node) => node.etcdPid() !== before[node.name])).toHaveLength(1);
    expect(await pending()).toHaveLength(pendingBefore.length - 1);
  });

  test('restart --pending completes the change', async () => {
    await world.cluster.must(['restart', '--pending', '--yes']);
    expect(valuesOnMembers('ETCD_MAX_REQUEST_BYTES')).toEqual(['2000000', '2000000', '2000000']);
    expect(await pending()).toEqual([]);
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
      const { stderr } = await run('restart', 'etcd0', 'etcd1', '--yes', '--canary', 'etcd1', '--soak', '1s');
      expect(stderr).toMatch(/Restart etcd1: done.*Watch the cluster.*Restart etcd0: done/s);
      cluster.writeTopology(
        `${(await run('topology')).stdout}snapshots: { every: 24h, minFreeBytes: 1MiB }\n`,
      );
      await run('apply', '-f', cluster.topologyFile, '--no-converge', '--yes');
      await waitFor('a scheduled snapshot', () => world.nodes.some(hasSnapshot), 120_000, 500);
    });
  });

  test.runIf(needs('root'))(
    'restarts no member if one host has no disk space for the new settings',
    { tags: 'extended' },
    async ({ skip, onTestFinished }) => {
      const { cluster } = world;
      const node = cluster.node('etcd1');
      const copy = join(node.dir, 'state-copy');
      await node.terminateAgent();
      cpSync(node.stateDir, copy, { recursive: true });
      const disk = mountSmallDisk(node.stateDir, '16m', skip);
      onTestFinished(() => disk.unmount());
      cpSync(copy, node.stateDir, { recursive: true });
      await node.startAgent();
      const pids = cluster.etcdPids();
      disk.fill();
      const refused = await cluster.coordinator([
        'apply',
        '-f',
        edited('maxRequestBytes: 3000000'),
        '--no-converge',
        '--yes',
      ]);
      expectExit(refused, 1, /etcd1 failed: .*ENOSPC[\s\S]*next: +free up disk space/);
      expect(cluster.etcdPids()).toEqual(pids);
    },
  );
});
