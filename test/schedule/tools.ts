/** Installs the tools that jobs declare before any job starts, so that no download competes with a running cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/programs.js';
import { type InstallableTool, isInstallable, provide } from '../tools/tools.js';

export function installTools(files: readonly string[]): void {
  const tools = files.flatMap((file) => declaredTools(readFileSync(join(root, file), 'utf8')));
  for (const tool of new Set(tools)) provide(tool);
}

/** Finds only literal arguments. `needs` installs any other tool when the test runs. */
export function declaredTools(source: string): InstallableTool[] {
  return [...source.matchAll(/\bneeds\(([^)]*)\)/g)].flatMap(([, list]) =>
    list!.split("'").filter(isInstallable),
  );
}
