/**
 * The interface for starting and restarting etcd. There are three implementations: systemd for servers, the built-in
 * process manager for containers and laptops, and a fake for the simulator.
 *
 * All of them enforce the start conditions in start-condition.ts:
 * - etcd can start with an empty data directory only if `firstStartPermitFile` exists. A member that silently restarts
 *   without its data would break the cluster.
 * - If `diskVerifiedFile` is set, the agent must have verified etcd's data since the last boot.
 */
import { join } from 'node:path';
import type { ServiceExit } from './exit-log.js';

/** The settings that a service manager needs to run etcd. Must be JSON-serializable, and all paths must be absolute. */
export interface EtcdUnit {
  /** The etcd binary. It runs without arguments; all configuration comes from the environment file. */
  readonly binary: string;
  /** Path of etcd.conf, which consists of `KEY="value"` lines. */
  readonly environmentFile: string;
  readonly dataDir: string;
  /** The WAL directory. Defaults to `<dataDir>/member/wal`. */
  readonly walDir?: string;
  /** Directories outside `dataDir` that hold the WAL. They must be mounted before etcd starts, and be writable. */
  readonly walDisks?: readonly string[];
  /** Path of a marker file that allows etcd to start with an empty data directory. */
  readonly firstStartPermitFile: string;
  /**
   * Path of a marker file that must exist before etcd can start (see `diskVerifiedText`). The agent writes the file
   * after checking that the local data is not behind the last raft position that peers recorded for this member. The
   * file becomes invalid after a reboot, or if etcd exits while no service manager is monitoring it. If the file
   * contains a WAL position, the WAL must also be intact up to that position.
   *
   * Under systemd, the file must be in /run so that it is deleted at boot. systemd itself cannot tell whether a file
   * predates a reboot.
   */
  readonly diskVerifiedFile?: string;
  /**
   * Path of a durable file that lets systemd start etcd without `diskVerifiedFile` if no agent is working after a boot
   * (see boot-files.ts).
   */
  readonly bootPermitFile?: string;
  /**
   * The program that systemd runs to check the database before it restarts etcd without the agent. It reads `{"path": …}`
   * from stdin, and prints its verdict as one line of JSON. It is then killed.
   */
  readonly databaseCheckCommand?: readonly string[];
  /**
   * The file that records which configuration etcd was started with (see startup-config.ts). If omitted, nothing is
   * recorded.
   */
  readonly startedWithFile?: string;
  /** Paths of the trusted CA files. etcd reads them only at startup. */
  readonly trustFiles?: readonly string[];
  /**
   * The user that etcd runs as. Under systemd, the default comes from the distribution's unit file. Under the process
   * manager, the default is the current user.
   */
  readonly user?: string;
  /** The group that etcd runs as. Defaults to the primary group of `user`, if `user` is set. */
  readonly group?: string;
  /**
   * The log file for etcd's stdout and stderr. Used only by the built-in process manager. Defaults to `etcd.log` in the
   * same directory as the manager's state file.
   */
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
 * The state of the etcd service. `exitsInARow` counts consecutive exits, and is 0 if unknown. The built-in process
 * manager resets the count after etcd has run for a minute. Under systemd, the count is the number of automatic
 * restarts since the last explicit start. `requestedAt` is when systemd began the current start, before the unit's checks.
 */
export type ServiceState =
  /** The etcd unit is not installed. */
  | { readonly kind: 'missing' }
  /** The unit was masked with `systemctl mask` and cannot start (systemd only). */
  | { readonly kind: 'masked' }
  /**
   * etcd is running. systemd reports this state only after etcd has joined the cluster and signaled readiness, whereas
   * the built-in process manager does so as soon as the process starts.
   */
  | {
      readonly kind: 'active';
      readonly pid: number;
      readonly startedAt?: Date;
      readonly requestedAt?: Date;
      readonly exitsInARow?: number;
    }
  /** etcd has started but is not ready yet. systemd reports this state until etcd has joined the cluster. */
  | {
      readonly kind: 'activating';
      readonly pid?: number;
      readonly startedAt?: Date;
      readonly requestedAt?: Date;
      readonly exitsInARow?: number;
    }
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
   * etcd is not running. Under systemd, `enabled` says whether the unit starts at boot. Under the built-in process
   * manager, it says whether etcd should be running (it was started and never explicitly stopped).
   */
  | {
      readonly kind: 'inactive';
      /** The reason the service last stopped. Used only for display. */
      readonly result: string;
      /** Whether etcd was stopped on request. Under systemd, this is also true for a unit that has not run yet. */
      readonly stoppedCleanly: boolean;
      /** Set under systemd if etcd has not been started since the boot. */
      readonly hasNotRun?: true;
      /** Set by the agent if it requested the stop itself, or a start that had no effect. */
      readonly plannedAt?: Date;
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
  /** A start was refused by a condition in start-condition.ts or in the systemd unit, or is waiting for the agent. */
  | {
      readonly kind: 'conditionFailed';
      readonly why: string;
      /** Set if the start is waiting, and is not an automatic restart. */
      readonly isRequested?: true;
      readonly requestedAt?: Date;
    }
  /** The service manager did not respond. */
  | { readonly kind: 'unknown'; readonly why: string };

export interface ServiceDescription {
  readonly manager: 'systemd' | 'process';
  /**
   * The service name shown to operators: `etcd.service` under systemd, or the state file path under the built-in
   * process manager.
   */
  readonly name: string;
  /** The command that shows the etcd log. */
  readonly logCommand: string;
  /** The path of the etcd log. Omitted if etcd logs to the journal. */
  readonly logFile?: string;
}

/** Maximum age of a result from `observeCached`. */
export const observationAgeMsMax = 60_000;

/** Controls the etcd service. Failed operations reject with a ServiceError; `observe` and `observeCached` never reject. */
export interface ServiceManager {
  readonly kind: 'systemd' | 'process';
  describe(): ServiceDescription;
  observe(): Promise<ServiceState>;
  /**
   * A cached version of `observe` for frequent polling. Results are cached for up to `observationAgeMsMax`, and are
   * discarded as soon as the etcd process exits or this manager performs an operation. A masked unit is noticed within
   * five seconds. If another program asks etcd to stop, the cached result may not reflect that until etcd exits.
   */
  observeCached(): Promise<ServiceState>;
  /**
   * Installs or updates the unit without starting or restarting etcd. If `changed` is true, etcd picks up the new
   * settings the next time it starts.
   */
  install(unit: EtcdUnit): Promise<{ readonly changed: boolean }>;
  /**
   * Starts etcd without waiting for it to come up; use `observe` to check the outcome. Does nothing if etcd is already
   * running. Resets any failed state first, so that earlier failures do not block the start.
   */
  start(): Promise<void>;
  /**
   * Stops etcd and waits for it to exit. etcd is not restarted afterward. Does nothing if etcd is not running.
   * Under systemd, an operator cannot start etcd afterward until the agent has verified the disk again. Units that
   * depend on etcd keep running, unless they use `BindsTo=`.
   *
   * Sends SIGTERM, then SIGKILL after `deadlineMs`. If `deadlineMs` is 0, etcd receives only SIGKILL, unless it runs in
   * a unit that the agent did not install. A suspended process gets no grace period.
   */
  stop(deadlineMs: number): Promise<void>;
  /**
   * Kills etcd with SIGKILL. The service manager treats this as a crash and restarts etcd 100 ms later with the same
   * WAL, even if the calling process exits in the meantime. Returns once the old etcd process has exited. Does nothing
   * if etcd is not running. Units that depend on etcd keep running, unless they use `BindsTo=`.
   */
  restart(): Promise<void>;
  /**
   * `enable` and `disable` control whether systemd starts etcd at boot. They have no effect with the built-in process
   * manager, which keeps etcd running until `stop` is called.
   */
  enable(): Promise<void>;
  disable(): Promise<void>;
  /** Returns up to `bytesMax` bytes of UTF-8 from the end of the etcd log, or '' if there is no log. */
  logTail(bytesMax: number): Promise<string>;
  /** Returns the most recent exits since the boot, oldest first. Never rejects. */
  exits?(): Promise<readonly ServiceExit[]>;
  /**
   * Subscribes to state changes and returns an unsubscribe function. The built-in process manager calls the listener on
   * every change. Under systemd, it is called only if a start is blocked, so the caller must also poll.
   */
  onChange(listener: () => void): () => void;
  /** Stops this manager's watchers and timers without affecting etcd. */
  close(): Promise<void>;
}

/** Thrown when a service manager operation fails or is rejected. */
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

/** Where etcd keeps its write-ahead log: `walDir`, or `<dataDir>/member/wal`. */
export function walDirectory(unit: Pick<EtcdUnit, 'dataDir' | 'walDir'>): string {
  return unit.walDir ?? join(unit.dataDir, 'member', 'wal');
}
