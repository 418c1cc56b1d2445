/** Parses the output of `systemctl show`. The command itself is run by systemctl.ts. */
import { constants } from 'node:os';
import type { ExitCause, ServiceState } from '../services/service-manager.js';

/** Maps property names to values. The values of a repeated property are joined with newlines. */
export type UnitProperties = ReadonlyMap<string, string>;

/** The properties that `stateFromProperties` reads. */
export const unitStateProperties = [
  'LoadState',
  'LoadError',
  'ActiveState',
  'SubState',
  'Result',
  'MainPID',
  'ExecMainCode',
  'ExecMainStatus',
  'ExecMainStartTimestampMonotonic',
  'InactiveExitTimestampMonotonic',
  'ConditionResult',
  'ConditionTimestampMonotonic',
  'NeedDaemonReload',
  'UnitFileState',
  'NRestarts',
] as const;

/** Parses `Key=value` lines. */
export function parseSystemctlShow(text: string): UnitProperties {
  const properties = new Map<string, string>();
  for (const line of text.split('\n')) {
    const equals = line.indexOf('=');
    if (equals <= 0) {
      continue;
    }
    const key = line.slice(0, equals);
    const value = line.slice(equals + 1);
    const before = properties.get(key);
    properties.set(key, before === undefined ? value : `${before}\n${value}`);
  }
  return properties;
}

/** The reverse dependencies along which systemd propagates a stop. Older versions omit those that they do not have. */
export const stopPropagationProperties = [
  'RequiredBy',
  'RequisiteOf',
  'BoundBy',
  'ConsistsOf',
  'PropagatesStopTo',
];

/** Newer versions of systemctl quote a name that contains an escape, as in `"db@15\\x2dmain.service"`. */
export function relatedUnits(
  shown: UnitProperties | undefined,
  relations = stopPropagationProperties,
): string[] {
  return relations
    .flatMap((relation) => shown?.get(relation)?.split(' ') ?? [])
    .filter((word) => word !== '')
    .map((word) => (word.startsWith('"') ? word.slice(1, -1).replaceAll('\\\\', '\\') : word));
}

/**
 * Derives the service state from the unit's properties. `monotonicMsAtNow` is the CLOCK_MONOTONIC reading taken at
 * `now`, and is used to convert systemd's monotonic timestamps to dates.
 */
export function stateFromProperties(
  shown: UnitProperties,
  now: Date,
  monotonicMsAtNow: number,
): ServiceState {
  const value = (key: (typeof unitStateProperties)[number]) => shown.get(key) ?? '';
  switch (value('LoadState')) {
    case 'loaded':
      break;
    case 'not-found':
      return { kind: 'missing' };
    case 'masked':
      return { kind: 'masked' };
    default:
      return {
        kind: 'unknown',
        why: `systemd could not load the unit: ${value('LoadState')} ${value('LoadError')}`.trim(),
      };
  }
  const pid = Number(value('MainPID'));
  const withPid = pid > 0 ? { pid } : {};
  const startedAt = dateOf(value('ExecMainStartTimestampMonotonic'), now, monotonicMsAtNow);
  const started = startedAt && { startedAt };
  const requestedAt = dateOf(value('InactiveExitTimestampMonotonic'), now, monotonicMsAtNow);
  const requested = requestedAt && { requestedAt };
  const exitsInARow = Number(value('NRestarts')) || 0;
  const restarted = exitsInARow > 0 ? { exitsInARow } : {};
  switch (value('ActiveState')) {
    case 'active':
    case 'reloading':
    case 'refreshing':
      return pid > 0
        ? {
            kind: 'active',
            pid,
            ...started,
            ...requested,
            ...restarted,
          }
        : { kind: 'unknown', why: 'systemd reports the unit as active, but it has no main PID' };
    case 'activating':
      return value('SubState').startsWith('auto-restart')
        ? { kind: 'restarting', lastExit: lastExit(shown), exitsInARow }
        : // Until the new process has a PID, the reported start time is that of the previous process, so omit it.
          { kind: 'activating', ...withPid, ...(pid > 0 ? started : {}), ...requested, ...restarted };
    case 'deactivating':
      return { kind: 'deactivating', ...withPid };
    case 'failed':
      return {
        kind: 'failed',
        result: value('Result'),
        lastExit: lastExit(shown),
        exitsInARow,
        enabled: enabled(value('UnitFileState')),
      };
    case 'inactive': {
      // Check the timestamp too, because ConditionResult is also "no" if the conditions have never been evaluated.
      const refused =
        (value('ConditionResult') === 'no' && Number(value('ConditionTimestampMonotonic')) > 0) ||
        value('Result') === 'exec-condition';
      return refused
        ? {
            kind: 'conditionFailed',
            why: "the unit's start conditions were not met (the agent has not verified the data directory since the host booted, or the write-ahead log changed after verification or is unexpectedly missing)",
          }
        : {
            kind: 'inactive',
            result: value('Result'),
            stoppedCleanly: value('Result') === 'success',
            ...(value('InactiveExitTimestampMonotonic') === '0' && { hasNotRun: true }),
            enabled: enabled(value('UnitFileState')),
          };
    }
    default:
      return { kind: 'unknown', why: `systemd reports ActiveState=${value('ActiveState')}` };
  }
}

/** Whether the unit is running its pre-start checks, or may have failed in one of them, which also runs `ExecStopPost=`. */
export function mayBeBlockedByStartChecks(shown: UnitProperties): boolean {
  const isOver = ['failed', 'deactivating'].includes(shown.get('ActiveState') ?? '');
  return isInStartChecks(shown) || (isOver && !(Number(shown.get('MainPID')) > 0));
}

/** Whether a start that an operator, another unit or the boot requested is in its pre-start checks. */
export function isRequestedStartPending(shown: UnitProperties): boolean {
  return isInStartChecks(shown) && shown.get('NRestarts') === '0';
}

function isInStartChecks(shown: UnitProperties): boolean {
  return ['condition', 'start-pre'].includes(shown.get('SubState') ?? '');
}

/** Whether the unit starts at boot. Returns `unknown` for inconclusive states such as `static` and `generated`. */
function enabled(unitFileState: string): 'yes' | 'no' | 'unknown' {
  switch (unitFileState) {
    case 'enabled':
    case 'enabled-runtime':
      return 'yes';
    case 'disabled':
      return 'no';
    default:
      return 'unknown';
  }
}

function dateOf(timestamp: string, now: Date, monotonicMsAtNow: number): Date | undefined {
  const microseconds = Number(timestamp);
  return microseconds > 0 ? new Date(now.getTime() - (monotonicMsAtNow - microseconds / 1000)) : undefined;
}

/** Decodes how the main process exited. ExecMainCode is 1 for a normal exit, 2 for a signal and 3 for a core dump. */
function lastExit(shown: UnitProperties): ExitCause {
  const status = Number(shown.get('ExecMainStatus'));
  switch (shown.get('ExecMainCode')) {
    case '1':
      return { kind: 'exited', code: status };
    case '2':
    case '3':
      return { kind: 'signalled', signal: signalName(status) };
    default:
      return { kind: 'unknown' };
  }
}

function signalName(number: number): string {
  const found = Object.entries(constants.signals).find(([, value]) => value === number);
  return found?.[0] ?? `signal ${number}`;
}
