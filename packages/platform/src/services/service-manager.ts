/**
 * The interface for starting and restarting etcd. There are three implementations: systemd for servers, the built-in
 * process manager for containers and laptops, and a model for the simulator.
 *
 * Every implementation enforces the start conditions in start-condition.ts. etcd never starts on an empty data
 * directory without the first-start permit, because a member that silently comes up with no data breaks the cluster. If
 * the unit has a `diskVerifiedFile`, the disk must also have been verified since the last boot.
 */

/** Everything an implementation needs to run etcd. Plain JSON; paths are absolute. */
export interface EtcdUnit {
  /** The etcd binary. It runs without arguments; all configuration comes from the environment file. */
  readonly binary: string;
  /** Path of etcd.conf, which consists of `KEY="value"` lines. */
  readonly environmentFile: string;
  readonly dataDir: string;
  /** The WAL directory. Defaults to `<dataDir>/member/wal`. */
  readonly walDir?: string;
  /** While this file exists, etcd may start on an empty data directory. */
  readonly firstStartPermitFile: string;
  /**
   * A file that must exist before etcd can start (see `diskVerifiedText`). The agent writes it after checking the data
   * on disk against the raft position that the peers recorded. The file becomes invalid after a reboot, or if etcd
   * exits while unsupervised. If the file contains a WAL position, the WAL must also be intact up to that position.
   *
   * systemd does not check the boot ID, so under systemd the file must be in /run, which is cleared on reboot.
   */
  readonly diskVerifiedFile?: string;
  /**
   * The file that records which configuration etcd was started with (see started-with.ts). If omitted, nothing is
   * recorded.
   */
  readonly startedWithFile?: string;
  /** The CA files, which etcd reads only at startup. */
  readonly trustFiles?: readonly string[];
  /**
   * The user that etcd runs as. Under systemd, the default comes from the distribution's unit file. Under the process
   * manager, the default is the current user.
   */
  readonly user?: string;
  /** The group that etcd runs as. Defaults to the primary group of `user`, if `user` is set. */
  readonly group?: string;
  /** Receives etcd's stdout and stderr (process manager only). Defaults to `etcd.log` next to the state file. */
  readonly logFile?: string;
  readonly workingDirectory?: string;
}

/** How etcd last exited. */
export type ExitCause =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'signalled'; readonly signal: string }
  /** The process could not be spawned. */
  | { readonly kind: 'notStarted'; readonly message: string }
  /** The exit status was not observed. */
  | { readonly kind: 'unknown' };

/**
 * The state of the etcd service. `exitsInARow` counts consecutive exits, or is 0 if unknown. The process manager resets
 * the count after etcd has run for a minute. systemd counts only automatic restarts and resets the count on an explicit
 * start.
 */
export type ServiceState =
  /** No unit with this name is installed. */
  | { readonly kind: 'missing' }
  /** The unit was masked with `systemctl mask` and cannot start (systemd only). */
  | { readonly kind: 'masked' }
  /**
   * etcd is running. Under systemd, this means that it has also joined the cluster and reported that it is ready. Under
   * the process manager, it may not have joined yet.
   */
  | { readonly kind: 'active'; readonly pid: number; readonly startedAt?: Date }
  /** etcd has started but is not ready yet. Under systemd, this state lasts until it has joined the cluster. */
  | { readonly kind: 'activating'; readonly pid?: number; readonly startedAt?: Date }
  | { readonly kind: 'deactivating'; readonly pid?: number }
  /** etcd exited and will be restarted automatically. */
  | {
      readonly kind: 'restarting';
      readonly lastExit: ExitCause;
      readonly exitsInARow: number;
      /** Time of the next restart (process manager only). */
      readonly restartAt?: Date;
    }
  /**
   * etcd is not running. `enabled` indicates whether it should be running. Under systemd, `yes` means that the unit
   * starts at boot. Under the process manager, it means that etcd was started and has not been explicitly stopped.
   */
  | {
      readonly kind: 'inactive';
      /** How the service last stopped, for display only. */
      readonly result: string;
      /** Whether etcd was stopped on request. Under systemd, this is also true for a unit that has not run yet. */
      readonly stoppedCleanly: boolean;
      readonly enabled: 'yes' | 'no' | 'unknown';
    }
  /** etcd exited and will not be restarted automatically. */
  | {
      readonly kind: 'failed';
      readonly result: string;
      readonly lastExit: ExitCause;
      readonly exitsInARow: number;
      /** Whether the unit starts at boot. Set only under systemd. */
      readonly enabled?: 'yes' | 'no' | 'unknown';
    }
  /** The last start was blocked by a start condition (start-condition.ts) or by another systemd condition. */
  | { readonly kind: 'conditionFailed'; readonly why: string }
  /** The service manager did not respond. */
  | { readonly kind: 'unknown'; readonly why: string };

export interface ServiceDescription {
  readonly manager: 'systemd' | 'process';
  /** The name shown to operators: `etcd.service` or the path of the state file. */
  readonly name: string;
  /** The command that shows the etcd log. */
  readonly logCommand: string;
}

/** Maximum age of a result from `observeCached`. */
export const observationAgeMsMax = 5_000;

/** Controls the etcd service. Failed operations reject with a ServiceError; `observe` and `observeCached` never reject. */
export interface ServiceManager {
  readonly kind: 'systemd' | 'process';
  describe(): ServiceDescription;
  observe(): Promise<ServiceState>;
  /**
   * A cheaper `observe` for frequent polling. Reuses the last result for up to `observationAgeMsMax`, provided that the
   * same etcd process is running and this manager has taken no action since. An exit is detected immediately, but an
   * external stop request is not.
   */
  observeCached(): Promise<ServiceState>;
  /**
   * Installs or updates the unit without starting or restarting etcd. If `changed` is true, a running etcd still has
   * the old settings.
   */
  install(unit: EtcdUnit): Promise<{ readonly changed: boolean }>;
  /**
   * Requests a start and returns immediately; use `observe` to get the outcome. Does nothing if etcd is already
   * running. Clears any earlier failure, so the start is always attempted.
   */
  start(): Promise<void>;
  /**
   * Stops etcd with SIGTERM, then sends SIGKILL if etcd is still running at the deadline. If the deadline is 0 or the
   * process is frozen, SIGKILL is sent without waiting, although systemd still sends SIGTERM first. Returns once etcd
   * has exited. etcd is not restarted afterwards. Does nothing if etcd is not running.
   */
  stop(deadlineMs: number): Promise<void>;
  /**
   * Kills etcd with SIGKILL. The service manager treats this as a crash and restarts etcd 100 ms later with the same
   * WAL, even if the calling process exits in the meantime. Returns once the old etcd process has exited. Does nothing
   * if etcd is not running.
   */
  restart(): Promise<void>;
  /**
   * Controls whether systemd starts etcd at boot. Has no effect with the process manager, which restarts etcd until it
   * is explicitly stopped.
   */
  enable(): Promise<void>;
  disable(): Promise<void>;
  /** Returns up to `bytesMax` bytes of UTF-8 from the end of the etcd log, or '' if there is no log. */
  logTail(bytesMax: number): Promise<string>;
  /**
   * Subscribes to state changes and returns an unsubscribe function. The process manager calls the listener as soon as
   * the state changes. The systemd adapter never calls it: the adapter could detect changes only by polling, and the
   * caller already polls.
   */
  onChange(listener: () => void): () => void;
  /** Stops this manager's watchers and timers without affecting etcd. */
  close(): Promise<void>;
}

/** A service manager operation failed or was rejected. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError';

  constructor(
    readonly operation: string,
    detail: string,
    /** True if a retry may succeed without any change to the host. */
    readonly retryable: boolean,
    cause?: unknown,
  ) {
    super(`cannot ${operation} etcd: ${detail}`, { cause });
  }
}
