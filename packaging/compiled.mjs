// The compiled code of a program, for a package that brings the Node that runs it: a quarter of the CPU of a short command.
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { capture } from '../scripts/setup/child.mjs';
import { nodeTarget } from '../scripts/setup/esbuild.mjs';
import { root } from '../scripts/setup/paths.mjs';

/**
 * @param {Record<string, Uint8Array>} sources the bundles, by their names in bundle/
 * @param {string} node the program that is packaged; where it cannot run there is no compiled code
 * @returns {Promise<{ path: string, contents: Uint8Array }[]>} the bundles, their code, and bundle/start.cjs, which runs them
 */
export async function compiledFiles(sources, node) {
  // Not the setup's scratch directory, which a concurrent setup deletes.
  const work = mkdtempSync(join(tmpdir(), 'compiled-'));
  try {
    const files = [{ path: 'bundle/start.cjs', contents: await starter() }];
    for (const [name, source] of Object.entries(sources)) {
      // The digest ties the code to its source, so that a command need not hash either at startup.
      const digest = createHash('sha256').update(source).digest('hex').slice(0, 16);
      const names = [name, `${name}-${digest}.code`];
      const paths = names.map((each) => join(work, each));
      writeFileSync(paths[0], Buffer.concat([Buffer.from(source), Buffer.from(`\n// ${digest}`)]));
      // Seeds of V8's own are in the code otherwise, and each build would be another package.
      const args = ['--random-seed=1', join(root, 'packaging', 'compile.mjs'), ...paths];
      const made = await capture(node, args).catch(() => undefined);
      if (made?.code !== 0) return [];
      files.push(
        ...names.map((each, at) => ({ path: join('bundle', each), contents: readFileSync(paths[at]) })),
      );
    }
    return files;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function starter() {
  // This module loads before the dependencies are installed.
  const { build } = await import('esbuild');
  const result = await build({
    entryPoints: [join(root, 'packaging', 'start.mjs')],
    bundle: true,
    write: false,
    platform: 'node',
    target: nodeTarget,
    format: 'cjs',
    tsconfigRaw: { compilerOptions: { alwaysStrict: true } },
    define: { 'import.meta.dirname': '__dirname' },
  });
  return result.outputFiles[0].contents;
}
