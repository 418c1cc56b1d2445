/** The files of the page. The build creates them from packages/page and writes them next to the bundle. */
import { readFile } from 'node:fs/promises';
import { bundleFolder } from '../../bundle-folder.js';

const types = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
};

/** Returns each file's content type and bytes by file name. */
export async function readPageAssets(): Promise<
  ReadonlyMap<string, { readonly type: string; readonly body: Buffer }>
> {
  const assets = Object.entries(types).map(
    async ([name, type]) => [name, { type, body: await readFile(new URL(name, bundleFolder)) }] as const,
  );
  return new Map(await Promise.all(assets));
}
