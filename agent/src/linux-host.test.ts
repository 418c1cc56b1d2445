import { existsSync, writeFileSync } from 'node:fs';
import { LockedError } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { bareHost } from './adopt/testing/layouts.js';
import { openLinuxHost } from './linux-host.js';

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
