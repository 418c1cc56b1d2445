import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { generateMonitoringFiles } from './generated-files.js';
import { grafanaDashboard } from './plan/dashboard.js';

it('writes IPv4 addresses, IPv6 addresses and DNS names as targets', () => {
  const nodes = ['192.0.2.1', '2001:db8::1', 'etcd.example'].map((address) => ({
    name: '1',
    address,
    agentPort: 2400,
  }));
  const files = generateMonitoringFiles({ cluster: 'null', nodes, authority: '' });
  expect(JSON.parse(files.get('targets.json')!)).toEqual(
    ['192.0.2.1:2400', '[2001:db8::1]:2400', 'etcd.example:2400'].map((target) => ({
      targets: [target],
      labels: { etcd_cluster: 'null', node: '1' },
    })),
  );
});

it('keeps special characters in a path as text', () => {
  const hostDirectory = `/etc/it's: "a" #1`;
  const files = generateMonitoringFiles({ cluster: 'prod', nodes: [], authority: '', hostDirectory });
  expect(parse(files.get('scrape.yml')!).scrape_configs[1].tls_config.ca_file).toBe(
    `${hostDirectory}/ca.pem`,
  );
});

it('every alert description names its section in alerts.md, for readers who cannot open the link', () => {
  const files = generateMonitoringFiles({ cluster: 'prod', nodes: [], authority: '' });
  const { rules } = parse(files.get('rules.yml')!).groups[0];
  expect(rules.length).toBeGreaterThan(0);
  for (const { alert, annotations } of rules)
    expect(annotations.description).toContain(`${alert} in alerts.md`);
});

it('fills the dashboard grid without gaps or overlaps', () => {
  const cells = grafanaDashboard().panels.flatMap(({ gridPos: { x, y, w, h } }) =>
    Array.from({ length: w * h }, (_, index) => (y + Math.floor(index / w)) * 24 + x + (index % w)),
  );
  expect(cells.sort((a, b) => a - b)).toEqual(cells.map((_, index) => index));
});

it('does not draw the quota on the axis of the database size, where it would flatten a small database', () => {
  const panel = (title: string): string =>
    JSON.stringify(grafanaDashboard().panels.find((each) => 'title' in each && each.title === title));
  expect(panel('Database size')).not.toContain('quota');
  expect(panel('Quota used')).toMatch(/database_size_bytes.* \/ etcd_agent_database_quota_bytes/);
});
