/**
 * Measures the CPU and memory of packaged agents with the default configuration. One agent is scraped as Prometheus
 * would scrape it, and the other two are idle. The floor is the same runtime with one timer that fires every second.
 * With `--against`, the agents of an earlier commit run at the same time, so both builds share the machine's noise.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestCluster } from '../support/test-cluster.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';
import { buildCheckout, workingTree } from './support/checkouts.js';
import { readOptions } from './support/options.js';
import { type InstalledProgram, withPackagedClusters } from './support/packaged-cluster.js';
import { cpuMs, processMemory } from './support/process-usage.js';
import { mean } from './support/statistics.js';

const scrapeMs = 15_000;
const targets = { idle: { cpuPercent: 0.5, rssMB: 90 }, scraped: { cpuPercent: 0.8, rssMB: 90 } };

const options = readOptions(
  { settle: 90, seconds: 60, writing: 30 },
  `npm run bench -- agent [options]
  --settle N        seconds to wait first, while V8 compiles the loops and frees the memory of the bootstrap (90)
  --seconds N       seconds to measure without clients (60)
  --writing N       seconds to measure afterward with one client that writes about 8 keys per second (30)
  --against COMMIT  also run the agents of this commit, in a second cluster at the same time
`,
  ['against'],
);
const earlier = options.against === undefined ? undefined : buildCheckout(options.against);
const results = await withPackagedClusters(
  earlier === undefined ? [{}] : [{}, { checkout: earlier }],
  measure,
);
if (options.asJson) process.stdout.write(`${JSON.stringify({ ...results, targets }, null, 2)}\n`);
else report(results);

async function measure(clusters: readonly TestCluster[], { node }: InstalledProgram) {
  // A leader's agent does more work, so the same node leads in every cluster.
  for (const cluster of clusters) await cluster.must(['member', 'move-leader', cluster.nodes[0]!.name]);
  const scrapers = await Promise.all(
    clusters.map((cluster) => scraperOf(cluster, cluster.nodes.at(-1)!.ports.agent)),
  );
  const scrapeFor = async (seconds: number) => {
    for (let leftMs = seconds * 1_000; leftMs > 0; leftMs -= scrapeMs)
      await Promise.all([
        ...scrapers.flatMap((scrape) => [scrape('/metrics'), scrape('/metrics/etcd')]),
        sleep(Math.min(scrapeMs, leftMs)),
      ]);
  };
  // The directory in its arguments makes the process part of the cluster, so it is stopped with the cluster.
  const floor = spawn(node, ['-e', 'setInterval(() => {}, 1000)', clusters[0]!.dir], { stdio: 'ignore' });
  const usageOver = async (seconds: number) => {
    const [floorUsage, ...usages] = [meter(floor.pid!), ...clusters.map(clusterMeter)] as const;
    await scrapeFor(seconds);
    return { floor: floorUsage(), builds: usages.map((usage) => usage()) };
  };
  const writers: BackgroundWriter[] = [];
  try {
    process.stderr.write(
      `waiting ${options.settle} s, then measuring for ${options.seconds + options.writing} s\n`,
    );
    await scrapeFor(options.settle);
    const quiet = await usageOver(options.seconds);
    for (const cluster of clusters) writers.push(await BackgroundWriter.start(cluster, '/bench/'));
    const writing = await usageOver(options.writing);
    const [ours, theirs] = quiet.builds.map((build, at) => ({ ...build, writing: writing.builds[at]! }));
    return { floor: quiet.floor, ...ours!, against: theirs && { name: earlier!.name, ...theirs } };
  } finally {
    floor.kill();
    await Promise.all(writers.map((writer) => writer.stop()));
  }
}

type Usage = ReturnType<typeof processMemory> & { readonly cpuPercent: number };

/** Returns a function that reports the CPU usage since this call, and the current memory. */
function meter(pid: number): () => Usage {
  const beforeMs = cpuMs(pid);
  const startedMs = performance.now();
  return () => ({
    cpuPercent: ((cpuMs(pid) - beforeMs) / (performance.now() - startedMs)) * 100,
    ...processMemory(pid),
  });
}

/** Includes etcd, which spends CPU on the agents' requests. */
function clusterMeter({ nodes }: TestCluster) {
  const agents = nodes.map(({ agentPid }) => meter(agentPid));
  const members = nodes.map((node) => meter(node.etcdPid()!));
  return () => ({
    idle: agents.slice(0, -1).map((usage) => usage()),
    scraped: agents.at(-1)!(),
    etcdCpuPercent: mean(members.map((usage) => usage().cpuPercent)),
  });
}

/** Like Prometheus, the scraper keeps its connections open and accepts gzip. */
async function scraperOf(cluster: TestCluster, port: number): Promise<(path: string) => Promise<void>> {
  const directory = join(cluster.dir, 'monitoring');
  await cluster.must(['monitoring', 'export', directory]);
  const [ca, cert, key] = ['ca.pem', 'monitor.pem', 'monitor-key.pem'].map((name) =>
    readFileSync(join(directory, name)),
  );
  const agent = new Agent({ ca, cert, key, keepAlive: true });
  return async (path) => {
    const request = get({ host: '127.0.0.1', port, path, agent, headers: { 'accept-encoding': 'gzip' } });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    await once(response.resume(), 'end');
    if (response.statusCode !== 200) throw new Error(`${path} returned status ${response.statusCode}`);
  };
}

function report({ floor, against, ...ours }: Awaited<ReturnType<typeof measure>>): void {
  const meanOf = (usages: readonly Usage[], name: keyof Usage) => mean(usages.map((usage) => usage[name]));
  const print = (what: string, cells: readonly string[], note = '') =>
    process.stdout.write(
      `${`${what.padEnd(36)}${cells.map((cell) => cell.padStart(14)).join('')}  ${note}`.trimEnd()}\n`,
    );
  const row = (what: string, unit: '%' | 'MB', figureOf: (build: typeof ours) => number, max?: number) => {
    const value = figureOf(ours);
    const other = against && figureOf(against);
    const format = (each: number) => `${each.toFixed(unit === '%' ? 3 : 1)} ${unit}`;
    // CPU usage depends on the machine, so an earlier build in the same run replaces the fixed target.
    const limit = max !== undefined && unit === '%' ? (other ?? max) : max;
    const compared = other === undefined ? [] : [format(other), (value / other).toFixed(2)];
    print(
      what,
      [format(value), ...compared],
      limit === undefined ? '' : `${value <= limit ? 'meets' : 'MISSES'} ${format(limit)}`,
    );
  };
  print('', [workingTree.name, ...(against === undefined ? [] : [against.name, 'ratio'])]);
  row('idle agent, CPU', '%', ({ idle }) => meanOf(idle, 'cpuPercent'), targets.idle.cpuPercent);
  row('  on the leader', '%', ({ idle }) => idle[0]!.cpuPercent);
  row('  on a follower', '%', ({ idle }) => idle[1]!.cpuPercent);
  row('idle agent, RSS', 'MB', ({ idle }) => meanOf(idle, 'rssMB'), targets.idle.rssMB);
  row('idle agent, private memory', 'MB', ({ idle }) => meanOf(idle, 'privateMB'));
  row('idle etcd, CPU', '%', ({ etcdCpuPercent }) => etcdCpuPercent);
  row(
    'agent scraped every 15 s, CPU',
    '%',
    ({ scraped }) => scraped.cpuPercent,
    against ? undefined : targets.scraped.cpuPercent,
  );
  row('agent scraped every 15 s, RSS', 'MB', ({ scraped }) => scraped.rssMB, targets.scraped.rssMB);
  row('with a light writer, agent CPU', '%', ({ writing }) => meanOf(writing.idle, 'cpuPercent'));
  row('with a light writer, agent RSS', 'MB', ({ writing }) => meanOf(writing.idle, 'rssMB'));
  row('with a light writer, etcd CPU', '%', ({ writing }) => writing.etcdCpuPercent);
  print('floor: Node.js with one timer, CPU', [`${floor.cpuPercent.toFixed(3)} %`]);
  print('floor: Node.js with one timer, RSS', [`${floor.rssMB.toFixed(1)} MB`]);
}
