import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { acquireLock, FileError, LockedError } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { lockAgent, runningAgent } from './agent-lock.js';

function setUp() {
  const directory = mkdtempSync(join(tmpdir(), 'agent-lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const at = (name: string) => join(directory, name);
  const paths = { lock: at('state'), reserve: at('a'), runLock: at('run'), runReserve: at('b') };
  const lockWith = (code: string) =>
    lockAgent(paths, (path, purpose) =>
      path === paths.lock
        ? Promise.reject(new FileError('lock', path, code, code))
        : acquireLock(path, purpose),
    );
  return { paths, lockWith };
}

test.each(['ENOSPC', 'EROFS'])(
  'an agent whose state directory fails with %s starts, and still excludes a second agent',
  async (code) => {
    const { paths, lockWith } = setUp();
    const { lock } = await lockWith(code);
    expect(await runningAgent(paths)).toMatchObject({ pid: process.pid });
    await expect(lockWith(code)).rejects.toThrow(LockedError);
    await expect(lockAgent(paths)).rejects.toThrow(LockedError);
    await lock.release();
    expect(await runningAgent(paths)).toBeUndefined();
  },
);

test('a second agent is refused if the disk has filled up since the first one started', async () => {
  const { paths, lockWith } = setUp();
  await lockAgent(paths);
  await expect(lockWith('ENOSPC')).rejects.toThrow(LockedError);
});

test('an I/O error in the state directory prevents the start', async () => {
  await expect(setUp().lockWith('EIO')).rejects.toThrow('EIO');
});
