/** promtool evaluates the exported rules against simulated series, and checks the exported configuration. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { monitoringFiles } from '@etcd-agent/coordinator';
import { beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { workspace } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { type AlertScenario, outages, plannedWork, warnings } from '../worlds/prometheus/alert-scenarios.js';
import { prometheusUnavailable, promtool } from '../worlds/prometheus/programs.js';
import { ruleTest } from '../worlds/prometheus/rule-test.js';

const { generatedFiles } = await monitoringFiles();
const nodes = ['192.0.2.1', '2001:db8::1', 'etcd.example'].map((address, index) => ({
  name: `n${index}`,
  address,
  agentPort: 2400,
}));
let home: string;

beforeAll(() => {
  home = workspace('rules');
  for (const cluster of ['prod', 'prod-2']) exportTo(cluster);
});

test('every rule has a scenario in which it fires and one in which it stays silent', () => {
  const { groups } = parse(generatedFiles({ cluster: 'prod', nodes, authority: '' }).get('rules.yml')!);
  const alerts = new Set((groups[0].rules as { alert: string }[]).map(({ alert }) => alert));
  const scenarios = [...plannedWork, ...outages, ...warnings];
  expect(new Set(scenarios.flatMap(({ fires = [] }) => fires.map((each) => each.split(' ')[0])))).toEqual(
    alerts,
  );
  expect(new Set(scenarios.flatMap(({ silent = [] }) => silent))).toEqual(alerts);
  expect(plannedWork.flatMap(({ fires = [] }) => fires)).toEqual([]);
});

const unavailable = prometheusUnavailable();
if (unavailable !== undefined) test.skip(`promtool tests the alert rules (not run here: ${unavailable})`);
else {
  describe.each([
    ['planned work fires no alert', plannedWork],
    ['an outage fires its alert', outages],
    ['warnings', warnings],
  ])('%s', (_group, scenarios) => {
    for (const scenario of scenarios) test(scenario.name, () => evaluate(scenario));
  });

  test('a second, healthy cluster in the same Prometheus neither hides nor duplicates the alerts of a failing cluster', async () => {
    for (const scenario of rotatingSample(
      outages.filter(({ minutes }) => minutes <= 15),
      3,
    ))
      await evaluate(scenario, 'prod-2');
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
    ...generatedFiles({ cluster, nodes, authority: '', hostDirectory }),
    ...credentials,
  ])
    writeFileSync(join(home, cluster, name), text);
}

async function evaluate(scenario: AlertScenario, neighbour?: string): Promise<void> {
  const ruleFiles = ['prod/rules.yml', ...(neighbour === undefined ? [] : [`${neighbour}/rules.yml`])];
  const file = join(home, 'test.json');
  writeFileSync(file, JSON.stringify(ruleTest(scenario, ruleFiles, 'prod', neighbour)));
  expect(await promtool(['test', 'rules', file])).toContain('SUCCESS');
}
