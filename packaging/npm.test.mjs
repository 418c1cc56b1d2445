/** What `npm install -g` makes of a tarball and of a git address: programs that run. */

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { root } from '../scripts/setup/paths.mjs';
import { expectServedPage } from '../test/support/served-page.ts';
import { packNpm } from './npm.mjs';

let work;
beforeAll(() => {
  // Outside of the checkout, whose node_modules would be found.
  work = mkdtempSync(join(tmpdir(), 'etcd-agent-npm-'));
});
afterAll(() => rmSync(work, { recursive: true, force: true }));

/** As a user with a prefix of their own does it. Returns how to run one of its commands. */
function installed(name, source) {
  const prefix = join(work, name);
  mkdirSync(prefix);
  // What npm has told this run of itself is not meant for another npm; where packages come from is.
  const env = Object.entries(process.env).filter(
    ([key]) =>
      !/^npm_(?!config_)|^npm_config_(global|prefix|local_prefix|global_prefix|user_agent)$/i.test(key),
  );
  execFileSync('npm', ['install', '-g', '--prefix', prefix, '--no-audit', '--no-fund', source], {
    cwd: work,
    env: Object.fromEntries(env),
    stdio: 'pipe',
  });
  return (command, ...args) =>
    execFileSync(join(prefix, 'bin', command), args, { cwd: work, encoding: 'utf8', stdio: 'pipe' });
}

function expectPrograms(run) {
  for (const command of ['coordinator', 'etcd-coordinator', 'etcd-agent'])
    expect(run(command, '--version')).toMatch(/^\d+\.\d+\.\d+(\+\d{14}\.g[\w.]+)?\n$/);
  writeFileSync(
    join(work, 'cluster.yaml'),
    run('coordinator', 'template').replace('rsa, size: 4096', 'ecdsa, size: 256'),
  );
  const state = mkdtempSync(join(work, 'state-'));
  expect(run('coordinator', '--state', join(state, 'new'), 'init', '-f', 'cluster.yaml')).toContain(
    '3 CAs, 3 nodes',
  );
}

// An installation from git compiles the whole workspace, which takes several minutes on a busy machine.
describe('npm install -g', { timeout: 900_000 }, () => {
  test('installs working commands from the tarball', async () => {
    expectPrograms(installed('tarball', await packNpm(work)));
    const files = join(work, 'tarball/lib/node_modules/etcd-agent/npm');
    await expectServedPage(join(work, 'tarball/bin/coordinator'));
    expect(readFileSync(join(files, 'LICENCES.txt'), 'utf8')).toMatch(/^preact \S+ \(MIT\)$/m);
  });

  test('builds and installs working commands from a git URL', () => {
    const repository = join(work, 'repository');
    const left = ['node_modules', 'dist', 'bundle', '.cache', '.git', 'out', 'npm'];
    cpSync(root, repository, {
      recursive: true,
      filter: (path) => relative(root, path) === '' || !left.includes(basename(path)),
    });
    const git = (...args) => execFileSync('git', ['-C', repository, ...args], { stdio: 'pipe' });
    git('init', '-q');
    git('add', '-A');
    git('-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '-q', '-m', 'all of it');
    expectPrograms(installed('git', `git+file://${repository}`));
  });
});
