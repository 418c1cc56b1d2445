/** Real agents serve metrics to a monitor certificate, which grants no other access and can be revoked and rotated. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { Agent, get } from 'node:https';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { readCertificate } from '@etcd-agent/pki';
import { linkPaths, subprotocols } from '@etcd-agent/protocol';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  agentTlsIdentity,
  coordinatorTlsIdentity,
  dialRaw,
  expectExit,
  selfSignedIdentity,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';

type MonitorCredentials = Awaited<ReturnType<typeof issue>>;

let cluster: TestCluster;
let monitor: MonitorCredentials;
const waitMs = 90_000;

beforeAll(async () => {
  cluster = await testCluster({ healing: '{ watch: 1s, hold: 1s }' });
  cluster.writeTopology(`${readFileSync(cluster.topologyFile, 'utf8')}snapshots: { every: 1h }\n`);
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  monitor = await issue('prometheus');
  return () => cluster.close();
});

async function issue(name: string, from = cluster) {
  const dir = mkdtempSync(join(from.dir, 'monitoring-'));
  const exported = await from.must(['monitoring', 'export', dir, '--name', name]);
  const read = (file: string) => readFileSync(join(dir, file), 'utf8');
  const certificate = read('monitor.pem');
  const { serial, notAfter } = readCertificate(certificate);
  const servername = /server_name: (\S+)/.exec(read('scrape.yml'))![1]!;
  return {
    certificate,
    key: read('monitor-key.pem'),
    authority: read('ca.pem'),
    servername,
    serial,
    notAfter,
    exported,
  };
}

type Client = Partial<Pick<MonitorCredentials, 'certificate' | 'key' | 'authority'>>;

/** Verifies the exported server name in the agent's certificate, as Prometheus does. The status is 0 if the connection fails. */
function scrape(node: TestNode, client: Client, path = '/metrics', agent: Agent | false = false) {
  const { certificate: cert, key, authority: ca = monitor.authority } = client;
  const options = { ca, cert, key, agent, headers: { 'accept-encoding': 'gzip' } };
  return new Promise<{ status: number; text: string; isReused: boolean }>((resolve) => {
    const url = path.startsWith('/') ? `https://${node.address}:${node.ports.agent}${path}` : path;
    const named = url === path ? options : { ...options, servername: monitor.servername };
    const request = get(url, named, async (response) => {
      const body = Buffer.concat(await response.toArray());
      const text = String(response.headers['content-encoding'] === 'gzip' ? gunzipSync(body) : body);
      resolve({ status: response.statusCode!, text, isReused: request.reusedSocket });
    }).on('error', ({ message }) => resolve({ status: 0, text: message, isReused: false }));
  });
}

const statuses = (client: Client) =>
  Promise.all(cluster.nodes.map(async (node) => (await scrape(node, client)).status));

/** Waits until the node's metrics, named without their prefix, include `expected`. */
async function expectMetrics(node: TestNode, expected: Record<string, unknown>): Promise<void> {
  const read = async () => {
    const samples = (await scrape(node, monitor)).text.matchAll(/^etcd_agent_(\S+) (\S+)$/gm);
    return Object.fromEntries([...samples].map(([, name, value]) => [name, Number(value)]));
  };
  await expect.poll(read, { timeout: waitMs, interval: 200 }).toMatchObject(expected);
}

function keepAliveAgent(): Agent {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  return agent;
}

const json = async (...args: string[]) =>
  JSON.parse((await cluster.coordinator([...args, '-o', 'json'])).stdout);
const healthy = { 'cluster_health{state="healthy"}': 1, cluster_failures_tolerated: 1, person_needed: 0 };

test('a monitoring client certificate can scrape the metrics of both the agent and etcd', async () => {
  const [node] = cluster.nodes as [TestNode];
  const some = expect.any(Number);
  const { blocks, bsize } = statfsSync(node.dataDir);
  await expectMetrics(node, {
    ...healthy,
    member_healthy: 1,
    restart_pending: 0,
    planned_change_in_progress: 0,
    database_quota_bytes: some,
    snapshot_interval_seconds: 3_600,
    'snapshot_overdue{location="local"}': 0,
    'certificate_expiry_timestamp_seconds{certificate="monitor"}': monitor.notAfter.getTime() / 1_000,
    'certificate_expiry_timestamp_seconds{certificate="server"}': some,
    'clock_offset_seconds{peer="etcd1"}': expect.closeTo(0, 0),
    'host_filesystem_available_bytes{volume="data"}': some,
    'host_disk_operations_total{operation="write"}': some,
    host_memory_available_bytes: some,
    'host_filesystem_size_bytes{volume="data"}': expect.toSatisfy(
      (bytes) => Math.abs(bytes / (blocks * bsize) - 1) < 0.05,
    ),
    host_memory_total_bytes: totalmem(),
    host_load_per_cpu: some,
  });
  const relayed = await scrape(node, monitor, '/metrics/etcd');
  expect(relayed.text).toMatch(/^etcd_server_has_leader 1$/m);
});

test('a monitoring client certificate grants no access beyond metrics, and no other certificate can read the metrics', async () => {
  const [node, other] = cluster.nodes as [TestNode, TestNode];
  await expect(dialRaw(node.ports.agent, linkPaths.link, subprotocols.link, monitor)).rejects.toMatchObject({
    status: 403,
  });
  for (const path of ['/', '/link', '/metrics/etcd/health', '/metrics/'])
    expect((await scrape(node, monitor, path)).status).toBe(426);
  const authority = readFileSync(join(node.confDir, 'etcd-root-ca.pem'), 'utf8');
  expect((await scrape(node, { ...monitor, authority }, `${node.clientURL}/version`)).status).toBe(0);

  const others = [{}, await selfSignedIdentity(), agentTlsIdentity(other), coordinatorTlsIdentity(cluster)];
  for (const path of ['/metrics', '/metrics/etcd']) {
    const responses = await Promise.all(others.map((client) => scrape(node, client, path)));
    expect(responses.map(({ status }) => status)).toEqual([401, 401, 403, 403]);
  }
});

test('a revoked monitoring certificate is rejected on open connections, and by an agent that was down during the revocation', async () => {
  const [node, , down] = cluster.nodes as [TestNode, TestNode, TestNode];
  const leaked = await issue('leaked');
  const connection = keepAliveAgent();
  expect((await scrape(node, leaked, '/metrics', connection)).status).toBe(200);
  await down.terminateAgent();
  expectExit(await cluster.coordinator(['certs', 'revoke', 'monitor/leaked', '--yes']), 3);
  expect(await scrape(node, leaked, '/metrics/etcd', connection)).toMatchObject({
    status: 403,
    isReused: true,
  });
  await down.startAgent();
  await expect.poll(() => statuses(leaked), { timeout: waitMs }).toEqual([403, 403, 403]);
  expect(await statuses(monitor)).toEqual([200, 200, 200]);
  expect((await json('certs', 'list')).certificates).toMatchObject([
    { name: 'monitor/prometheus', standing: 'good' },
    { name: 'monitor/leaked', standing: 'revoked' },
  ]);
  expect((await json('certs', 'check')).certificates).toContainEqual(
    expect.objectContaining({ name: 'monitor/prometheus', ca: 'agent', standing: 'good' }),
  );
});

test('the planned_change_in_progress metric is 1 only while the restart command runs', async () => {
  const [node] = cluster.nodes as [TestNode];
  const running = cluster.startCoordinator(['restart', 'etcd1', '--yes']);
  await expectMetrics(node, { planned_change_in_progress: 1 });
  expectExit(await running.ended, 0);
  expect((await scrape(node, monitor)).text).toMatch(/^etcd_agent_planned_change_in_progress 0$/m);
});

test('the planned_change_in_progress metric returns to 0 if the coordinator is killed during a rolling restart', async () => {
  const [node] = cluster.nodes as [TestNode];
  const running = cluster.startCoordinator(['restart', '--canary', 'etcd1', '--soak', '5m', '--yes']);
  await expectMetrics(node, { planned_change_in_progress: 1 });
  running.kill('SIGKILL');
  await running.ended;
  await expectMetrics(node, { planned_change_in_progress: 0, ...healthy });
  await cluster.must(['restart', '--yes']);
});

test("the agent's metrics count a completed repair, and are still served while etcd hangs", async () => {
  const [node, other, wiped] = cluster.nodes as [TestNode, TestNode, TestNode];
  rmSync(wiped.dataDir, { recursive: true });
  await wiped.killEtcd();
  await expectMetrics(wiped, { 'repairs_total{rule="rejoinDataGone"}': 1, ...healthy });

  await cluster.must(['heal', 'pause', '--for', '10m', '--reason', 'test']);
  const pids = [node, other].map((each) => each.etcdPid()!);
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  try {
    const relayed = scrape(node, monitor, '/metrics/etcd');
    await expectMetrics(node, {
      'cluster_health{state="no_quorum"}': 1,
      member_healthy: 0,
      healing_paused: 1,
    });
    await expectMetrics(wiped, { 'repair_blocked{rule="quorumLost",cause="none",needs_person="true"}': 1 });
    expect((await relayed).status).toBe(504);
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
  await cluster.must(['heal', 'resume']);
  for (const each of cluster.nodes) await expectMetrics(each, healthy);
});

test('an unconfigured agent serves no metrics', async () => {
  const other = await testCluster({ nodes: 1 });
  onTestFinished(() => other.close());
  const [spare] = other.nodes as [TestNode];
  mkdirSync(spare.stateDir, { mode: 0o700 });
  cpSync(join(cluster.node('etcd0').stateDir, 'identity.json'), join(spare.stateDir, 'identity.json'));
  await spare.startAgent();
  expect((await scrape(spare, monitor)).status).toBe(503);
});

test('a revocation survives the reinstallation of a host', async () => {
  const node = cluster.node('etcd2');
  const leaked = await issue('leaked');
  await cluster.must(['certs', 'revoke', leaked.serial, '--yes']);
  await node.terminateAgent();
  await node.killEtcd();
  for (const dir of [node.stateDir, node.dataDir, node.confDir, node.runDir])
    rmSync(dir, { recursive: true, force: true });
  await node.installJoinToken((await cluster.must(['token', node.name, '--replace'])).stdout.trim());
  await node.startAgent();
  expectExit(await cluster.bootstrap(), 0);
  expect([await statuses(leaked), await statuses(monitor)]).toEqual([
    [403, 403, 403],
    [200, 200, 200],
  ]);
  for (const each of cluster.nodes) await expectMetrics(each, healthy);
});

test('during a rotation of the agent CA, the old and the new monitoring certificate both work until --finish', async () => {
  expectExit(await cluster.coordinator(['certs', 'rotate-ca', 'agent', '--yes']), 0, 'monitor/prometheus');
  expectExit(await cluster.coordinator(['certs', 'rotate-ca', '--finish', '--yes']), 6, 'monitor/prometheus');
  const previous = monitor;
  monitor = await issue('prometheus');
  expect([...(await statuses(previous)), ...(await statuses(monitor))]).toEqual(Array(6).fill(200));
  await cluster.must(['certs', 'rotate-ca', '--finish', '--yes']);
  expect(await statuses({ ...previous, authority: monitor.authority })).toEqual([401, 401, 401]);
  expect(await statuses(monitor)).toEqual([200, 200, 200]);
  await waitFor('the relay to use the new certificates', async () => {
    return (await scrape(cluster.nodes[0]!, monitor, '/metrics/etcd')).status === 200;
  });
});

test('rotating a stolen agent CA invalidates its monitor certificates, even on open connections', async () => {
  const [node] = cluster.nodes as [TestNode];
  const previous = monitor;
  const connection = keepAliveAgent();
  expect((await scrape(node, previous, '/metrics', connection)).status).toBe(200);
  expectExit(
    await cluster.coordinator(['certs', 'rotate-ca', 'agent', '--stolen', '--yes']),
    0,
    'EtcdClusterUnreachable',
  );
  expect(await scrape(node, previous, '/metrics', connection)).toMatchObject({
    status: 401,
    isReused: true,
  });
  expect((await json('certs', 'list')).certificates).toContainEqual(
    expect.objectContaining({ serial: previous.serial, standing: 'untrusted' }),
  );
  monitor = await issue('prometheus');
  expect(await statuses(monitor)).toEqual([200, 200, 200]);
});

test('the agents can be scraped at new addresses without new certificates', async () => {
  await cluster.killEverything();
  for (const [at, node] of cluster.nodes.entries()) {
    node.address = `127.0.0.${31 + at}`;
    node.configure({});
  }
  await cluster.startAgents();
  const before = readFileSync(cluster.topologyFile, 'utf8');
  let at = 0;
  cluster.writeTopology(before.replaceAll('address: 127.0.0.1,', () => `address: 127.0.0.${31 + at++},`));
  const apply = ['apply', '-f', cluster.topologyFile, '--no-converge', '--yes', '--confirm', 'test'];
  expectExit(await cluster.coordinator(apply), 0, 'monitoring export');
  expect(await statuses(monitor)).toEqual([200, 200, 200]);
});
