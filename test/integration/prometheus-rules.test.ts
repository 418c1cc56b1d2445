/** promtool evaluates the exported rules against simulated series, and checks the exported configuration. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadMonitoringFiles } from '@etcd-agent/coordinator';
import { conditions } from '@etcd-agent/protocol';
import { beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { createWorkspace } from '../support/index.js';
import { repoRoot } from '../support/programs.js';
import { needs } from '../tools/needs.js';
import {
  type AlertScenario,
  outageScenarios,
  plannedWorkScenarios,
  warningScenarios,
} from '../worlds/prometheus/alert-scenarios.js';
import { promtool } from '../worlds/prometheus/binaries.js';
import { conditionScenarios } from '../worlds/prometheus/condition-scenarios.js';
import { type DashboardPanel, dashboardScenarios } from '../worlds/prometheus/dashboard-scenarios.js';
import { alertRuleTest } from '../worlds/prometheus/rule-test.js';
import { ClusterMetricSamples } from '../worlds/prometheus/sampled-cluster.js';

const { generateMonitoringFiles } = await loadMonitoringFiles();
const nodes = ['192.0.2.1', '2001:db8::1', 'etcd.example'].map((address, index) => ({
  name: `n${index}`,
  address,
  agentPort: 2400,
}));
let home: string;

beforeAll(() => {
  home = createWorkspace('rules');
  for (const cluster of ['prod', 'prod-2']) exportTo(cluster);
});

test('every rule has a scenario in which it fires and one in which it stays silent', () => {
  const { groups } = parse(
    generateMonitoringFiles({ cluster: 'prod', nodes, authority: '' }).get('rules.yml')!,
  );
  const alerts = new Set((groups[0].rules as { alert: string }[]).map(({ alert }) => alert));
  const scenarios = [...plannedWorkScenarios, ...outageScenarios, ...warningScenarios, ...conditionScenarios];
  for (const { alert } of Object.values(conditions)) expect(alerts).toContain(alert);
  expect(new Set(scenarios.flatMap(({ fires = [] }) => fires.map((each) => each.split(' ')[0])))).toEqual(
    alerts,
  );
  expect(new Set(scenarios.flatMap(({ silent = [] }) => silent))).toEqual(alerts);
  expect(plannedWorkScenarios.flatMap(({ fires = [] }) => fires)).toEqual([]);
});

if (needs('prometheus')) {
  describe.each([
    ['planned work fires no alert', plannedWorkScenarios],
    ['an outage fires its alert', outageScenarios],
    ['warnings', warningScenarios],
    ['the table of conditions', conditionScenarios],
  ])('%s', (_group, scenarios) => {
    for (const scenario of scenarios) test(scenario.name, () => evaluate(scenario));
  });

  test('a second, healthy cluster in the same Prometheus neither hides nor duplicates the alerts of a failing cluster', async () => {
    for (const scenario of outageScenarios.filter(({ minutes }) => minutes <= 15))
      await evaluate(scenario, 'prod-2');
  });

  test('the alert for a slow member names the member, the cause and the latency', async () => {
    const cluster = new ClusterMetricSamples('prod', ['n0', 'n1', 'n2'], 0);
    cluster.slow('network', 'n1');
    const { rules } = parse(readFileSync(join(home, 'prod', 'rules.yml'), 'utf8')).groups[0];
    const { annotations } = rules.find(({ alert }: { alert: string }) => alert === 'EtcdMemberSlow');
    const summary = 'etcd cluster prod: the member on n1 is slow (cause: network), with a latency of 302ms';
    const description = annotations.description.replace('{{ $labels.node }}', 'n1');
    expect(description).toContain('run: coordinator explain n1\n');
    const alert = {
      exp_labels: { etcd_cluster: 'prod', node: 'n1', severity: 'warning' },
      exp_annotations: { ...annotations, summary, description },
    };
    const input_series = cluster.series().map(([series, value]) => ({ series, values: `${value}+0x6` }));
    const alert_rule_test = [{ alertname: 'EtcdMemberSlow', eval_time: '6m', exp_alerts: [alert] }];
    await expectSuccess({
      rule_files: ['prod/rules.yml'],
      tests: [{ interval: '1m', input_series, alert_rule_test }],
    });
  });

  test("with the exported settings, etcd's own quorum rule is silent with one target down and fires with two", async () => {
    const scrape = readFileSync(join(home, 'prod', 'scrape.yml'), 'utf8');
    const manual = readFileSync(join(repoRoot, 'docs/guides/prometheus.md'), 'utf8');
    const setting = (name: string) => {
      const [line, value] = new RegExp(`${name}: '(.*)',`).exec(scrape)!;
      expect(manual).toContain(line);
      return value!;
    };
    const exported = insufficientMembers(setting('etcd_selector'), setting('etcd_instance_labels'));
    const byDefault = insufficientMembers('job=~".*etcd.*"', 'instance');
    // One more target goes down each minute.
    const input_series = parse(scrape).scrape_configs.flatMap(({ job_name }: { job_name: string }) =>
      ['1 0 0', '1 1 0', '1 1 1'].map((values, index) => ({
        series: `up{job="${job_name}", etcd_cluster="prod", node="n${index}", instance="192.0.2.${index}:2400"}`,
        values,
      })),
    );
    const matches = (expr: string, eval_time: string, ...jobs: string[]) => ({
      expr: `count by (job) (${expr})`,
      eval_time,
      exp_samples: jobs.map((job) => ({ labels: `{job="${job}"}`, value: 1 })),
    });
    const promql_expr_test = [
      matches(byDefault, '1m', 'etcd/prod', 'etcd-agent/prod'),
      matches(exported, '1m'),
      matches(exported, '2m', 'etcd/prod'),
    ];
    await expectSuccess({ tests: [{ interval: '1m', input_series, promql_expr_test }] });
  });

  test.each(Object.entries(dashboardScenarios))('the dashboard %s', async (_, { stage, count, states }) => {
    const cluster = new ClusterMetricSamples('prod', ['n0', 'n1', 'n2'], 0);
    cluster.set('person_needed', 0);
    stage(cluster);
    const panels: DashboardPanel[] = JSON.parse(
      readFileSync(join(home, 'prod', 'dashboard.json'), 'utf8'),
    ).panels;
    const panel = (title: string): DashboardPanel => panels.find((each) => each.title === title)!;
    const expr = (title: string): string => panel(title).targets[0]!.expr.replaceAll('$cluster', 'prod');
    const texts = Object.values(panel('Nodes').fieldConfig.defaults.mappings[0]!.options);
    const nodeSamples = states.map((state, index) => ({
      labels: `{node="n${index}"}`,
      value: texts.findIndex(({ text }) => text === state),
    }));
    const promql_expr_test = [
      { expr: expr('Nodes needing an operator'), exp_samples: [{ labels: '{}', value: count }] },
      { expr: expr('Nodes'), exp_samples: nodeSamples },
    ];
    const input_series = cluster.series().map(([series, value]) => ({ series, values: `${value}` }));
    await expectSuccess({ tests: [{ interval: '1m', input_series, promql_expr_test }] });
  });

  test('one configuration includes several clusters, whatever their names', async () => {
    const clusters = ['null', 'on', '1e3', '0x10', '2026-01-01', 'agent-prod'];
    for (const cluster of clusters) exportTo(cluster);
    exportTo('absolute', join(home, 'absolute'));
    const main = join(home, 'prometheus.yml');
    const all = [...clusters, 'absolute', 'prod'];
    const each = (name: string) => all.map((cluster) => `${cluster}/${name}`);
    const included = { scrape_config_files: each('scrape.yml'), rule_files: each('rules.yml') };
    writeFileSync(main, JSON.stringify(included));
    const output = await promtool([
      'check',
      'config',
      '--lint-fatal',
      main,
      join(home, 'null', 'prometheus.yml'),
    ]);
    expect(output).not.toContain('WARNING');
    expect(output.match(/rules found/g)).toHaveLength(all.length + 1);
  });
}

function exportTo(cluster: string, hostDirectory?: string): void {
  mkdirSync(join(home, cluster));
  const credentials = [
    ['monitor.pem', ''],
    ['monitor-key.pem', ''],
  ] as const;
  for (const [name, text] of [
    ...generateMonitoringFiles({ cluster, nodes, authority: '', hostDirectory }),
    ...credentials,
  ])
    writeFileSync(join(home, cluster, name), text);
}

async function evaluate(scenario: AlertScenario, neighbour?: string): Promise<void> {
  const ruleFiles = ['prod/rules.yml', ...(neighbour === undefined ? [] : [`${neighbour}/rules.yml`])];
  await expectSuccess(alertRuleTest(scenario, ruleFiles, 'prod', neighbour));
}

async function expectSuccess(unitTest: object): Promise<void> {
  const file = join(home, 'test.json');
  writeFileSync(file, JSON.stringify(unitTest));
  expect(await promtool(['test', 'rules', file])).toContain('SUCCESS');
}

/** The condition of `etcdInsufficientMembers` in etcd-io/etcd, contrib/mixin: no majority of the targets is up. */
function insufficientMembers(selector: string, instanceLabels: string): string {
  return `avg without (${instanceLabels}) (up{${selector}}) <= 0.5`;
}
