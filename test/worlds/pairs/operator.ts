/** An operator who knows nothing about the faults: runs `status`, pastes the advised commands and judges the advice. */
import { type ProgramOutcome, sleep, type TestCluster } from '../../support/index.js';
import { adviceLines, parseAdvisedCommands } from '../careless/advice.js';
import { recoveryCommandsMax } from './tables.js';

/** The commands that the operator pastes, with the flags that answer their prompts. */
const changing: Readonly<Record<string, readonly string[]>> = {
  apply: ['--yes'],
  restart: ['--yes'],
  compact: ['--yes'],
  defrag: ['--yes'],
  'quota set': ['--yes'],
  'member remove': ['--yes'],
  'certs rotate-ca': ['--yes'],
  'alarm disarm': [],
  'heal resume': [],
  'state refresh': [],
  'restore --resume': [],
};
/** Read-only commands that lead to more advice. */
const reading = /^(alarm list|explain etcd\d+)$/;
/** Alternatives and conditional advice. */
const optional = /^(or\b|if |once |no action|to roll back)/;
/** A refusal that tells the operator what must happen before another attempt. */
const precondition = /^on etcd\d+: |\bonce |^getent /;
const allVotersHealthy = /\b(\d+) of \1 voters healthy/;
const otherState = /newer state|after the CA change/;

/** Timeout for a stuck test. Without quorum, an agent waits a minute for a dead host before it starts etcd. */
const phaseMsMax = 240_000;
/** Agents need a few rounds to notice the effect of a command, so `status` may repeat its advice for a while. */
const repeatMsMax = 30_000;

export interface RecoveryPhase {
  /** For messages, such as "writes are back". */
  readonly goal: string;
  /** `status` is the outcome of the latest `coordinator status`. Throws if the oracle is violated. */
  isReached(status: ProgramOutcome): Promise<boolean>;
  /** The operator also tries the advice that remains when the goal is reached, to check that it does not loop. */
  readonly exhaustsAdvice?: true;
  /** Matches conditional advice that applies. */
  readonly alsoFollows?: RegExp | undefined;
}

interface Attempt {
  readonly atMs: number;
  /** It was refused, and its advice names what the operator must wait for. */
  readonly isDeferred: boolean;
}

export class AdviceFollower {
  /** The last output of each command, without its numbers. Repeated output is not logged. */
  private readonly logged = new Map<string, string>();

  constructor(
    private readonly cluster: TestCluster,
    private stateDir: string,
    private readonly log: (line: string) => void,
    /** Appended to `restore --resume`, whose default wait for a member that cannot start is five minutes. */
    private readonly resumeFlags: readonly string[],
  ) {}

  /** The state directory that the operator uses now. */
  get state(): string {
    return this.stateDir;
  }

  /** Returns the commands that were needed to reach the goal. */
  async reach(phase: RecoveryPhase): Promise<string[]> {
    const attempts = new Map<string, Attempt>();
    const needed: string[] = [];
    let advised: string[] = [];
    let wasHealthy = true;
    for (const untilMs = performance.now() + phaseMsMax; performance.now() < untilMs; ) {
      const status = await this.run('status');
      const isReached = await phase.isReached(status);
      if (isReached && (phase.exhaustsAdvice !== true || status.code === 0)) return needed;
      if (this.switchesState(status)) continue;
      // The agents may have met a precondition, by starting the last member.
      const isHealthy = allVotersHealthy.test(status.stdout);
      if (isHealthy && !wasHealthy) forgetDeferred(attempts);
      wasHealthy = isHealthy;
      const ofStatus = await this.commandsOf(status, phase);
      const untried = [...advised, ...ofStatus].filter((each) => !attempts.has(each));
      // Removing a lost host meets the precondition of the other advice.
      const command = untried.find((each) => each.startsWith('member remove')) ?? untried[0];
      if (command === undefined) {
        const repeated = ofStatus.find((each) => !attempts.get(each)!.isDeferred);
        if (repeated === undefined && isReached) return needed;
        if (
          repeated !== undefined &&
          performance.now() - Math.max(...[...attempts.values()].map(({ atMs }) => atMs)) > repeatMsMax
        )
          throw new Error(`the advice loops: status still advises ${repeated}`);
        await sleep(2_000);
        continue;
      }
      if (!isReached && needed.push(command) > recoveryCommandsMax)
        throw new Error(
          `${recoveryCommandsMax} commands were not enough until ${phase.goal}: ${needed.join('; ')}`,
        );
      const outcome = await this.run(command, this.flagsOf(command));
      const isDeferred =
        outcome.code !== 0 && adviceLines(outcome.stderr).some((line) => precondition.test(line));
      // A command that succeeded may have met the precondition of another.
      if (outcome.code === 0) forgetDeferred(attempts);
      attempts.set(command, { atMs: performance.now(), isDeferred });
      advised = await this.commandsOf(outcome, phase);
    }
    throw new Error(`neither the agents nor the advice achieved that ${phase.goal}`);
  }

  private switchesState({ stderr }: ProgramOutcome): boolean {
    if (this.stateDir === this.cluster.stateDir || !otherState.test(adviceLines(stderr)[0] ?? ''))
      return false;
    this.log('the operator switches to the current state directory');
    this.stateDir = this.cluster.stateDir;
    return true;
  }

  /** The changing commands that the output advises, directly or through read-only commands, in the printed order. */
  private async commandsOf(
    outcome: ProgramOutcome,
    phase: RecoveryPhase,
    read = new Set<string>(),
  ): Promise<string[]> {
    const found: string[] = [];
    const explained = outcome.stdout.split(/^What you can do.*\n/m)[1]?.split('\n') ?? [];
    for (const line of [...adviceLines(`${outcome.stdout}\n${outcome.stderr}`), ...explained]) {
      if (optional.test(line.trim()) && phase.alsoFollows?.test(line) !== true) continue;
      for (const command of parseAdvisedCommands(line.split(/; once /)[0]!)) {
        if (reading.test(command) && !read.has(command))
          found.push(...(await this.commandsOf(await this.run(command), phase, read.add(command))));
        else if (nameOf(command) !== undefined && !/\b(NODE|FILE|SIZE|N)\b|--dry-run/.test(command))
          found.push(command.replace(' --yes', ''));
      }
    }
    return found;
  }

  private flagsOf(command: string): readonly string[] {
    return command === 'restore --resume' ? this.resumeFlags : changing[nameOf(command)!]!;
  }

  private async run(command: string, flags: readonly string[] = []): Promise<ProgramOutcome> {
    const outcome = await this.cluster.coordinator([...command.split(' '), ...flags], {
      stateDir: this.stateDir,
    });
    const headline =
      command === 'status'
        ? outcome.stdout.split('\n')[0]
        : outcome.stdout.replace(/^Seen by.*?^Next:/ms, 'Next:');
    const output = `${headline}\n${outcome.stderr}`.trim().replaceAll(this.cluster.dir, '.');
    const gist = output.replace(/[\d.]+/g, '');
    if (this.logged.get(command) === gist) return outcome;
    this.logged.set(command, gist);
    this.log(`$ coordinator ${command}   # exit ${outcome.code}\n${output.replace(/^/gm, '    ')}`);
    return outcome;
  }
}

/** Lets the operator try the deferred commands again. */
function forgetDeferred(attempts: Map<string, Attempt>): void {
  for (const [command, { isDeferred }] of attempts) if (isDeferred) attempts.delete(command);
}

function nameOf(command: string): string | undefined {
  return Object.keys(changing).find((name) => `${command} `.startsWith(`${name} `));
}
