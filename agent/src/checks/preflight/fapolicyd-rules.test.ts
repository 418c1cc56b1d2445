import { expect, test } from 'vitest';
import { blockedByFapolicyd } from './fapolicyd-rules.js';

const directory = '/usr/libexec/etcd-agent/etcd';
const etcd = `${directory}/3.6.18/etcd`;
const allow = `allow perm=any all : dir=${directory}/`;
const rules = [
  'allow perm=any uid=0 trust=1 : all',
  'allow perm=execute all : trust=1',
  'deny_audit perm=execute all : all',
  'allow perm=open all : all',
].join('\n');
const host = { rules, trusted: [], binaries: [], directory, uploadsEtcd: true };

test.each([
  ['is missing', rules],
  ['is a comment', `#${allow}\n${rules}`],
  ['follows the denial', `${rules}\n${allow}`],
  ['covers only one version', `${allow}3.6.18/\n${rules}`],
])('the directory is reported before the first upload if its rule %s', (_, rules) => {
  expect(blockedByFapolicyd({ ...host, rules })).toEqual({ untrusted: [], blockedDirectory: directory });
});

test('a trust entry for the installed etcd does not cover its tools or the next upload', () => {
  const installed = { ...host, binaries: [etcd], trusted: [`${etcd} 1 ab`], uploadsEtcd: false };
  expect(blockedByFapolicyd(installed)).toEqual({ untrusted: [], blockedDirectory: directory });
});

test('the directory rule covers uploaded binaries, and no others', () => {
  const allowed = { ...host, rules: `${allow}\n${rules}`, binaries: [etcd, '/opt/etcd'] };
  expect(blockedByFapolicyd(allowed)).toEqual({ untrusted: ['/opt/etcd'] });
});

test('a host with a packaged etcd needs no rule', () => {
  expect(blockedByFapolicyd({ ...host, uploadsEtcd: false })).toEqual({ untrusted: [] });
});
