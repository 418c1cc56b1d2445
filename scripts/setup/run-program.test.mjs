import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from './paths.mjs';

it("the launcher runs the demo's bundle until the first build has finished", ({ onTestFinished }) => {
  const checkout = mkdtempSync(join(tmpdir(), 'launcher-'));
  onTestFinished(() => rmSync(checkout, { recursive: true }));
  for (const path of ['scripts/setup', 'coordinator/bin', 'coordinator/package.json'])
    cpSync(join(root, path), join(checkout, path), { recursive: true });
  const write = (path, text) => {
    mkdirSync(dirname(join(checkout, path)), { recursive: true });
    writeFileSync(join(checkout, path), text);
  };
  const run = () =>
    spawnSync(process.execPath, ['coordinator/bin/coordinator.js', 'status'], {
      cwd: checkout,
      encoding: 'utf8',
    });

  expect(run()).toMatchObject({ status: 1, stderr: expect.stringMatching(/^error: .*\n.*npm run build\n$/) });

  write('coordinator/bundle/main.cjs', "console.log('bundle')");
  utimesSync(join(checkout, 'coordinator/bundle/main.cjs'), 1, 1);
  write('packages/protocol/tsconfig.tsbuildinfo', '');
  expect(run()).toMatchObject({ stdout: 'bundle\n', stderr: '' });

  write('coordinator/dist/main.js', "console.log('compiled')");
  write('coordinator/tsconfig.tsbuildinfo', '');
  expect(run().stdout).toBe('compiled\n');
});
