/**
 * Measures the CPU and memory of packaged agents with the default configuration. One agent is scraped as Prometheus
 * would scrape it, and the other two are idle. The floor is the same runtime with one timer that fires every second.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestCluster } from '../support/test-cluster.js';
import { readOptions } from './support/options.js';
import { type Installed, withPackagedCluster } from './support/packaged-cluster.js';
import { cpuMs, memory } from './support/process-usage.js';

const scrapeMs = 15_000;
const targets = { idle: { cpuPercent: 0.5 }, scraped: { cpuPercent: 0.8, rssMB: 90 } };

const options = readOptions(
  { settle: 90, seconds: 60 },
  `npm run bench -- agent [options]
  --settle N        seconds to wait first, while V8 compiles the loops and frees the memory of the bootstrap (90)
  --seconds N       seconds to measure (60)
`,
);
const results = await withPackagedCluster(measure);
if (options.asJson) process.stdout.write(`${JSON.stringify({ ...results, targets }, null, 2)}\n`);
else report(results);

async function measure(cluster: TestCluster, { node }: Installed) {
  const scraped = cluster.nodes.at(-1)!;
  const scrape = await scraperOf(cluster, scraped.ports.agent);
  // The directory in its arguments makes the process part of the cluster, so it is stopped with the cluster.
  const floor = spawn(node, ['-e', 'setInterval(() => {}, 1000)', cluster.dir], { stdio: 'ignore' });
  const pids = [floor.pid!, ...cluster.nodes.map(({ agentPid }) => agentPid)];
  const scrapeFor = async (seconds: number) => {
    for (let leftMs = seconds * 1_000; leftMs > 0; leftMs -= scrapeMs)
      await Promise.all([scrape('/metrics'), scrape('/metrics/etcd'), sleep(Math.min(scrapeMs, leftMs))]);
  };
  try {
    process.stderr.write(`waiting ${options.settle} s, then measuring for ${options.seconds} s\n`);
    await scrapeFor(options.settle);
    const [before, began] = [pids.map(cpuMs), performance.now()];
    await scrapeFor(options.seconds);
    const elapsedMs = performance.now() - began;
    const used = pids.map((pid, at) => ({
      cpuPercent: ((cpuMs(pid) - before[at]!) / elapsedMs) * 100,
      ...memory(pid),
    }));
    return { floor: used[0]!, idle: used.slice(1, -1), scraped: used.at(-1)! };
  } finally {
    floor.kill();
  }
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

function report({ floor, idle, scraped }: Awaited<ReturnType<typeof measure>>): void {
  const row = (what: string, used: typeof floor, target: { cpuPercent?: number; rssMB?: number }) => {
    const verdict = (value: number, max: number | undefined) =>
      (max === undefined ? '' : `(${value <= max ? 'meets' : 'MISSES'} ${max})`).padEnd(13);
    const cpu = `CPU ${used.cpuPercent.toFixed(2)}% ${verdict(used.cpuPercent, target.cpuPercent)}`;
    const rss = `RSS ${used.rssMB.toFixed(1)} MB ${verdict(used.rssMB, target.rssMB)}`;
    process.stdout.write(`${what.padEnd(26)}${cpu} ${rss} private ${used.privateMB.toFixed(1)} MB\n`);
  };
  row('floor: Node.js, one timer', floor, {});
  for (const used of idle) row('agent, idle', used, targets.idle);
  row('agent, scraped every 15 s', scraped, targets.scraped);
}
