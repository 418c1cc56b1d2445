/** The host on which the operator types commands, in any of the test worlds. */

import { dirname } from 'node:path';
import { defaultEtcdVersion, etcdBinaries } from '../../support/etcd-binaries.js';
import { withoutBackupNote } from '../../support/problems.js';
import {
  describeOutcome,
  type ProgramOutcome,
  programPaths,
  type RunOptions,
  runProgram,
} from '../../support/programs.js';

/** The documented JSON of an action. It is declared here, so that a change of the format fails the tests. */
export interface Action {
  readonly kind: 'command' | 'task' | 'none';
  readonly condition: string | null;
  readonly hosts: readonly string[];
  readonly command: string | null;
  readonly text: string;
}

export interface Problem {
  readonly id: string;
  readonly nodes: readonly string[];
  readonly severity: 'critical' | 'warning' | 'note';
  readonly cause: string;
  readonly consequence: string;
  readonly action: Action;
  readonly alternatives: readonly Action[];
}

/** The result of `status`, `explain` or `check`. */
export interface View {
  readonly exit: number | null;
  readonly verdict: 'serving' | 'degraded' | 'rejectingWrites' | 'down' | 'unknown';
  readonly problems: readonly Problem[];
  readonly failedWrites?: readonly unknown[];
}

type Launcher = (command: readonly string[], options: RunOptions) => Promise<ProgramOutcome>;

const launchDirectly: Launcher = ([program, ...args], options) => runProgram(program!, args, options);
/** Allows for a rolling change on a busy machine. */
const commandMsMax = 400_000;

export class CoordinatorHost {
  /** @param launch starts a program in the network namespace of this host */
  constructor(
    public stateDir: string,
    readonly workDir: string,
    private readonly launch = launchDirectly,
  ) {}

  run(command: readonly string[], options: RunOptions = {}): Promise<ProgramOutcome> {
    const env = { COORDINATOR_STATE: this.stateDir, ...options.env };
    return this.launch(command, { cwd: this.workDir, timeoutMs: commandMsMax, ...options, env });
  }

  /** Returns stdout, or throws if the program fails. */
  async must(command: readonly string[], options?: RunOptions): Promise<string> {
    const outcome = await this.run(command, options);
    if (outcome.code !== 0) throw new Error(`${command.join(' ')} ${describeOutcome(outcome)}`);
    return outcome.stdout;
  }

  /** Runs a line in a shell that has `coordinator` and `etcdctl`. */
  paste(line: string): Promise<ProgramOutcome> {
    const PATH = `${dirname(etcdBinaries(defaultEtcdVersion).etcdctl)}:${process.env.PATH}`;
    return this.run(['sh', '-c', `coordinator() { "$NODE" "$PROGRAM" "$@"; }; ${line}`], {
      env: { NODE: process.execPath, PROGRAM: programPaths.coordinator, PATH },
    });
  }

  async view(command: string): Promise<View> {
    const outcome = await this.paste(`coordinator ${command} -o json`);
    const document = JSON.parse(outcome.stdout || '{}');
    if (document.problems === undefined)
      throw new Error(`no diagnosis: ${command} ${describeOutcome(outcome)}`);
    return { ...document, problems: withoutBackupNote(document.problems), exit: outcome.code };
  }

  /** Whether each agent has seen its member healthy. */
  async areMembersMonitored(): Promise<boolean> {
    const { code, stdout } = await this.paste('coordinator heal status -o json');
    const { nodes } = JSON.parse(stdout) as { nodes: { view: { etcd: string } }[] };
    return code === 0 && nodes.every(({ view }) => view.etcd === 'healthy');
  }
}
