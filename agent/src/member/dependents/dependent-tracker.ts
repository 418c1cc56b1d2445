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
import type { DependentView } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost, Dependents } from '../../host/agent-host.js';
import type { EventLog } from '../../host/state/events.js';
import { StateFile } from '../../host/state/state-file.js';
import { planDependent, type Tracking } from './plan/plan-dependent.js';

type Ports = Pick<AgentHost, 'files' | 'paths' | 'clock' | 'log'>;

const recordSchema = z.object({ units: z.array(z.string()) });
/** The reconciler polls ten times as often after a start, and each check runs systemctl. */
const checkMs = 900;

export class DependentTracker implements Dependents {
  private readonly tracked = new Map<string, Tracking>();
  private readonly file: StateFile<z.infer<typeof recordSchema>>;
  private saved = '';
  private lastCrash: string | undefined;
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
    for (const name of names) tracker.tracked.set(name, { kind: 'stopped' });
    tracker.saved = names.join();
    return tracker;
  }

  /** Returns a service manager that records the running units before it stops or kills etcd. */
  wrap<S extends ServiceManager>(services: S): S {
    const record = () => this.tolerate(() => this.recordStop());
    return {
      ...services,
      stop: (deadlineMs: number) => record().then(() => services.stop(deadlineMs)),
      restart: () => record().then(() => services.restart()),
    };
  }

  async list(): Promise<DependentView[]> {
    return (await this.observe()).map((unit) => {
      const { name, state, isBound } = unit;
      return { name, state, isBound, restart: this.restartOf(unit) };
    });
  }

  async bound(): Promise<string[]> {
    return (await this.observe()).filter(({ isBound, isUp }) => isBound && isUp).map(({ name }) => name);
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
      const nowMs = this.host.clock.monotonicMs();
      if (service.kind !== 'active' || this.pending().length === 0 || nowMs - this.checkedMs < checkMs)
        return;
      this.checkedMs = nowMs;
      if (!(await isServing())) return;
      for (const unit of await this.observe()) await this.advance(unit, events);
      await this.save();
    });
  }

  private async recordStop(): Promise<void> {
    for (const { name, isUp, isBound } of await this.observe()) {
      const kind = this.tracked.get(name)?.kind;
      if (kind === 'stopped' || kind === 'starting' || (isUp && isBound))
        this.tracked.set(name, { kind: 'stopped' });
      else if (isUp) this.tracked.set(name, { kind: 'unaffected' });
      else if (kind === 'failed') this.tracked.delete(name);
    }
    await this.save();
  }

  /** systemd restarts every dependent together with a crashed etcd, and leaves it stopped if etcd's start fails. */
  private async recordCrash(): Promise<void> {
    const affected = (await this.observe()).filter(({ isUp, wasUpAtExit }) => isUp || wasUpAtExit);
    for (const name of [...this.pending(), ...affected.map((unit) => unit.name)])
      this.tracked.set(name, { kind: 'stopped' });
    await this.save();
  }

  private async advance(unit: DependentUnit, events: EventLog): Promise<void> {
    const { name } = unit;
    const tracking = this.tracked.get(name);
    if (tracking === undefined) return;
    const nowMs = this.host.clock.monotonicMs();
    switch (planDependent(tracking, unit, nowMs)) {
      case 'wait':
        return;
      case 'start':
        this.tracked.set(name, { kind: 'starting', sinceMs: nowMs });
        // The next check reports a start that systemd rejected.
        return this.tolerate(() => this.units.start(name));
      case 'fail':
        this.tracked.set(name, { kind: 'failed' });
        return events.record('failed', 'dependentUnits', `${name} stopped with etcd and did not start again`);
      case 'forget':
        this.tracked.delete(name);
        if (tracking.kind === 'starting' && unit.state === 'running')
          await events.record('done', 'dependentUnits', `started ${name}, which had stopped with etcd`);
    }
  }

  private restartOf({ name, state }: DependentUnit): DependentView['restart'] {
    const kind = this.tracked.get(name)?.kind;
    if (kind === 'failed' && (state === 'running' || state === 'masked')) this.tracked.delete(name);
    if (!this.tracked.has(name)) return 'none';
    return kind === 'failed' ? 'failed' : 'pending';
  }

  private observe(): Promise<DependentUnit[]> {
    return this.units.list([...this.tracked.keys()]);
  }

  private pending(): string[] {
    return [...this.tracked].filter(([, { kind }]) => kind !== 'failed').map(([name]) => name);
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

/** Returns a value that changes with each automatic restart or refused start, or undefined if there was none. */
function crashOf(service: ServiceState): string | undefined {
  if (service.kind === 'conditionFailed' || service.kind === 'restarting') return service.kind;
  const exits = 'exitsInARow' in service ? (service.exitsInARow ?? 0) : 0;
  return exits > 0 ? `exit ${exits}` : undefined;
}
