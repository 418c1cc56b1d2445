// One of the two runs of the whole: `npm test`, which people wait for, and `npm run test:all`, which has what that one leaves. Which test is in
// which stands in test/runs.ts.
//
// Tests on booted hosts and with real etcds mostly wait, and time each other out where too many are at work: they go one kind after
// the other. Beside both, with what they leave of a small machine, goes what computes and waits for nothing: the checks, the unit tests
// and the simulation; they begin while the set-up still fetches and builds etcds.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runtimeOrOwn } from '../../packaging/runtime.mjs';
import { testedSuites } from './etcd.mjs';
import { cache } from './paths.mjs';
import { everyEtcd, prepare } from './prepare.mjs';
import { conclude, runVitest } from './vitest.mjs';

const timesFile = join(cache, 'vitest', 'times.json');

/**
 * @param {object} whole
 * @param {'test' | 'all'} whole.run
 * @param {string} whole.says what it has, and how long that takes
 * @param {readonly string[]} [whole.etcds] the only ones that are set up and tested
 * @param {readonly (string | string[])[]} whole.waiting projects that boot hosts or start etcds, in order; a list runs concurrently
 * @param {() => Promise<string[]>} [whole.runChecks] returns the names of those that failed
 * @returns {Promise<number>} the exit code
 */
export async function runWhole({ run, says, etcds = everyEtcd, waiting, runChecks = async () => [] }) {
  const beganMs = performance.now();
  const times = readTimes();
  const last = times[run] === undefined ? '' : ` The last time: ${inMinutes(times[run])}.`;
  console.log(`${says}${last}`);
  // What computes needs no etcd: those that have to be built come while it is at work.
  await prepare({ forTests: true, etcds: etcds.filter((name) => name in testedSuites) });
  const env = {
    ...process.env,
    ETCD_AGENT_TEST_RUN: run,
    ETCD_AGENT_TEST_RUNTIME: await runtimeOrOwn(),
    ETCD_AGENT_TEST_SUITES: etcds.join(),
  };
  const computed = (async () => {
    const failedChecks = await runChecks();
    const projects = ['--project', 'unit', '--project', 'simulated'];
    return { failedChecks, code: await runVitest(`${run}-computed`, projects, env, { beside: true }) };
  })();
  // Awaited below: what is wrong with it is told then.
  computed.catch(() => {});
  const { etcd, missing } = await prepare({ forTests: true, etcds });
  const codes = [];
  for (const projects of waiting) {
    const more = { ...env, ETCD_BIN: etcd };
    const runs = [projects]
      .flat()
      .map((project) => runVitest(`${run}-${project}`, ['--project', project], more));
    codes.push(...(await Promise.all(runs)));
  }
  const { code, failedChecks } = await computed;
  const tookMs = performance.now() - beganMs;
  writeTimes({ ...times, [run]: tookMs });
  console.log(`\nall of it: ${inMinutes(tookMs)}`);
  const names = ['computed', ...waiting.flat()].map((name) => `${run}-${name}`);
  return conclude(names, [code, ...codes], { missing, failedChecks });
}

/** Of whole runs on this machine, in milliseconds. */
function readTimes() {
  return existsSync(timesFile) ? JSON.parse(readFileSync(timesFile, 'utf8')) : {};
}

function writeTimes(times) {
  mkdirSync(dirname(timesFile), { recursive: true });
  writeFileSync(timesFile, `${JSON.stringify(times)}\n`);
}

function inMinutes(ms) {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}
