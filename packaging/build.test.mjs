/**
 * The packages as the tools make and judge them. A small program stands in for the runtime, which is a file that is copied as
 * it is: packing and linting a hundred megabytes again and again would show nothing more.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { cache, root } from '../scripts/setup/paths.mjs';
import { findProgram } from '../scripts/setup/system.mjs';
import { expectServedPage } from '../test/support/served-page.ts';
import { buildPackages } from './build.mjs';
import { lint, linters } from './check.mjs';
import { packages } from './packages.mjs';
import { findSigningKey } from './rpm.mjs';
import { packers, requireTools } from './tools.mjs';

let work;
let unable;
beforeAll(async () => {
  mkdirSync(cache, { recursive: true });
  work = mkdtempSync(join(cache, 'packaging-test-'));
  unable = await requireTools({ ...packers, ...linters, gpg: 'gnupg' }).catch((error) => error);
}, 300_000);
afterAll(() => rmSync(work, { recursive: true, force: true }));

/** Builds from a checkout, in a process of its own, as somebody elsewhere would. */
function build(checkout, out, { umask, env }) {
  const program = `
    process.umask(${umask});
    const { buildPackages } = await import('./packaging/build.mjs');
    const { availableFormats } = await import('./packaging/tools.mjs');
    const kinds = await availableFormats();
    await buildPackages({ kinds, release: { version: '1.2.3', seconds: 1_700_000_000 }, out: ${JSON.stringify(out)}, standIn: '/bin/true' });`;
  execFileSync(process.execPath, ['--input-type=module', '-e', program], {
    cwd: checkout,
    env: { ...process.env, ...env },
  });
  return readdirSync(out)
    .filter((name) => /\.(deb|rpm)$/.test(name))
    .sort();
}

describe('built packages', () => {
  let names = [];
  test('are byte-identical if rebuilt in another directory without git and with other user settings', ({
    skip,
  }) => {
    skip(unable !== undefined, String(unable));
    names = build(root, join(work, 'here'), { umask: 0o022, env: { TZ: 'UTC' } });
    expect(names).toEqual([
      'etcd-agent-1.2.3-1.x86_64.rpm',
      'etcd-agent_1.2.3-1_amd64.deb',
      'etcd-coordinator-1.2.3-1.x86_64.rpm',
      'etcd-coordinator_1.2.3-1_amd64.deb',
    ]);
    const elsewhere = join(work, 'a copy');
    copySources(elsewhere);
    build(elsewhere, join(work, 'there'), { umask: 0o077, env: { TZ: 'Asia/Tokyo', LANG: 'C', HOME: work } });
    for (const name of names) {
      const [here, there] = ['here', 'there'].map((folder) => readFileSync(join(work, folder, name)));
      expect(here.equals(there), name).toBe(true);
    }
  });

  test('include the same .rpm on a machine without apt and dpkg', ({ skip }) => {
    skip(unable !== undefined, String(unable));
    const bin = join(work, 'bin');
    mkdirSync(bin);
    for (const name of new Set(['/bin', '/usr/bin'].flatMap((folder) => readdirSync(folder)))) {
      const program = findProgram(name);
      if (program && !/^(apt|dpkg|which)/.test(name)) symlinkSync(program, join(bin, name));
    }
    const out = join(work, 'rpm-only');
    const built = build(root, out, { umask: 0o022, env: { PATH: bin } });
    expect(built).toEqual(['etcd-agent-1.2.3-1.x86_64.rpm', 'etcd-coordinator-1.2.3-1.x86_64.rpm']);
    for (const name of built)
      expect(readFileSync(join(out, name)).equals(readFileSync(join(work, 'here', name))), name).toBe(true);
  });

  test('for the coordinator contain the web page and the Preact license', async ({ skip }) => {
    skip(unable !== undefined, String(unable));
    const [rpm, deb] = names.slice(2).map((name) => join(work, 'here', name));
    const unpacked = join(work, 'unpacked');
    execFileSync('dpkg-deb', ['-x', deb, unpacked]);
    for (const listing of [execFileSync('dpkg-deb', ['-c', deb]), execFileSync('rpm', ['-qlp', rpm])])
      for (const name of ['index.html', 'page.js', 'page.css', 'icon.svg'])
        expect(String(listing)).toContain(`/bundle/${name}\n`);
    const copyright = readFileSync(join(unpacked, 'usr/share/doc/etcd-coordinator/copyright'), 'utf8');
    expect(copyright).toContain('License: MIT (preact)');
    // Run the real launcher in the unpacked tree, with this Node.js in place of the stand-in.
    const [launcher, node] = ['usr/bin/coordinator', 'usr/lib/etcd-coordinator/bin/node'].map((path) =>
      join(unpacked, path),
    );
    writeFileSync(launcher, readFileSync(launcher, 'utf8').replaceAll('/usr/lib/', `${unpacked}/usr/lib/`));
    rmSync(node);
    symlinkSync(process.execPath, node);
    await expectServedPage(launcher);
  });

  test('have no linter findings other than waived ones', async ({ skip }) => {
    skip(unable !== undefined, String(unable));
    const findings = await Promise.all(names.map((name) => lint(join(work, 'here', name))));
    // Waivers for the runtime and its licence, which are not there.
    expect(
      findings.flat().filter((line) => !/unused-override (?:old-fsf-address|.*\/bin\/node\])/.test(line)),
    ).toEqual([]);
  });
});

test('arm64 packages declare their architecture, and a signed .rpm verifies only with its key', async ({
  skip,
}) => {
  skip(unable !== undefined, String(unable));
  // A short path, because gpg-agent's socket is created in this directory.
  const home = mkdtempSync(join(tmpdir(), 'gpg-'));
  vi.stubEnv('GNUPGHOME', home);
  const output = (program, ...args) => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });
  onTestFinished(() => {
    output('gpgconf', '--homedir', home, '--kill', 'gpg-agent');
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true, force: true });
  });
  output('gpg', '--batch', '--passphrase', '', '--quick-generate-key', 'test@example.org', 'rsa2048', 'sign');
  await expect(findSigningKey('other@example.org')).rejects.toThrow(/found 0/);

  const options = {
    release: { version: '1.2.3', seconds: 1_700_000_000 },
    out: join(work, 'signed'),
    wanted: packages.slice(0, 1),
    architectures: ['arm64'],
    standIn: '/bin/true',
  };
  const [deb, rpm] = await buildPackages(options);
  expect([deb, rpm].map((file) => basename(file))).toEqual([
    'etcd-agent_1.2.3-1_arm64.deb',
    'etcd-agent-1.2.3-1.aarch64.rpm',
  ]);
  const database = ['--dbpath', join(home, 'rpmdb')];
  expect(output('dpkg-deb', '-f', deb, 'Architecture').trim()).toBe('arm64');
  expect(output('rpm', ...database, '-qp', '--qf', '%{ARCH}', rpm)).toBe('aarch64');
  const checksig = () => spawnSync('rpm', [...database, '--checksig', rpm], { encoding: 'utf8' });
  expect(checksig().stdout).not.toMatch(/signatures/i);

  // The unsigned package in the output directory must not be reused.
  const signingKey = await findSigningKey('test@example.org');
  const carrier = (await buildPackages({ ...options, wanted: packages.slice(1), signingKey })).at(-1);
  const carried = output('rpm', ...database, '-qp', '--dump', carrier)
    .split('\n')
    .find((line) => line.includes('.rpm '));
  expect(carried).toContain(`/${basename(rpm)} `);
  expect(carried).toContain(output('sha256sum', rpm).split(' ')[0]);
  expect(checksig().status).toBe(1);
  writeFileSync(join(home, 'key.asc'), output('gpg', '--armor', '--export'));
  output('rpm', ...database, '--import', join(home, 'key.asc'));
  expect(checksig()).toMatchObject({ status: 0, stdout: expect.stringContaining('signatures OK') });
});

describe('a malformed package', () => {
  test('is flagged by lintian', async ({ skip }) => {
    skip(unable !== undefined, String(unable));
    const tree = join(work, 'bad');
    mkdirSync(join(tree, 'DEBIAN'), { recursive: true });
    mkdirSync(join(tree, 'usr/bin'), { recursive: true });
    writeFileSync(join(tree, 'usr/bin/bad'), 'no program\n');
    chmodSync(join(tree, 'usr/bin/bad'), 0o777);
    writeFileSync(
      join(tree, 'DEBIAN/control'),
      'Package: bad\nVersion: 1\nArchitecture: all\nMaintainer: x <x@y.org>\nDescription: bad\n',
    );
    const file = join(work, 'bad_1_all.deb');
    execFileSync('dpkg-deb', ['--root-owner-group', '--build', tree, file]);
    expect((await lint(file)).join('\n')).toMatch(/E: bad: no-copyright-file/);
  });

  test('is flagged by rpmlint', async ({ skip }) => {
    skip(unable !== undefined, String(unable));
    const spec = join(work, 'bad.spec');
    writeFileSync(
      spec,
      'Name: bad\nVersion: 1\nRelease: 1\nSummary: bad\nLicense: whatever\nBuildArch: noarch\n%description\nbad\n%install\nmkdir -p %{buildroot}/usr/bin\ntouch %{buildroot}/usr/bin/bad\n%files\n%attr(0777, root, root) /usr/bin/bad\n',
    );
    execFileSync('rpmbuild', ['-bb', '--define', `_topdir ${work}/rpmbuild`, spec], { stdio: 'ignore' });
    expect((await lint(join(work, 'rpmbuild/RPMS/noarch/bad-1-1.noarch.rpm'))).join('\n')).toMatch(
      /invalid-license/,
    );
  });
});

/** What packages are made of, without git and without anything that a build has made but dist. */
function copySources(to) {
  mkdirSync(to);
  for (const name of [
    'package.json',
    'pnpm-lock.yaml',
    'LICENSE',
    'CHANGELOG.md',
    'docs',
    'packaging',
    'scripts',
    'agent',
    'coordinator',
    'packages',
  ]) {
    cpSync(join(root, name), join(to, name), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (source) => !/\/(packaging\/out|bundle|(agent|coordinator)\/proto)$/.test(source),
    });
  }
  // Thousands of files: linked, not copied.
  execFileSync('cp', ['-al', join(root, 'node_modules'), join(to, 'node_modules')]);
}
