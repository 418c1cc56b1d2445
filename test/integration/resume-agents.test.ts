/**
 * Agents and etcd processes that are killed, suspended or absent during a bootstrap. The command exits in bounded time
 * and names the node. Once the agent is back, a rerun gives a healthy cluster.
 */
import { describe, expect, test } from 'vitest';
import {
  bootstrapPhases,
  clusterOf,
  describeOutcome,
  expectBootstrapped,
  expectExit,
  injectFaultAt,
  killAndWait,
  waitFor,
} from '../support/index.js';

test('killing an agent in each phase gives an error that names it, and a rerun completes the bootstrap', async (context) => {
  const cluster = await clusterOf(context);
  await cluster.prepare();
  const ids = new Set<string>();
  let faultCount = 0;
  for (const [index, phase] of bootstrapPhases.entries()) {
    const victim = cluster.nodes[index % cluster.nodes.length]!;
    const { injected, outcome } = await injectFaultAt(cluster, phase, 'begin', () => victim.terminateAgent());
    if (injected) faultCount += 1;
    // A late fault may have left the next run nothing to do in this phase.
    else expect(outcome.code, `${phase} was not reached\n${describeOutcome(outcome)}`).toBe(0);
    // The node may have finished the phase before the kill.
    if (outcome.code !== 0) {
      expectExit(outcome, outcome.code ?? 0, victim.name, 'next:');
      expect([1, 3, 4, 5], describeOutcome(outcome)).toContain(outcome.code);
    }
    expect(outcome.stderr, 'a closed link is noticed without a request timeout').not.toMatch(
      new RegExp(`${victim.name}.* \\w+\\.\\w+ timed out after`),
    );
    await victim.startAgent();
    const record = cluster.record();
    if (record !== undefined) ids.add(record.bootstrapId);
  }
  expect(faultCount).toBeGreaterThan(bootstrapPhases.length / 2);
  const record = await expectBootstrapped(cluster, await cluster.bootstrap());
  expect([...ids]).toEqual([record.bootstrapId]);
});

test('after all three agents are killed while etcd starts, a rerun completes the same bootstrap', async (context) => {
  const cluster = await clusterOf(context);
  await cluster.prepare();
  const { injected, outcome } = await injectFaultAt(cluster, 'Start etcd on ', 'begin', async () => {
    await Promise.all(cluster.nodes.map((node) => node.terminateAgent()));
  });
  expect(injected, describeOutcome(outcome)).toBe(true);
  expect(outcome.code, describeOutcome(outcome)).not.toBe(0);
  const { bootstrapId } = cluster.record()!;
  await cluster.startAgents();
  expect((await expectBootstrapped(cluster, await cluster.bootstrap())).bootstrapId).toBe(bootstrapId);
});

test('a stopped agent is reported with exit code 5, and a rerun succeeds once it is started', async (context) => {
  const cluster = await clusterOf(context, { nodes: 2 });
  await cluster.must(['init', '-f', cluster.topologyFile]);
  await cluster.installTokens();
  await cluster.nodes[0]!.startAgent();
  const outcome = await cluster.bootstrap();
  expectExit(outcome, 5, 'the agent on etcd1 cannot be reached', 'etcd-agent is not running', 'next:');
  expect(outcome.stderr).not.toContain('agent on etcd0');
  expect(cluster.record(), 'the bootstrap has not started').toBeUndefined();
  await cluster.nodes[1]!.startAgent();
  await expectBootstrapped(cluster, await cluster.bootstrap());
});

test('an etcd killed right after its first start is restarted, and the bootstrap succeeds', async (context) => {
  const cluster = await clusterOf(context);
  await cluster.prepare();
  const victim = cluster.nodes[1]!;
  let first: number | undefined;
  const { outcome } = await injectFaultAt(cluster, 'Wait until all members', 'begin', async () => {
    first = victim.etcdPid();
    await victim.killEtcd();
  });
  await expectBootstrapped(cluster, outcome);
  expect(victim.etcdPid()).not.toBe(first);
  expect(victim.agentLog()).toContain('etcd exited; restarting');
});

// These tests mostly wait for timeouts, so they can run concurrently.
describe.concurrent('a hung agent', () => {
  test('fails the bootstrap with a handshake timeout that names the node', async (context) => {
    const cluster = await clusterOf(context, { nodes: 2 });
    await cluster.prepare();
    cluster.nodes[1]!.pauseAgent();
    const outcome = await cluster.bootstrap();
    expectExit(outcome, 5, 'etcd1', 'next:');
    expect(outcome.stderr).toContain('the handshake timed out after 10000 ms');
    cluster.nodes[1]!.resumeAgent();
    await expectBootstrapped(cluster, await cluster.bootstrap());
  });

  test.for(['Configure ', 'Check '])(
    'in the phase "%s" times out with the node\'s name, and a rerun succeeds after it resumes',
    { timeout: 150_000 },
    async (phase, context) => {
      const cluster = await clusterOf(context, { nodes: 2 });
      await cluster.prepare();
      const { injected, outcome } = await injectFaultAt(cluster, phase, 'begin', () =>
        cluster.nodes[1]!.pauseAgent(),
      );
      expect(injected, describeOutcome(outcome)).toBe(true);
      expect(outcome.code, describeOutcome(outcome)).not.toBe(0);
      expectExit(outcome, outcome.code ?? 0, 'etcd1', 'next:');
      // Either the request times out, or missed pings close the link first.
      expect(outcome.stderr).toMatch(/\w+\.\w+ timed out after \d+ ms|the connection was closed \(code/);
      expect(outcome.signal).toBeNull();
      const node = cluster.nodes[1]!;
      node.resumeAgent();
      const resumed = await cluster.bootstrap();
      expect(node.agentIsRunning, node.agentLog()).toBe(true);
      await expectBootstrapped(cluster, resumed);
    },
  );
});

test('etcd outlives its agent, and the restarted agent adopts the running process', async (context) => {
  const cluster = await clusterOf(context, { nodes: 1 });
  await cluster.prepare();
  await expectBootstrapped(cluster, await cluster.bootstrap());
  const node = cluster.nodes[0]!;
  const pid = node.etcdPid()!;
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await node.terminateAgent(signal);
    expect(node.etcdPids(), `after ${signal} of the agent`).toEqual([pid]);
    expect((await cluster.coordinator(['health'])).code).toBe(0);
    await node.startAgent();
    await waitFor('the agent to adopt etcd', async () => {
      const { stdout } = await cluster.coordinator(['status', '-o', 'json']);
      return stdout.includes('"state": "active');
    });
    expect(node.etcdPids()).toEqual([pid]);
  }
  // The agent also supervises the adopted process, and restarts it when it exits.
  await killAndWait(pid);
  await waitFor('a new etcd', () => node.etcdPid() !== undefined && node.etcdPid() !== pid);
  await waitFor('health', async () => (await cluster.coordinator(['health'])).code === 0);
});

test('after etcd and its agent are both killed, the restarted agent starts etcd again', async (context) => {
  const cluster = await clusterOf(context, { nodes: 1 });
  await cluster.prepare();
  await expectBootstrapped(cluster, await cluster.bootstrap());
  const node = cluster.nodes[0]!;
  const pid = node.etcdPid()!;
  await node.terminateAgent();
  await killAndWait(pid);
  await node.startAgent();
  await waitFor('health', async () => (await cluster.coordinator(['health'])).code === 0);
  expect(node.etcdPids()).toEqual([node.etcdPid()]);
});
