import { expect, it } from 'vitest';
import { patronictlCommand, patroniPrefix, planPatroniRestore } from './patroni.js';

const prefix = '/service/db/';
const keys = (values: Record<string, string>) =>
  new Map(Object.entries(values).map(([name, value]) => [prefix + name, value]));

function plan(restored: Record<string, string>, current = {}, exact = false) {
  const facts = { prefixes: [prefix], restored: keys(restored), current: keys(current), exact };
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
  };
  expect(plan(restored, { leader: 'pg2', config: '{"b":1}' })).toMatchObject({
    mode: 'pause',
    currentLeader: 'pg2',
    restoredLeader: 'pg1',
    edits: ['leader=', 'sync=', 'failover=', 'failsafe=', 'config={"a":9007199254740993,"pause":true}'],
  });
  expect(plan(restored, {}, true)).toMatchObject({ mode: 'exact', edits: [] });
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
  ['/service/15/', 'patronictl resume 15'],
  ['/service/citus/2/', 'patronictl resume --group 2 citus'],
  ['/service/a;b/', "patronictl resume 'a;b'"],
])('the cluster at %s is resumed with %s', (at, command) => {
  expect(patronictlCommand('resume', at)).toBe(command);
});
