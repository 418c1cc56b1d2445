import { parseEtcdVersion } from '@etcd-agent/etcd';
import { expect, it } from 'vitest';
import { authWarnings, requireLoginUser } from './authentication.js';

const off = { enabled: false, users: [] };
const on = { enabled: true, users: [{ name: 'app', roles: ['reader'] }] };

it.each([
  ['stays disabled', { ...on, enabled: false }, off, '3.7.4', /^$/],
  ['is disabled, according to the record', { enabled: true }, off, '3.7.4', /is disabled, so/],
  [
    'cannot be compared',
    undefined,
    off,
    '3.7.4',
    /is disabled; the cluster's current setting could not be read/,
  ],
  ['is enabled', off, on, '3.7.4', /is enabled, so.*user app is added/],
  [
    'changes roles',
    { ...on, users: [{ name: 'app', roles: [] }] },
    on,
    '3.7.4',
    /app has the roles \[reader]/,
  ],
  ['is unsafe', on, on, '3.5.5', /becomes inconsistent/],
])('a restore plan has the right warnings if authentication %s', (_, before, snapshot, version, text) => {
  const facts = { live: undefined, stored: undefined, login: undefined, applications: [] };
  const review = { source: 'fallback', before, after: snapshot, isEdited: false, clashes: [] } as const;
  expect(authWarnings(facts, review, parseEtcdVersion(version)!).join()).toMatch(text);
});

it('a snapshot that would lock the agents out is refused', () => {
  const users = [
    { name: 'admin', roles: ['root'] },
    { name: 'app', roles: [] },
  ];
  const check = (enabled: boolean, user?: string) => () =>
    requireLoginUser({ enabled, users } as never, user);
  expect(check(true, 'app')).toThrow('no user app with the root role');
  for (const allowed of [check(true, 'admin'), check(true), check(false, 'app')])
    expect(allowed).not.toThrow();
});
