// Counting tests from the file vitest's JSON reporter writes.
import { existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { root } from './paths.mjs';

/** @typedef {{ file: string, title: string, status: 'passed' | 'failed' | 'skipped' | 'excluded', skipReason?: string }} TestResult */

/**
 * @param {string} file
 * @returns {{ passed: number, failed: number, skipped: number, failures: string[], tests: TestResult[] }} `skipped` includes
 *   todo. A file that failed before any of its tests could (it does not import, its hook threw) counts as one failure. `failures`: for each,
 *   where it is, the first lines of what it says, and the command that runs only it. Without a file all are 0.
 */
export function countResults(file) {
  if (!existsSync(file)) return { passed: 0, failed: 0, skipped: 0, failures: [], tests: [] };
  const results = JSON.parse(readFileSync(file, 'utf8'));
  const failures = results.testResults.flatMap(({ name, status, message, assertionResults }) => {
    const failed = assertionResults.filter((assertion) => assertion.status === 'failed');
    const path = relative(root, name);
    if (status === 'failed' && failed.length === 0) return [tellFailed(path, '', message)];
    return failed.map(({ fullName, failureMessages }) => tellFailed(path, fullName, failureMessages[0]));
  });
  const tests = results.testResults.flatMap(({ name, assertionResults }) =>
    assertionResults.map(({ fullName, title, status, meta }) => ({
      file: relative(root, name),
      title: fullName,
      status: statusOf(status, meta),
      skipReason: meta?.skipReason ?? /^not run here: (.*)/.exec(title)?.[1],
    })),
  );
  return {
    passed: results.numPassedTests,
    failed: failures.length,
    skipped:
      results.numPendingTests +
      results.numTodoTests -
      tests.filter(({ status }) => status === 'excluded').length,
    failures,
    tests,
  };
}

/** @param {string} status @param {{ isExcluded?: boolean }} [meta] @returns {TestResult['status']} */
function statusOf(status, meta) {
  if (['passed', 'failed'].includes(status)) return status;
  return meta?.isExcluded ? 'excluded' : 'skipped';
}

/**
 * Names the reasons for the skips in each file, or the skipped tests if the file gives no reason.
 * @param {TestResult[]} tests
 * @param {boolean} isFiltered omits the tests without a reason, which a filter may have skipped
 * @returns {string[]}
 */
export function describeSkips(tests, isFiltered) {
  const skipped = tests.filter(({ status }) => status === 'skipped');
  const explained = new Set(skipped.filter(({ skipReason }) => skipReason).map(({ file }) => file));
  const sentences = skipped.flatMap(({ file, title, skipReason }) => {
    if (skipReason) return [`${file}: ${skipReason}`];
    return isFiltered || explained.has(file) ? [] : [`${file}: skipped "${title}"`];
  });
  return [...new Set(sentences)];
}

/**
 * @param {string} path of its file, from the root
 * @param {string} name with those of the groups that it is in; empty: the file itself
 * @param {string} [message]
 */
export function tellFailed(path, name, message = '') {
  const where = name === '' ? path : `${path}, ${name}`;
  const [first, ...rest] = message.split(/\n\s+at /)[0].split('\n');
  const lines = [first, ...failedGuards(message), ...rest].slice(0, 12);
  return `failed: ${where}: ${lines.join('\n    ')}\n  rerun: ${commandFor(path, name)}`;
}

/**
 * Lists the failed guards in a command's JSON or table output, where they can come after many guards that passed.
 * @param {string} message
 */
function failedGuards(message) {
  const patterns = [/"guard": "(\w+)",\s+"ok": false,\s+"reason": "(.*)"/g, /^(\w+) +NO +(.*)$/gm];
  return patterns
    .flatMap((pattern) => [...message.matchAll(pattern)])
    .map(([, guard, reason]) => `failed guard ${guard}: ${reason}`);
}

function commandFor(path, name) {
  const { ETCD_AGENT_TEST_COMMAND: script = 'npm test --', ETCD_AGENT_TEST_ETCD: etcd } = process.env;
  const command = `${etcd === undefined ? '' : `ETCD_AGENT_TEST_ETCD=${etcd} `}${script} ${path}`;
  // The tests of these files share a cluster and depend on the earlier ones.
  if (name === '' || /^test\/(hosts|integration)\//.test(path)) return command;
  const pattern = name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return `${command} -t '${pattern.replaceAll("'", "'\\''")}'`;
}

/** The failures, then `12 passed, 0 failed`, with `, 3 skipped` only when there are any. */
export function summary({ passed, failed, skipped, failures }) {
  const counted = `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
  return [...failures, counted].join('\n');
}
