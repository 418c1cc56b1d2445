// The two programs as npm installs them: `npm/`, which package.json names. `npm install -g` takes it of a git address, where `prepare`
// makes it, or of the tarball that `npm run package` makes.
import { chmodSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from '../scripts/setup/child.mjs';
import { bundleProgram } from '../scripts/setup/esbuild.mjs';
import { root } from '../scripts/setup/paths.mjs';
import { licencesOf } from './licences.mjs';
import { sourceVersion } from './source-version.mjs';

const folder = join(root, 'npm');

/** By program: the name of its command. */
const commands = { agent: 'etcd-agent', coordinator: 'coordinator' };

/** Rebuilds `npm/` from the current sources. @param {string} [build] the programs' version @throws {Failure} */
export async function makeNpmFolder(build) {
  rmSync(folder, { recursive: true, force: true });
  const version = build ?? (await sourceVersion()).version;
  const libraries = new Set();
  for (const [program, command] of Object.entries(commands)) {
    const bundle = await bundleProgram(program);
    for (const each of bundle.libraries) libraries.add(each);
    // The launcher runs the whole program only.
    const files = bundle.files.filter(({ path }) => path !== join('bundle', 'help.cjs'));
    for (const { path, contents } of files) put(join(program, path), contents);
    put(join(program, 'package.json'), `${JSON.stringify({ name: command, version, private: true })}\n`);
    put(join('bin', `${command}.cjs`), launcher(program), 0o755);
  }
  const texts = licencesOf([...libraries]).map(
    ({ name, version: of, licence, text }) => `${name} ${of} (${licence})\n\n${text}\n`,
  );
  put('LICENCES.txt', texts.join(`\n${'-'.repeat(72)}\n\n`));
}

/** @param {string} out where the tarball goes @param {string} [build] @returns {Promise<string>} its path */
export async function packNpm(out, build) {
  await makeNpmFolder(build);
  const { name, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  mkdirSync(out, { recursive: true });
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', out], {
    log: 'npm-pack',
    what: 'npm could not pack the programs',
    next: 'npm run package',
  });
  // A name of its own: packages of Debian and EL begin in the same way.
  const tarball = join(out, `${name}-npm-${version}.tgz`);
  renameSync(join(out, `${name}-${version}.tgz`), tarball);
  return tarball;
}

function put(path, contents, mode = 0o644) {
  const file = join(folder, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, contents);
  chmodSync(file, mode);
}

/** Old syntax: an old Node must be able to say that it is too old. */
function launcher(program) {
  const { engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const [major, minor] = engines.node.replace('>=', '').split('.');
  return `#!/usr/bin/env node
var found = process.versions.node.split('.').map(Number);
if (found[0] < ${major} || (found[0] === ${major} && found[1] < ${minor})) {
  console.error('error: Node.js ${major}.${minor} or later is required; found ' + process.version);
  process.exit(1);
}
require('../${program}/bundle/main.cjs');
`;
}
