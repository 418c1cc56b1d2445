import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import {
  checkReplacedPatroni,
  checkV2Keys,
  type MigrationSourceFacts,
  type MigrationTargetFacts,
  requireMigratable,
  requireNoAuthLockout,
} from './plan-migration.js';

const version = (text: string) => parseEtcdVersion(text)!;
const count = (keys: number) => ({ endpoint: `http://10.0.0.${keys}:2379`, keys });
const source: MigrationSourceFacts = {
  endpoint: 'http://10.0.0.5:2379',
  clusterId: 'abc',
  version: version('3.2.17'),
  revision: '9',
  bytes: 1_000,
  alarms: [],
  counts: [count(5), count(5)],
  v2Keys: 0,
};
const target: MigrationTargetFacts = { name: 'prod', version: version('3.5.16'), quotaBytes: 2_000, keys: 0 };
const refused = expect.objectContaining({ exitCode: 6 });

it.each<[string, Partial<MigrationSourceFacts>, Partial<MigrationTargetFacts>]>([
  ['a source with an alarm', { alarms: ['CORRUPT'] }, {}],
  ['a source whose members disagree', { counts: [count(5), count(6)] }, {}],
  ['an older target', { version: version('3.6.1') }, {}],
  ['a quota that is too small', { bytes: 2_000 }, {}],
  ['a target with keys', {}, { keys: 1 }],
])('%s is refused', (_situation, ofSource, ofTarget) => {
  expect(() => requireMigratable({ ...source, ...ofSource }, { ...target, ...ofTarget }, false)).toThrow(
    refused,
  );
});

it.each([
  [['NOSPACE'], /=http:..10.0.0.5:2379; etcdctl compact --physical 9; etcdctl defrag --cluster && /],
  [['NOSPACE', 'CORRUPT'], /^fix the cause.* ETCDCTL_ENDPOINTS=\S+ etcdctl alarm disarm$/],
] as const)('a source with the alarms %j gets advice that works without the coordinator', (alarms, next) => {
  expect(() => requireMigratable({ ...source, alarms }, target, false)).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ next: expect.stringMatching(next) }) }),
  );
});

it.each([true, false])('the command suggested for a target with keys keeps --dry-run: %s', (isDryRun) => {
  const next = expect.stringMatching(isDryRun ? / --replace --dry-run$/ : / --replace$/);
  expect(() => requireMigratable(source, { ...target, keys: 1 }, false, isDryRun)).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ next }) }),
  );
});

it('accepts a source on a newer patch release than the target, and a non-empty target with --replace', () => {
  expect(() =>
    requireMigratable({ ...source, version: version('3.5.30') }, { ...target, keys: 1 }, true),
  ).not.toThrow();
});

it.each([
  ['root lacks its role', [], '3.5.16', []],
  ['an agent has no client certificate', ['root'], '3.5.16', ['etcd1']],
  ["the target's etcd diverges with it", ['root'], '3.5.5', []],
])(
  'migrating a cluster with authentication enabled is refused if %s',
  (_situation, roles, text, withoutCertificate) => {
    const check = (enabled: boolean) => () =>
      requireNoAuthLockout({ enabled, users: [{ name: 'root', roles }] }, version(text), withoutCertificate, {
        endpoint: 'http://127.0.0.1:2379',
      });
    expect(check(true)).toThrow(refused);
    expect(check(false)).not.toThrow();
  },
);

it('v2 keys require --discard-v2, and an unreadable v2 store only causes a warning', () => {
  expect(() => checkV2Keys({ v2Keys: 3 }, false)).toThrow('3 keys in the v2 store');
  expect(checkV2Keys({ v2Keys: 3 }, true)).toHaveLength(1);
  expect(checkV2Keys({ v2Keys: 'unknown' }, false)).toHaveLength(1);
  expect(checkV2Keys({ v2Keys: 0 }, false)).toEqual([]);
});

it('a Patroni that runs on the target requires --force', () => {
  expect(() => checkReplacedPatroni(['/service/db/'], false)).toThrow('uses the target');
  expect(checkReplacedPatroni(['/service/db/'], true)).toHaveLength(1);
});
