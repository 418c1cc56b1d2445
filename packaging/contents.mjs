// What is in a package, whatever its format: paths, modes and bytes, made from the build, the runtime and the files beside
// this one. Nothing here looks at a clock or at a directory's order.
import { existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { bundleProgram } from '../scripts/setup/esbuild.mjs';
import { root } from '../scripts/setup/paths.mjs';
import { commandsOf } from './commands.mjs';
import { compiledFiles } from './compiled.mjs';
import { completions } from './completion.mjs';
import { installedDocs } from './installed-docs.mjs';
import { copyrightFile, licencesOf } from './licences.mjs';
import { manualPage } from './manual.mjs';
import { folderOf } from './packages.mjs';
import { runtime, runtimePin } from './runtime.mjs';

/**
 * @typedef {{ path: string, mode: number, contents?: string | Uint8Array, from?: string, link?: string, kind?: 'configuration' | 'licence' | 'document' }} Entry
 *   `path`: on the host; the bytes are `contents`, or those of the file `from`; or it is a link to `link`
 * @typedef {{ version: string, seconds: number, architecture: 'amd64' | 'arm64' }} Release `seconds`: the moment that is written into it
 */

/**
 * What is the same in every format of a package.
 * @typedef {{ bundle: Awaited<ReturnType<typeof bundleProgram>>, node: { node: string, libatomic?: string, licence: string }, commands: import('./commands.mjs').Command }} Parts
 * @param {string} [standIn] a program to put in the place of Node's, without libatomic
 * @returns {Promise<Parts>}
 */
export async function partsOf({ program, isCompiled }, architecture, standIn) {
  // V8 reads the whole source at startup and keeps it in memory. Names are kept for stack traces.
  const compact = { minifyWhitespace: true, lineLimit: 500 };
  const bundle = await bundleProgram(program, compact);
  const node =
    standIn === undefined ? await runtime(architecture) : { node: standIn, licence: join(root, 'LICENSE') };
  // Compiling runs the packaged Node.js, and a build must not depend on whether this machine can emulate arm64.
  const files =
    isCompiled && standIn === undefined && architecture === 'amd64'
      ? await withCompiledCode(bundle.files, node.node)
      : bundle.files;
  return {
    bundle: { ...bundle, files },
    node,
    commands: await commandsOf(program),
  };
}

async function withCompiledCode(files, node) {
  const sourceOf = (name) => files.find(({ path }) => path === `bundle/${name}`).contents;
  const compiled = await compiledFiles(
    {
      'main.cjs': sourceOf('main.cjs'),
      'help.cjs': sourceOf('help.cjs'),
    },
    node,
  );
  return [...compiled, ...files.filter(({ path }) => !compiled.some((each) => each.path === path))];
}

/**
 * @param {(typeof import('./packages.mjs').packages)[number]} product
 * @param {'deb' | 'rpm'} format
 * @param {Release} release
 * @param {Parts} parts
 * @param {string} [carried] the file of the package that this one carries
 * @returns {Entry[]} sorted by path
 */
export function contentsOf(product, format, release, { bundle, node, commands }, carried) {
  const folder = folderOf(product);
  const carriedPath = carried && `${folder}/${basename(carried)}`;
  const { files, libraries } = bundle;
  const copyright = copyrightFile({
    folder,
    libraries: licencesOf(libraries),
    node: { version: runtimePin.version, text: readFileSync(node.licence, 'utf8') },
    libatomicVersion: runtimePin.libatomicVersion,
  });
  const manifest = { name: product.name, version: release.version, type: 'module', private: true };
  const entries = [
    { path: `/usr/bin/${product.command}`, mode: 0o755, contents: launcher(product, files, carriedPath) },
    ...(carried ? [{ path: carriedPath, mode: 0o644, from: carried }] : []),
    { path: `${folder}/bin/node`, mode: 0o755, from: node.node },
    ...(node.libatomic ? [{ path: `${folder}/lib/libatomic.so.1`, mode: 0o644, from: node.libatomic }] : []),
    { path: `${folder}/package.json`, mode: 0o644, contents: `${JSON.stringify(manifest, null, 2)}\n` },
    ...files.map(({ path, contents }) => ({ path: `${folder}/${path}`, mode: 0o644, contents })),
    ...product.files.map(({ from, link, path, configuration, mode = 0o644 }) => ({
      path,
      mode: link === undefined ? mode : 0o777,
      ...(link === undefined ? { contents: readFileSync(join(root, from)) } : { link }),
      ...(configuration ? { kind: 'configuration' } : {}),
    })),
    ...completionFiles(product, format, commands),
    manualFile(product, release, commands),
    ...aliasFiles(product),
    ...guides(product),
    ...documents[format](product, release, copyright),
  ];
  return entries.sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** The host's own Node is not asked for, and what somebody has set for it is not meant for this one. */
function launcher(product, files, carried) {
  const folder = folderOf(product);
  const run = (bundle, flags) =>
    `exec ${[`${folder}/bin/node`, ...flags].join(' ')} ${folder}/${bundle} "$@"`;
  const has = (name) => files.some(({ path }) => path === name);
  const start = (flags) => run('bundle/start.cjs', flags);
  const lines = has('bundle/start.cjs')
    ? [forStatus(start(['--min-semi-space-size=32'])), start(product.nodeFlags)]
    : [
        has('bundle/help.cjs') ? forHelp(run('bundle/help.cjs', [])) : '',
        run('bundle/main.cjs', product.nodeFlags),
      ];
  const variables = [
    ...(product.environment ?? []),
    ...(carried ? [`COORDINATOR_AGENT_PACKAGE=${carried}`] : []),
  ];
  const exported = variables.map((each) => `export ${each}\n`);
  return `#!/bin/sh
unset NODE_OPTIONS NODE_PATH
${exported.join('')}${lines.join('')}
`;
}

/** With a larger heap, `status` needs no garbage collection. This V8 flag does not invalidate compiled code. */
function forStatus(command) {
  return `case " $* " in
  *' --watch'*) ;;
  *' status '*) ${command} ;;
esac
`;
}

/** As run-program.mjs does it in a checkout. With flags for V8, Node compiles its own modules anew: that is a tenth of the time. */
function forHelp(command) {
  return `case " $* " in
  '  ' | *' help '* | *' -h '* | *' --help '* | *' -V '* | *' --version '*) ${command} ;;
esac
`;
}

function completionFiles({ command }, format, commands) {
  const { bash, zsh, fish } = completions(commands);
  const zshFolder = format === 'deb' ? 'vendor-completions' : 'site-functions';
  return [
    { path: `/usr/share/bash-completion/completions/${command}`, mode: 0o644, contents: bash },
    { path: `/usr/share/zsh/${zshFolder}/_${command}`, mode: 0o644, contents: zsh },
    { path: `/usr/share/fish/vendor_completions.d/${command}.fish`, mode: 0o644, contents: fish },
  ];
}

/** The same command by another name, with its manual page. */
function aliasFiles({ command, alias, manual: { section } }) {
  if (alias === undefined) return [];
  return [
    { path: `/usr/bin/${alias}`, mode: 0o755, contents: `#!/bin/sh\nexec /usr/bin/${command} "$@"\n` },
    {
      path: `/usr/share/man/man${section}/${alias}.${section}.gz`,
      mode: 0o644,
      contents: zipped(`.so man${section}/${command}.${section}\n`),
      kind: 'document',
    },
  ];
}

function manualFile({ command, manual }, release, commands) {
  const { section } = manual;
  const page = manualPage(commands, { ...manual, ...release });
  return {
    path: `/usr/share/man/man${section}/${command}.${section}.gz`,
    mode: 0o644,
    contents: zipped(page),
    kind: 'document',
  };
}

function guides({ name }) {
  return installedDocs(root).map(({ path, contents }) => ({
    path: `/usr/share/doc/${name}/${path}`,
    mode: 0o644,
    contents,
    kind: 'document',
  }));
}

const documents = {
  deb: ({ name }, release, copyright) => [
    { path: `/usr/share/doc/${name}/copyright`, mode: 0o644, contents: copyright },
    {
      path: `/usr/share/doc/${name}/changelog.gz`,
      mode: 0o644,
      contents: zipped(readFileSync(join(root, 'CHANGELOG.md'))),
    },
    {
      path: `/usr/share/doc/${name}/changelog.Debian.gz`,
      mode: 0o644,
      contents: zipped(debianChangelog(name, release)),
    },
    { path: `/usr/share/lintian/overrides/${name}`, mode: 0o644, contents: overrides(name) },
  ],
  rpm: ({ name }, _release, copyright) => [
    {
      path: `/usr/share/licenses/${name}/LICENSE`,
      mode: 0o644,
      contents: readFileSync(join(root, 'LICENSE')),
      kind: 'licence',
    },
    {
      path: `/usr/share/licenses/${name}/COPYING3`,
      mode: 0o644,
      contents: readFileSync(join(root, 'packaging', 'libatomic', 'COPYING3')),
      kind: 'licence',
    },
    { path: `/usr/share/licenses/${name}/copyright`, mode: 0o644, contents: copyright, kind: 'licence' },
  ],
};

/** The waivers of all packages, and those of this one. */
function overrides(name) {
  const files = ['lintian', `lintian-${name}`].map((file) => join(root, 'packaging', 'waivers', file));
  const texts = files.filter((file) => existsSync(file)).map((file) => readFileSync(file, 'utf8'));
  return texts.join('').replaceAll('@package@', name);
}

/** What has changed is in the changelog of the product, beside it. */
function debianChangelog(name, { version, seconds }) {
  const date = new Date(seconds * 1000).toUTCString().replace('GMT', '+0000');
  return `${name} (${version}-1) unstable; urgency=medium

  * Version ${version}. See changelog.gz for the changes.

 -- ${maintainer}  ${date}
`;
}

export const maintainer = 'etcd-agent maintainers <etcd-agent@localhost.localdomain>';

/** Node writes no time and no name into the header. */
function zipped(text) {
  return gzipSync(text, { level: 9 });
}
