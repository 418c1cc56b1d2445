import { patroniPrefix } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { patronictlCommand } from '../../../../cluster/patroni/plan/patronictl.js';
import { formatLockReport, noLockChanges, patroniResumeNotes } from './lock-report.js';
import { planPatroniRestore } from './patroni.js';

const prefix = '/service/db/';
const keys = (values: Record<string, string>) =>
  new Map(Object.entries(values).map(([name, value]) => [prefix + name, value]));

function plan(
  restored: Record<string, string>,
  current = {},
  exact = false,
  rolledBackBefore: string[] = [],
) {
  const facts = {
    prefixes: [prefix],
    restored: keys(restored),
    current: keys(current),
    exact,
    rolledBackBefore,
  };
  const { clusters, edits } = planPatroniRestore(facts);
  const text = edits.map((edit) =>
    `${edit.key}=${edit.kind === 'put' ? edit.value : ''}`.slice(prefix.length),
  );
  return { ...clusters[0], edits: text };
}

it('a Patroni cluster is restored paused, without the keys that name a primary or a candidate', () => {
  const restored = {
    config: '{"a":9007199254740993}\n',
    leader: 'pg1',
    sync: '{}',
    failover: '{}',
    failsafe: '{}',
    'members/pg1': '{}',
  };
  expect(plan(restored, { leader: 'pg2' })).toMatchObject({
    mode: 'pause',
    currentLeader: 'pg2',
    restoredLeader: 'pg1',
    edits: [
      'leader=',
      'sync=',
      'failover=',
      'failsafe=',
      'members/pg1=',
      'config={"a":9007199254740993,"pause":true}',
    ],
  });
  expect(plan(restored, {}, true)).toMatchObject({ mode: 'exact', edits: [] });
});

it('the keys that describe PostgreSQL keep their current values, and the differing settings are named', () => {
  const restored = { config: '{"standby_cluster":{"host":"a"},"slots":{"a":{}},"ttl":30}' };
  const config = '{"ttl":30,"slots":{"a":{},"b":{}},"pause":true}';
  expect(plan(restored, { config, initialize: '2', status: '{"optime":9}', history: '[]' })).toMatchObject({
    differingSettings: ['slots.b', 'standby_cluster'],
    edits: [`config=${config}`, 'initialize=2', 'status={"optime":9}', 'history=[]'],
  });
});

it('an unusable current configuration and the lock of a bootstrap are not kept', () => {
  expect(plan({ config: '{"ttl":30}' }, { config: '{', initialize: '' })).toMatchObject({
    keptKeys: [],
    edits: ['config={"ttl":30,"pause":true}'],
  });
});

it.each([
  ['{"ttl":20,"pause":true}', false],
  ['{"ttl":20}', true],
])(
  'after an earlier rollback, the configuration %s is kept, and counts as current: %s',
  (config, isConfigCurrent) => {
    expect(plan({ config: '{"ttl":30}' }, { config }, false, [prefix])).toMatchObject({
      isConfigCurrent,
      edits: ['config={"ttl":20,"pause":true}'],
    });
  },
);

it('the steps check a rolled-back configuration before choosing a leader, and its slots before resuming', () => {
  const verbs = (kept: string[]) =>
    patroniResumeNotes([prefix], kept)
      .join('\n')
      .match(/(?<=patronictl )\S+/g);
  expect(verbs([prefix])).toEqual(['list', 'restart', 'failover', 'resume']);
  expect(verbs([])).toEqual([
    'show-config',
    'edit-config',
    'list',
    'restart',
    'failover',
    'edit-config',
    'resume',
  ]);
});

it.each(['true', 'false', 'null'])('a configuration with "pause":%s ends up paused', (value) => {
  const [edit] = plan({ config: `{"pause":${value}}` }).edits;
  expect(JSON.parse(edit!.slice('config='.length))).toEqual({ pause: true });
});

it('a Patroni cluster that is newer than the snapshot is paused with its current configuration', () => {
  expect(plan({}, { config: '{"ttl":30}', leader: 'pg1' }).edits).toEqual(['config={"ttl":30,"pause":true}']);
});

it.each(['{}', '{"a":', '[1]', ''])('the unusable configuration %j is not rewritten', (config) => {
  expect(plan({ config, leader: 'pg1' })).toMatchObject({ mode: 'unlock', edits: ['leader='] });
});

it.each([
  ['/pg/a/initialize', '7312345678901234567', '/pg/a/'],
  ['/service/db/1/members/pg1', '{"conn_url":"x","api_url":"y"}', '/service/db/1/'],
  ['/app/initialize', '1', undefined],
  ['/app/members/a', '{"api_url":"y"}', undefined],
  ['/app/leader', 'a', undefined],
])('the key %s with the value %s belongs to the Patroni cluster %s', (key, value, expected) => {
  expect(patroniPrefix(key, value)).toBe(expected);
});

it.each([
  ['/service/db/', 'patronictl resume db'],
  ['/pg/eu/db/', 'PATRONI_NAMESPACE=/pg/eu/ patronictl resume db'],
  ['/service/15/', 'patronictl resume 15'],
  ['/service/citus/2/', 'patronictl resume --group 2 citus'],
  ['/service/a;b/', "patronictl resume 'a;b'"],
])('the cluster at %s is resumed with %s', (at, command) => {
  expect(patronictlCommand('resume', at)).toBe(command);
});

it('the plan and the steps for 200 clusters fit on a screen, and keep the warning about one of them', () => {
  const prefixes = Array.from({ length: 200 }, (_, at) => `/pg/db${at}/`);
  const current = new Map(prefixes.slice(1).map((at) => [`${at}config`, '{"ttl":30}']));
  const { clusters } = planPatroniRestore({
    prefixes,
    current,
    restored: current,
    rolledBackBefore: [],
    exact: false,
  });
  const plan = formatLockReport({ ...noLockChanges, patroni: clusters });
  expect(plan.length).toBeLessThan(12);
  expect(plan.join('\n')).toMatch(
    /^200 Patroni clusters[\s\S]*warning: .*PATRONI_NAMESPACE=\/pg\/ patronictl pause --wait db0\n/,
  );
  const steps = patroniResumeNotes(prefixes).map(String);
  expect(steps.length).toBeLessThan(25);
  expect(steps).toContain('next: PATRONI_NAMESPACE=/pg/ patronictl resume CLUSTER');
});
