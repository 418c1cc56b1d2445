// npm run sim: runs simulated clusters.
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Failure, runScript } from './setup/failure.mjs';
import { root } from './setup/paths.mjs';
import { prepare } from './setup/prepare.mjs';

const usage = `Usage: npm run sim -- [options]

Runs simulated clusters, each with the faults that its seed generates.
Exits with 0 only if every run passes.

  --seeds N        number of seeds (default: 1000, or 3 for each pair)
  --from SEED      first seed (default: 1)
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

await runScript(async () => {
  const { values } = parseArgs({
    options: {
      seeds: { type: 'string' },
      from: { type: 'string', default: '1' },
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
  values.seeds ??= arePairs ? '3' : '1000';
  const whole = (name) => {
    if (/^[1-9]\d*$/.test(values[name])) return Number(values[name]);
    throw new Failure({
      what: `--${name} ${values[name]} is not a number above 0`,
      where: 'npm run sim',
      next: 'npm run sim -- --seeds 100 --from 1',
    });
  };
  const [seeds, from, workers] = ['seeds', 'from', 'jobs'].map(whole);
  await prepare();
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
  const {
    bootSeedPrefix,
    damageSeedPrefix,
    forcedSeedPrefix,
    maintenanceSeedPrefix,
    operatorSeedPrefixes,
    slownessSeedPrefix,
  } = await import(join(worlds, 'run-seed.js'));
  const { describeFailure } = await import(join(worlds, 'describe-failure.js'));
  if (values.plant !== undefined && !plantNames.includes(values.plant))
    throw new Failure({
      what: `there is no planted bug "${values.plant}"`,
      where: 'npm run sim',
      next: `--plant one of: ${plantNames.join(', ')}`,
    });
  const prefixes = {
    maintenance: maintenanceSeedPrefix,
    slowness: slownessSeedPrefix,
    damage: damageSeedPrefix,
    forced: forcedSeedPrefix,
    boots: bootSeedPrefix,
    ...operatorSeedPrefixes,
  };
  const kind = Object.keys(prefixes).find((name) => values[name]);
  const areScenarios = values.scenarios || values.scenario !== undefined;
  const jobs = areScenarios
    ? chosen(scenarioJobs('all'), values.scenario, values.version)
    : arePairs
      ? faultPairJobs(from, seeds, values.pair)
      : seedJobs(from, seeds, values.plant, prefixes[kind]);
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
  const startedMs = performance.now();
  let passed = 0;
  let acts = 0;
  let simulatedMs = 0;
  const failed = [];
  await runJobsInWorkers(jobs, {
    workers,
    onResult: (result) => {
      acts += result.acts;
      simulatedMs += result.simulatedMs;
      if (result.failures.length === 0) passed += 1;
      else {
        failed.push(result);
        console.log(`\n${describeFailure(result, values.verbose ? Number.POSITIVE_INFINITY : logLinesMax)}`);
      }
      progress(passed + failed.length, jobs.length, failed.length);
    },
  });
  const seconds = (performance.now() - startedMs) / 1000;
  if (process.stdout.isTTY) process.stdout.write('\r\x1b[K');
  console.log(
    `${jobs.length} runs, ${failed.length} failed, ${acts} acts of agents, ${(simulatedMs / 3_600_000).toFixed(1)} simulated hours in ${seconds.toFixed(1)} s (${((seconds * 1000) / jobs.length).toFixed(0)} ms each)`,
  );
  return failed.length === 0 ? 0 : 1;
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

function progress(done, of, failed) {
  if (process.stdout.isTTY) process.stdout.write(`\r${done} of ${of} runs, ${failed} failed`);
}
