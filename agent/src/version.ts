/** The program's version. A package records its build next to the bundle, and a checkout has only the workspace's version. */
import { readFileSync } from 'node:fs';

export const version: string = versionIn('../package.json') ?? versionIn('../../package.json')!;

function versionIn(manifest: string): string | undefined {
  return (JSON.parse(readFileSync(new URL(manifest, import.meta.url), 'utf8')) as { version?: string })
    .version;
}
