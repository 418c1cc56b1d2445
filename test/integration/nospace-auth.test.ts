/** NOSPACE with authentication, on an etcd in which only the members restarted during the alarm check permissions. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd } from '@etcd-agent/etcd';
import { beforeAll, expect, test } from 'vitest';
import { expectExit, type TestCluster, testCluster, waitFor } from '../support/index.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';

type Node = TestCluster['nodes'][number];

/** A database of this size is normally defragmented offline. */
const quotaBytes = 24 * 1024 ** 2;
const waitMs = 120_000;

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await testCluster({ version: '3.5.30', nodes: 3 });
  const text = cluster.topologyText(undefined, '{ watch: 1s, hang: 10m }');
  const withQuota = text.replace('etcd: { ', `etcd: { quotaBackendBytes: ${quotaBytes}, `);
  cluster.writeTopology(`${withQuota}maintenance: { emergencyRetention: auto }\n`);
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  await cluster.must(['auth', 'enable', '--yes']);
  expectExit(await cluster.etcdctl(['user', 'add', 'app:secret']), 0);
  expectExit(await cluster.etcdctl(['put', '/protected', 'kept']), 0);
  return () => cluster.close();
});

/** The pause keeps the agents from ending the alarm. */
async function pauseAndFill(): Promise<void> {
  await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  const endpoint = cluster.nodes[0]!.clientURL;
  const admin = await connectEtcd({ endpoint, ...(await etcdCredentials(cluster)), deadlineMs: 10_000 });
  const isFull = async () => {
    await admin.put(`/large/${randomUUID()}`, 'x'.repeat(400_000)).catch(() => {});
    return (await admin.alarms()).length > 0;
  };
  await waitFor('a NOSPACE alarm', isFull, waitMs, 1).finally(() => admin.close());
}

const eventsOf = ({ stateDir }: Node): string => readFileSync(join(stateDir, 'events.jsonl'), 'utf8');

async function hasKey(node: Node): Promise<boolean> {
  const read = await cluster.etcdctl(['get', '/protected'], [node]);
  expectExit(read, 0);
  return read.stdout.includes('kept');
}

test('during the alarm, neither automatic maintenance nor coordinator defrag restarts a member', async () => {
  const pids = cluster.etcdPids();
  await pauseAndFill();
  expectExit(await cluster.coordinator(['defrag', cluster.nodes[2]!.name]), 0, 'can diverge');
  await cluster.must(['heal', 'resume']);
  const isDefragmented = (node: Node) => /"method":"o(n|ff)line"/.test(eventsOf(node));
  await waitFor('automatic defragmentation', () => cluster.nodes.some(isDefragmented), waitMs, 200);
  expect(cluster.etcdPids()).toEqual(pids);
});

/** Leaves the key on the last member only, and waits until every agent has reported that. */
async function diverge(): Promise<void> {
  const marks = cluster.nodes.map((node) => eventsOf(node).length);
  await pauseAndFill();
  expectExit(await cluster.coordinator(['restart', 'etcd2', '--yes']), 0, 'can diverge');
  const forbidden = ['--user', 'app:secret', 'del', '/protected'];
  expectExit(await cluster.etcdctl(forbidden, cluster.nodes.slice(0, 1)), 0);
  const hasReported = (node: Node, at: number) => eventsOf(node).includes('membersDiverged', marks[at]);
  await waitFor('the reports', () => cluster.nodes.every(hasReported), waitMs, 200);
  await cluster.must(['heal', 'resume']);
}

async function waitUntilResolved(): Promise<void> {
  const isResolved = async () =>
    !(await cluster.coordinator(['status', '-o', 'json'])).stdout.includes('membersDiverged');
  await waitFor('the end of the reports', isResolved, waitMs, 1_000);
}

test('after a restart, a forbidden delete is reported, and the correct member is replaced only on request', async () => {
  await diverge();
  const status = await cluster.coordinator(['status']);
  expect(status.stdout + status.stderr).toContain('save the data of the one member that differs');
  const refused = await cluster.coordinator(['restart', 'etcd1', '--yes']);
  expectExit(refused, 6, 'has applied writes that etcd2 has not');
  expect(await Promise.all(cluster.nodes.map(hasKey))).toEqual([false, false, true]);

  await cluster.must(['snapshot', 'save', join(cluster.dir, 'correct.db'), '--from', 'etcd2']);
  await cluster.must(['member', 'replace', 'etcd2', '--yes']);
  await waitUntilResolved();
  expect(await hasKey(cluster.nodes[2]!)).toBe(false);
});

test("with a larger quota, the correct member's snapshot brings the key back on every member", async () => {
  await cluster.must(['quota', 'set', '64MiB', '--yes']);
  await cluster.must(['restore', join(cluster.dir, 'correct.db'), '--yes', '--confirm', cluster.name]);
  expect(await Promise.all(cluster.nodes.map(hasKey))).toEqual([true, true, true]);
});
