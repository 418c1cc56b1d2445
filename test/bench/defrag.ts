/**
 * Measures `coordinator defrag` on three members. The floor is a script that, with the agents stopped, stops each member,
 * runs etcd's tool, starts the member and waits for a linearizable read. Both run on the same data, alternately.
 */
import { execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { connectKeyClient, connectMemberClient } from '@etcd-agent/etcd';
import { openReconnectingGrpc } from '@etcd-agent/platform';
import { isRunning, kill, killAndWait } from '../support/process-table.js';
import { testCluster } from '../support/test-cluster.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { readOptions } from './support/options.js';

const ratioMax = 1.3;
const waitMs = 600_000;
/** The agent's grace period, so that a slow shutdown does not count against the floor. */
const stopMsMax = 2_000;
const keysPerTransaction = 128;
const usage = `npm run bench -- defrag [options]
  --keys N          keys of 1 KB, at least 20000 (300000)
  --rounds N        pairs of runs (3)
`;

const { keys, rounds, asJson } = readOptions({ keys: 300_000, rounds: 3 }, usage);
process.once('SIGINT', () => process.exit(130));
const cluster = await testCluster();
const { etcd, etcdctl, etcdutl = etcdctl, version } = cluster.binaries;
const pairs: { oursMs: number; floorMs: number }[] = [];
try {
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  const variables = await cluster.etcdctlVariables();
  const pem = (name: string) => readFileSync(variables[`ETCDCTL_${name}`]!, 'utf8');
  const credentials = { ca: pem('CACERT'), cert: pem('CERT'), key: pem('KEY') };
  await fill(credentials);
  for (let round = 1; round <= rounds; round++) {
    pairs.push({ floorMs: await runFloor(credentials), oursMs: await runCoordinator() });
    process.stderr.write(`round ${round} of ${rounds}: ${JSON.stringify(pairs.at(-1))}\n`);
  }
} finally {
  await cluster.close();
}
report();

type Credentials = Readonly<Record<'ca' | 'cert' | 'key', string>>;

async function fill(credentials: Credentials): Promise<void> {
  const endpoint = cluster.nodes[0]!.clientURL;
  const client = await connectKeyClient({
    endpoint,
    ...credentials,
    deadlineMs: 120_000,
    responseBytesMax: 64e6,
  });
  const value = Buffer.alloc(1_000, 'v');
  try {
    for (let first = 0; first < keys; first += keysPerTransaction)
      await client.putIfUnchanged(
        Array.from({ length: Math.min(keysPerTransaction, keys - first) }, (_, at) => ({
          key: Buffer.from(`/bench/${first + at}`),
          value,
          modRevision: '0',
        })),
      );
  } finally {
    client.close();
  }
}

async function runCoordinator(): Promise<number> {
  const startedAt = performance.now();
  const { stdout } = await cluster.must(['-o', 'json', 'defrag'], { timeoutMs: waitMs });
  const ms = Math.round(performance.now() - startedAt);
  if (stdout.includes('"online"')) throw new Error(`a member was defragmented online: ${stdout}`);
  return ms;
}

async function runFloor(credentials: Credentials): Promise<number> {
  const members = await Promise.all(
    cluster.nodes.map(async (node) => {
      const connection = { endpoint: node.clientURL, ...credentials, deadlineMs: 2_000 };
      const reader = connectMemberClient(connection, openReconnectingGrpc);
      const { leader, memberId } = await reader.status().finally(() => reader.close());
      const pid = node.etcdPid()!;
      await node.terminateAgent('SIGTERM');
      return { node, connection, pid, env: environmentOf(pid), leads: leader === memberId };
    }),
  );
  const startedAt = performance.now();
  for (const { node, connection, pid, env } of members.sort((a, b) => Number(a.leads) - Number(b.leads))) {
    kill(pid, 'SIGTERM');
    const deadline = setTimeout(() => kill(pid, 'SIGKILL'), stopMsMax);
    await waitFor(`${node.name} to stop`, () => !isRunning(pid), waitMs, 10);
    clearTimeout(deadline);
    await promisify(execFile)(etcdutl, ['defrag', `--data-dir=${node.dataDir}`], {
      env: { ETCDCTL_API: '3' },
    });
    spawn(etcd, [], { env, stdio: 'ignore' }).unref();
    const reader = connectMemberClient(connection, openReconnectingGrpc);
    const serves = () =>
      reader.linearizableRead().then(
        () => true,
        () => false,
      );
    await waitFor(`${node.name} to serve`, serves, waitMs, 50);
    reader.close();
  }
  const ms = Math.round(performance.now() - startedAt);
  for (const node of cluster.nodes) await returnToAgent(node);
  await waitFor(
    'a healthy cluster',
    async () => (await cluster.coordinator(['status'])).code === 0,
    waitMs,
    1_000,
  );
  return ms;
}

async function returnToAgent(node: TestNode): Promise<void> {
  for (const pid of node.etcdPids()) await killAndWait(pid);
  await node.startAgent();
}

function environmentOf(pid: number): Record<string, string> {
  const entries = readFileSync(`/proc/${pid}/environ`, 'utf8').matchAll(/(ETCD_[^\0=]+)=([^\0]*)/g);
  return Object.fromEntries([...entries].map(([, name, value]) => [name!, value!]));
}

function report(): void {
  const median = (of: (pair: (typeof pairs)[number]) => number) =>
    pairs.map(of).sort((a, b) => a - b)[Math.floor(pairs.length / 2)]!;
  const oursMs = median((pair) => pair.oursMs);
  const floorMs = median((pair) => pair.floorMs);
  const ratio = median((pair) => pair.oursMs / pair.floorMs);
  const verdict = `${ratio <= ratioMax ? 'meets' : 'MISSES'} the target of ${ratioMax}`;
  process.stdout.write(
    asJson
      ? `${JSON.stringify({ keys, version, oursMs, floorMs, ratio, ratioMax, pairs })}\n`
      : `${keys} keys of 1 KB, etcd ${version}, median of ${rounds}\n` +
          `defrag  ${oursMs} ms  floor ${floorMs} ms  ratio ${ratio.toFixed(2)} (${verdict})\n`,
  );
}
