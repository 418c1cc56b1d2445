// npm run test:all: runs the jobs of test/jobs.ts, or the tests that the arguments select. Exits with code 0 only if every test passed.
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { argsOf, conclude, coreRuns, runVitest, testsOf } from './setup/vitest.mjs';

const usage = `Usage: npm run test:all -- [--shard N|auto] [--rotation N|auto] [--list]
       npm run test:all -- [--rotation N|auto] --within MINUTES
       npm run test:all -- [--rotation N|auto] FILTER... [Vitest options]
See docs/dev/testing.md.`;

await runScript(async () => {
  if (process.argv.includes('--help') || process.argv.includes('-h')) return console.log(usage);
  // Without `--`, npm consumes the options, and every shard would run.
  if (['shard', 'rotation', 'within', 'list'].some((name) => `npm_config_${name}` in process.env))
    throw new Failure({
      what: 'the options must follow --',
      next: 'npm run test:all -- --shard 1 --rotation 0',
    });
  await prepare();
  const schedule = await import('../test/dist/schedule/index.js');
  const options = readOptions(schedule);
  if (options.list) return schedule.printJobs(options.shard);
  const includesCore = options.minutes !== undefined;
  if (includesCore && testsOf(coreRuns).length === 0)
    throw new Failure({
      what: '--within also checks the results of npm test, which has not run',
      next: 'npm test',
    });
  const startedMs = performance.now();
  process.env.ETCD_AGENT_TEST_COMMAND = `npm run test:all -- --rotation ${options.rotation}`;
  const jobs = schedule.selectJobs(options);
  if (options.vitestArgs.length === 0) console.log(schedule.describeRun(options, jobs));
  const { etcd, missing } = await prepare({ forTests: true });
  schedule.installTools(jobs.map(({ file }) => file));
  const env = {
    ...process.env,
    ETCD_BIN: etcd,
    ETCD_AGENT_TEST_ROTATION: String(options.rotation),
    ETCD_AGENT_TEST_RUNTIME: await runtimeOrOwn(),
  };
  if (options.vitestArgs.length > 0)
    return conclude(['chosen'], [await runVitest('chosen', options.vitestArgs, env)], {
      missing,
      isFiltered: true,
    });
  const results = await schedule.runJobs(jobs, { env, minutes: options.minutes, vitestArgs: argsOf });
  const [names, codes] = [results.map(({ name }) => name), results.map(({ code }) => code)];
  for (const job of jobs)
    if (!results.some((result) => result.job === job)) console.log(`left out by the time limit: ${job.file}`);
  const tests = testsOf(includesCore ? [...coreRuns, ...names] : names);
  const unproven = await schedule.checkClaimCoverage(results, tests, includesCore);
  return conclude(names, codes, { missing, unproven, startedMs });
});

function readOptions({ parseOptions, readCommit }) {
  try {
    return parseOptions(process.argv.slice(2), readCommit);
  } catch (error) {
    throw new Failure({ what: error.message, next: 'npm run test:all -- --shard 1 --rotation 0' });
  }
}
