/** Tests directory access with a real second account. Requires root. */
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needsRoot } from '../testing/prerequisites.js';
import { temporaryDirectory } from '../testing/scratch.js';
import { firstForbiddenDirectory } from './forbidden-directory.js';

const nobody = { name: 'nobody', owner: { uid: 65_534, gid: 65_534 }, by: 'process' } as const;

test.runIf(needsRoot())(
  'reports the first directory in a path that the given account cannot enter',
  async () => {
    const top = temporaryDirectory();
    const closed = join(top, 'var lib', 'etcd');
    mkdirSync(join(closed, 'deeper'), { recursive: true });
    for (const each of [top, join(top, 'var lib')]) chmodSync(each, 0o755);
    chmodSync(closed, 0o700);
    expect(await firstForbiddenDirectory(nobody, ['/usr/bin', join(closed, 'deeper', 'not there yet')])).toBe(
      closed,
    );
    chmodSync(closed, 0o711);
    expect(
      await firstForbiddenDirectory(nobody, ['/usr/bin', join(closed, 'deeper', 'not there yet')]),
    ).toBeUndefined();
  },
);
