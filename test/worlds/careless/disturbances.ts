/** The table of disturbances that can affect a running command. */
import {
  kill,
  type ProgramOutcome,
  programPaths,
  type RunningProgram,
  runProgram,
  sleep,
  type TestNode,
} from '../../support/index.js';
import { wipeDataDir } from '../loopback/faults.js';
import type { SimChance } from '../simulated/chance.js';
import { readOnlyCommands } from './commands.js';
import { commandMsMax, type TestSite } from './site.js';
import type { StateDirCopies } from './state-copies.js';

interface Attempt {
  readonly site: TestSite;
  readonly chance: SimChance;
  readonly args: readonly string[];
  /** The arguments with the flag that answers the prompt. */
  readonly confirmed: readonly string[];
  /** A kill or a fault happens within this many lines of progress. */
  readonly progressLines: number;
  readonly members: readonly TestNode[];
  readonly states: StateDirCopies;
}

export interface DisturbedCommandResult {
  readonly outcome: ProgramOutcome;
  /** Omitted if the disturbance did not take place, for example because the command had finished. */
  readonly effect?:
    | 'read'
    | 'declined'
    | 'unconfirmed'
    | 'killed'
    | 'interrupted'
    | 'crash'
    | 'wipe'
    | 'stale';
  readonly wiped?: TestNode;
}

interface Disturbance {
  readonly weight: number;
  /** The disturbance is wasted on a command that is refused at once, so it gets fewer careless values. */
  readonly needsProgress?: true;
  run(attempt: Attempt): Promise<DisturbedCommandResult>;
}

export const commandDisturbances: Readonly<Record<string, Disturbance>> = {
  undisturbed: {
    weight: 6,
    run: async ({ site, confirmed }) => ({ outcome: await site.run(confirmed) }),
  },
  'without --yes': {
    weight: 1,
    run: async ({ site, args }) => ({ outcome: await site.run(args), effect: 'unconfirmed' }),
  },
  'read-only commands': { weight: 3, run: withReaders },
  'declined prompt': { weight: 2, needsProgress: true, run: decline },
  'killed coordinator': { weight: 4, needsProgress: true, run: killCoordinator },
  'member fault': { weight: 3, needsProgress: true, run: breakMember },
  'stale state': {
    weight: 2,
    async run({ site, chance, confirmed, states }) {
      const isStale = states.useOlder(chance);
      return { outcome: await site.run(confirmed), ...(isStale && { effect: 'stale' }) };
    },
  },
};

async function withReaders({ site, chance, confirmed }: Attempt): Promise<DisturbedCommandResult> {
  const running = site.start(confirmed);
  do {
    const command = chance.pick(readOnlyCommands);
    site.log(`meanwhile ${command}: exit ${(await site.run(command.split(' '))).code}`);
  } while (await randomMoment(running, chance, 2));
  return { outcome: await running.ended, effect: 'read' };
}

/** script(1) provides the terminal. */
async function decline({ site: { cluster }, args }: Attempt): Promise<DisturbedCommandResult> {
  const words = [process.execPath, programPaths.coordinator, '--state', cluster.stateDir, ...args];
  const line = words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');
  const exited = await runProgram('script', ['-qec', line, '/dev/null'], {
    stdin: 'n\n',
    env: { TERM: 'dumb' },
    cwd: cluster.dir,
    timeoutMs: commandMsMax,
  });
  const outcome = { ...exited, stdout: '', stderr: exited.stdout.replaceAll('\r', '') };
  return { outcome, ...(/\[y\/N\]|Type the name/.test(outcome.stderr) && { effect: 'declined' }) };
}

async function killCoordinator({
  site,
  chance,
  confirmed,
  progressLines,
}: Attempt): Promise<DisturbedCommandResult> {
  const running = site.start(confirmed);
  if (!(await randomMoment(running, chance, progressLines))) return { outcome: await running.ended };
  const signal = chance.happens(0.75) ? 'SIGKILL' : 'SIGINT';
  running.kill(signal);
  return { outcome: await running.ended, effect: signal === 'SIGKILL' ? 'killed' : 'interrupted' };
}

async function breakMember({
  site,
  chance,
  args,
  confirmed,
  progressLines,
  members,
}: Attempt): Promise<DisturbedCommandResult> {
  const victim = chance.pick(members);
  // No cluster of fewer than three members can survive the loss of a disk.
  const remaining = members.length - args.filter((word) => /^(--remove|remove|replace)$/.test(word)).length;
  const effect = chance.happens(0.3) && remaining >= 3 ? 'wipe' : 'crash';
  const running = site.start(confirmed);
  if (chance.happens(0.8) && !(await randomMoment(running, chance, progressLines)))
    return { outcome: await running.ended };
  site.log(`meanwhile: ${effect} of ${victim.name}`);
  if (effect === 'wipe') await wipeDataDir(victim, 'running');
  for (const pid of victim.etcdPids()) kill(pid, 'SIGKILL');
  return { outcome: await running.ended, effect, ...(effect === 'wipe' && { wiped: victim }) };
}

/** Counts progress lines, so that a replay hits the same step on a faster machine. False if the command has its result first. */
function randomMoment(running: RunningProgram, chance: SimChance, linesMax: number): Promise<boolean> {
  let lines = chance.int(1, linesMax);
  const delayMs = chance.pick([0, 20, 100, 400]);
  const reached = new Promise<void>((resolve) =>
    running.onLine((line) => {
      if (line.startsWith('error:')) lines = -1;
      if (--lines === 0) resolve();
    }),
  );
  return Promise.race([
    running.ended.then(() => false),
    reached.then(() => sleep(delayMs)).then(() => running.stdout() === ''),
  ]);
}
