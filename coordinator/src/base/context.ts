/**
 * Interfaces for interacting with the operator. Operations use these instead of accessing stdin, stdout or signals
 * directly.
 */
import { Cancellation } from './cancellation.js';
import type { Progress } from './progress.js';

export interface CommandContext {
  /** The resolved state directory. */
  readonly stateDir: string;
  /** Whether an option or an environment variable selected the state directory. */
  readonly isStateDirExplicit: boolean;
  readonly progress: Progress;
  readonly terminal: Terminal;
  readonly cancellation: Cancellation;
  /** Set for a dry run, unless it plans a recovery or its exit code reports the pending changes. */
  readonly onlyWarnsIfStale?: true;
  /** Set for a recovery, which must not be refused because another state directory has made changes. */
  readonly ignoresNewerCopies?: true;
}

export interface Terminal {
  /** Prints a line on stderr. */
  show(text: string): void;
  /**
   * Prompts the user and returns the answer, or throws Failure on Ctrl-C. This property is undefined when the command
   * runs unattended.
   */
  readonly prompt: ((question: string) => Promise<string>) | undefined;
}

/** Creates a context that prints nothing and cannot prompt the user. */
export function silentContext(stateDir: string): CommandContext {
  return {
    stateDir,
    isStateDirExplicit: true,
    progress: { phase: (_title, run) => run({ note: () => {} }) },
    terminal: { show: () => {}, prompt: undefined },
    cancellation: new Cancellation(),
  };
}
