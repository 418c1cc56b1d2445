import { chmodSync, lchownSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { minimalEnvironment } from '../process/run-program.js';
import { needsRoot } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { firstChangeableEntry, mayRunAsRoot, nobodyUser } from './root-trust.js';
import { runVersionQuery } from './run-temporary.js';

/** `bin/etcd` leads through `links/etcd` to `opt/etcd`, which prints its UID. Only root can enter their parent. */
function installation() {
  const root = temporaryDirectory();
  const at = (path: string) => join(root, path);
  for (const name of ['bin', 'links', 'opt']) mkdirSync(at(name), 0o755);
  writeFileSync(at('opt/etcd'), '#!/bin/sh\nid -u\n');
  chmodSync(at('opt/etcd'), 0o755);
  symlinkSync(at('opt/etcd'), at('links/etcd'));
  symlinkSync('../links/etcd', at('bin/etcd'));
  return at;
}

async function runsAs(binary: string): Promise<string> {
  const { stdout } = await runVersionQuery(
    { serviceManager: 'process', runDir: '/run', priority: 'normal', user: nobodyUser },
    { binary, argument: '--version', environment: minimalEnvironment, timeoutMs: 60_000 },
  );
  return stdout.trim();
}

describe.runIf(needsRoot())('a version query', () => {
  test('runs as root if only root can change the binary, even in a sticky directory', async () => {
    const at = installation();
    chmodSync(at('opt'), 0o1777);
    expect(await runsAs(at('bin/etcd'))).toBe('0');
  });

  test.each(['opt/etcd', 'opt', 'links/etcd', 'links', 'bin', '.'])(
    'is unprivileged if another user owns %s',
    async (path) => {
      const at = installation();
      lchownSync(at(path), 1234, 1234);
      expect(await firstChangeableEntry(at('bin/etcd'))).toBe(at(path));
      expect(await runsAs(at('bin/etcd'))).toBe('65534');
    },
  );

  test.each([
    ['opt/etcd', '775'],
    ['opt/etcd', '1757'],
    ['links', '775'],
  ])('is unprivileged if %s has mode %s', async (path, mode) => {
    const at = installation();
    chmodSync(at(path), mode);
    expect(await runsAs(at('bin/etcd'))).toBe('65534');
  });

  test('is unprivileged for an uploaded binary, a missing one, a relative path and a symlink loop', async () => {
    const at = installation();
    symlinkSync('loop', at('loop'));
    expect(await mayRunAsRoot(at('bin/etcd'), [at('opt')])).toBe(false);
    for (const path of [at('missing'), 'bin/sh', at('loop')]) expect(await mayRunAsRoot(path)).toBe(false);
  });
});
