// Runs the release scripts with real gpg and sha256sum, and with stand-ins for the package build and the GitHub CLI.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { packageNames } from './assets.mjs';
import { changelogSection } from './notes.mjs';

const checkout = join(import.meta.dirname, '..', '..');
let root;
let assets;

const write = (path, text) => writeFileSync(join(root, path), text, { mode: 0o755 });
const read = (path) => readFileSync(join(root, path), 'utf8');
const buildWrites = (names) =>
  write(
    'scripts/package.mjs',
    `import { writeFileSync } from 'node:fs';
     writeFileSync('${root}/build', JSON.stringify([process.argv, process.env]));
     for (const name of ${JSON.stringify([...names, 'made-from.json'])}) writeFileSync('${assets}/' + name, name);`,
  );
const release = (args, env = {}) =>
  spawnSync(process.execPath, [join(root, 'scripts/release/main.mjs'), ...args], {
    encoding: 'utf8',
    env: { PATH: `${root}:${process.env.PATH}`, ...env },
  });

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'release-'));
  assets = join(root, 'packaging/out/release/assets');
  cpSync(import.meta.dirname, join(root, 'scripts/release'), { recursive: true });
  write('package.json', '{"version":"1.2.3"}');
  write(
    'CHANGELOG.md',
    '## 1.2.30\n\nlater\n\n## 1.2.3\n\n### Changes\n\n[new](docs/a.md) [b](#c)\n\n## 1.2.2\n\nolder\n',
  );
  buildWrites(packageNames('1.2.3'));
  write('releases', '[]');
  write(
    'gh',
    `#!/bin/sh
echo "$@" >> ${root}/calls
case "$1 $2" in
  'release list') cat ${root}/releases;;
  'repo view') echo '{"url":"https://git.example/o/r"}';;
  'release create') cat > ${root}/uploaded-notes;;
esac`,
  );
});
afterEach(() => rmSync(root, { recursive: true }));

test("without a key, the draft has every file, that version's changes and a notice that it is unsigned", () => {
  expect(release(['build', 'v1.2.3'], { RELEASE_GPG_KEY: '' })).toMatchObject({ status: 0 });
  expect(
    execFileSync('sha256sum', ['--check', 'SHA256SUMS'], { cwd: assets, encoding: 'utf8' }).match(/OK/g),
  ).toHaveLength(9);
  write('bundle', '{}');
  expect(release(['draft', 'v1.2.3'], { RELEASE_PROVENANCE: join(root, 'bundle') })).toMatchObject({
    status: 0,
  });

  const create = read('calls').trim().split('\n').at(-1);
  expect(create).toMatch(/^release create v1\.2\.3 --draft --verify-tag/);
  for (const name of [...packageNames('1.2.3'), 'SHA256SUMS', 'provenance.sigstore.json'])
    expect(create).toContain(`/${name}`);
  expect(readdirSync(assets).filter((name) => !/^\w[\w.-]*\w$/.test(name))).toEqual([]);
  const notes = read('uploaded-notes');
  expect(notes).toContain(
    '[new](https://git.example/o/r/blob/v1.2.3/docs/a.md) [b](https://git.example/o/r/blob/v1.2.3/CHANGELOG.md#c)',
  );
  expect(notes).toContain('These files are unsigned');
  expect(notes).not.toMatch(/older|later/);
});

test.runIf(spawnSync('gpg', ['--version']).status === 0)(
  "with a key, the notes' commands verify a download",
  () => {
    const homes = ['owner', 'user'].map((name) => join(root, name));
    for (const home of homes) mkdirSync(home, { mode: 0o700 });
    const shell = (home, script) =>
      execFileSync('sh', ['-ec', `trap 'gpgconf --kill gpg-agent' EXIT; ${script}`], {
        cwd: existsSync(assets) ? assets : root,
        env: { PATH: process.env.PATH, GNUPGHOME: home },
        encoding: 'utf8',
        stdio: 'pipe',
      });
    const key = shell(
      homes[0],
      "gpg --batch --passphrase '' --quick-generate-key a@example.org ed25519 sign; gpg -a --export-secret-keys",
    );
    const lockedKey = shell(
      homes[0],
      `locked='gpg --batch --pinentry-mode=loopback --passphrase secret'
       $locked --quick-generate-key b@example.org ed25519 sign; $locked -a --export-secret-keys b@example.org`,
    );
    for (const [badKey, message] of [
      [key.replaceAll('\n', ' '), 'keep its line breaks'],
      [lockedKey, 'must not have a passphrase'],
    ])
      expect(release(['build', 'v1.2.3'], { RELEASE_GPG_KEY: badKey }).stderr).toContain(message);
    expect(existsSync(join(root, 'build'))).toBe(false);

    expect(release(['build', 'v1.2.3'], { RELEASE_GPG_KEY: key })).toMatchObject({ status: 0 });
    expect(read('build')).toMatch(/--sign=[0-9A-F]{40}/);
    expect(read('build') + readFileSync(join(assets, 'release-key.asc'))).not.toContain('PRIVATE KEY');

    const commands = read('packaging/out/release/notes.md')
      .match(/(?<=^ {4}).*/gm)
      .join('\n');
    expect(shell(homes[1], commands)).toContain('.deb: OK');
    writeFileSync(join(assets, 'SHA256SUMS'), '\n', { flag: 'a' });
    expect(() => shell(homes[1], commands)).toThrow('BAD signature');
  },
);

test.each([
  ['a tag of another version', 'v1.2.4', () => {}, 'package.json has the version 1.2.3'],
  ['a tag that is no version', 'v1.2.3-rc1', () => {}, 'does not have the form'],
  ['a missing changelog section', 'v1.2.3', () => write('CHANGELOG.md', '## Unreleased\n'), 'no section'],
  [
    'a name that GitHub would change',
    'v1.2.3',
    () => buildWrites(packageNames('1.2.3+1')),
    'expected the files',
  ],
  ['a missing package', 'v1.2.3', () => buildWrites(packageNames('1.2.3').slice(1)), 'expected the files'],
])('%s fails the build, and leaves nothing to upload', (_, tag, prepare, message) => {
  prepare();
  expect(release(['build', tag])).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
  expect(release(['draft', 'v1.2.3']).stderr).toContain('there is no release');
});

test.each([
  ['Ctrl-C', "for (const pid of [process.ppid, process.pid]) process.kill(pid, 'SIGINT');"],
  ['a SIGTERM to the script alone', "process.kill(process.ppid, 'SIGTERM'); setTimeout(() => {}, 20_000);"],
])('%s stops the build and deletes its keyring', (_, build) => {
  mkdirSync(join(root, 'tmp'));
  write('scripts/package.mjs', build);
  expect(release(['build', 'v1.2.3'], { TMPDIR: join(root, 'tmp') })).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/failed: (interrupted|SIGINT)/),
  });
  expect(readdirSync(join(root, 'tmp'))).toEqual([]);
});

test('only the unchanged commit of the tag is built', () => {
  const git = (...args) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...args], {
      cwd: root,
      stdio: 'pipe',
    });
  git('init');
  git('add', 'package.json');
  git('commit', '--message=first');
  expect(release(['build', 'v1.2.3']).status).toBe(0);
  git('tag', '--message=release', 'v1.2.3');
  expect(release(['build', 'v1.2.3']).status).toBe(0);
  write('package.json', '{ "version": "1.2.3" }');
  expect(release(['build', 'v1.2.3']).stderr).toContain('uncommitted changes');
  git('commit', '--all', '--message=second');
  expect(release(['build', 'v1.2.3']).stderr).toContain('names another commit');
});

test('a rerun replaces a draft, but neither a published release nor an altered package is touched', () => {
  release(['build', 'v1.2.3']);
  expect(release(['draft', 'v1.2.4']).stderr).toContain('there is no release 1.2.4');
  write('releases', '[{"tagName":"v1.2.3","isDraft":false}]');
  expect(release(['draft', 'v1.2.3']).stderr).toContain('already published');
  expect(read('calls')).not.toMatch(/delete|create/);
  write('releases', '[{"tagName":"v1.2.3","isDraft":true}]');
  expect(release(['draft', 'v1.2.3']).status).toBe(0);
  expect(read('calls')).toMatch(/release delete v1\.2\.3 --yes\n[\s\S]*release create/);
  writeFileSync(join(assets, packageNames('1.2.3')[0]), 'altered');
  expect(release(['draft', 'v1.2.3']).stderr).toContain('do not match SHA256SUMS');
});

test('the file patterns of the READMEs and the current changelog section match a download', () => {
  const text = (name) => readFileSync(join(checkout, name), 'utf8');
  const { version } = JSON.parse(text('package.json'));
  const [upgrade] = changelogSection(text('CHANGELOG.md'), version).split('### How to roll back');
  const patterns = [text('README.md'), text('README.zh-CN.md'), upgrade]
    .join()
    .replaceAll('$(dpkg --print-architecture)', 'arm64')
    .replaceAll('$(arch)', 'aarch64')
    .match(/etcd-[\w.-]*\*[\w.]*\.(deb|rpm)/g);
  expect(patterns.length).toBeGreaterThan(3);
  for (const pattern of patterns) {
    const expression = new RegExp(`^${pattern.replaceAll('.', '\\.').replace('*', '.*')}$`);
    // apt and dnf refuse a package of another architecture, but --package chooses one for each host.
    expect(
      packageNames(version).filter((name) => expression.test(name)),
      pattern,
    ).toHaveLength(pattern.startsWith('etcd-coordinator') ? 1 : 2);
  }
});
