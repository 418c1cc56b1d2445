import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from './paths.mjs';

it('a script reports an unknown option without a stack trace', () => {
  const { status, stderr } = spawnSync(process.execPath, [join(root, 'scripts/sim.mjs'), '--seed', '3'], {
    encoding: 'utf8',
  });
  expect(status).toBe(1);
  expect(stderr).toContain("error: Unknown option '--seed'");
  expect(stderr).not.toMatch(/^\s+at /m);
});
