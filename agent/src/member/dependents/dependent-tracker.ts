/**
 * Starts the units that depend on etcd again after the agent has stopped etcd, or etcd has crashed. Their names are saved
 * before the stop, so a later agent process can finish the work. See docs/dev/services.md.
 */
import { join } from 'node:path';
import {
  type DependentUnit,
  type DependentUnits,
  FileError,
  ServiceError,
  type ServiceManager,
  type ServiceState,
} from '@etcd-agent/platform';
import type { DependentUnitView, WaitReason } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost, DependentServices } from '../../host/agent-host.js';
import type { EventLog } from '../../host/state/events.js';
import { StateFile } from '../../host/state/state-file.js';
import { type DependentUnitPhase, nextDependentUnitPhase } from './plan/plan-dependent.js';

type Ports = Pick<AgentHost, 'files' | 'paths' | 'clock' | 'log'>;

const recordSchema = z.object({ units: z.array(z.string()) });
/** The reconciler polls ten times as often after a start, and each check runs systemctl. */
const checkMs = 900;
/** The interval if no unit is waiting for its start. */
const idleCheckMs = 10_000;
const pendingPhases: readonly DependentUnitPhase[] = ['unaffected', 'queued', 'stopped', 'starting'];

export class DependentTracker implements DependentServices {
  private readonly tracked = new Map<
    string,
    { readonly phase: DependentUnitPhase; readonly sinceMs: number }
  >();
  private readonly file: StateFile<z.infer<typeof recordSchema>>;
  private saved = '';
  private lastCrash: string | undefined;
  private lastPid: number | undefined;
  private checkedMs = Number.NEGATIVE_INFINITY;

  private constructor(
    private readonly host: Ports,
    private readonly units: DependentUnits,
  ) {
    const path = join(host.paths.stateDir, 'dependent-units.json');
    this.file = new StateFile(host.files, path, {
      schema: recordSchema,
      onDamage: 'absent',
      onReadError: 'absent',
    });
  }

  static async open(host: Ports, units: DependentUnits): Promise<DependentTracker> {
    const tracker = new DependentTracker(host, units);
    const names = (await tracker.file.read())?.units ?? [];
    for (const name of names) tracker.enter(name, 'stopped');
    tracker.saved = names.join();
    return tracker;
  }

  /** Returns a service manager that records the running units before it stops or kills etcd. */
  wrap<S extends ServiceManager>(services: S): S {
    const record = () => this.tolerate(() => this.recordStop(services));
    return {
      ...services,
      stop: (deadlineMs: number) => record().then(() => services.stop(deadlineMs)),
      restart: () => record().then(() => services.restart()),
    };
  }

  async list(): Promise<DependentUnitView[]> {
    return (await this.observe()).map((unit) => {
      const { name, state, isBound } = unit;
      return { name, state, isBound, restart: this.restartOf(unit) };
    });
  }

  async bound(): Promise<string[]> {
    return (await this.observe()).filter(({ isBound, isUp }) => isBound && isUp).map(({ name }) => name);
  }

  waiting(): WaitReason[] {
    const failed = [...this.tracked].filter(([, { phase }]) => phase === 'failed');
    return failed.map(([name]) => ({ rule: 'dependentUnits', reason: failureText(name) }));
  }

  forget(): Promise<void> {
    this.tracked.clear();
    return this.tolerate(() => this.save());
  }

  follow(service: ServiceState, isServing: () => Promise<boolean>, events: EventLog): Promise<void> {
    return this.tolerate(async () => {
      const crash = crashOf(service);
      if (crash !== undefined && crash !== this.lastCrash) await this.recordCrash();
      this.lastCrash = crash;
      if (service.kind === 'active') this.followProcess(service.pid);
      const nowMs = this.host.clock.monotonicMs();
      const intervalMs = this.pending().length > 0 ? checkMs : idleCheckMs;
      if (service.kind !== 'active' || this.tracked.size === 0 || nowMs - this.checkedMs < intervalMs) return;
      this.checkedMs = nowMs;
      if (!(await isServing())) return;
      for (const unit of await this.observe()) await this.advance(unit, events);
      await this.save();
    });
  }

  private async recordStop(services: ServiceManager): Promise<void> {
    const units = await this.observe();
    // etcd may have just exited by itself. The stop then cancels the restart that would have started its bound units.
    const hasExited =
      units.some(({ wasUpAtExit }) => wasUpAtExit) && (await services.observe()).kind !== 'active';
    for (const { name, isUp, isBound, wasUpAtExit } of units) {
      const followsEtcd = isBound && (isUp || (wasUpAtExit && hasExited));
      const phase = this.tracked.get(name)?.phase;
      if (phase === 'stopped' || phase === 'starting' || followsEtcd) this.enter(name, 'stopped');
      else if (isUp) this.enter(name, 'unaffected');
      else if (phase === 'failed') this.tracked.delete(name);
    }
    await this.save();
  }

  /** systemd restarts every dependent together with a crashed etcd, and leaves it stopped if etcd's start fails. */
  private async recordCrash(): Promise<void> {
    const units = await this.observe();
    const affected = units.filter(({ isUp, wasUpAtExit }) => isUp || wasUpAtExit);
    for (const name of [...this.pending(), ...affected.map((unit) => unit.name)]) this.enter(name, 'stopped');
    for (const { name, isQueued } of units)
      if (isQueued && !this.tracked.has(name)) this.enter(name, 'queued');
    await this.save();
  }

  /** A start that was requested under an earlier etcd process may have failed because that process exited. */
  private followProcess(pid: number): void {
    if (pid === this.lastPid) return;
    this.lastPid = pid;
    for (const [name, { phase }] of this.tracked) if (phase === 'starting') this.enter(name, 'stopped');
  }

  private async advance(unit: DependentUnit, events: EventLog): Promise<void> {
    const { name } = unit;
    const next = this.planFor(unit);
    if (next === this.tracked.get(name)?.phase) return;
    if (next === 'done') this.tracked.delete(name);
    else this.enter(name, next);
    // The next check reports a start that systemd rejected.
    if (next === 'starting') await this.tolerate(() => this.units.start(name));
    if (next === 'started')
      await events.record('done', 'dependentUnits', `started ${name}, which had stopped with etcd`);
    if (next === 'failed') await events.record('failed', 'dependentUnits', failureText(name));
  }

  private planFor(unit: DependentUnit): DependentUnitPhase | 'done' {
    const known = this.tracked.get(unit.name);
    return known === undefined
      ? 'done'
      : nextDependentUnitPhase(known.phase, this.host.clock.monotonicMs() - known.sinceMs, unit);
  }

  private enter(name: string, phase: DependentUnitPhase): void {
    this.tracked.set(name, { phase, sinceMs: this.host.clock.monotonicMs() });
  }

  private restartOf(unit: DependentUnit): DependentUnitView['restart'] {
    if (this.pending().includes(unit.name)) return 'pending';
    return this.planFor(unit) === 'failed' ? 'failed' : 'none';
  }

  private observe(): Promise<DependentUnit[]> {
    return this.units.list([...this.tracked.keys()]);
  }

  private pending(): string[] {
    return [...this.tracked].filter(([, { phase }]) => pendingPhases.includes(phase)).map(([name]) => name);
  }

  private async save(): Promise<void> {
    const units = this.pending();
    if (units.join() === this.saved) return;
    await this.file.save(units.length === 0 ? undefined : { units });
    this.saved = units.join();
  }

  /** A full disk or a busy systemd must not keep the agent from fencing or repairing its member. */
  private async tolerate(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof FileError || error instanceof ServiceError)) throw error;
      this.host.log.warn({ err: error }, 'cannot track the units that depend on etcd');
    }
  }
}

function failureText(name: string): string {
  return `${name} stopped with etcd and did not start again`;
}

/** Returns a value that changes with each automatic restart or refused start, or undefined if there was none. */
function crashOf(service: ServiceState): string | undefined {
  if (service.kind === 'conditionFailed' || service.kind === 'restarting') return service.kind;
  const exits = 'exitsInARow' in service ? (service.exitsInARow ?? 0) : 0;
  if (exits === 0) return undefined;
  // systemd may not count the exit at which it gives up.
  return `${service.kind === 'failed' ? 'last exit' : 'exit'} ${exits}`;
}
