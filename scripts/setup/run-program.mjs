// Runs a program of this checkout: its bundle, which is the same in one file and halves the CPU of a start. A package has a start
// of its own (packaging/contents.mjs).
import { appendFileSync, existsSync, readdirSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from './paths.mjs';

/** @param {'agent' | 'coordinator'} program @param {string} [commandFlags] V8 flags for a command, but not for its help */
export async function runProgram(program, commandFlags) {
  // Nobody has installed a checkout. Tests say that somebody has, by an empty one.
  process.env.COORDINATOR_CHECKOUT ??= root;
  const bundle = join(root, program, 'bundle', 'main.cjs');
  const help = join(root, program, 'bundle', 'help.cjs');
  // The compiler writes this file last. Until the first build has finished, only the demo's bundle can run.
  const isCompiled = existsSync(join(root, program, 'tsconfig.tsbuildinfo'));
  if (program === 'coordinator') recordSuccess(process.env.ETCD_AGENT_TEST_COMMAND_LOG);
  if (!isCompiled && !existsSync(bundle)) {
    process.stderr.write(`error: the ${program} in ${root} is not built yet\n  next:  npm run build\n`);
    process.exitCode = 1;
  } else if (isCompiled && !isUpToDate(bundle))
    await import(pathToFileURL(join(root, program, 'dist', 'main.js')).href);
  else if (asksForHelp(process.argv.slice(2)) && existsSync(help)) createRequire(import.meta.url)(help);
  else {
    const { runBundle, setCommandFlags } = await import('./compiled-code.mjs');
    if (commandFlags !== undefined) setCommandFlags(commandFlags);
    runBundle(bundle);
  }
}

/** Lets the test runner check that every command is tested. @param {string | undefined} log */
function recordSuccess(log) {
  if (!log) return;
  const line = `${JSON.stringify(process.argv.slice(2))}\n`;
  process.once('exit', (code) => {
    try {
      if (code === 0) appendFileSync(log, line);
    } catch {
      // A test may run the command as a user who cannot write to the log.
    }
  });
}

/** Perhaps: help.cjs itself finds out, and runs main.cjs where it was mistaken. The packages have the same list (packaging/contents.mjs). */
function asksForHelp(words) {
  return words.length === 0 || words.some((word) => /^(help|-h|--help|-V|--version)$/.test(word));
}

/**
 * `npm run build` makes the bundle after the compiler. Who ran only the compiler must not be shown yesterday's program, so a
 * bundle that is older than what the compiler last said of any project is passed over. In doubt the answer is no: dist is
 * slower, and always right.
 */
function isUpToDate(bundle) {
  try {
    const madeMs = statSync(bundle).mtimeMs;
    const packages = readdirSync(join(root, 'packages')).map((name) => join('packages', name));
    return ['agent', 'coordinator', ...packages].every((project) => {
      const compiled = join(root, project, 'tsconfig.tsbuildinfo');
      return (statSync(compiled, { throwIfNoEntry: false })?.mtimeMs ?? 0) <= madeMs;
    });
  } catch {
    return false;
  }
}
