// Runs of vitest, each with a file of results that is counted at the end.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { runInTerminal } from './child.mjs';
import { isCI } from './ci.mjs';
import { cache, root } from './paths.mjs';
import { countResults, describeSkips, summary } from './test-results.mjs';

const vitest = join(root, 'node_modules', '.bin', 'vitest');
const reporter = join(root, 'scripts', 'setup', 'test-reporter.mjs');
const results = join(cache, 'vitest');
/** The lowest priority but one. */
const niceness = 18;

/**
 * On our own terminal; returns the exit code.
 * @param {string} name of its results
 * @param {string[]} args vitest's
 * @param {{ beside?: boolean }} options `beside`: with what others leave of the machine
 */
export function runVitest(name, args, env, { beside = false } = {}) {
  return runInTerminal(vitest, argsOf(name, args), { env, niceness: beside ? niceness : 0 });
}

/**
 * Says how the runs with these names have ended, and returns the exit code: 0 only when all tests and checks passed.
 * @param {string[]} names
 * @param {(number | null)[]} codes of their vitests
 * @param {object} more
 * @param {string[]} [more.missing] sentences on what the setup could not install
 * @param {string[]} [more.untested] sentences on the commands that no test ran
 * @param {string[]} [more.failedChecks]
 * @param {number} [more.startedMs]
 * @param {boolean} [more.isFiltered] the user selected the tests, so others were skipped on purpose
 * @param {boolean} [more.isStrict] a missing tool or a skipped test is a failure; the default in CI
 */
export function conclude(names, codes, more = {}) {
  const {
    missing = [],
    untested = [],
    failedChecks = [],
    startedMs,
    isFiltered = false,
    isStrict = isCI(),
  } = more;
  const code = codes.find((each) => each !== 0) ?? 0;
  const counts = countRuns(names);
  const skips = [...missing, ...describeSkips(counts.tests, isFiltered)];
  const gaps = [...skips, ...untested];
  if (isFiltered && code === 0 && skips.length === 0 && counts.passed + counts.failed === 0)
    gaps.push('no test matches the filter');
  // Without a skip to explain it, an untested command is a failure on any machine.
  const failsOnGaps = gaps.length > 0 && (isStrict || skips.length === 0);
  console.log('');
  for (const gap of gaps) console.log(`${failsOnGaps ? 'failed: ' : ''}not covered: ${gap}`);
  for (const name of failedChecks) console.log(`failed: ${name} (see its output above, or run npm run lint)`);
  if (code !== 0 && counts.failed === 0)
    console.log(`failed: Vitest exited with code ${code}; see its output above`);
  const excluded = counts.tests.filter(({ status }) => status === 'excluded').length;
  if (excluded > 0)
    console.log(`tests excluded by their tag: ${excluded}; to include a job's, run npm run test:all -- JOB`);
  if (startedMs !== undefined) {
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    console.log(`total time: ${Math.floor(seconds / 60)} min ${seconds % 60} s`);
  }
  console.log(summary(counts));
  return code !== 0 ? code : failedChecks.length > 0 || counts.failed > 0 || failsOnGaps ? 1 : 0;
}

/** @param {string[]} names @returns {import('./test-results.mjs').TestResult[]} */
export function testsOf(names) {
  return countRuns(names).tests;
}

/** All tests of runs with these names. */
function countRuns(names) {
  const counts = names.map((name) => countResults(fileOf(name)));
  const sum = (key) => counts.reduce((total, each) => total + each[key], 0);
  return {
    passed: sum('passed'),
    failed: sum('failed'),
    skipped: sum('skipped'),
    failures: counts.flatMap(({ failures }) => failures),
    tests: counts.flatMap(({ tests }) => tests),
  };
}

export function argsOf(name, args) {
  const file = fileOf(name);
  mkdirSync(results, { recursive: true });
  // Away first: a run that dies must not be counted by what the run before it left.
  rmSync(file, { force: true });
  const told = [`--reporter=${reporter}`, '--reporter=json', `--outputFile.json=${file}`];
  // The reporter tells what took long, when it ends.
  return ['run', ...told, '--slowTestThreshold=600000', ...args];
}

function fileOf(name) {
  return join(results, `${name}.json`);
}
