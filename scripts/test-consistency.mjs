// npm run test:consistency -- [--during faults|settings|moves|members|versions] [--etcd VERSION] [--traffic etcd|kubernetes] [--seed S]
// [--rounds N]: a playground under the traffic of etcd's own robustness tests, while one member after the other is broken or changed;
// then etcd's own model judges what the clients saw. Exit code 0 only when nothing is wrong with that history, and a copy of it with a
// loss planted in it is found illegal.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { disturbances, exchangePrograms, nodes } from './consistency/disturbances.mjs';
import { run } from './setup/child.mjs';
import { cachedEtcds } from './setup/etcd.mjs';
import { testedReleases, whyGoIsUnfit } from './setup/etcd-from-go.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { cache, root } from './setup/paths.mjs';
import { prepare } from './setup/prepare.mjs';
import { step } from './setup/progress.mjs';

/** A longer history takes the judge too long. */
const roundsMax = 5;
/** Before the first fault, and after the last repair. */
const calmMs = 2_000;

/** Jobs that may run concurrently each name their own directory and logs. */
const runName = process.env.ETCD_AGENT_TEST_CONSISTENCY_NAME ?? 'consistency';
const home = join(cache, runName);
const playground = join(home, 'playground');
const history = join(home, 'history');
const judge = join(home, 'judge');
/** The playground has its etcd there, and a package manager would exchange it there. */
const programs = join(home, 'programs');
const coordinator = join(root, 'node_modules', '.bin', 'coordinator');

await runScript(async () => {
  const options = readOptions();
  const unfit = await whyGoIsUnfit();
  if (unfit !== undefined) {
    console.log(`not covered: what clients see under faults: ${unfit.what}\n  next: ${unfit.next}`);
    return 1;
  }
  const { missing } = await prepare({ forTests: true, etcds: Object.keys(testedReleases) });
  const etcds = new Map(cachedEtcds().map(({ version, etcd }) => [version, etcd]));
  const [version] = options.route;
  if (!options.route.every((each) => etcds.has(each))) throw new Failure({ what: missing.join('; ') });
  const install = (wanted) => exchangePrograms(etcds.get(wanted), programs);
  rmSync(home, { recursive: true, force: true });
  mkdirSync(home, { recursive: true });
  await step('building the judge (Go)', buildJudge);
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => interruption.abort());
  try {
    console.log(`etcd ${version}, ${options.traffic} traffic, ${options.during}, seed ${options.seed}`);
    install(version);
    const isWhole = await record(install, options, interruption.signal);
    const verdict = await step('judging', () => judgeHistory(interruption.signal));
    return tell(verdict, isWhole);
  } catch (error) {
    if (!interruption.signal.aborted) throw error;
    rmSync(home, { recursive: true, force: true });
    return 130;
  }
});

function readOptions() {
  const { values } = parseArgs({
    options: {
      during: { type: 'string', default: 'faults' },
      etcd: { type: 'string' },
      traffic: { type: 'string', default: 'etcd' },
      seed: { type: 'string', default: String(randomInt(1_000_000)) },
      rounds: { type: 'string', default: '1' },
    },
  });
  const { during, traffic, seed } = values;
  const releases = Object.values(testedReleases);
  const upgrades = during === 'versions' || during === 'mixed';
  const etcd = values.etcd ?? (upgrades ? releases[0] : releases.at(-1));
  const rounds = Number(values.rounds);
  const refuse = (what, next) => {
    throw new Failure({ what, where: 'npm run test:consistency', next });
  };
  if (!releases.includes(etcd))
    refuse(`etcd ${etcd} is not tested here`, `--etcd one of: ${releases.join(', ')}`);
  if (!Object.hasOwn(disturbances, during))
    refuse(
      `there is no "${during}" for a cluster`,
      `--during one of: ${Object.keys(disturbances).join(', ')}`,
    );
  // `versions` upgrades to the newest release and `mixed` to the next one. Both then downgrade again.
  const newer = upgrades ? releases.slice(releases.indexOf(etcd) + 1) : [];
  const up = [etcd, ...(during === 'mixed' ? newer.slice(0, 1) : newer)];
  if (upgrades && newer.length === 0)
    refuse(`there is no etcd after ${etcd} to go to`, `--etcd ${releases[0]}`);
  if (!['etcd', 'kubernetes'].includes(traffic))
    refuse(`there is no traffic "${traffic}"`, '--traffic etcd, or --traffic kubernetes');
  if (!Number.isInteger(rounds) || rounds < 1 || rounds > roundsMax)
    refuse(`--rounds ${values.rounds} is not between 1 and ${roundsMax}`, '--rounds 1');
  return { during, route: [...up, ...up.slice(0, -1).reverse()], traffic, seed, rounds };
}

function buildJudge() {
  return run('go', ['build', '-trimpath', '-buildvcs=false', '-ldflags=-s -w', '-o', judge, '.'], {
    cwd: join(root, 'test', 'consistency'),
    log: `${runName}-build`,
    what: "the judge could not be built of etcd's test packages",
    env: { ...process.env, GOTOOLCHAIN: 'local', GOFLAGS: '-mod=readonly', GOWORK: 'off', CGO_ENABLED: '0' },
  });
}

/**
 * Leaves the history, and the data of nodes that no longer run.
 * @returns {Promise<boolean>} false: something is missing in the history
 */
async function record(install, { during, route, traffic, seed, rounds }, signal) {
  const command = async (...words) => {
    signal.throwIfAborted();
    const { stdout } = await run(coordinator, words, {
      log: `${runName}-cluster`,
      what: `coordinator ${words.join(' ')} failed`,
      signal,
    });
    return stdout;
  };
  const inPlayground = ['--dir', playground];
  const onState = ['--state', join(playground, 'coordinator')];
  let recorder;
  try {
    await step('starting a cluster', () =>
      command('playground', 'up', '--detach', '--etcd', join(programs, 'etcd'), ...inPlayground),
    );
    const { variables } = JSON.parse(await command('-o', 'json', ...onState, 'env'));
    recorder = startRecorder(variables, traffic);
    await sleep(calmMs, undefined, { signal });
    for (let round = 0; round < rounds; round++) {
      const steps = disturbances[during]({
        ...{ home, install, route: route.slice(1), seed: `${seed} ${round}` },
        playground: (...words) => command('playground', ...words, ...inPlayground),
        coordinator: (...words) => command(...onState, ...words),
      });
      let started = performance.now();
      for await (const done of steps) {
        const seconds = (performance.now() - started) / 1000;
        console.log(`  ${done.padEnd(22)}  ${seconds.toFixed(1).padStart(5)} s`);
        started = performance.now();
      }
    }
    await sleep(calmMs, undefined, { signal });
    return await recorder.finish();
  } finally {
    recorder?.stop();
    await run(coordinator, ['playground', 'down', '--keep', ...inPlayground], {
      log: `${runName}-down`,
      what: 'the cluster was not stopped',
    });
  }
}

/** Clients that send requests until `finish`. They end with this process, too: their stdin does. */
function startRecorder(variables, traffic) {
  const log = join(home, 'record.log');
  const output = openSync(log, 'w');
  const child = spawn(judge, ['record', history, traffic], {
    env: { ...process.env, ...variables },
    stdio: ['pipe', output, output],
  });
  closeSync(output);
  const ended = once(child, 'close');
  return {
    async finish() {
      child.stdin.end();
      const [code] = await ended;
      if (!existsSync(history))
        throw new Failure({ what: 'what the clients saw was not recorded', log: relative(root, log) });
      return code === 0;
    },
    stop: () => child.kill(),
  };
}

async function judgeHistory(signal) {
  const { stdout } = await run(judge, ['judge', history, join(playground, nodes[0], 'data')], {
    log: `${runName}-judge`,
    what: 'the history could not be judged',
    signal,
  });
  return JSON.parse(stdout);
}

/** Prints the verdict and returns the exit code. What led to a bad one stays. */
function tell({ Requests, Unanswered, Own, Events, Linearization, Watch, Serializable, Planted }, isWhole) {
  const isFound = Planted === 'Failure: illegal';
  const rows = [
    [
      'requests',
      `${Requests}, ${Unanswered} of them without an answer; ${Own} of the agents and the coordinator`,
    ],
    ['watch events', Events],
    ['strict serializability', Linearization],
    ['watches', Watch],
    ['stale reads', Serializable],
    ['a planted loss', isFound ? 'found' : `not found: ${Planted}`],
  ];
  for (const [name, value] of rows) console.log(`  ${name.padEnd(22)}  ${value}`);
  if (!isWhole) console.log(`  not all was recorded: the end of ${relative(root, home)}/record.log says why`);
  const isGood =
    isWhole && isFound && [Linearization, Watch, Serializable].every((each) => each === 'Success');
  if (isGood) rmSync(playground, { recursive: true });
  console.log(`${isGood ? 'passed' : 'failed'}: the history is in ${relative(root, home)}`);
  return isGood ? 0 : 1;
}
