/** A short-lived etcd that runs as the real one would. Each service manager has an implementation. */

export interface ThrowawayUnit {
  /** Unique on the host. */
  readonly name: string;
  readonly binary: string;
  /** Removed when etcd exits, even if the caller has died. */
  readonly directory: string;
  readonly environmentFile: string;
  /** The variables in that file. */
  readonly environment: Readonly<Record<string, string>>;
  /** An existing file that receives stdout and stderr. */
  readonly logFile: string;
}

export interface Throwaway {
  /** Resolves with a description of the exit. Never rejects. */
  readonly exited: Promise<string>;
  /** A process that has etcd's limits and capabilities. */
  pid(): Promise<number | undefined>;
  /** Kills etcd and waits for its exit. */
  stop(): Promise<void>;
}
