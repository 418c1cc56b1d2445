/** Fetches official Node.js builds from the npm registry, to test the oldest supported release. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { repoRoot } from './programs.js';

const run = promisify(execFile);

/** Returns the path of the `node` binary, which is cached in `.cache/bin`. */
export async function nodeReleaseBinary(version: string): Promise<string> {
  const path = join(repoRoot, '.cache', 'bin', `node-${version}`);
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  const cwd = mkdtempSync(`${path}.`);
  try {
    const { stdout } = await run('npm', ['pack', '--silent', `node-linux-${process.arch}@${version}`], {
      cwd,
    });
    await run('tar', ['-xzf', stdout.trim(), '--no-same-owner', 'package/bin/node'], { cwd });
    renameSync(join(cwd, 'package', 'bin', 'node'), path);
    return path;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
