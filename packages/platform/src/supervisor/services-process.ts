/**
 * Supervises etcd on hosts without systemd, such as containers and laptops. etcd keeps running when the agent exits. A
 * restarted agent finds etcd by its saved PID and start time. If the agent crashed before saving them, it searches for
 * a unique marker in etcd's environment instead, so it never starts a second etcd.
 *
 * etcd is restarted automatically only if it exits while the agent is running. If it exits while the agent is down, its
 * data could be rolled back unnoticed. In that case, the agent first checks the data against the last raft position
 * that peers recorded for this member.
 *
 * Only one manager may use a state file at a time, so the caller must hold the exclusive lock on the file's directory.
 */
import { randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { linuxFiles } from '../files/linux-files.js';
import { type Clock, systemClock } from '../host/clock.js';
import { textTail, withoutGoStacks } from '../log/log-tail.js';
import { type Logger, silentLogger } from '../log/logger.js';
import { isSameProcess, type ProcessIdentity } from '../process/processes.js';
import { type ServiceExit, serviceExitsMax } from '../services/exit-log.js';
import {
  type EtcdUnit,
  type ExitCause,
  type ServiceDescription,
  ServiceError,
  type ServiceManager,
  type ServiceState,
} from '../services/service-manager.js';
import { startCondition } from '../services/start-condition.js';
import { restartDelayMs, stableAfterMs } from './restart-delay.js';
import {
  findProcessByMarker,
  type SupervisedProcess,
  spawnSupervised,
  stopSupervised,
  watchAdoptedProcess,
} from './supervised-process.js';
import {
  loadSupervisionRecord,
  type SupervisedChild,
  type SupervisionRecord,
  saveSupervisionRecord,
} from './supervision-record.js';

export interface ProcessServicesOptions {
  /** Path of the supervisor's state file, such as `/var/lib/etcd-agent/etcd-process.json`. */
  readonly stateFile: string;
  readonly files?: Files;
  readonly clock?: Clock;
  readonly logger?: Logger;
  /**
   * How often to check whether an etcd process started by a previous agent has exited. Defaults to 500 ms. No polling
   * is needed when etcd is a child of this process.
   */
  readonly pollMs?: number;
  /** Returns a random number in [0, 1) for restart jitter. Defaults to Math.random. */
  readonly chance?: () => number;
  /** Runs before each automatic restart. Returns the reason to leave the start to the agent, if any. Must not reject. */
  readonly restartBlocker?: (unit: EtcdUnit) => Promise<string | undefined>;
}

/**
 * Delay before searching again for etcd, in case the previous agent died while spawning it. The first search can miss
 * the process, because the environment variable that identifies it is not visible until after exec.
 */
const execGraceMs = 250;
/**
 * Maximum number of bytes to read from the etcd log. This is enough for three consecutive crashes with 1,000 goroutine
 * stacks each.
 */
const searchedBytesMax = 4 * 1024 * 1024;

/** One etcd process, from start to exit. */
interface Run {
  readonly kind: 'running';
  readonly process: SupervisedProcess;
  readonly startedAt: Date;
  readonly startedMs: number;
  stopping: boolean;
}

type StopReason = 'not running' | 'stopped' | 'ended' | 'ended while nobody watched';

type Phase =
  | { readonly kind: 'stopped'; readonly result: StopReason }
  | Run
  | {
      readonly kind: 'waiting';
      readonly lastExit: ExitCause;
      readonly restartAt: Date;
      readonly cancel: AbortController;
    }
  | { readonly kind: 'refused'; readonly why: string };

/**
 * Creates the process manager and resumes supervising the etcd process listed in the state file, if it is still
 * running. Never starts etcd. If etcd should be running but is not, the manager reports `inactive` with `enabled:
 * 'yes'` until `start` or `stop` is called. Throws a ServiceError if the state file is unusable.
 */
export async function openProcessServices(options: ProcessServicesOptions): Promise<ServiceManager> {
  const files = options.files ?? linuxFiles;
  const supervisor = new Supervisor(options, files, await loadSupervisionRecord(files, options.stateFile));
  await supervisor.adoptRunning();
  return supervisor;
}

class Supervisor implements ServiceManager {
  readonly kind = 'process';
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly closing = new AbortController();
  private readonly listeners = new Set<() => void>();
  /** The current supervision phase. Change it only through `setPhase`, which notifies the listeners. */
  private phase: Phase = { kind: 'stopped', result: 'not running' };
  private failures = 0;
  private recentExits: readonly ServiceExit[] = [];
  /** Tail of the promise chain that serializes operations. */
  private queue: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly options: ProcessServicesOptions,
    private readonly files: Files,
    private record: SupervisionRecord,
  ) {
    this.clock = options.clock ?? systemClock;
    this.logger = options.logger ?? silentLogger;
  }

  describe(): ServiceDescription {
    const { stateFile } = this.options;
    const logFile = this.logFile();
    return { manager: 'process', name: stateFile, logCommand: `tail -n 100 ${logFile}`, logFile };
  }

  /** Same as `observe`. No cache is needed, because the state is already in memory. */
  observeCached(): Promise<ServiceState> {
    return this.observe();
  }

  async observe(): Promise<ServiceState> {
    const { phase, record } = this;
    if (record.unit === undefined) {
      return { kind: 'missing' };
    }
    switch (phase.kind) {
      case 'running': {
        const { pid } = phase.process.identity;
        return phase.stopping
          ? { kind: 'deactivating', pid }
          : { kind: 'active', pid, startedAt: phase.startedAt, exitsInARow: this.failures };
      }
      case 'waiting':
        return {
          kind: 'restarting',
          lastExit: phase.lastExit,
          exitsInARow: this.failures,
          restartAt: phase.restartAt,
        };
      case 'refused':
        return { kind: 'conditionFailed', why: phase.why };
      case 'stopped':
        return {
          kind: 'inactive',
          result: phase.result,
          stoppedCleanly: phase.result === 'stopped',
          enabled: record.wanted ? 'yes' : 'no',
        };
    }
  }

  install(unit: EtcdUnit): Promise<{ changed: boolean }> {
    return this.enqueue(async () => {
      const changed = !isDeepStrictEqual(this.record.unit, unit);
      if (changed) {
        await this.save({ unit });
      }
      return { changed };
    });
  }

  start(): Promise<void> {
    return this.enqueue(async () => {
      if (this.record.unit === undefined) {
        throw new ServiceError('start', 'the etcd service has not been configured', false);
      }
      if (this.phase.kind === 'running') {
        await this.save({ wanted: true });
        return;
      }
      this.failures = 0;
      const marker = randomUUID();
      await this.save({ wanted: true, child: { kind: 'starting', marker } });
      await this.launch(marker);
    });
  }

  stop(deadlineMs: number): Promise<void> {
    return this.enqueue(async () => {
      // Save the stop request first, so that etcd is not restarted if the agent is killed partway through the shutdown.
      await this.save({ wanted: false });
      const { phase } = this;
      if (phase.kind === 'running') {
        phase.stopping = true;
        this.changed();
        await stopSupervised(phase.process, deadlineMs, this.clock).finally(() => {
          phase.stopping = false;
          this.changed();
        });
      }
      await this.setStopped('stopped');
    });
  }

  restart(): Promise<void> {
    return this.enqueue(async () => {
      const { phase } = this;
      if (phase.kind !== 'running') return;
      // Reset the backoff, because earlier failures should not delay a deliberate restart.
      this.failures = 0;
      await stopSupervised(phase.process, 0, this.clock);
    });
  }

  async enable(): Promise<void> {}

  async disable(): Promise<void> {}

  async exits(): Promise<readonly ServiceExit[]> {
    return this.recentExits;
  }

  async logTail(bytesMax: number): Promise<string> {
    try {
      const lines = (await this.files.readTail(this.logFile(), searchedBytesMax)).split('\n');
      return textTail(Buffer.from(withoutGoStacks(lines, (line) => line).join('\n')), bytesMax);
    } catch (error) {
      if (error instanceof FileError && error.missing) {
        return '';
      }
      const detail = error instanceof Error ? error.message : String(error);
      throw new ServiceError('read the log of', detail, false, error);
    }
  }

  onChange(listener: () => void): () => void {
    // Wrap the listener so that registering the same function twice creates two independent subscriptions.
    const own = () => listener();
    this.listeners.add(own);
    return () => this.listeners.delete(own);
  }

  async close(): Promise<void> {
    this.closing.abort();
    this.cancelRestart();
    await this.queue.catch(() => undefined);
    // Cancel the restart timer again, because a queued operation may have scheduled a new restart.
    this.cancelRestart();
  }

  /** Recovers the state left by the previous agent. Call once, before any other method. */
  async adoptRunning(): Promise<void> {
    const { child } = this.record;
    const found = await this.runningChild(child);
    if (found !== undefined && child.kind !== 'none') {
      const startedAt = child.kind === 'running' ? child.startedAt : this.clock.now().toISOString();
      if (child.kind === 'starting') {
        await this.save({ child: { kind: 'running', marker: child.marker, identity: found, startedAt } });
      }
      const { clock, closing, options } = this;
      this.follow(
        watchAdoptedProcess(found, clock, options.pollMs ?? 500, closing.signal),
        new Date(startedAt),
      );
      this.logger.info(
        { pid: found.pid, by: child.kind === 'running' ? 'identity' : 'marker' },
        'resumed supervising a running etcd process',
      );
    } else {
      // etcd is not running. If the state file lists a process or says that etcd should be running (`wanted`), assume
      // that etcd exited while the agent was down. This is only a guess: `wanted` is also still set if etcd was
      // prevented from starting, or if the previous agent did see it exit.
      const exited = this.record.wanted || child.kind !== 'none';
      await this.setStopped(exited ? 'ended while nobody watched' : 'not running');
    }
  }

  private async runningChild(child: SupervisedChild): Promise<ProcessIdentity | undefined> {
    switch (child.kind) {
      case 'none':
        return undefined;
      case 'running':
        return (await isSameProcess(child.identity)) ? child.identity : undefined;
      case 'starting': {
        const found = await findProcessByMarker(child.marker);
        if (found !== undefined) {
          return found;
        }
        await this.clock.sleep(execGraceMs);
        return findProcessByMarker(child.marker);
      }
    }
  }

  /**
   * Starts etcd if the start conditions are met. If spawning fails, schedules a retry instead of throwing. `marker` is
   * the unique ID placed in etcd's environment; pass it only if it is already saved in the state file.
   */
  private async launch(marker = randomUUID()): Promise<void> {
    const { unit } = this.record;
    this.cancelRestart();
    if (unit === undefined || this.closing.signal.aborted) {
      return;
    }
    try {
      const condition = await startCondition(this.files, unit);
      if (condition.kind === 'unmet') {
        this.logger.warn({ why: condition.why }, 'not starting etcd: start conditions not met');
        this.setPhase({ kind: 'refused', why: condition.why });
        return;
      }
      await this.save({ child: { kind: 'starting', marker } });
      const outcome = await spawnSupervised(this.files, unit, this.logFile(), marker);
      if (outcome.kind === 'ended') {
        this.scheduleRestart(outcome.cause);
        return;
      }
      const { identity } = outcome.process;
      const startedAt = this.clock.now();
      this.follow(outcome.process, startedAt);
      this.logger.info({ pid: identity.pid, because: condition.because }, 'started etcd');
      await this.save({
        child: { kind: 'running', marker, identity, startedAt: startedAt.toISOString() },
      });
    } catch (error) {
      if (this.phase.kind === 'running') {
        // The state file could not be saved, but etcd is running, so just log the error. A restarted agent can still
        // find the process by the unique marker in etcd's environment, because that marker was saved earlier.
        this.logger.error({ err: error }, 'failed to update the process supervisor state file');
      } else {
        this.scheduleRestart({
          kind: 'notStarted',
          message: error instanceof Error ? error.message : String(error),
        });
      }
    }
  }

  private follow(supervised: SupervisedProcess, startedAt: Date): void {
    const run: Run = {
      kind: 'running',
      process: supervised,
      startedAt,
      startedMs: this.clock.monotonicMs(),
      stopping: false,
    };
    this.setPhase(run);
    supervised.ended
      .then((cause) => this.enqueue(() => this.onExit(run, cause)))
      .catch((error: unknown) => this.logger.error({ err: error }, 'etcd supervision failed'));
  }

  /** Handles an unexpected exit of etcd. Does nothing if the exit was caused by `stop`. */
  private async onExit(run: Run, cause: ExitCause): Promise<void> {
    if (this.phase !== run || this.closing.signal.aborted) {
      return;
    }
    const atMs = this.clock.now().getTime();
    const exit: ServiceExit =
      cause.kind === 'signalled'
        ? { atMs, kind: 'signalled', status: cause.signal }
        : { atMs, kind: 'exited', status: cause.kind === 'exited' ? String(cause.code) : '' };
    this.recentExits = [...this.recentExits, exit].slice(-serviceExitsMax);
    if (this.clock.monotonicMs() - run.startedMs >= stableAfterMs) {
      this.failures = 0;
    }
    if (this.record.wanted) {
      this.scheduleRestart(cause);
    } else {
      await this.setStopped('ended');
    }
  }

  private scheduleRestart(lastExit: ExitCause): void {
    this.failures += 1;
    const delayMs = Math.round(restartDelayMs(this.failures, (this.options.chance ?? Math.random)()));
    const cancel = new AbortController();
    this.logger.warn({ lastExit, delayMs, failures: this.failures }, 'etcd exited; restarting');
    const restartAt = new Date(this.clock.now().getTime() + delayMs);
    this.setPhase({ kind: 'waiting', lastExit, restartAt, cancel });
    this.clock
      .sleep(delayMs, cancel.signal)
      .then(
        () => this.restartUnlessBlocked(cancel.signal),
        () => undefined,
      )
      .catch((error: unknown) => this.logger.error({ err: error }, 'failed to restart etcd'));
  }

  /** The check can take a minute, so it runs outside the queue. */
  private async restartUnlessBlocked(signal: AbortSignal): Promise<void> {
    const { unit } = this.record;
    const why = unit && (await this.options.restartBlocker?.(unit));
    await this.enqueue(async () => {
      if (signal.aborted) return;
      if (why === undefined) await this.launch();
      else this.setPhase({ kind: 'refused', why });
    });
  }

  private async setStopped(result: StopReason): Promise<void> {
    this.cancelRestart();
    this.setPhase({ kind: 'stopped', result });
    if (this.record.child.kind !== 'none') {
      await this.save({ child: { kind: 'none' } });
    }
  }

  private setPhase(phase: Phase): void {
    this.phase = phase;
    this.changed();
  }

  private changed(): void {
    for (const listener of this.listeners) {
      try {
        listener();
      } catch (error) {
        this.logger.error({ err: error }, 'etcd state change listener failed');
      }
    }
  }

  private cancelRestart(): void {
    if (this.phase.kind === 'waiting') {
      this.phase.cancel.abort();
    }
  }

  /** Applies `change` to the state file first, then to the in-memory copy. */
  private async save(change: Partial<SupervisionRecord>): Promise<void> {
    const next = { ...this.record, ...change };
    if (isDeepStrictEqual(next, this.record)) {
      return;
    }
    await saveSupervisionRecord(this.files, this.options.stateFile, next);
    this.record = next;
  }

  private enqueue<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.queue.then(operation, operation);
    this.queue = result.catch(() => undefined);
    return result;
  }

  private logFile(): string {
    return this.record.unit?.logFile ?? join(dirname(this.options.stateFile), 'etcd.log');
  }
}
