// A program made into one file by esbuild, and its help into another: for a checkout (bundle.mjs here) and for packages (packaging/contents.mjs).
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Failure } from './failure.mjs';
import { root } from './paths.mjs';

/** The oldest Node.js that runs a bundle, as esbuild names it. */
export const nodeTarget = 'node26';

// A module of CommonJS has all of these but the last, which it gets here. Files are found by where a bundle is: always bundle/.
const importMeta = {
  'import.meta.dirname': '__dirname',
  'import.meta.filename': '__filename',
  'import.meta.url': 'urlOfBundle',
};
// What was a module is strict.
const banner = "'use strict';\nconst urlOfBundle = require('node:url').pathToFileURL(__filename).href;";
// The options of the tsconfig files that affect the generated code.
const compilerOptions = {
  alwaysStrict: true,
  useDefineForClassFields: true,
  verbatimModuleSyntax: true,
  jsx: 'react-jsx',
  jsxImportSource: 'preact',
};

/**
 * Bundles `agent` or `coordinator` from its TypeScript sources, with all that it uses. Nothing is written.
 * @param {'agent' | 'coordinator'} program
 * @param {import('esbuild').BuildOptions} [options] additional options for bundle/main.cjs
 * @returns {Promise<{ files: { path: string, contents: Uint8Array }[], libraries: string[] }>} files by their path in the
 *   program's own folder, bundle/main.cjs the last; `libraries`: folders of all npm packages of which something is inside
 * @throws {Failure} with esbuild's message
 */
export async function bundleProgram(program, options = {}) {
  const main = await bundleEntry(program, 'main', {
    ...options,
    plugins: [withoutAge, withUnitScript],
  });
  const age = await bundleEntry(program, 'age', {
    entryPoints: [createRequire(join(root, 'packages', 'offsite', 'package.json')).resolve('age-encryption')],
  });
  const page = program === 'coordinator' ? await bundlePage() : [];
  const libraries = librariesOf([main, age, ...page].flatMap(({ metafile }) => Object.keys(metafile.inputs)));
  // All that is in it is in main.cjs, too.
  const help = existsSync(join(root, program, 'src', 'help.ts'))
    ? [await bundleEntry(program, 'help', { minify: true, plugins: [withoutCommands] })]
    : [];
  const workers =
    program === 'agent'
      ? [await bundleEntry(program, 'database-worker', { plugins: [onlyUsedModules] })]
      : [];
  const files = [...page, ...help, ...workers, age, main].map(({ path, contents }) => ({ path, contents }));
  return { files: [...protoFiles(libraries), ...files], libraries };
}

/** @returns {Promise<{ path: string, contents: Uint8Array, metafile: import('esbuild').Metafile }>} */
async function bundleEntry(program, entry, more = {}) {
  // Only here: this file is also loaded before anything has been installed.
  const { build } = await import('esbuild');
  const path = join('bundle', `${entry}.cjs`);
  const options = {
    absWorkingDir: root,
    entryPoints: [join(root, program, 'src', `${entry}.ts`)],
    alias: sourceAliases(),
    // Beside src/: paths such as ../package.json are right from both.
    outfile: join(root, program, path),
    bundle: true,
    write: false,
    metafile: true,
    platform: 'node',
    target: nodeTarget,
    // CommonJS starts quicker than modules do, and what is imported by a command is still evaluated when it is asked for.
    format: 'cjs',
    // None is left, of built-in modules either: a vm.Script cannot import (compiled-code.mjs).
    supported: { 'dynamic-import': false },
    tsconfigRaw: { compilerOptions },
    define: importMeta,
    banner: { js: banner },
    // Packages have them whole, in a file of their own.
    legalComments: 'none',
    logLevel: 'silent',
    // Any other form of it would be nothing, without a word.
    logOverride: { 'empty-import-meta': 'error' },
    ...more,
  };
  const result = await build(options).catch((error) => {
    throw new Failure({
      what: `the ${program} could not be bundled`,
      where: 'esbuild',
      cause: error.message,
      next: 'fix the errors above, then run the same command again',
    });
  });
  const [output] = result.outputFiles;
  const contents = options.platform === 'node' ? Buffer.from(asciiOnly(output.text)) : output.contents;
  return { path, contents, metafile: result.metafile };
}

/**
 * The directories of the workspace packages that can be part of a bundle.
 * @returns {string[]}
 */
export function bundledProjects() {
  const packages = readdirSync(join(root, 'packages')).map((name) => join('packages', name));
  return ['agent', 'coordinator', ...packages.sort()]
    .map((project) => join(root, project))
    .filter((project) => existsSync(join(project, 'package.json')));
}

/**
 * Maps each export of a workspace package to its source file, so that bundling does not need dist/.
 * @returns {Record<string, string>}
 */
function sourceAliases() {
  return Object.fromEntries(
    bundledProjects().flatMap((project) => {
      const { name, exports = {} } = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
      return Object.entries(exports).map(([subpath, { default: compiled }]) => [
        join(name, subpath),
        join(project, compiled.replace(/^\.\/dist\/(.*)\.js$/, 'src/$1.ts')),
      ]);
    }),
  );
}

/**
 * V8 keeps the source in memory, with two bytes per character if any character needs them. esbuild escapes strings and
 * identifiers, but not comments and regular expressions.
 */
function asciiOnly(source) {
  return source.replace(
    /[\u0080-\uffff]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** The page of `coordinator ui`. Its files are separate, so that other commands do not read them at startup. */
async function bundlePage() {
  const source = (...path) => [join(root, 'packages', 'page', ...path)];
  const forBrowsers = {
    platform: 'browser',
    target: ['chrome123', 'firefox120', 'safari17.5'],
    format: 'iife',
    minify: true,
    define: {},
    banner: {},
    loader: { '.html': 'copy', '.svg': 'copy' },
  };
  const entries = {
    'page.js': source('src', 'main.tsx'),
    'page.css': source('static', 'page.css'),
    'index.html': source('static', 'index.html'),
    'icon.svg': source('static', 'icon.svg'),
  };
  return Promise.all(
    Object.entries(entries).map(async ([name, entryPoints]) => {
      const path = join('bundle', name);
      const outfile = join(root, 'coordinator', path);
      const made = await bundleEntry('coordinator', name, { ...forBrowsers, entryPoints, outfile });
      return { ...made, path };
    }),
  );
}

/** Few commands encrypt, so the age library is a separate file that the others do not read at startup. */
const withoutAge = {
  name: 'without-age',
  setup(build) {
    build.onResolve({ filter: /^age-encryption$/ }, () => ({ path: './age.cjs', external: true }));
  },
};

/** A running agent keeps its own version of the script while a package upgrade replaces its files. */
const withUnitScript = {
  name: 'with-unit-script',
  setup(build) {
    const text = readFileSync(join(root, 'packages', 'platform', 'static', 'etcd-unit.sh'), 'utf8');
    build.onLoad({ filter: /unit-script-source\.ts$/ }, () => ({
      contents: `export const unitScriptSource = () => ${JSON.stringify(text)};`,
    }));
  },
};

/** Drops the modules that a package's index exports but the bundle does not use, including their schemas and libraries. */
const onlyUsedModules = {
  name: 'only-used-modules',
  setup(build) {
    build.onResolve(
      { filter: /^(\.|node:|@etcd-agent\/)/ },
      async ({ path, kind, resolveDir, pluginData }) => {
        if (pluginData === 'nested') return undefined;
        return {
          ...(await build.resolve(path, { kind, resolveDir, pluginData: 'nested' })),
          sideEffects: false,
        };
      },
    );
  },
};

/** For help.js: it imports commands and never runs one. The one program that it does run is the whole one, in the bundle beside it. */
const withoutCommands = {
  name: 'without-commands',
  setup(build) {
    build.onResolve({ filter: /./ }, ({ kind, path }) =>
      kind === 'dynamic-import'
        ? { path: path === './main.js' ? './main.cjs' : path, external: true }
        : undefined,
    );
    // Commander starts a program for a command that is one, and there is none. To load this takes as long as all of commander.
    build.onResolve({ filter: /^(node:)?child_process$/ }, () => ({ path: 'none', namespace: 'empty' }));
    build.onLoad({ filter: /./, namespace: 'empty' }, () => ({ contents: 'module.exports = {};' }));
  },
};

/** Folders of npm packages; a file of ours has none. */
function librariesOf(inputs) {
  const folders = inputs.map((input) => /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input)?.[0]);
  return [...new Set(folders.filter((folder) => folder !== undefined))]
    .sort()
    .map((folder) => join(root, folder));
}

/** etcd3 reads these from ../proto while it is loaded; nothing else in a bundle reads files of its library. */
function protoFiles(libraries) {
  const etcd3 = libraries.find((folder) => folder.endsWith('/node_modules/etcd3'));
  if (etcd3 === undefined) return [];
  return ['auth.proto', 'kv.proto', 'rpc.proto'].map((name) => ({
    path: join('proto', name),
    contents: readFileSync(join(etcd3, 'proto', name)),
  }));
}
