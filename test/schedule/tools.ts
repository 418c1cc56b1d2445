/** Installs the tools that jobs declare before any job starts, so that no download competes with a running cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../support/programs.js';
import { ensurePrerequisite, type InstallableTool, isInstallable } from '../tools/tools.js';

export function installTools(files: readonly string[]): void {
  const tools = files.flatMap((file) => declaredTools(readFileSync(join(repoRoot, file), 'utf8')));
  for (const tool of new Set(tools)) ensurePrerequisite(tool);
}

/** Finds only literal arguments. `needs` installs any other tool when the test runs. */
export function declaredTools(source: string): InstallableTool[] {
  return [...source.matchAll(/\bneeds\(([^)]*)\)/g)].flatMap(([, list]) =>
    list!.split("'").filter(isInstallable),
  );
}
