// The version and the timestamp of the packages. Both follow from the commit, so builds are ordered and reproducible.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { capture } from '../scripts/setup/child.mjs';
import { root } from '../scripts/setup/paths.mjs';
import { warn } from '../scripts/setup/progress.mjs';

/** @typedef {{ hash: string, seconds: number, isModified: boolean }} SourceCommit */

/** 2026-01-01 */
const secondsWithoutCommit = 1_767_225_600;

/**
 * @param {string} tree the root of the sources
 * @param {NodeJS.ProcessEnv} environment SOURCE_DATE_EPOCH replaces the timestamp, and does not affect the version
 * @returns {Promise<{ version: string, seconds: number }>} a version such as 1.2.3+20270102033402.g6b39e0ec
 */
export async function sourceVersion(tree = root, environment = process.env) {
  const { version } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8'));
  const commit = (await readCheckout(tree)) ?? readArchivedCommit(tree);
  if (commit === undefined)
    warn(`the commit is unknown, so these packages cannot upgrade another build of ${version}`);
  const { SOURCE_DATE_EPOCH: epoch = '' } = environment;
  return {
    version: commit === undefined ? version : `${version}+${buildIdOf(commit)}`,
    seconds: /^\d+$/.test(epoch) ? Number(epoch) : (commit?.seconds ?? secondsWithoutCommit),
  };
}

/** @param {SourceCommit} commit @returns {string} */
function buildIdOf({ hash, seconds, isModified }) {
  const time = new Date(seconds * 1000).toISOString().replace(/\D/g, '').slice(0, 'YYYYMMDDhhmmss'.length);
  return `${time}.g${hash.slice(0, 8)}${isModified ? '.dirty' : ''}`;
}

/** @param {string} tree @returns {Promise<SourceCommit | undefined>} */
async function readCheckout(tree) {
  // Git would otherwise describe an unrelated repository in a parent directory.
  if (!existsSync(join(tree, '.git'))) return undefined;
  try {
    const head = lastCommitOf(
      await git(tree, 'rev-list', '--topo-order', '--reverse', '--timestamp', '--parents', 'HEAD', '--'),
    );
    if ((await git(tree, 'rev-parse', '--is-shallow-repository')) === 'true')
      warn('a shallow clone can build an earlier version than a full clone; run: git fetch --unshallow');
    const isModified = (await git(tree, 'status', '--porcelain', '--untracked-files=no')) !== '';
    if (isModified) warn('the version ends in .dirty, and stays the same until you commit your changes');
    return { ...head, isModified };
  } catch (error) {
    warn(`cannot read the Git history: ${error.message}`);
    return undefined;
  }
}

/**
 * Dates each commit at least a second after its parents, because a rebase gives many commits the same time.
 * @param {string} history a line with the time, hash and parents of each commit, parents first
 * @returns {{ hash: string, seconds: number }}
 */
function lastCommitOf(history) {
  /** @type {Map<string, number>} */
  const times = new Map();
  for (const line of history.split('\n')) {
    const [time, hash, ...parents] = line.split(' ');
    times.set(hash, Math.max(Number(time), ...parents.map((parent) => times.get(parent) + 1)));
  }
  const [hash, seconds] = [...times].at(-1);
  return { hash, seconds };
}

/** @param {string} tree @returns {SourceCommit | undefined} */
function readArchivedCommit(tree) {
  const match = /^(\w+) (\d+)/.exec(readFileSync(join(tree, 'packaging', 'archived-commit.txt'), 'utf8'));
  return match === null ? undefined : { hash: match[1], seconds: Number(match[2]), isModified: false };
}

/** @param {string} cwd @param {...string} args @returns {Promise<string>} */
async function git(cwd, ...args) {
  const { code, stdout, output } = await capture('git', ['--no-optional-locks', ...args], { cwd });
  if (code !== 0) throw new Error(output.trim());
  return stdout.trim();
}
