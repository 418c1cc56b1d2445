/**
 * The interface for running a temporary etcd instance under the same conditions as the real member. Each service
 * manager implements it.
 */

/** The kernel's maximum, which makes a process the OOM killer's first choice. */
export const oomScoreAdjust = 1000;

/** A shell command that makes the shell and its children the OOM killer's first choice. */
export const raiseOomScoreCommand = `{ echo ${oomScoreAdjust} >/proc/self/oom_score_adj; } 2>/dev/null`;

export interface TemporaryEtcdUnit {
  /** The name of the temporary unit, which must be unique on the host. */
  readonly name: string;
  readonly binary: string;
  /** A scratch directory that is removed when etcd exits, even if the calling process has died. */
  readonly directory: string;
  readonly environmentFile: string;
  /** The variables defined in `environmentFile`. */
  readonly environment: Readonly<Record<string, string>>;
  /** An existing file that receives stdout and stderr. */
  readonly logFile: string;
}

export interface TemporaryEtcdProcess {
  /** Resolves with a description of how etcd exited. Never rejects. */
  readonly exited: Promise<string>;
  /**
   * Returns etcd's PID. May instead return the PID of a wrapper process that has the same resource limits and
   * capabilities.
   */
  pid(): Promise<number | undefined>;
  /** Kills etcd and waits for it to exit. */
  stop(): Promise<void>;
}
