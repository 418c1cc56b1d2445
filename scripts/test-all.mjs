// npm run test:all: runs the jobs of test/jobs.ts, or the tests that the arguments select. Exits with code 0 only if every test passed.
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { argsOf, conclude, runVitest } from './setup/vitest.mjs';

const usage = `Usage: npm run test:all -- [--shard N|auto] [--rotation N|auto] [--list]
       npm run test:all -- [--rotation N|auto] FILTER... [Vitest options]
See docs/dev/testing.md.`;

await runScript(async () => {
  if (process.argv.includes('--help') || process.argv.includes('-h')) return console.log(usage);
  // Without `--`, npm consumes the options, and every shard would run.
  if (['shard', 'rotation', 'list'].some((name) => `npm_config_${name}` in process.env))
    throw new Failure({
      what: 'the options must follow --',
      next: 'npm run test:all -- --shard 1 --rotation 0',
    });
  await prepare();
  const schedule = await import('../test/dist/schedule/index.js');
  const options = readOptions(schedule);
  if (options.list) return schedule.printJobs(options.shard);
  const startedMs = performance.now();
  process.env.ETCD_AGENT_TEST_COMMAND = `npm run test:all -- --rotation ${options.rotation}`;
  const jobs = schedule.selectJobs(options);
  if (options.vitestArgs.length === 0) console.log(schedule.describeRun(options, jobs));
  const { etcd, missing } = await prepare({ forTests: true });
  await schedule.installTools(jobs.map(({ file }) => file));
  const env = {
    ...process.env,
    ETCD_BIN: etcd,
    ETCD_AGENT_TEST_ROTATION: String(options.rotation),
    ETCD_AGENT_TEST_RUNTIME: await runtimeOrOwn(),
  };
  if (options.vitestArgs.length > 0)
    return conclude(['chosen'], [await runVitest('chosen', options.vitestArgs, env)], { missing });
  const results = await schedule.runJobs(jobs, { env, vitestArgs: argsOf });
  const [names, codes] = [results.map(({ name }) => name), results.map(({ code }) => code)];
  return conclude(names, codes, { missing, startedMs });
});

function readOptions({ parseOptions, readCommit }) {
  try {
    return parseOptions(process.argv.slice(2), readCommit);
  } catch (error) {
    throw new Failure({ what: error.message, next: 'npm run test:all -- --shard 1 --rotation 0' });
  }
}
