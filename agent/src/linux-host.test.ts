import { existsSync, writeFileSync } from 'node:fs';
import { isSafeLinkTarget, LockedError, linuxAccounts } from '@etcd-agent/platform';
import { afterEach, expect, test, vi } from 'vitest';
import { bareHost } from './adopt/testing/layouts.js';
import { AgentStore } from './host/state/store.js';
import { openLinuxHost } from './linux-host.js';
import { createEtcdSymlink } from './member/testing/etcd-symlink.js';

test("an agent deletes a leftover first-start permit, but a second agent is locked out and leaves the first one's", async () => {
  const {
    host: { config: defaults, paths },
  } = bareHost({ 'run/may-start-empty': '' });
  const config = { ...defaults, serviceManager: 'process', etcdUser: '', logLevel: 'error' } as const;
  const first = await openLinuxHost(config);
  try {
    expect(existsSync(paths.firstStartPermit)).toBe(false);
    writeFileSync(paths.firstStartPermit, '');
    await expect(openLinuxHost(config)).rejects.toBeInstanceOf(LockedError);
    expect(existsSync(paths.firstStartPermit)).toBe(true);
  } finally {
    await first.services.close();
    await first.lock.release();
  }
});

afterEach(() => vi.restoreAllMocks());

test.runIf(process.platform === 'linux').each([
  [0, 'etcd', true],
  [1000, 'etcd', false],
  [0, '', false],
])(
  'UID %i with etcdUser "%s" restricts symlinks before its first write: %s',
  async (agentUid, etcdUser, isRestricted) => {
    const { fake, host } = bareHost();
    const uid = createEtcdSymlink(fake.path('target'), fake.path('link'));
    const isFollowed = () => isSafeLinkTarget(fake.path('link'), fake.path('target'));
    const lookup = vi.spyOn(linuxAccounts, 'lookupAccount').mockResolvedValue({ kind: 'missing' } as never);
    vi.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(agentUid);
    vi.spyOn(AgentStore.prototype, 'prepare').mockRejectedValue(new Error('read-only'));
    await expect(openLinuxHost({ ...host.config, serviceManager: 'process', etcdUser })).rejects.toThrow(
      'read-only',
    );
    expect(await isFollowed(), 'before the etcd user exists').toBe(true);
    lookup.mockResolvedValue({ kind: 'found', uid, gid: uid + 1 } as never);
    expect(await isFollowed()).toBe(!isRestricted);
  },
);
