/**
 * Supervises etcd without systemd, for containers and laptops. etcd outlives this process, and the next agent adopts it
 * by PID and start time. If the agent crashed between spawning etcd and recording it, the next agent finds etcd by a
 * marker in its environment, so a duplicate is never started.
 *
 * etcd is restarted automatically only if it exits while supervised. After an unsupervised exit, the agent must first
 * check the disk against the raft position that the peers recorded.
 *
 * Only one manager may use a state file at a time. The caller must hold the exclusive lock on its directory.
 */
import { randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { linuxFiles } from '../files/linux-files.js';
import { type Clock, systemClock } from '../host/clock.js';
import { isSameProcess, type ProcessIdentity } from '../host/processes.js';
import { withoutGoStacks } from '../log/go-stacks.js';
import { type Logger, silentLogger } from '../log/logger.js';
import { textTail } from '../log/text-tail.js';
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
  findByMarker,
  type SupervisedProcess,
  spawnSupervised,
  stopSupervised,
  watchAdopted,
} from './supervised-process.js';
import {
  loadRecord,
  type SupervisedChild,
  type SupervisionRecord,
  saveRecord,
} from './supervision-record.js';

export interface ProcessServicesOptions {
  /** Path of the supervision record, such as `/var/lib/etcd-agent/etcd-process.json`. */
  readonly stateFile: string;
  readonly files?: Files;
  readonly clock?: Clock;
  readonly logger?: Logger;
  /** Polling interval for an adopted etcd. Defaults to 500 ms. The exit of a direct child is detected immediately. */
  readonly pollMs?: number;
  /** Random source in [0, 1) for restart jitter. Defaults to Math.random. */
  readonly chance?: () => number;
}

/**
 * Delay before searching for the etcd process again if the previous agent died while spawning it. The marker in etcd's
 * environment is not visible until the child process calls exec.
 */
const execGraceMs = 250;
/** How much of the etcd log to read. This covers three consecutive crashes with 1,000 goroutine stacks each. */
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
      readonly againAt: Date;
      readonly cancel: AbortController;
    }
  | { readonly kind: 'refused'; readonly why: string };

/**
 * Opens the manager and adopts the recorded etcd process if it is running. Never starts etcd. If etcd should be running
 * but is not, it is reported as `inactive` with `enabled: 'yes'` until the next start or stop. Throws a ServiceError if
 * the state file is unusable.
 */
export async function openProcessServices(options: ProcessServicesOptions): Promise<ServiceManager> {
  const files = options.files ?? linuxFiles;
  const supervisor = new Supervisor(options, files, await loadRecord(files, options.stateFile));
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
    return { manager: 'process', name: stateFile, logCommand: `tail -n 100 ${this.logFile()}` };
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
          : { kind: 'active', pid, startedAt: phase.startedAt };
      }
      case 'waiting':
        return {
          kind: 'restarting',
          lastExit: phase.lastExit,
          exitsInARow: this.failures,
          restartAt: phase.againAt,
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
      // Record the stop request first, so that etcd is not restarted if the agent is killed while stopping it.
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
      // Reset the backoff, because earlier failures do not apply to a deliberate restart.
      this.failures = 0;
      await stopSupervised(phase.process, 0, this.clock);
    });
  }

  async enable(): Promise<void> {}

  async disable(): Promise<void> {}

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
    // Wrap the listener so that the same function can be registered twice.
    const own = () => listener();
    this.listeners.add(own);
    return () => this.listeners.delete(own);
  }

  async close(): Promise<void> {
    this.closing.abort();
    this.cancelRestart();
    await this.queue.catch(() => undefined);
    // Cancel again, because a queued operation may have scheduled another restart.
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
      this.follow(watchAdopted(found, clock, options.pollMs ?? 500, closing.signal), new Date(startedAt));
      this.logger.info(
        { pid: found.pid, by: child.kind === 'running' ? 'identity' : 'marker' },
        'resumed supervising a running etcd process',
      );
    } else {
      // Report an unsupervised exit if the state file lists a process or says that etcd should be running. The second
      // condition is also true if a start was refused, or if an earlier agent already detected the exit.
      const ended = this.record.wanted || child.kind !== 'none';
      await this.setStopped(ended ? 'ended while nobody watched' : 'not running');
    }
  }

  private async runningChild(child: SupervisedChild): Promise<ProcessIdentity | undefined> {
    switch (child.kind) {
      case 'none':
        return undefined;
      case 'running':
        return (await isSameProcess(child.identity)) ? child.identity : undefined;
      case 'starting': {
        const found = await findByMarker(child.marker);
        if (found !== undefined) {
          return found;
        }
        await this.clock.sleep(execGraceMs);
        return findByMarker(child.marker);
      }
    }
  }

  /**
   * Starts etcd if the start conditions are met. If spawning fails, schedules a retry instead of throwing. Pass
   * `marker` if it has already been saved to the state file.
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
        // The state file could not be saved, but etcd is running, so just log the error. The next agent can still find
        // the process by the marker that was saved earlier.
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
    const againAt = new Date(this.clock.now().getTime() + delayMs);
    this.setPhase({ kind: 'waiting', lastExit, againAt, cancel });
    this.clock
      .sleep(delayMs, cancel.signal)
      .then(
        () => this.enqueue(async () => (cancel.signal.aborted ? undefined : this.launch())),
        () => undefined,
      )
      .catch((error: unknown) => this.logger.error({ err: error }, 'failed to restart etcd'));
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

  /** Changes the record on disk first, then in memory. */
  private async save(change: Partial<SupervisionRecord>): Promise<void> {
    const next = { ...this.record, ...change };
    if (isDeepStrictEqual(next, this.record)) {
      return;
    }
    await saveRecord(this.files, this.options.stateFile, next);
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
