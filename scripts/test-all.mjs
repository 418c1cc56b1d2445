// npm run test:all: runs the jobs of test/jobs.ts, or the tests that the arguments select. Exits with code 0 only if every test passed.
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { argsOf, conclude, runVitest, testsOf } from './setup/vitest.mjs';

const usage = `Usage: npm run test:all -- [--gate | --shard N|auto] [--rotation N|auto] [--continue] [--list]
       npm run test:all -- [--rotation N|auto] FILTER... [Vitest options]
With a FILTER, '--tagsFilter=!extended' selects the tests that the gate runs. See docs/dev/testing.md.`;

await runScript(async () => {
  if (process.argv.includes('--help') || process.argv.includes('-h')) return console.log(usage);
  // Without `--`, npm consumes the options, and every shard would run.
  const consumed = ['gate', 'shard', 'rotation', 'continue', 'list'].find(
    (name) => `npm_config_${name}` in process.env,
  );
  if (consumed !== undefined)
    throw new Failure({
      what: `the options must follow --, as in npm run test:all -- --${consumed}`,
      next: 'npm run test:all -- --help',
    });
  await prepare();
  const schedule = await import('../test/dist/schedule/index.js');
  const options = readOptions(schedule);
  const store = new schedule.ResultStore(options.rotation, schedule.readSource());
  const jobs = schedule.selectJobs(options);
  const pending = options.continues ? jobs.filter((job) => store.passOf(job) === undefined) : jobs;
  if (options.list) return schedule.printJobs(pending, options.rotation);
  process.env.ETCD_AGENT_TEST_COMMAND = `npm run test:all -- --rotation ${options.rotation}`;
  if (options.vitestArgs.length > 0) {
    const { env, missing } = await prepareJobs(schedule, jobs, options);
    const code = await runVitest('chosen', options.vitestArgs, env);
    if (code !== 0) store.discardFailed(jobs, testsOf(['chosen']));
    return conclude(['chosen'], [code], { missing, isFiltered: true });
  }
  return runQueue(schedule, { options, store, jobs, pending });
});

/** Runs the `pending` jobs, and evaluates the results of all `jobs`. */
async function runQueue(schedule, { options, store, jobs, pending }) {
  const startedMs = performance.now();
  const continueCommand = [...store.overrides, schedule.commandOf(options), '--continue'].join(' ');
  console.log(schedule.describeRun(options, jobs, pending, store));
  store.begin(pending);
  const reused = schedule.describeReusedResults(jobs, store);
  const { env, missing = [] } = pending.length > 0 ? await prepareJobs(schedule, pending, options) : {};
  const results = await schedule.runJobs(pending, {
    env,
    store,
    missing,
    continueCommand,
    testsOf,
    vitestArgs: argsOf,
  });
  for (const line of reused) console.log(line);
  const names = jobs.map((job) => store.nameOf(job));
  const untested = await schedule.checkCommandCoverage(jobs, store);
  const failed = results.filter(({ code }) => code !== 0);
  const failedChecks = failed.filter(({ job }) => job.id === 'lint').map(({ job }) => job.id);
  const codes = failed.filter(({ job }) => job.id !== 'lint').map(({ code }) => code);
  const code = conclude(names, codes, { missing, untested, failedChecks, startedMs });
  if (jobs.some((job) => store.passOf(job) === undefined))
    console.log(`To run the jobs that have not passed: ${continueCommand}`);
  return code;
}

async function prepareJobs({ installTools }, jobs, { rotation }) {
  const { etcd, missing } = await prepare({ forTests: true });
  installTools(jobs);
  const env = {
    ...process.env,
    ETCD_BIN: etcd,
    ETCD_AGENT_TEST_ROTATION: String(rotation),
    ETCD_AGENT_TEST_RUNTIME: await runtimeOrOwn(),
  };
  return { env, missing };
}

function readOptions({ parseOptions, readPreviousRotation, readSource }) {
  try {
    return parseOptions(process.argv.slice(2), () => readSource().commit, readPreviousRotation());
  } catch (error) {
    throw new Failure({ what: error.message, next: 'npm run test:all -- --help' });
  }
}
