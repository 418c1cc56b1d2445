/** A real Prometheus monitors a playground with the files of `monitoring export`, unchanged. */
import { appendFileSync, readFileSync, renameSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  createWorkspace,
  defaultEtcdVersion,
  etcdBinaries,
  expectExit,
  type ProgramOutcome,
  processesUsingDir,
  programPaths,
  runProgram,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { promtool } from '../worlds/prometheus/binaries.js';
import { type Prometheus, startPrometheus } from '../worlds/prometheus/server.js';

interface Rule {
  readonly name: string;
  readonly query: string;
  readonly lastError?: string;
  readonly health: string;
  readonly alerts: readonly { state: string; labels: object; annotations: Record<string, string> }[];
}

const waitMsMax = 180_000;
let playground: string;
let exported: string;
let prometheus: Prometheus;

describe.runIf(needs('prometheus'))('Prometheus with the exported files', () => {
  beforeAll(async () => {
    const home = createWorkspace('prometheus');
    playground = join(home, 'playground');
    exported = join(home, 'prometheus-host');
    const up = [
      'playground',
      'up',
      '--detach',
      '--dir',
      playground,
      '--etcd',
      etcdBinaries(defaultEtcdVersion).etcd,
    ];
    expectExit(await runProgram(programPaths.coordinator, up), 0);
    await coordinator('monitoring', 'export', join(home, 'export'));
    renameSync(join(home, 'export'), exported);
    prometheus = await startPrometheus(join(exported, 'prometheus.yml'), join(home, 'storage'));
    appendFileSync(
      join(playground, 'cluster.yaml'),
      'snapshots: { every: 1h, minFreeBytes: 16MiB, continuous: true }\n',
    );
    await coordinator('apply', '-f', join(playground, 'cluster.yaml'), '--no-converge', '--yes');
  });

  test('promtool accepts the configuration and a real scrape', async () => {
    await promtool(['check', 'config', '--lint-fatal', join(exported, 'prometheus.yml')]);
    const scraped = await scrape();
    expect(scraped).toContain('etcd_agent_member_healthy');
    await promtool(['check', 'metrics'], { stdin: scraped });
  });

  test('a rolling restart fires no alert', async () => {
    await waitFor(
      'a first scrape',
      async () => (await prometheus.query('up == 1')).length > 0,
      waitMsMax,
      500,
    );
    await coordinator('restart', '--yes');
    await everyTargetIsScraped();
    expect(await everFired()).toEqual([]);
  });

  test('a drain is visible on all nodes and fires no alert', async () => {
    const drain = ['--config', join(playground, 'etcd0', 'agent.yaml'), 'drain'];
    expectExit(await runProgram(programPaths.agent, drain), 0);
    const isReported = async () =>
      (await prometheus.query('etcd_agent_drain_end_timestamp_seconds{peer="etcd0"} > time()')).length === 3;
    await waitFor('the drain on all nodes', isReported, waitMsMax, 500);
    expectExit(await runProgram(programPaths.agent, [...drain, '--end']), 0);
    await everyTargetIsScraped();
    expect(await everFired()).toEqual([]);
  });

  test('a repair fires no alert', async () => {
    const wipe = ['playground', 'break', 'leader', '--wipe', '--dir', playground];
    expectExit(await runProgram(programPaths.coordinator, wipe), 0);
    await everyTargetIsScraped();
    expect(await everFired()).toEqual([]);
  });

  test('scrapes continue through a CA rotation, without restarting Prometheus', async () => {
    await coordinator('certs', 'rotate-ca', '--yes');
    await everyTargetIsScraped();
    await coordinator('monitoring', 'export', exported);
    await everyTargetIsScraped();
    await coordinator('certs', 'rotate-ca', '--finish', '--yes');
    await everyTargetIsScraped();
    expect(await everFired()).toEqual([]);
  });

  test('losing two hosts fires EtcdNoQuorum and no other alert', async () => {
    const hasSnapshot = async () => (await prometheus.query('etcd_agent_snapshot_age_seconds')).length > 0;
    await waitFor('the first snapshot, which the dashboard needs', hasSnapshot, waitMsMax, 500);
    const hasLatency = async () => {
      // An idle member does not sync, and `status` sends a test write.
      await runProgram(programPaths.coordinator, ['--state', join(playground, 'coordinator'), 'status']);
      const series = ['delay_seconds', 'latency_seconds{operation="wal_sync"}'];
      const found = series.map((name) => prometheus.query(`count_over_time(etcd_agent_member_${name}[30m])`));
      return (await Promise.all(found)).every((samples) => samples.length > 0);
    };
    await waitFor('the latency figures, which the dashboard needs', hasLatency, waitMsMax, 3_000);
    // An agent's workers exit with it.
    const lost = ['etcd1', 'etcd2'].flatMap((node) =>
      processesUsingDir(join(playground, node)).filter(
        ({ command, dataDir }) =>
          command.includes('agent.yaml') || dataDir === join(playground, node, 'data'),
      ),
    );
    expect(lost).toHaveLength(4);
    for (const { pid } of lost) process.kill(pid, 'SIGKILL');
    const firing = async () =>
      (await rules()).flatMap(({ alerts }) => alerts).find(({ state }) => state === 'firing');
    const alert = await waitFor('an alert', firing, waitMsMax, 500);
    expect(alert.labels).toEqual({
      alertname: 'EtcdNoQuorum',
      etcd_cluster: 'playground',
      severity: 'critical',
    });
    expect(alert.annotations.summary).toContain('playground');
    await waitFor('the alert to be stored', async () => (await everFired()).length > 0);
    expect(await everFired()).toEqual(['EtcdNoQuorum']);
  });

  test('every dashboard query returns data', async () => {
    const { panels, templating } = JSON.parse(readFileSync(join(exported, 'dashboard.json'), 'utf8'));
    const [, metric, label] = /^label_values\((\w+), (\w+)\)$/.exec(templating.list[1].query)!;
    expect(await prometheus.get(`label/${label}/values?match[]=${metric}`)).toEqual(['playground']);
    const queries = (panels as { targets: { expr: string }[] }[]).flatMap(({ targets }) =>
      targets.map(({ expr }) =>
        expr.replaceAll('$cluster', 'playground').replaceAll('$__rate_interval', '1m'),
      ),
    );
    expect(queries.length).toBeGreaterThan(15);
    for (const query of queries) {
      // Like a graph, this covers the time before and after the outage.
      const samples = await prometheus.query(`count_over_time(((${query}) >= 0)[30m:5s])`);
      expect(samples, query).not.toEqual([]);
    }
    const health = queries[0]!;
    expect((await prometheus.query(health))[0]?.value[1]).toBe('0');
    expect((await prometheus.query(`max_over_time((${health})[30m:5s])`))[0]?.value[1]).toBe('2');
  });

  test('the return of the two hosts fires EtcdClusterOutage', async () => {
    const up = ['playground', 'up', '--detach', '--dir', playground];
    expectExit(await runProgram(programPaths.coordinator, up), 0);
    const hasFired = async () => (await everFired()).includes('EtcdClusterOutage');
    await waitFor('the alert', hasFired, waitMsMax, 500);
    const [length] = await prometheus.query('max(etcd_agent_cluster_outage_duration_seconds)');
    expect(Number(length?.value[1])).toBeGreaterThanOrEqual(10);
  });

  test('every rule evaluates, and every series that it selects exists', async () => {
    const all = await rules();
    expect(all.filter(({ health }) => health !== 'ok')).toEqual([]);
    const selectors = new Set(all.flatMap(({ query }) => query.match(/\w+\{[^}]*\}/g) ?? []));
    expect(selectors.size).toBeGreaterThan(25);
    for (const selector of selectors) {
      // This cluster has no uploads or slow members, and its only blocked repair is the lost quorum.
      const present = selector
        .replace('location="offsite"', 'location="local"')
        .replace('member_slow_latency_seconds', 'member_delay_seconds')
        .replace(/(?<=repair_blocked.*)rule[!=]~"[^"]*"/, 'rule="quorumLost"');
      expect.soft(await prometheus.query(`count_over_time(${present}[30m])`), present).not.toEqual([]);
    }
  });
});

async function coordinator(...args: string[]): Promise<ProgramOutcome> {
  const outcome = await runProgram(programPaths.coordinator, [
    '--state',
    join(playground, 'coordinator'),
    ...args,
  ]);
  expectExit(outcome, 0);
  return outcome;
}

async function everyTargetIsScraped(): Promise<void> {
  const scraped = `up == 1 and timestamp(up) > ${Date.now() / 1000}`;
  await waitFor(
    'six successful scrapes',
    async () => (await prometheus.query(scraped)).length === 6,
    waitMsMax,
    500,
  );
}

async function everFired(): Promise<string[]> {
  const samples = await prometheus.query(
    'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[30m]))',
  );
  return samples.map(({ metric }) => metric.alertname!);
}

async function rules(): Promise<Rule[]> {
  return (await prometheus.get<{ groups: { rules: Rule[] }[] }>('rules')).groups.flatMap(
    (group) => group.rules,
  );
}

function scrape(): Promise<string> {
  const read = (name: string) => readFileSync(join(exported, name), 'utf8');
  const tls = { ca: read('ca.pem'), cert: read('monitor.pem'), key: read('monitor-key.pem') };
  const url = `https://${JSON.parse(read('targets.json'))[0].targets[0]}/metrics`;
  return new Promise((resolve, reject) =>
    get(url, tls, (response) => resolve(text(response))).on('error', reject),
  );
}
