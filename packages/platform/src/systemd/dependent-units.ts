/** Finds and starts the units that systemd stops together with etcd.service. systemd does not start them again with it. */
import { ServiceError } from '../services/service-manager.js';
import { defaultUnitName } from './install-unit.js';
import { type CommandRunner, callSystemctl, Systemctl, systemctlTimeoutMs } from './systemctl.js';
import { relatedUnits, stopPropagationProperties, type UnitProperties } from './systemctl-show.js';

export interface DependentUnit {
  readonly name: string;
  /** `changing` covers a start, a stop, a queued job and the delay before an automatic restart. */
  readonly state: 'running' | 'changing' | 'stopped' | 'failed' | 'masked';
  /** Whether it follows every stop of etcd, because it has `BindsTo=` on etcd or depends on a unit that does. */
  readonly isBound: boolean;
  /** Whether it is running or starting. A one-shot job that is in progress does not count. */
  readonly isUp: boolean;
  /** Whether etcd has just exited, and this unit was running until then. */
  readonly wasUpAtExit: boolean;
  /** Whether its start is queued, as it is while etcd's start is pending. A one-shot job does not count. */
  readonly isQueued: boolean;
  /** The time since it last became active. */
  readonly activeMs: number;
  /** Whether it became active after etcd last did. */
  readonly hasStartedAfterEtcd: boolean;
  /** The number of automatic restarts since its last requested start. */
  readonly restarts: number;
}

export interface DependentUnits {
  /**
   * Returns the direct and indirect dependents, and the units in `known`. systemd forgets the dependencies of a stopped
   * unit that is not enabled. Rejects with a ServiceError.
   */
  list(known?: readonly string[]): Promise<DependentUnit[]>;
  /** Requests a start, and does not wait for it. */
  start(name: string): Promise<void>;
}

const properties = [
  ...stopPropagationProperties,
  ...['LoadState', 'ActiveState', 'Job', 'Type', 'NRestarts'],
  ...['ActiveEnterTimestampMonotonic', 'ActiveExitTimestampMonotonic'],
];
/** A unit that stopped after an older exit of etcd may have been stopped by an operator. */
const recentExitMs = 30_000;

export function dependentUnits(call: CommandRunner = callSystemctl): DependentUnits {
  async function show(name: string): Promise<UnitProperties> {
    const shown = await new Systemctl(name, call).show(properties);
    if (typeof shown === 'string') throw new ServiceError('list the units that depend on', shown, true);
    return shown;
  }

  return {
    async list(known = []) {
      const etcd = await show(defaultUnitName);
      const units = new Map<string, UnitProperties>();
      // Iterating over a set also visits the elements that are added meanwhile.
      const names = new Set([...relatedUnits(etcd), ...known]);
      for (const name of names) {
        if (name === defaultUnitName) continue;
        const shown = await show(name);
        units.set(name, shown);
        for (const next of relatedUnits(shown)) names.add(next);
      }
      const bound = new Set(relatedUnits(etcd, ['BoundBy']));
      for (const name of bound) for (const next of relatedUnits(units.get(name))) bound.add(next);
      return [...units]
        .map(([name, shown]) => ({ name, isBound: bound.has(name), ...activityOf(shown, etcd) }))
        .sort((a, b) => a.name.localeCompare(b.name));
    },

    async start(name) {
      // A crash loop of etcd may have used up the unit's start limit. This fails if the unit is not loaded.
      await call(['reset-failed', '--no-ask-password', '--', name], systemctlTimeoutMs);
      const args = ['start', '--no-block', '--no-ask-password', '--', name];
      await new Systemctl(name, call).act(`start ${name} after`, args);
    },
  };
}

function activityOf(unit: UnitProperties, etcd: UnitProperties): Omit<DependentUnit, 'name' | 'isBound'> {
  // hrtime reads CLOCK_MONOTONIC, as systemd does.
  const nowMs = Number(process.hrtime.bigint() / 1_000_000n);
  const exitMs = timestampMs(etcd, 'ActiveExit');
  const isExitRecent = exitMs > 0 && nowMs - exitMs < recentExitMs;
  const isStarting = unit.get('ActiveState') === 'activating' && unit.get('Type') !== 'oneshot';
  return {
    state: stateOf(unit),
    isUp: isActive(unit) || isStarting,
    wasUpAtExit: isExitRecent && timestampMs(unit, 'ActiveExit') >= exitMs,
    isQueued:
      unit.get('ActiveState') === 'inactive' && Number(unit.get('Job')) > 0 && unit.get('Type') !== 'oneshot',
    activeMs: nowMs - timestampMs(unit, 'ActiveEnter'),
    hasStartedAfterEtcd: timestampMs(unit, 'ActiveEnter') > timestampMs(etcd, 'ActiveEnter'),
    restarts: Number(unit.get('NRestarts') ?? 0),
  };
}

function stateOf(unit: UnitProperties): DependentUnit['state'] {
  if (unit.get('LoadState') === 'masked') return 'masked';
  if (Number(unit.get('Job')) > 0) return 'changing';
  if (isActive(unit)) return 'running';
  if (unit.get('ActiveState') === 'failed') return 'failed';
  return unit.get('ActiveState') === 'inactive' ? 'stopped' : 'changing';
}

function isActive(unit: UnitProperties): boolean {
  return ['active', 'reloading', 'refreshing'].includes(unit.get('ActiveState') ?? '');
}

function timestampMs(unit: UnitProperties, event: 'ActiveEnter' | 'ActiveExit'): number {
  return Number(unit.get(`${event}TimestampMonotonic`) ?? 0) / 1_000;
}
