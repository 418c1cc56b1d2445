// npm run sim: runs simulated clusters.
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { root } from './setup/paths.mjs';
import { prepare } from './setup/prepare.mjs';

const usage = `Usage: npm run sim -- [options]

Runs simulated clusters, each with the faults that its seed generates.
Exits with 0 only if every run passes.

  --explore MIN    run new seeds of every option for MIN minutes
  --seeds N        number of seeds (default: 1000, or 3 for each pair)
  --from SEED      first seed (default: 1, or a random one with --explore)
  --jobs N         number of workers (default: up to 2)
  --restores       restore each cluster from a snapshot
  --changes        change settings, versions, addresses and membership
  --maintenance    fill each database with a write load
  --slowness       slow down the leader's disk
  --damage         change a value silently, and let other members copy it
  --forced         run one member with --force-new-cluster
  --boots          reboot hosts together or in turn; they must serve in time
  --plant NAME     disable a guard, which the invariants must detect
  --scenarios      run the scenarios instead of seeds
  --scenario NAME  run the scenarios whose names contain NAME
  --version V      run the scenarios only with this etcd version
  --pairs          run each modelled pair of faults
  --pair NAME      run the pairs whose names contain NAME
  --verbose        print the whole log of a failed run
  -h, --help       print this help`;

/** Of the log of a seed that failed, unless --verbose. */
const logLinesMax = 60;
/** Without a terminal, a line reports the progress this often. */
const progressMs = 60_000;

await runScript(async () => {
  const { values } = parseArgs({
    options: {
      explore: { type: 'string' },
      seeds: { type: 'string' },
      from: { type: 'string' },
      jobs: { type: 'string', default: String(Math.min(2, availableParallelism())) },
      plant: { type: 'string' },
      scenarios: { type: 'boolean', default: false },
      scenario: { type: 'string' },
      version: { type: 'string' },
      restores: { type: 'boolean', default: false },
      changes: { type: 'boolean', default: false },
      maintenance: { type: 'boolean', default: false },
      slowness: { type: 'boolean', default: false },
      damage: { type: 'boolean', default: false },
      forced: { type: 'boolean', default: false },
      boots: { type: 'boolean', default: false },
      pairs: { type: 'boolean', default: false },
      pair: { type: 'string' },
      verbose: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const arePairs = values.pairs || values.pair !== undefined;
  const explores = values.explore !== undefined;
  const conflict = Object.keys(values).find(
    (name) => values[name] && !['explore', 'from', 'jobs', 'verbose'].includes(name),
  );
  if (explores && conflict !== undefined)
    throw new Failure({
      what: `--explore runs every option, and cannot be combined with --${conflict}`,
      where: 'npm run sim',
      next: 'npm run sim -- --explore 10',
    });
  values.seeds ??= arePairs ? '3' : '1000';
  values.from ??= explores ? String(randomInt(1e9, 1e12)) : '1';
  const whole = (name) => {
    if (/^[1-9]\d*$/.test(values[name])) return Number(values[name]);
    throw new Failure({
      what: `--${name} ${values[name]} is not a number above 0`,
      where: 'npm run sim',
      next: 'npm run sim -- --seeds 100 --from 1',
    });
  };
  const [seeds, from, workers] = ['seeds', 'from', 'jobs'].map(whole);
  const endsAfterMs = explores ? whole('explore') * 60_000 : Number.POSITIVE_INFINITY;
  await prepare();
  process.env.ETCD_AGENT_TEST_RUNTIME ??= await runtimeOrOwn();
  const worlds = join(root, 'test/dist/worlds/simulated');
  const { runJobsInWorkers } = await import(join(worlds, 'worker-pool.js'));
  const { faultPairJobs, scenarioJobs, seedJobs } = await import(join(worlds, 'jobs.js'));
  const { plantedBugs } = await import(join(worlds, 'planted-bugs.js'));
  const { plantedChangeBugs } = await import(join(worlds, 'change-bugs.js'));
  const { plantedMaintenanceBugs } = await import(join(worlds, 'maintenance-bugs.js'));
  const { plantedSlownessBugs } = await import(join(worlds, 'slowness-bugs.js'));
  const { plantedDamageBugs } = await import(join(worlds, 'run-damage.js'));
  const { plantedForcedBugs } = await import(join(worlds, 'forced-bugs.js'));
  const { plantedBootBugs } = await import(join(worlds, 'run-boots.js'));
  const plantNames = Object.keys({
    ...plantedBugs,
    ...plantedChangeBugs,
    ...plantedMaintenanceBugs,
    ...plantedSlownessBugs,
    ...plantedDamageBugs,
    ...plantedForcedBugs,
    ...plantedBootBugs,
  });
  const { seedPrefixes } = await import(join(worlds, 'seed-options.js'));
  const { BatchSummary, explorationJobs } = await import(join(worlds, 'exploration.js'));
  const { describeFailure } = await import(join(worlds, 'describe-failure.js'));
  if (values.plant !== undefined && !plantNames.includes(values.plant))
    throw new Failure({
      what: `there is no planted bug "${values.plant}"`,
      where: 'npm run sim',
      next: `--plant one of: ${plantNames.join(', ')}`,
    });
  const kind = Object.keys(seedPrefixes).find((name) => values[name]);
  const areScenarios = values.scenarios || values.scenario !== undefined;
  const jobs = areScenarios
    ? chosen(scenarioJobs('all'), values.scenario, values.version)
    : arePairs
      ? faultPairJobs(from, seeds, values.pair)
      : seedJobs(from, seeds, values.plant, seedPrefixes[kind]);
  if (arePairs) {
    const { unmodelledFaults } = await import(join(worlds, 'run-pair.js'));
    console.log(`not modelled: ${unmodelledFaults.join(', ')}`);
  }
  if (jobs.length === 0)
    throw new Failure({
      what: `there is no modelled pair "${values.pair}"`,
      where: 'npm run sim',
      next: 'npm run test:pairs -- --list',
    });
  if (explores) console.log(`Exploring from seed ${from} for ${values.explore} min`);
  const startedMs = performance.now();
  const summary = new BatchSummary();
  const progress = progressPrinter(explores ? '' : ` of ${jobs.length}`, summary);
  let runs = 0;
  let failed = 0;
  let acts = 0;
  let simulatedMs = 0;
  let isInterrupted = false;
  // The terminal also signals the workers, so the results of their last jobs do not count.
  process.once('SIGINT', () => {
    isInterrupted = true;
  });
  await runJobsInWorkers(explores ? explorationJobs(from) : jobs, {
    workers,
    enough: () => isInterrupted || performance.now() - startedMs >= endsAfterMs,
    onResult: (result) => {
      if (isInterrupted) return;
      runs += 1;
      acts += result.acts;
      simulatedMs += result.simulatedMs;
      if (result.failures.length > 0) failed += 1;
      const isDistinct = summary.add(result);
      if (isDistinct || (result.failures.length > 0 && !explores))
        console.log(`\n${describeFailure(result, values.verbose ? Number.POSITIVE_INFINITY : logLinesMax)}`);
      progress(runs, failed);
    },
  });
  const seconds = (performance.now() - startedMs) / 1000;
  if (process.stdout.isTTY) process.stdout.write('\r\x1b[K');
  console.log(
    `${runs} runs, ${failed} failed, ${acts} acts of agents, ${(simulatedMs / 3_600_000).toFixed(1)} simulated hours in ${seconds.toFixed(1)} s (${((seconds * 1000) / Math.max(runs, 1)).toFixed(0)} ms each)`,
  );
  if (explores) console.log(`Runs from seed ${from}: ${summary.describeRuns()}`);
  if (runs > 1) for (const failure of summary.describeFailures()) console.log(`\n${failure}`);
  if (isInterrupted) return 130;
  return failed === 0 ? 0 : 1;
});

function chosen(jobs, name = '', version = undefined) {
  const found = jobs.filter(
    (job) => job.name.includes(name) && (version === undefined || job.version === version),
  );
  if (found.length > 0) return found;
  throw new Failure({
    what: `there is no scenario "${name}"${version === undefined ? '' : ` with etcd ${version}`}`,
    where: 'npm run sim',
    next: `a part of a name in test/scenarios, and --version one of: ${[...new Set(jobs.map((job) => job.version))].join(', ')}`,
  });
}

function progressPrinter(ofTotal, summary) {
  let printedMs = performance.now();
  return (runs, failed) => {
    const line = `${runs}${ofTotal} runs, ${failed} failed`;
    if (process.stdout.isTTY) return void process.stdout.write(`\r${line}`);
    if (performance.now() - printedMs < progressMs) return;
    printedMs = performance.now();
    console.log(`${line} (${summary.describeRuns()})`);
  };
}
