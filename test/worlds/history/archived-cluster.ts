/** Loopback clusters that archive their log, and access to their keys and archives. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runSuggestedCommand } from '../../support/advice.js';
import { describeOutcome, type ProgramOutcome } from '../../support/programs.js';
import type { TestCluster } from '../../support/test-cluster.js';
import type { TestNode } from '../../support/test-node.js';
import { sleep, waitFor } from '../../support/wait.js';
import { eventLines } from '../loopback/agent-record.js';
import { etcdCredentials } from '../loopback/etcd-access.js';
import { base64, EtcdGatewayClient } from './gateway.js';

export const waitMs = 240_000;
export const continuousBackupYaml = 'snapshots: { every: 6h, minFreeBytes: 0, continuous: true }\n';

export interface RecoveryWindow {
  readonly where: string;
  readonly snapshot: string;
  readonly current: boolean;
  readonly from: { readonly revision: string; readonly at: string };
  readonly until: { readonly revision: string; readonly at: string };
}

/** @param etcd more etcd settings, each followed by a comma */
export async function bootstrapWithArchiving(cluster: TestCluster, etcd = ''): Promise<void> {
  cluster.writeTopology(cluster.topologyText().replace('etcd: {', `etcd: { ${etcd}`) + continuousBackupYaml);
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  await waitForRecoveryWindows(cluster);
}

/** Each agent tests a replay after its first snapshot. Reading the events costs less than polling the CLI. */
export async function waitForTestReplays({ nodes }: TestCluster): Promise<void> {
  const hasTested = (node: TestNode) => eventLines(node).some((line) => line.includes('a test replay of'));
  await waitFor('a test replay on every node', () => nodes.every(hasTested), waitMs, 500);
}

export async function listRecoveryWindows(cluster: TestCluster): Promise<RecoveryWindow[]> {
  return JSON.parse((await cluster.coordinator(['snapshot', 'list', '-o', 'json'])).stdout).recoverable;
}

/** Waits until every node can recover the current history up to a revision. */
export function waitForRecoveryWindows(cluster: TestCluster, revision = 1): Promise<RecoveryWindow[]> {
  const poll = async () => {
    const windows = await listRecoveryWindows(cluster);
    const reaching = windows.filter(({ current, until }) => current && Number(until.revision) >= revision);
    return cluster.nodes.every(({ name }) => reaching.some(({ where }) => where === name)) && windows;
  };
  return waitFor(`every node to have a recovery window up to revision ${revision}`, poll, waitMs, 3_000);
}

/** The paths of a node's segments, in log order within each history. */
export function archiveSegmentPaths(node: TestNode): string[] {
  const directory = join(node.stateDir, 'snapshots', 'log');
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names
    .filter((name) => name.endsWith('.log'))
    .sort()
    .map((name) => join(directory, name));
}

export function workerPid(
  { agentPid }: TestNode,
  worker: 'archive' | 'history' | 'upload',
): number | undefined {
  const children = readFileSync(`/proc/${agentPid}/task/${agentPid}/children`, 'utf8')
    .split(' ')
    .filter(Boolean);
  return children.map(Number).find((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(`${worker}-worker`);
    } catch {
      return false;
    }
  });
}

/** Returns a time that resolves to the present state, because `snapshot list` makes every agent record a sample. */
export async function currentRecoveryTime(cluster: TestCluster): Promise<string> {
  await listRecoveryWindows(cluster);
  await sleep(1_000);
  const time = new Date().toISOString();
  await listRecoveryWindows(cluster);
  return time;
}

/** Returns the parsed JSON output of etcdctl. Throws on failure. */
export async function etcdctl(cluster: TestCluster, ...args: string[]) {
  const outcome = await cluster.etcdctl([...args, '-w', 'json']);
  if (outcome.code !== 0) throw new Error(`etcdctl ${args.join(' ')} ${describeOutcome(outcome)}`);
  return JSON.parse(outcome.stdout);
}

/** Returns the revision of the write. */
export async function putKey(cluster: TestCluster, key: string, value = 'classified'): Promise<number> {
  return (await etcdctl(cluster, 'put', key, value)).header.revision;
}

export async function valuesWithPrefix(cluster: TestCluster, prefix: string): Promise<string[]> {
  const { kvs = [] } = await etcdctl(cluster, 'get', '--prefix', prefix);
  return kvs.map(({ value }: { value: string }) => Buffer.from(value, 'base64').toString());
}

/** Runs the last undo command that `data log` printed. */
export function runSuggestedUndo(log: ProgramOutcome): Promise<ProgramOutcome> {
  const command = log.stderr.match(/(?<=^to undo [^:]+: ).*/gm)!.at(-1);
  return runSuggestedCommand({ ...log, stderr: `  next: ${command}\n` }, '--yes');
}

/** Makes the database large enough to distinguish a copy of it from other traffic. */
export async function writeBallast(cluster: TestCluster, bytes: number): Promise<void> {
  const gateway = new EtcdGatewayClient(cluster.node('etcd0').clientURL, await etcdCredentials(cluster));
  // With larger values, each later write would copy megabytes of pages.
  const value = 'x'.repeat(10_000);
  for (let done = 0; done < bytes; done += 100 * value.length) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      request_put: { key: base64(`/ballast/${done}/${at}`), value: base64(value) },
    }));
    await gateway.call('kv/txn', { success });
  }
  gateway.close();
}
