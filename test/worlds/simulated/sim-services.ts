/**
 * The service manager that runs etcd on one simulated host. The systemd flavour outlives agents and starts an enabled
 * etcd at boot. The process flavour is the agent's own supervisor: it exits with the agent, and etcd keeps running. The
 * start condition, including the disk verification, is checked by the same code as on a real host.
 */
import { createHash } from 'node:crypto';
import {
  type EtcdUnit,
  type ExitCause,
  type Files,
  nextStartupConfig,
  observationAgeMsMax,
  ServiceError,
  type ServiceManager,
  type ServiceState,
  startCondition,
  stopMarkPaths,
} from '@etcd-agent/platform';
import { parseEtcdConf } from '../../support/parse-etcd-conf.js';
import type { SimChance } from './chance.js';
import type { CancelTimer, SimClock } from './clock.js';
import type { EtcdCallbacks, EtcdModel, EtcdProcess } from './etcd-model.js';
import { waitAtBoot } from './sim-boot.js';
import type { SimDisk } from './sim-disk.js';
import { simFiles } from './sim-files.js';
import { SimProcess } from './sim-process.js';

export type ServiceManagerKind = 'systemd' | 'process';

export interface ServiceEnvironment {
  readonly node: string;
  readonly flavour: ServiceManagerKind;
  readonly clock: SimClock;
  readonly chance: SimChance;
  readonly disk: SimDisk;
  readonly etcd: EtcdModel;
  readonly bootId: () => string;
  /** The etcd version that the next start uses. */
  readonly version: () => string;
  /**
   * Called before an agent stops a live etcd or starts one. If the callback kills the agent, the action does not
   * happen.
   */
  readonly onAgentStop: () => void;
  readonly onAgentStart: () => void;
}

type Phase =
  | { readonly kind: 'stopped'; readonly result: string }
  | { readonly kind: 'running' }
  | { readonly kind: 'waiting'; readonly lastExit: ExitCause; readonly cancel: CancelTimer }
  | { readonly kind: 'refused'; readonly why: string }
  | { readonly kind: 'failed'; readonly lastExit: ExitCause };

interface Run {
  readonly process: EtcdProcess;
  readonly startedMs: number;
  notified: boolean;
  hanging: boolean;
  stopping: boolean;
}

/** The same values as in the systemd drop-in and the supervisor. */
const firstRestartMs = 100;
const restartMsMax = 60_000;
const stableAfterMs = 60_000;
const startLimit = { withinMs: 60_000, starts: 3 };
/** The time for fork, exec and the service manager's own latency. */
const spawnMs = 5;
const logBytesMax = 64 * 1024;
const portInUseLogLine =
  '{"level":"fatal","msg":"discovery failed","error":"listen tcp :2380: bind: address already in use"}';

export class SimService {
  /** Whether systemd has started etcd without an agent's verification, and no agent has started it since. */
  isUnverified = false;
  /** An operator has added `--force-new-cluster` to the service for one start. */
  forcesNextStart = false;
  /** An etcd that an operator runs outside the service. */
  #inShell: EtcdProcess | undefined;
  #unit: EtcdUnit | undefined;
  #phase: Phase = { kind: 'stopped', result: 'not running' };
  #run: Run | undefined;
  /** With systemd: the unit is enabled. With the supervisor: etcd was started and has not been stopped since. */
  #shouldRun = false;
  #failures = 0;
  #starts: number[] = [];
  #log = '';
  /** The agent that runs the supervisor. Unused with systemd. */
  #agent: SimProcess | undefined;
  readonly #listeners = new Set<() => void>();
  readonly #system: SimProcess;

  constructor(private readonly outside: ServiceEnvironment) {
    this.#system = new SimProcess(`${outside.node}/init`);
  }

  get flavour(): ServiceManagerKind {
    return this.outside.flavour;
  }

  get process(): EtcdProcess | undefined {
    return this.#run?.process;
  }

  get isStopping(): boolean {
    return this.#run?.stopping === true;
  }

  get hanging(): boolean {
    return this.#run?.hanging === true;
  }

  get unit(): EtcdUnit | undefined {
    return this.#unit;
  }

  get phase(): Phase['kind'] {
    return this.#phase.kind;
  }

  /** Returns the ServiceManager port for one agent process. */
  open(agent: SimProcess): ServiceManager {
    const { flavour } = this.outside;
    if (flavour === 'process') this.#takeOver(agent);
    const request = <T>(act: () => T): Promise<T> =>
      agent.createPromise(({ resolve, reject }) => {
        try {
          resolve(act());
        } catch (error) {
          reject(error as Error);
        }
      });
    // As on a real host, the agent does not see immediately that a running etcd was asked to stop.
    let observation: { readonly state: ServiceState; readonly atMs: number; readonly run: Run } | undefined;
    const observeFromCache = () => {
      const atMs = this.outside.clock.nowMs;
      if (
        observation !== undefined &&
        observation.run === this.#run &&
        atMs - observation.atMs <= observationAgeMsMax
      )
        return observation.state;
      return observe();
    };
    const observe = () => {
      const atMs = this.outside.clock.nowMs;
      const state = this.#state();
      const run = flavour === 'systemd' && state.kind === 'active' ? this.#run : undefined;
      observation = run === undefined ? undefined : { state, atMs, run };
      return state;
    };
    return {
      kind: flavour,
      describe: () => ({ manager: flavour, name: 'etcd.service', logCommand: 'journalctl -u etcd' }),
      observe: () => request(observe),
      observeCached: () => request(observeFromCache),
      install: (unit) =>
        request(() => {
          const changed = JSON.stringify(unit) !== JSON.stringify(this.#unit);
          this.#unit = unit;
          return { changed };
        }),
      start: () =>
        request(() => {
          this.outside.onAgentStart();
          if (agent.dead) return;
          this.isUnverified = false;
          this.#requestStart();
        }),
      stop: (deadlineMs) =>
        agent.createPromise(({ resolve }) => {
          observation = undefined;
          if (this.#run !== undefined) this.outside.onAgentStop();
          if (agent.dead) return;
          if (flavour === 'systemd') this.#withdrawVerification();
          this.stop(deadlineMs, () => resolve(undefined));
        }),
      restart: () =>
        agent.createPromise(({ resolve }) => {
          observation = undefined;
          if (this.#run !== undefined) this.outside.onAgentStop();
          if (!agent.dead) {
            this.#failures = 0;
            this.#starts = [];
            this.kill();
          }
          this.outside.clock.after(1, () => resolve(undefined));
        }),
      enable: () =>
        request(() => {
          if (flavour === 'systemd') this.#shouldRun = true;
        }),
      disable: () =>
        request(() => {
          if (flavour === 'systemd') this.#shouldRun = false;
        }),
      logTail: (bytesMax) => request(() => this.#log.slice(-bytesMax)),
      onChange: (listener) => {
        if (flavour === 'systemd') return () => undefined;
        const own = () => listener();
        this.#listeners.add(own);
        return () => this.#listeners.delete(own);
      },
      close: () => request(() => undefined),
    };
  }

  /** Stops etcd with SIGTERM, then SIGKILL after `deadlineMs`. It is not restarted. */
  stop(deadlineMs: number, then: () => void = () => undefined): void {
    if (this.outside.flavour === 'process') this.#shouldRun = false;
    this.#cancelWait();
    const run = this.#run;
    if (run === undefined) {
      this.#become({ kind: 'stopped', result: this.#stoppedResult() });
      this.outside.clock.after(1, then);
      return;
    }
    run.stopping = true;
    this.#change();
    let isFinished = false;
    const finishOnce = () => {
      if (isFinished) return;
      isFinished = true;
      then();
    };
    const kill = () => {
      if (run.process.running) run.process.kill();
      this.outside.clock.after(1, finishOnce);
    };
    if (deadlineMs <= 0) kill();
    else {
      const late = this.outside.clock.after(deadlineMs, kill);
      void run.process.stop().then(() => {
        late();
        this.outside.clock.after(1, finishOnce);
      });
    }
  }

  /** A start by an operator, or by systemd at boot. */
  start(): void {
    this.#requestStart();
  }

  /** Runs `etcd --force-new-cluster` in a shell, with the settings of the stopped service. */
  forceInShell(): EtcdProcess | undefined {
    const { disk, etcd, node, version } = this.outside;
    const conf = readConf(disk, this.#unit!.environmentFile);
    if (conf === undefined || this.#phase.kind === 'running') return undefined;
    etcd.setDisk(node, disk.member(this.#unit!.dataDir));
    this.#inShell = etcd.start(node, { ...conf, forceNewCluster: true }, { onEnd: () => {} }, version());
    return this.#inShell;
  }

  kill(): void {
    this.#run?.process.kill();
  }

  hang(): void {
    // Records a readiness notification that systemd received before the hang.
    this.#state();
    if (this.#run === undefined) return;
    this.#run.hanging = true;
    this.#run.process.hang(true);
  }

  powerCut(): void {
    const run = this.#run;
    this.#run = undefined;
    this.#cancelWait();
    this.#phase = { kind: 'stopped', result: 'not running' };
    this.#listeners.clear();
    this.#agent = undefined;
    run?.process.kill();
    this.#inShell?.kill();
    this.#failures = 0;
    this.#starts = [];
  }

  boot(): void {
    const { flavour, clock, disk } = this.outside;
    this.isUnverified = false;
    if (flavour !== 'systemd' || !this.#shouldRun) return;
    this.#requestStart();
    const unit = this.#unit!;
    const bootId = this.outside.bootId();
    const hasRun = () => disk.entry(unit.startedWithFile!) !== undefined;
    const isPending = () => this.outside.bootId() === bootId && this.#phase.kind === 'refused' && !hasRun();
    const start = () => {
      this.isUnverified = true;
      this.#requestStart();
    };
    waitAtBoot({ clock, disk, unit, bootId, isPending, start });
  }

  #takeOver(agent: SimProcess): void {
    this.#agent = agent;
    this.#failures = 0;
    this.#listeners.clear();
    agent.onExit(() => {
      if (this.#agent !== agent) return;
      this.#cancelWait();
      this.#listeners.clear();
      this.#agent = undefined;
    });
    if (this.#run === undefined)
      this.#phase = {
        kind: 'stopped',
        result: this.#shouldRun ? 'ended while nobody watched' : 'not running',
      };
  }

  #state(): ServiceState {
    if (this.#unit === undefined) return { kind: 'missing' };
    const run = this.#run;
    if (run !== undefined) {
      const { pid } = run.process;
      if (run.stopping) return { kind: 'deactivating', pid };
      run.notified ||= run.process.ready;
      const startedAt = new Date(this.#wallMs() - (this.outside.clock.nowMs - run.startedMs));
      return this.outside.flavour === 'process' || run.notified
        ? { kind: 'active', pid, startedAt }
        : { kind: 'activating', pid, startedAt };
    }
    switch (this.#phase.kind) {
      case 'waiting':
        return { kind: 'restarting', lastExit: this.#phase.lastExit, exitsInARow: this.#failures };
      case 'refused':
        return { kind: 'conditionFailed', why: this.#phase.why };
      case 'failed':
        return {
          kind: 'failed',
          result: 'start-limit-hit',
          lastExit: this.#phase.lastExit,
          exitsInARow: this.#failures,
        };
      case 'running':
        return { kind: 'activating' };
      case 'stopped':
        return {
          kind: 'inactive',
          result: this.#phase.result,
          stoppedCleanly: this.#phase.result === this.#stoppedResult(),
          enabled: this.#shouldRun ? 'yes' : 'no',
        };
    }
  }

  #requestStart(): void {
    if (this.#unit === undefined) throw new ServiceError('start', 'no unit is installed', false);
    if (this.outside.flavour === 'process') this.#shouldRun = true;
    this.#starts = [];
    if (this.#run !== undefined || this.#phase.kind === 'running') return;
    this.#failures = 0;
    this.#cancelWait();
    void this.#launch();
  }

  async #launch(): Promise<void> {
    const unit = this.#unit!;
    this.#become({ kind: 'running' });
    const { clock, chance, disk, etcd, node, version } = this.outside;
    const files = simFiles({
      disk,
      clock,
      chance,
      process: this.#system,
      freeBytes: () => 0,
      onChange: () => undefined,
    });
    if (this.outside.flavour === 'systemd') this.#resumeVerification(unit);
    const condition = await startCondition(files, unit, async () => this.outside.bootId());
    if (condition.kind === 'unmet') {
      this.#become({ kind: 'refused', why: condition.why });
      return;
    }
    if (this.#phase.kind !== 'running' || this.#run !== undefined) return;
    for (const path of Object.values(stopMarkPaths(unit.diskVerifiedFile!))) this.#remove(path);
    const conf = readConf(disk, unit.environmentFile);
    if (conf === undefined) {
      this.#retry({ kind: 'notStarted', message: `${unit.environmentFile} cannot be read` });
      return;
    }
    await this.#recordStart(files, unit);
    this.#starts.push(clock.nowMs);
    const ts = new Date(this.#wallMs()).toISOString();
    this.#write(`{"level":"info","ts":"${ts}","msg":"Running: ","args":["${unit.binary}"]}`);
    const missing = unit.trustFiles?.find((path) => disk.entry(path) === undefined);
    if (missing !== undefined || this.#inShell?.running) {
      this.#write(missing === undefined ? portInUseLogLine : missingFileLogLine(missing));
      this.#retry({ kind: 'exited', code: 1 });
      return;
    }
    etcd.setDisk(node, disk.member(unit.dataDir));
    let run: Run | undefined;
    const callbacks: EtcdCallbacks = {
      onWal: (member) => disk.putMember(unit.dataDir, member),
      onEnd: (cause, lastWords) => {
        if (lastWords !== '') this.#write(lastWords);
        // The process may exit before `start` has returned it.
        clock.after(0, () => this.#afterExit(run, cause));
      },
    };
    const process = etcd.start(
      node,
      { ...conf, forceNewCluster: this.forcesNextStart },
      callbacks,
      version(),
    );
    this.forcesNextStart = false;
    run = { process, startedMs: clock.nowMs, notified: false, hanging: false, stopping: false };
    this.#run = run;
    this.#change();
  }

  /** Models the drop-in's ExecStartPre. */
  async #recordStart(files: Files, unit: EtcdUnit): Promise<void> {
    const path = unit.startedWithFile!;
    const started = await nextStartupConfig(files, unit).catch(() => undefined);
    if (started === undefined) return this.outside.disk.unlink(path);
    const { program, trust, settings } = started;
    this.outside.disk.write(path, new TextEncoder().encode(`${program}\n${trust}  -\n${settings}`), 0o644);
  }

  #afterExit(run: Run | undefined, cause: ExitCause): void {
    if (run === undefined || this.#run !== run) return;
    this.#run = undefined;
    const { clock, flavour } = this.outside;
    if (flavour === 'systemd' && run.stopping) this.#writeStopMark(this.#unit!);
    if (flavour === 'systemd' && (run.stopping || exitedByItself(cause))) this.#execStopPost();
    if (clock.nowMs - run.startedMs >= stableAfterMs) this.#failures = 0;
    if (run.stopping) this.#become({ kind: 'stopped', result: this.#stoppedResult() });
    else if (flavour === 'process' && this.#agent === undefined)
      this.#become({ kind: 'stopped', result: 'ended while nobody watched' });
    else if (flavour === 'process' && !this.#shouldRun) this.#become({ kind: 'stopped', result: 'ended' });
    else this.#retry(cause);
  }

  #retry(lastExit: ExitCause): void {
    this.#failures += 1;
    const { clock, chance, flavour } = this.outside;
    if (flavour === 'systemd') {
      const recent = this.#starts.filter((at) => clock.nowMs - at < startLimit.withinMs);
      if (recent.length >= startLimit.starts) {
        this.#become({ kind: 'failed', lastExit });
        return;
      }
    }
    const delayMs =
      flavour === 'systemd' || this.#failures <= 1
        ? firstRestartMs
        : Math.min(1_000 * 2 ** (this.#failures - 2), restartMsMax) * (1 + 0.2 * chance.fraction());
    const agent = this.#agent ?? this.#system;
    const cancel = clock.after(delayMs + spawnMs, () =>
      agent.deliver(() => {
        if (this.#phase.kind === 'waiting' && this.#phase.cancel === cancel) void this.#launch();
      }),
    );
    this.#become({ kind: 'waiting', lastExit, cancel });
  }

  /** Models the drop-in's ExecStopPost. */
  #execStopPost(): void {
    const verifiedFile = this.#unit?.diskVerifiedFile;
    if (verifiedFile !== undefined) this.outside.disk.unlink(verifiedFile);
  }

  /** Models `afterStopScript`. The WAL mark in the suspended file is checked at the next start. */
  #writeStopMark(unit: EtcdUnit): void {
    const { disk } = this.outside;
    const verified = unit.diskVerifiedFile!;
    const lines = disk.entry(verified) && this.#stopMarkLines(unit);
    if (lines === undefined) return;
    const text = `${lines.exact}\n${lines.written}\n`;
    disk.write(stopMarkPaths(verified).mark, new TextEncoder().encode(text), 0o644);
    disk.rename(verified, stopMarkPaths(verified).suspended);
  }

  /** Models `obtainVerificationScript`. A start that waits for the agent looks like a refused one to the agent. */
  #resumeVerification(unit: EtcdUnit): void {
    const { disk } = this.outside;
    const verified = unit.diskVerifiedFile!;
    const { mark, suspended } = stopMarkPaths(verified);
    if (disk.entry(verified) || !disk.entry(suspended) || !disk.entry(mark)) return;
    const [exact] = new TextDecoder().decode(disk.read(mark)).split('\n');
    if (exact === this.#stopMarkLines(unit)?.exact) disk.rename(suspended, verified);
  }

  #stopMarkLines({ dataDir }: EtcdUnit): { exact: string; written: string } | undefined {
    const { disk, bootId } = this.outside;
    const walDir = `${dataDir}/member/wal`;
    const status = disk.status(dataDir);
    const newest = disk.status(walDir).kind === 'directory' ? disk.list(walDir).at(-1) : undefined;
    if (newest === undefined || !('ino' in status)) return undefined;
    const sha1 = (bytes: Uint8Array): string => createHash('sha1').update(bytes).digest('hex');
    const segment = disk.read(`${walDir}/${newest}`);
    const nonzero = segment.filter((byte) => byte !== 0);
    return {
      exact: `${bootId()} ${status.dev}:${status.ino} ${sha1(segment)} ${newest}`,
      written: `${nonzero.length} ${sha1(nonzero)}`,
    };
  }

  /** Models the systemd adapter's `stop`. */
  #withdrawVerification(): void {
    const verified = this.#unit?.diskVerifiedFile;
    if (verified !== undefined)
      for (const path of [verified, ...Object.values(stopMarkPaths(verified))]) this.#remove(path);
  }

  #remove(path: string): void {
    if (this.outside.disk.entry(path) !== undefined) this.outside.disk.unlink(path);
  }

  #cancelWait(): void {
    if (this.#phase.kind !== 'waiting') return;
    this.#phase.cancel();
    this.#phase = { kind: 'stopped', result: this.#stoppedResult() };
  }

  #stoppedResult(): string {
    return this.outside.flavour === 'systemd' ? 'success' : 'stopped';
  }

  #become(phase: Phase): void {
    this.#phase = phase;
    this.#change();
  }

  #change(): void {
    for (const listener of this.#listeners) {
      const agent = this.#agent;
      agent?.deliver(() => listener());
    }
  }

  #write(text: string): void {
    this.#log = `${this.#log}${text}\n`.slice(-logBytesMax);
  }

  #wallMs(): number {
    return this.outside.clock.forProcess(this.#system).now().getTime();
  }
}

/** The exits that systemd reports as "success". */
function exitedByItself(cause: ExitCause): boolean {
  return (
    (cause.kind === 'exited' && cause.code === 0) ||
    (cause.kind === 'signalled' && cause.signal === 'SIGTERM')
  );
}

function missingFileLogLine(path: string): string {
  return `{"level":"fatal","msg":"discovery failed","error":"open ${path}: no such file or directory"}`;
}

function readConf(disk: SimDisk, path: string) {
  if (disk.entry(path)?.kind !== 'file') return undefined;
  const parsed = parseEtcdConf(new TextDecoder().decode(disk.read(path)));
  return parsed.kind === 'ok' ? parsed.settings : undefined;
}
