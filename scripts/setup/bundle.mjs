// One bundle per program, made by esbuild from the TypeScript sources. A program loads hundreds of small files otherwise, and
// finding them is half of the CPU of its start. Only bin/ loads a bundle; tests and other packages go on using dist.
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { bundledProjects, bundleProgram } from './esbuild.mjs';
import { root } from './paths.mjs';
import { step } from './progress.mjs';

const programs = ['agent', 'coordinator'];

/** Makes `agent/bundle/` and `coordinator/bundle/` unless they are those of the present sources. @throws {Failure} */
export async function bundle() {
  const inputs = fingerprint();
  const stale = programs.filter((program) => !isMadeFrom(program, inputs));
  if (stale.length === 0) return;
  await step('bundling (esbuild)', async () => {
    const bundles = await Promise.all(stale.map((program) => bundleProgram(program)));
    for (const [index, program] of stale.entries()) install(program, bundles[index].files, inputs);
  });
}

/** Puts a bundle in place under programs that may be running: each file changes over by one rename. */
function install(program, files, inputs) {
  const own = join(root, program);
  // An interrupted installation must not match the previous stamp.
  rmSync(stampOf(program), { force: true });
  for (const { path, contents } of files) {
    const file = join(own, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.new`, contents);
    renameSync(`${file}.new`, file);
  }
  const made = files.map(({ path }) => path);
  writeFileSync(stampOf(program), JSON.stringify({ inputs, files: made }));
  // Of bundles before.
  const kept = [...made.map((path) => basename(path)), basename(stampOf(program))];
  for (const name of readdirSync(join(own, 'bundle')))
    if (!kept.includes(name)) rmSync(join(own, 'bundle', name), { force: true });
}

function isMadeFrom(program, inputs) {
  const stamp = readStamp(program);
  return stamp?.inputs === inputs && stamp.files.every((path) => existsSync(join(root, program, path)));
}

/** Of everything that decides what is in a bundle. */
function fingerprint() {
  const hash = createHash('sha256');
  // The lockfile names the versions of all that is bundled, and of esbuild.
  const recipe = ['bundle.mjs', 'esbuild.mjs'].map((name) => join(import.meta.dirname, name));
  for (const file of [join(root, 'pnpm-lock.yaml'), ...recipe]) hash.update(readFileSync(file));
  for (const project of bundledProjects()) {
    for (const file of sourcesOf(project))
      hash.update(`${relative(root, file)}\0`).update(readFileSync(file));
    // The launcher ignores a bundle that is older than the compiler's output (run-program.mjs).
    const info = statSync(join(project, 'tsconfig.tsbuildinfo'), { throwIfNoEntry: false });
    hash.update(`${info?.mtimeMs} ${info?.size}\n`);
  }
  return hash.digest('hex');
}

/** @param {string} project @returns {string[]} */
function sourcesOf(project) {
  const files = ['src', 'static']
    .map((name) => join(project, name))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((name) => join(folder, name)))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  return [join(project, 'package.json'), ...files.sort()];
}

function readStamp(program) {
  try {
    return JSON.parse(readFileSync(stampOf(program), 'utf8'));
  } catch {
    return undefined;
  }
}

function stampOf(program) {
  return join(root, program, 'bundle', 'made-from.json');
}
