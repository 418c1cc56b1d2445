/** Installs the tools that jobs declare before any job starts, so that no download competes with a running cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../support/programs.js';
import { ensurePrerequisite, type InstallableTool, isInstallable } from '../tools/tools.js';
import { isSuite, type TestJob } from './plan.js';

export function installTools(jobs: readonly TestJob[]): void {
  const files = jobs.filter((job) => !isSuite(job)).map(({ id }) => id);
  const tools = files.flatMap((file) => declaredTools(readFileSync(join(repoRoot, file), 'utf8')));
  for (const tool of new Set(tools)) ensurePrerequisite(tool);
}

/** Finds only literal arguments. `needs` installs any other tool when the test runs. */
export function declaredTools(source: string): InstallableTool[] {
  return [...source.matchAll(/\bneeds\(([^)]*)\)/g)].flatMap(([, list]) =>
    list!.split("'").filter(isInstallable),
  );
}
