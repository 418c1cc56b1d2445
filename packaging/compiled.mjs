// The compiled code of a program, for a package that brings the Node that runs it: a quarter of the CPU of a short command.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { capture } from '../scripts/setup/child.mjs';
import { root } from '../scripts/setup/paths.mjs';

/**
 * @param {Record<string, Uint8Array>} sources the bundles, by their names in bundle/
 * @param {string} node the program that is packaged; where it cannot run there is no compiled code
 * @returns {Promise<{ path: string, contents: Uint8Array }[]>} bundle/start.cjs, which runs a bundle with the code beside it
 */
export async function compiledFiles(sources, node) {
  // Not the setup's scratch directory, which a concurrent setup deletes.
  const work = mkdtempSync(join(tmpdir(), 'compiled-'));
  try {
    for (const [name, source] of Object.entries(sources)) {
      const file = join(work, name);
      writeFileSync(file, source);
      // Seeds of V8's own are in the code otherwise, and each build would be another package.
      const made = await capture(node, [
        '--random-seed=1',
        join(root, 'packaging', 'compile.mjs'),
        file,
      ]).catch(() => undefined);
      if (made?.code !== 0) return [];
    }
    const code = readdirSync(work)
      .filter((name) => name.endsWith('.code'))
      .map((name) => ({ path: join('bundle', name), contents: readFileSync(join(work, name)) }));
    return [{ path: 'bundle/start.cjs', contents: await starter() }, ...code];
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function starter() {
  const result = await build({
    entryPoints: [join(root, 'packaging', 'start.mjs')],
    bundle: true,
    write: false,
    platform: 'node',
    target: 'node24',
    format: 'cjs',
    define: { 'import.meta.dirname': '__dirname' },
  });
  return result.outputFiles[0].contents;
}
