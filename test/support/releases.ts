/** The programs of earlier releases, bundled from git history with the installed dependencies and cached in .cache/releases. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { repoRoot } from './programs.js';

/** The commit of 0.6.0, the only other release that must work with this one. */
export const previousRelease = '67649a30';
/** The commit of 0.1.0, the first release with packages. This release can only upgrade it. */
export const oldestRelease = '27d9949';

const cache = join(repoRoot, '.cache', 'releases');
const names = ['agent', 'coordinator'] as const;

export type ReleasedPrograms = Readonly<Record<(typeof names)[number], string>>;

/** False in a shallow clone or a source archive. */
export function hasRelease(commit: string): boolean {
  return (
    existsSync(join(cache, commit)) ||
    spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repoRoot }).status === 0
  );
}

export async function releasedPrograms(commit: string): Promise<ReleasedPrograms> {
  const dir = join(cache, commit);
  if (!existsSync(dir)) {
    mkdirSync(cache, { recursive: true });
    const scratch = mkdtempSync(`${dir}-`);
    try {
      await bundle(commit, scratch);
      renameSync(join(scratch, 'out'), dir);
    } catch (error) {
      // A concurrent test run may have finished first.
      if (!existsSync(dir)) throw error;
    } finally {
      rmSync(scratch, { recursive: true });
    }
  }
  return { agent: join(dir, 'agent', 'main.js'), coordinator: join(dir, 'coordinator', 'main.js') };
}

/** Returns the path of a module with the exports of that release's protocol package. */
export async function releasedProtocol(commit: string): Promise<string> {
  return join(dirname((await releasedPrograms(commit)).agent), '..', 'protocol.mjs');
}

async function bundle(commit: string, source: string): Promise<void> {
  const { build } = await import('esbuild');
  const archive = join(source, 'source.tar');
  execFileSync(
    'git',
    ['archive', '-o', archive, commit, ...names, 'packages', 'package.json', 'tsconfig.base.json'],
    {
      cwd: repoRoot,
    },
  );
  execFileSync('tar', ['-xf', archive, '-C', source]);
  const projects = [...names, ...readdirSync(join(source, 'packages')).map((name) => `packages/${name}`)];
  const nodePaths = projects.map((path) => join(repoRoot, path, 'node_modules'));
  await build({
    entryPoints: [join(source, 'packages/protocol/src/index.ts')],
    outfile: join(source, 'out', 'protocol.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    nodePaths,
    logLevel: 'error',
  });
  for (const name of names) {
    const out = join(source, 'out', name);
    await build({
      entryPoints: [join(source, name, 'src', 'main.ts')],
      outfile: join(out, 'bundle', 'main.cjs'),
      bundle: true,
      platform: 'node',
      alias: {
        ...Object.fromEntries(
          projects.map((path) => [`@etcd-agent/${basename(path)}`, join(source, path, 'src', 'index.ts')]),
        ),
        '@etcd-agent/offsite/formats': join(source, 'packages', 'offsite', 'src', 'formats', 'index.ts'),
        '@etcd-agent/platform/exit': join(source, 'packages/platform/src/process/exit.ts'),
        '@etcd-agent/protocol/durations': join(source, 'packages/protocol/src/text/durations.ts'),
        '@etcd-agent/protocol/shell-quote': join(source, 'packages/protocol/src/text/shell-quote.ts'),
      },
      nodePaths,
      define: {
        'import.meta.dirname': '__dirname',
        'import.meta.filename': '__filename',
        'import.meta.url': 'urlOfBundle',
      },
      banner: {
        js: "'use strict';\nconst urlOfBundle = require('node:url').pathToFileURL(__filename).href;",
      },
      logLevel: 'error',
    });
    cpSync(join(source, name, 'package.json'), join(out, 'package.json'));
    cpSync(join(repoRoot, name, 'proto'), join(out, 'proto'), { recursive: true });
    cpSync(join(source, 'package.json'), join(out, '..', 'package.json'));
    writeFileSync(join(out, 'main.js'), "import './bundle/main.cjs';\n");
  }
}
