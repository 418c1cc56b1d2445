/** The checkouts that a benchmark can run: the working tree, and an earlier commit for `--against`. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

export interface Checkout {
  readonly name: string;
  readonly root: string;
}

/** This file runs from test/dist. */
const root = resolve(import.meta.dirname, '../../../..');
const cache = join(root, '.cache');

export const workingTree: Checkout = { name: 'working tree', root };

/** Downloads that are keyed by version, so that checkouts can share them. */
const sharedCaches = ['pnpm', 'runtime'];

/**
 * Extracts a commit into .cache/commits and builds it with its own scripts and dependencies, because the bundler and the
 * launchers are part of what a benchmark compares. Exits with code 2 if git does not know the revision.
 */
export function buildCheckout(revision: string): Checkout {
  const args = ['rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) {
    process.stderr.write(`${revision} is not a commit; in a shallow clone, run git fetch --unshallow\n`);
    process.exit(2);
  }
  const commit = stdout.trim();
  const checkout = { name: commit.slice(0, 8), root: join(cache, 'commits', commit) };
  if (!existsSync(checkout.root)) extract(commit, checkout.root);
  process.stderr.write(`building ${checkout.name}\n`);
  // Standard output is reserved for the results.
  execFileSync(process.execPath, ['scripts/build.mjs'], { cwd: checkout.root, stdio: ['ignore', 2, 2] });
  return checkout;
}

function extract(commit: string, destination: string): void {
  mkdirSync(join(cache, 'commits'), { recursive: true });
  const partial = mkdtempSync(`${destination}-`);
  const archive = join(partial, 'source.tar');
  execFileSync('git', ['archive', '-o', archive, commit], { cwd: root });
  execFileSync('tar', ['-xf', archive, '-C', partial]);
  rmSync(archive);
  mkdirSync(join(partial, '.cache'));
  for (const name of sharedCaches.filter((each) => existsSync(join(cache, each))))
    symlinkSync(join(cache, name), join(partial, '.cache', name));
  renameSync(partial, destination);
}
