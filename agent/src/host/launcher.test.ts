import { afterEach, expect, it, vi } from 'vitest';
import { createLauncher, type LauncherHost } from './launcher.js';

afterEach(() => vi.restoreAllMocks());

it.each([
  [0, 'etcd', 'account', 990],
  [0, 'etcd', 'missing', 65_534],
  [0, '', 'account', undefined],
  [1000, 'etcd', 'account', undefined],
])(
  'an agent with UID %i and etcd user "%s" (%s) switches its tools to UID %s',
  async (uid, etcdUser, kind, expected) => {
    vi.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(uid);
    const accounts = { lookupAccount: async () => ({ kind, uid: 990, gid: 991 }) };
    const host = { config: { etcdUser }, paths: {}, services: {}, accounts } as unknown as LauncherHost;
    expect((await createLauncher(host)).user?.owner.uid).toBe(expected);
  },
);
