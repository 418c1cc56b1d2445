/**
 * Measures `data restore` from a snapshot and from a revision on three members. The floor reads the same keys at the
 * revision and writes them back in full transactions, without a comparison or pauses. Each run restores all keys.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connectKeyClient, type KeyClient, keyAfter, prefixRange } from '@etcd-agent/etcd';
import { describeOutcome } from '../support/programs.js';
import { type TestCluster, testCluster } from '../support/test-cluster.js';

const peakMBMax = 200;
const prefix = '/bench/';
const range = prefixRange(Buffer.from(prefix));
const keysPerTransaction = 128;
const usage = `npm run bench -- data-restore [options]
  --keys N          keys to restore (100000)
  --value-bytes N   size of each value, at most 8000 (1000)
  --rounds N        runs of the floor and of each source (3)
`;

interface Run {
  readonly ms: number;
  readonly floorMs: number;
  readonly peakMB: number;
}

const options = readOptions();
process.once('SIGINT', () => process.exit(130));
const cluster = await testCluster();
report(await measure(cluster).finally(() => cluster.close()));

async function measure(cluster: TestCluster): Promise<Record<string, Run[]>> {
  const client = await start(cluster);
  try {
    await fill(client);
    const { revision } = await client.count(range, '0');
    const snapshot = join(cluster.dir, 'bench.db');
    await cluster.must(['snapshot', 'save', snapshot]);
    const sources = { '--from': snapshot, '--revision': revision };
    const runs: Record<string, Run[]> = { '--from': [], '--revision': [] };
    const timed = async (restore: () => Promise<number>) => {
      await client.deleteRange(range);
      const startedAt = performance.now();
      const peakMB = await restore();
      const ms = performance.now() - startedAt;
      const { count } = await client.count(range, '0');
      if (count !== options.keys) throw new Error(`${count} of ${options.keys} keys were restored`);
      return { ms, peakMB };
    };
    for (let round = 1; round <= options.rounds; round++) {
      process.stderr.write(`round ${round} of ${options.rounds}\n`);
      const floor = await timed(() => copyKeys(client, revision).then(() => 0));
      for (const source of Object.entries(sources))
        runs[source[0]]!.push({ ...(await timed(() => runRestore(cluster, source))), floorMs: floor.ms });
    }
    return runs;
  } finally {
    client.close();
  }
}

async function start(cluster: TestCluster): Promise<KeyClient> {
  // Every run adds a copy of the keys to the history.
  cluster.writeTopology(cluster.topologyText().replace('etcd: { ', 'etcd: { quotaBackendBytes: 4GiB, '));
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  const variables = await cluster.etcdctlVariables();
  const pem = (name: string) => readFileSync(variables[`ETCDCTL_${name}`]!, 'utf8');
  const credentials = { ca: pem('CACERT'), cert: pem('CERT'), key: pem('KEY') };
  return connectKeyClient({
    endpoint: cluster.nodes[0]!.clientURL,
    ...credentials,
    deadlineMs: 120_000,
    responseBytesMax: 64e6,
  });
}

async function fill(client: KeyClient): Promise<void> {
  const value = Buffer.alloc(options.valueBytes, 'v');
  for (let first = 0; first < options.keys; first += keysPerTransaction) {
    const numbers = Array.from(
      { length: Math.min(keysPerTransaction, options.keys - first) },
      (_, at) => first + at,
    );
    const keys = numbers.map((number) => Buffer.from(`${prefix}namespace-${number % 997}/object-${number}`));
    await client.putIfUnchanged(keys.map((key) => ({ key, value, modRevision: '0' })));
  }
}

async function copyKeys(client: KeyClient, revision: string): Promise<void> {
  for (let from = range.from; ;) {
    const { keys } = await client.pageWithValues({ from, end: range.end }, 32 * keysPerTransaction, revision);
    if (keys.length === 0) return;
    for (let at = 0; at < keys.length; at += keysPerTransaction)
      await client.putIfUnchanged(
        keys.slice(at, at + keysPerTransaction).map(({ key, value }) => ({ key, value, modRevision: '0' })),
      );
    from = keyAfter(keys.at(-1)!.key);
  }
}

/** Returns the command's peak resident memory in MB. */
async function runRestore(cluster: TestCluster, source: readonly string[]): Promise<number> {
  const running = cluster.startCoordinator(['data', 'restore', prefix, ...source, '--yes'], {
    timeoutMs: 3_600_000,
  });
  let peakKiB = 0;
  const sampler = setInterval(() => {
    try {
      const status = readFileSync(`/proc/${running.pid}/status`, 'utf8');
      peakKiB = Math.max(peakKiB, Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1] ?? 0));
    } catch {
      // The process has exited.
    }
  }, 20);
  const outcome = await running.ended;
  clearInterval(sampler);
  if (outcome.code !== 0) throw new Error(`data restore ${describeOutcome(outcome)}`);
  return (peakKiB * 1024) / 1e6;
}

function report(results: Record<string, Run[]>): void {
  const median = (values: number[]) => values.sort((a, b) => a - b)[Math.floor(values.length / 2)]!;
  const seconds = (values: number[]) => `${(median(values) / 1_000).toFixed(1)} s`;
  process.stdout.write(
    `${options.keys} keys of ${options.valueBytes} bytes, etcd ${cluster.binaries.version}, median of ${options.rounds}\n`,
  );
  for (const [source, runs] of Object.entries(results)) {
    const peakMB = Math.max(...runs.map((run) => run.peakMB));
    const cells = [
      `data restore ${source}`.padEnd(24),
      seconds(runs.map(({ ms }) => ms)),
      `floor ${seconds(runs.map(({ floorMs }) => floorMs))}`,
      `ratio ${median(runs.map(({ ms, floorMs }) => ms / floorMs)).toFixed(2)}`,
      `peak ${peakMB.toFixed(0)} MB (${peakMB < peakMBMax ? 'meets' : 'MISSES'} the target of ${peakMBMax} MB)`,
    ];
    process.stdout.write(`${cells.join('  ')}\n`);
  }
}

function readOptions(): { keys: number; valueBytes: number; rounds: number } {
  try {
    const { values } = parseArgs({
      options: {
        keys: { type: 'string', default: '100000' },
        'value-bytes': { type: 'string', default: '1000' },
        rounds: { type: 'string', default: '3' },
      },
    });
    const parsed = {
      keys: Number(values.keys),
      valueBytes: Number(values['value-bytes']),
      rounds: Number(values.rounds),
    };
    if (
      Object.values(parsed).every((value) => Number.isInteger(value) && value > 0) &&
      parsed.valueBytes <= 8_000
    )
      return parsed;
  } catch {
    // An unknown option gets the usage text too.
  }
  process.stderr.write(usage);
  process.exit(2);
}
