/** `npm run test:mutation`: installs Stryker into .cache on first use, and runs it on the named files. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { acquireLock, LockedError } from '@etcd-agent/platform';
import { jobSeconds } from '../jobs.js';
import { repoRoot } from '../support/programs.js';

const usage = `Usage: npm run test:mutation -- FILE[:FIRST-LAST]... [TEST_FILE...]

Changes the files, or those lines, in a copy of the checkout, and lists the changes that no unit test detects.
Without a TEST_FILE, it uses every quick unit test that imports a FILE.`;

const strykerVersion = '10.3.0';
const cacheDir = join(repoRoot, '.cache');
const strykerDir = join(cacheDir, 'stryker');

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  if (args.includes('--help') || args.includes('-h')) {
    console.log(usage);
    return 0;
  }
  const paths = args.map((arg) => relative(repoRoot, resolve(process.env.INIT_CWD ?? '.', arg)));
  const tests = paths.filter((path) => path.endsWith('.test.ts'));
  const sources = paths.filter((path) => !tests.includes(path));
  const problem = paths.map(problemOf).find((each) => each !== undefined);
  if (problem !== undefined) return usageError(problem);
  if (sources.length === 0) return usageError('name at least one source file');
  return runExclusively(() => mutate(sources, tests));
}

/** Runs share the installation and the report. An interrupted Stryker leaves its copy of the checkout behind. */
async function runExclusively(action: () => Promise<number>): Promise<number> {
  mkdirSync(strykerDir, { recursive: true });
  const lock = await acquireLock(join(strykerDir, 'lock'), 'mutation tests').catch((error: unknown) => {
    if (error instanceof LockedError) return error;
    throw error;
  });
  if (lock instanceof LockedError) {
    console.error(`error: process ${lock.holderPid} is already running mutation tests in this checkout`);
    return 1;
  }
  try {
    return await action();
  } finally {
    for (const copy of readdirSync(cacheDir).filter((name) => name.startsWith('sandbox-')))
      rmSync(join(cacheDir, copy), { recursive: true, force: true, maxRetries: 3 });
    await lock.release();
  }
}

async function mutate(sources: readonly string[], tests: readonly string[]): Promise<number> {
  if (!(await installStryker())) return 1;
  // Stryker's own `testFiles` option reports every mutant of a module-level constant as a survivor.
  if (tests.length > 0) process.env.ETCD_AGENT_MUTATION_TESTS = tests.join();
  return run(join(strykerDir, 'node_modules/.bin/stryker'), [
    'run',
    'test/mutation/stryker.config.json',
    `--mutate=${sources.join()}`,
  ]);
}

/** Stryker would report success for lines that the file does not have. */
function problemOf(argument: string): string | undefined {
  if (argument.startsWith('-')) return `unknown option ${argument}`;
  const [path = '', range] = argument.split(/:(.*)/);
  if (!isTypeScriptFile(path)) return `${path} is not a TypeScript file of this checkout`;
  if (path in jobSeconds) return `${path} is a job; name only quick unit tests`;
  if (range === undefined) return undefined;
  const lineCount = readFileSync(join(repoRoot, path), 'utf8').trimEnd().split('\n').length;
  const [first = 0, last = 0] = /^\d+-\d+$/.test(range) ? range.split('-').map(Number) : [];
  if (first >= 1 && first <= last && last <= lineCount) return undefined;
  return `${argument}: expected a line range within 1-${lineCount}`;
}

function isTypeScriptFile(path: string): boolean {
  const isFile = statSync(join(repoRoot, path), { throwIfNoEntry: false })?.isFile() ?? false;
  return isFile && /\.tsx?$/.test(path) && !path.startsWith('..');
}

function usageError(message: string): number {
  console.error(`error: ${message}\n\n${usage}`);
  return 2;
}

async function installStryker(): Promise<boolean> {
  const marker = join(strykerDir, `installed-${strykerVersion}`);
  if (existsSync(marker)) return true;
  console.log(`Installing Stryker ${strykerVersion} into .cache/stryker`);
  const packages = ['core', 'vitest-runner'].map((name) => `@stryker-mutator/${name}@${strykerVersion}`);
  // Without its peer dependencies, the runner uses the checkout's Vitest.
  const options = ['--legacy-peer-deps', '--ignore-scripts', '--no-audit', '--no-fund'];
  if ((await run('npm', ['install', '--prefix', strykerDir, ...options, ...packages])) !== 0) return false;
  writeFileSync(marker, '');
  return true;
}

async function run(program: string, args: readonly string[]): Promise<number> {
  const child = spawn(program, args, { cwd: repoRoot, stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
  const [code] = await once(child, 'close');
  return code ?? 1;
}
