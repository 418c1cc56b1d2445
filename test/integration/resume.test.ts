/** A rerun completes a bootstrap whose coordinator, agents or members were killed or suspended. */
import { expect, test } from 'vitest';
import {
  bootstrapPhases,
  clusterForTest,
  describeOutcome,
  expectBootstrapped,
  expectExit,
  injectFaultAt,
  killAndWait,
  waitFor,
} from '../support/index.js';

test('a coordinator killed at the start and end of every phase resumes under the same bootstrap ID', async (context) => {
  const cluster = await clusterForTest(context);
  await cluster.prepare();
  const ids = new Set<string>();
  const killedAt: string[] = [];
  for (const phase of bootstrapPhases) {
    for (const at of ['begin', 'end'] as const) {
      const { injected, outcome } = await injectFaultAt(cluster, phase, at, ({ kill }) => kill('SIGKILL'));
      // If earlier runs left nothing to do in this phase, the bootstrap completes, which is also valid.
      if (outcome.signal !== 'SIGKILL') expectExit(outcome, 0);
      if (injected) killedAt.push(`${phase} ${at}`);
      const record = cluster.record();
      if (record !== undefined) ids.add(record.bootstrapId);
    }
  }
  // A late kill lets a phase finish, and the next run skips it.
  expect(killedAt.length, killedAt.join(', ')).toBeGreaterThanOrEqual(bootstrapPhases.length);
  const record = await expectBootstrapped(cluster, await cluster.bootstrap());
  expect([...ids]).toEqual([record.bootstrapId]);
});

test('a second concurrent bootstrap is refused with the PID of the lock holder', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 1 });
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

test('killing an agent in each phase gives an error that names it, and a rerun completes the bootstrap', async (context) => {
  const cluster = await clusterForTest(context);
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
  const cluster = await clusterForTest(context);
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

test('an etcd killed right after its first start is restarted, and the bootstrap succeeds', async (context) => {
  const cluster = await clusterForTest(context);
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

for (const phase of ['Configure ', 'Check ']) {
  test(`an agent that hangs in the phase "${phase}" is named, and a rerun succeeds after it resumes`, async (context) => {
    const cluster = await clusterForTest(context, { nodes: 2 });
    await cluster.prepare();
    const { injected, outcome } = await injectFaultAt(cluster, phase, 'begin', () =>
      cluster.nodes[1]!.pauseAgent(),
    );
    expect(injected, describeOutcome(outcome)).toBe(true);
    expect(outcome.code, describeOutcome(outcome)).not.toBe(0);
    expectExit(outcome, outcome.code ?? 0, 'etcd1', 'next:');
    // Either the request times out, or missed pings close the link first. A repeatable request then reconnects.
    expect(outcome.stderr).toMatch(
      /(\w+\.\w+|cannot reconnect: the handshake) timed out after \d+ ms|the connection was closed \(code/,
    );
    expect(outcome.signal).toBeNull();
    const node = cluster.nodes[1]!;
    node.resumeAgent();
    const resumed = await cluster.bootstrap();
    expect(node.agentIsRunning, node.agentLog()).toBe(true);
    await expectBootstrapped(cluster, resumed);
  });
}

test('etcd outlives its agent, and the restarted agent adopts the running process', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 1 });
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
