import { expect, it, vi } from 'vitest';
import { certifiedCluster } from '../../testing/certified-cluster.js';
import { detectAuthDrift, readAuthRecord, saveAuthRecord } from './auth-drift.js';
import * as authStateModule from './auth-state.js';

const before = { enabled: true, users: [{ name: 'app', roles: ['read'] }] };

it.each([
  ['disables authentication', { enabled: false }, 1],
  ['brings back a role', { users: [{ name: 'app', roles: ['root'] }] }, 1],
  ['replaces a user', { users: [{ name: 'old', roles: [] }] }, 2],
  ['leaves etcd unreachable', undefined, 'unknown'],
])('after a restore that %s, the previous settings stay expected', async (_, change, count) => {
  const { cluster, state, record } = await certifiedCluster();
  const read = vi
    .spyOn(authStateModule, 'tryReadAuthState')
    .mockResolvedValue(change && { ...before, roles: [], needsPasswords: false, ...change });
  await saveAuthRecord(state, { ...before, unconfirmed: true });
  const drift = await detectAuthDrift(cluster, record, { confirmIfSame: true });
  expect(drift === 'unknown' ? drift : drift?.changes.length).toBe(count);
  read.mockResolvedValue({ ...before, roles: [], needsPasswords: false });
  await detectAuthDrift(cluster, record);
  expect(await readAuthRecord(state)).toEqual({ ...before, unconfirmed: true });
  await detectAuthDrift(cluster, record, { confirmIfSame: true });
  expect(await readAuthRecord(state)).toEqual({ enabled: true });
});

it('users that an emergency restore could not compare are reported until the operator confirms them', async () => {
  const { cluster, state, record } = await certifiedCluster();
  vi.spyOn(authStateModule, 'tryReadAuthState').mockResolvedValue({
    ...before,
    roles: [],
    needsPasswords: false,
  });
  await saveAuthRecord(state, { enabled: true, unconfirmed: true });
  expect(await detectAuthDrift(cluster, record, { confirmIfSame: true })).toEqual({
    changes: [expect.stringContaining('passwords')],
    next: expect.stringContaining('auth enable'),
  });
});
