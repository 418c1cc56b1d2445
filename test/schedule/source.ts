/** Identifies the source code that a run tests. */
import { execFileSync } from 'node:child_process';
import { repoRoot } from '../support/programs.js';

export interface TestedSource {
  /** An abbreviated hash. It is all zeros outside a Git checkout, which selects the first shard and rotation. */
  readonly commit: string;
  /** The working tree may differ from the commit. */
  readonly isModified: boolean;
}

export function readSource(): TestedSource {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: repoRoot, encoding: 'utf8', stdio: 'pipe' });
  try {
    return { commit: git('rev-parse', 'HEAD').slice(0, 8), isModified: git('status', '--porcelain') !== '' };
  } catch {
    return { commit: '00000000', isModified: true };
  }
}
