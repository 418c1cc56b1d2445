/** The ports through which an operation reaches its operator. */
import type { Progress } from './progress.js';

export interface CommandContext {
  /** The resolved state directory. */
  readonly stateDir: string;
  readonly progress: Progress;
}
