import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { comparePackageVersions } from '../packages/protocol/dist/index.js';
import { root } from '../scripts/setup/paths.mjs';
import { findProgram } from '../scripts/setup/system.mjs';
import { sourceVersion } from './source-version.mjs';

const noon = Date.parse('2027-01-02T12:00:00Z') / 1000;
let tree;
let stderr;

beforeEach(() => {
  tree = mkdtempSync(join(tmpdir(), 'source-version-'));
  mkdirSync(join(tree, 'packaging'));
  writeFileSync(join(tree, 'package.json'), '{ "version": "1.2.3" }');
  writeFileSync(join(tree, 'packaging/archived-commit.txt'), '$Format:%H %ct$\n');
  stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
});
afterEach(() => {
  stderr.mockRestore();
  rmSync(tree, { recursive: true });
});

function git(args, seconds = noon) {
  const env = { PATH: process.env.PATH, GIT_COMMITTER_DATE: `${seconds} +0900` };
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];
  return execFileSync('git', [...identity, ...args.split(' ')], {
    cwd: tree,
    env,
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

const versionOf = async (directory = '.') => (await sourceVersion(join(tree, directory), {})).version;

function commit(seconds) {
  git('commit --all --allow-empty -m change', seconds);
  return versionOf();
}

/** Also asks the package managers that this machine has. */
function expectAscending(versions) {
  for (let at = 1; at < versions.length; at += 1) {
    const [earlier, later] = versions.slice(at - 1);
    const claim = `${earlier} < ${later}`;
    expect(comparePackageVersions(`${earlier}-1`, `${later}-1`), claim).toBeLessThan(0);
    if (findProgram('dpkg'))
      expect(
        spawnSync('dpkg', ['--compare-versions', `${earlier}-1`, 'lt', `${later}-1`]).status,
        claim,
      ).toBe(0);
    const macro = `%{lua:print(rpm.vercmp("${earlier}", "${later}"))}`;
    if (findProgram('rpm')) expect(Number(execFileSync('rpm', ['--eval', macro])), claim).toBe(-1);
  }
}

test('a tree without history has the plain version and a fixed time, with a warning', async () => {
  expect(await sourceVersion(tree, {})).toEqual({ version: '1.2.3', seconds: 1_767_225_600 });
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining('cannot upgrade another build'));
});

test('an unreadable history is reported, and does not fail the build', async () => {
  writeFileSync(join(tree, '.git'), 'damaged');
  expect(await versionOf()).toBe('1.2.3');
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining('cannot read the Git history'));
});

describe.runIf(findProgram('git'))('in a repository', () => {
  let first;
  beforeEach(async () => {
    copyFileSync(join(root, '.gitattributes'), join(tree, '.gitattributes'));
    git('init');
    git('add .');
    first = await commit(noon);
  });

  test('the version names the commit, and SOURCE_DATE_EPOCH changes only the timestamp', async () => {
    const version = `1.2.3+20270102120000.g${git('rev-parse HEAD').slice(0, 8)}`;
    expect(await sourceVersion(tree, {})).toEqual({ version, seconds: noon });
    expect(await sourceVersion(tree, { SOURCE_DATE_EPOCH: '7' })).toEqual({ version, seconds: 7 });
    expect(stderr).not.toHaveBeenCalled();
  });

  test('a later commit is later, also in the same second or with a clock that was set back', async () => {
    const later = [await commit(noon), await commit(noon - 3600), await commit(noon + 60)];
    expectAscending(['1.2.2', '1.2.3', first, ...later]);
  });

  test('a merge is later than the merged branch', async () => {
    git('checkout -b side');
    const side = await commit(noon + 3600);
    git('checkout -');
    git('merge --no-ff -m merge side');
    expectAscending([side, await versionOf()]);
  });

  test('uncommitted changes sort between their commit and the next', async () => {
    writeFileSync(join(tree, 'package.json'), '{"version":"1.2.3"}');
    expectAscending([first, await versionOf(), await commit(noon)]);
  });

  test('a clone, a shallow clone and a source archive have the version of their commit', async () => {
    const version = await commit(noon + 60);
    git('clone . full');
    git('clone --no-local --depth 1 . shallow');
    git('archive --prefix archive/ -o source.tar HEAD');
    execFileSync('tar', ['-xf', 'source.tar'], { cwd: tree });
    for (const copy of ['full', 'shallow', 'archive']) expect(await versionOf(copy), copy).toBe(version);
  });

  test("a copy inside another repository does not get that repository's commit", async () => {
    for (const name of ['package.json', 'packaging'])
      cpSync(join(tree, name), join(tree, 'vendor', name), { recursive: true });
    expect(await versionOf('vendor')).toBe('1.2.3');
  });
});
