/** Describes a run of etcd or one of its tools that is not the member: it is unprivileged, and may be killed at any time. */

import type { FileOwner } from '../files/files.js';
import type { StallWatchdog } from '../host/process-progress.js';

/** `low` is for scheduled work. Work that an operator or a stopped member waits for is `normal`. */
export type ProcessPriority = 'normal' | 'low';

export interface ProgramUser {
  readonly name: string;
  readonly owner: FileOwner;
}

/** How this host runs temporary programs. It is plain JSON, so that it can be sent to a worker process. */
export interface LauncherConfig {
  readonly serviceManager: 'systemd' | 'process';
  /** A volatile directory that every user can enter. */
  readonly runDir: string;
  /** If omitted, programs run as the caller's user. */
  readonly user?: ProgramUser;
  readonly priority: ProcessPriority;
  /** If set, an input outside this directory is not ours, and keeps its mode and owner. */
  readonly lendsOnlyFrom?: string;
}

/** The paths that a program can use even if its user cannot enter their parent directories. */
export interface SharedPaths {
  /** A directory that belongs to the program's user during the run, and to the caller afterward. */
  readonly directory: string;
  /** A private file that the program can read during the run. It is shared only together with a directory. */
  readonly input: string;
}

type Environment = Readonly<Record<string, string>>;

/** Valid until the run has finished. */
export interface LaunchedProgram {
  pid(): Promise<number | undefined>;
  /** Returns the end of the output so far. */
  output(): Promise<{ readonly stdout: string; readonly stderr: string }>;
}

export interface TemporaryProgram extends Partial<SharedPaths> {
  readonly binary: string;
  /** Builds the arguments from the shared paths as the program sees them. */
  readonly args: (visible: SharedPaths) => readonly string[];
  readonly environment: Environment | ((visible: SharedPaths) => Environment);
  /** Under systemd, these `[Service]` lines replace the default sandbox. */
  readonly sandbox?: readonly string[];
  /** Called when the start has been requested. The program may not be running yet. */
  readonly onLaunch?: (running: LaunchedProgram) => void;
  readonly timeoutMs: number;
  /** Under systemd, the program is recognized by a `--data-dir` in the shared directory. */
  readonly watch?: StallWatchdog;
  /** Kills the program when aborted. */
  readonly signal?: AbortSignal;
}

export function environmentOf({ environment }: TemporaryProgram, visible: SharedPaths): Environment {
  return typeof environment === 'function' ? environment(visible) : environment;
}

/** The kernel's maximum, which makes a process the OOM killer's first choice. */
export const oomScoreAdjust = 1000;

/** About a tenth of the normal share. The idle classes are avoided, because a busy host would never finish a backup. */
export const lowPriority = { nice: 10, ioLevel: 7, weight: 10 } as const;

/** The amount that is kept from the end of stdout, and from the end of stderr. */
export const outputBytesMax = 128 * 1024;
