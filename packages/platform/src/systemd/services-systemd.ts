/**
 * Starts, stops and monitors etcd under systemd. systemctl.ts runs the commands, and install-unit.ts writes the unit
 * files.
 */

import { join } from 'node:path';
import { ignoreErrors } from '../errors/ignore-errors.js';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { linuxFiles } from '../files/linux-files.js';
import { type Clock, observeUntil, systemClock } from '../host/clock.js';
import {
  isSameProcess,
  isStillRunning,
  type ProcessIdentity,
  processIdentity,
  processStat,
} from '../process/processes.js';
import { describeProgramResult } from '../process/run-program.js';
import { databaseCheckPaths } from '../services/database-check.js';
import { exitLogFile, parseExitLog, type ServiceExit } from '../services/exit-log.js';
import {
  type EtcdUnit,
  observationAgeMsMax,
  ServiceError,
  type ServiceManager,
  type ServiceState,
} from '../services/service-manager.js';
import { startBlockedFile } from '../services/start-condition.js';
import { stopMarkPaths } from '../services/stop-mark.js';
import { defaultUnitDirectory, defaultUnitName, installUnit } from './install-unit.js';
import { killRequestFile } from './start-scripts.js';
import {
  type CommandRunner,
  callSystemctl,
  reloadTimeoutMs,
  Systemctl,
  systemctlTimeoutMs,
} from './systemctl.js';
import {
  isRequestedStartPending,
  mayBeBlockedByStartChecks,
  relatedUnits,
  stateFromProperties,
  stopPropagationProperties,
  type UnitProperties,
  unitStateProperties,
} from './systemctl-show.js';
import { type LoadedUnitConfig, readUnitConfig } from './unit-config.js';
import { callJournalctl, UnitJournal } from './unit-journal.js';
import { watchFile } from './watch-file.js';

const pollMs = 100;
/** A process that has not exited this long after SIGKILL is considered stuck. The usual cause is a failed disk. */
const killGraceMs = 10_000;
/** How often `observeCached` checks whether the unit has been masked. */
const maskCheckMs = 4_000;
/**
 * By default, systemd propagates a stop or restart to the units that have Requires= or PartOf= on this one, and waits
 * for those that are stopping.
 */
const withoutDependents = '--job-mode=ignore-dependencies';
/** The time that the unit's `ExecStop=` commands get before a hung etcd is killed. */
const stopHooksMsMax = 2_000;
const runtimeUnitDirectory = '/run/systemd/system';

export interface SystemdOptions {
  /** The unit name, including its suffix. Defaults to `etcd.service`. */
  readonly name?: string;
  /** The directory for local unit files. Defaults to `/etc/systemd/system`. */
  readonly unitDirectory?: string;
  /** The marker files of the agent's unit. Omit them for a unit that has no start conditions. */
  readonly markers?: Required<Pick<EtcdUnit, 'diskVerifiedFile' | 'firstStartPermitFile'>>;
  readonly files?: Files;
  readonly clock?: Clock;
  /** The function that runs systemctl. Tests override it. */
  readonly systemctl?: CommandRunner;
  /** The function that runs journalctl. Tests override it. */
  readonly journalctl?: CommandRunner;
}

export interface SystemdServiceManager extends ServiceManager {
  readonly kind: 'systemd';
  readUnit(): Promise<LoadedUnitConfig>;
  /**
   * Masks the unit so that nothing can start it, not even a package installation. Fails if a local unit file with this
   * name exists.
   */
  mask(): Promise<void>;
  unmask(): Promise<void>;
}

/** Creates a ServiceManager backed by systemd. Operations that modify the service require root. */
export function systemdServices(options: SystemdOptions = {}): SystemdServiceManager {
  const name = options.name ?? defaultUnitName;
  const unitDirectory = options.unitDirectory ?? defaultUnitDirectory;
  const files = options.files ?? linuxFiles;
  const clock = options.clock ?? systemClock;
  const systemctl = new Systemctl(name, options.systemctl ?? callSystemctl);
  const journal = new UnitJournal(name, options.journalctl ?? callJournalctl);
  const { markers } = options;
  const blockedFile = markers && startBlockedFile(markers.firstStartPermitFile);

  /** The cached result of `observe`. Results are cached only while etcd is running. */
  let observed:
    | { readonly shown: UnitProperties; readonly atMs: number; readonly process: ProcessIdentity }
    | undefined;

  /**
   * Counts operations on the unit, such as start and stop. If the count changes during a call to `observe`, the
   * observed state may be stale and is not cached.
   */
  let acts = 0;

  let maskCheckedMs = Number.NEGATIVE_INFINITY;

  function forgetObservation(): void {
    acts += 1;
    observed = undefined;
  }

  const act = (operation: string, args: readonly string[], timeoutMs?: number) =>
    systemctl.act(operation, args, timeoutMs).finally(forgetObservation);

  // Use hrtime rather than `clock`. hrtime reads CLOCK_MONOTONIC, which systemd also uses for its timestamps.
  const stateOf = (shown: UnitProperties) =>
    stateFromProperties(shown, clock.now(), Number(process.hrtime.bigint() / 1_000_000n));

  const observe = () => observeUnit(blockedFile);

  /** If `blocked` is set, a start that is waiting for the agent or was refused is reported as `conditionFailed`. */
  async function observeUnit(blocked?: string): Promise<ServiceState> {
    const atMs = clock.monotonicMs();
    const before = acts;
    const shown = await systemctl.show(unitStateProperties);
    if (typeof shown === 'string') {
      observed = undefined;
      return { kind: 'unknown', why: shown };
    }
    const state = stateOf(shown);
    const observedProcess = state.kind === 'active' ? await processIdentity(state.pid) : undefined;
    observed =
      observedProcess?.kind === 'running' && acts === before
        ? { shown, atMs, process: observedProcess.identity }
        : undefined;
    if (blocked === undefined || !mayBeBlockedByStartChecks(shown)) return state;
    const text = await files.readText(blocked).catch(() => undefined);
    if (text === undefined) return state;
    // The other lines are the next steps.
    const [why = ''] = text.split('\n');
    const requestedAt = state.kind === 'activating' ? state.requestedAt : undefined;
    return {
      kind: 'conditionFailed',
      why,
      ...(isRequestedStartPending(shown) && { isRequested: true }),
      ...(requestedAt && { requestedAt }),
    };
  }

  /**
   * Returns the cached state if it is recent and the same etcd process is still running. Caching matters because one
   * systemctl call uses as much CPU as an idle agent does in several seconds.
   */
  async function observeCached(): Promise<ServiceState> {
    const atMs = clock.monotonicMs();
    const known = observed;
    if (
      known !== undefined &&
      atMs - known.atMs <= observationAgeMsMax &&
      isStillRunning(known.process) &&
      !(await appearsMasked(atMs)) &&
      observed === known
    )
      return stateOf(known.shown);
    observed = undefined;
    return observe();
  }

  /** Masking changes the state of a unit without affecting its process. A masked unit file is /dev/null or empty. */
  async function appearsMasked(atMs: number): Promise<boolean> {
    if (atMs - maskCheckedMs < maskCheckMs) return false;
    maskCheckedMs = atMs;
    const found = await Promise.all(
      [unitDirectory, runtimeUnitDirectory].map((each) =>
        files.stat(join(each, name)).catch(() => undefined),
      ),
    );
    return found.some((status) => status === undefined || ('size' in status && status.size === 0));
  }

  async function enable(): Promise<void> {
    // Skip `systemctl enable` if the unit is already enabled, because the command triggers a daemon-reload. The agent's
    // safety checks are valid only for a limited time. On a busy host, they would expire during the reload on every
    // attempt, and etcd would never start.
    const shown = await systemctl.show(['UnitFileState']);
    if (typeof shown !== 'string' && shown.get('UnitFileState') === 'enabled') return;
    await act('enable', ['enable', '--no-ask-password', name], reloadTimeoutMs);
  }

  async function disable(): Promise<void> {
    await act('disable', ['disable', '--no-ask-password', name], reloadTimeoutMs);
    // `systemctl disable` skips masked units, so remove the symlinks here. Otherwise the unit would still be enabled
    // once it is unmasked.
    const shown = await systemctl.show(['LoadState']);
    if (typeof shown === 'string') throw new ServiceError('disable', shown, true);
    if (shown.get('LoadState') === 'masked') await removeWants();
    // Monitoring would report the unit's last failure until the next boot.
    await resetFailed();
  }

  /** Removes the .wants and .requires symlinks that `systemctl enable` creates. */
  async function removeWants(): Promise<void> {
    const directories = (await files.list(unitDirectory)).filter((each) => /\.(wants|requires)$/.test(each));
    for (const each of directories) await files.remove(join(unitDirectory, each, name));
  }

  async function start(): Promise<void> {
    await resetFailed();
    if (markers !== undefined) await files.remove(databaseCheckPaths(markers.diskVerifiedFile).due);
    // This releases a start that is waiting for the agent. systemd merges the two jobs.
    if (blockedFile !== undefined) await files.remove(blockedFile);
    await act('start', ['start', '--no-block', '--no-ask-password', name]);
  }

  async function stop(deadlineMs: number): Promise<void> {
    await withdrawVerification();
    await stopUnit(deadlineMs);
    // The hook of an operator's concurrent stop may have written a stop mark in the meantime.
    await withdrawVerification();
  }

  async function withdrawVerification(): Promise<void> {
    if (markers === undefined) return;
    const { suspended, mark } = stopMarkPaths(markers.diskVerifiedFile);
    for (const path of [markers.diskVerifiedFile, suspended, mark]) await files.remove(path);
  }

  async function stopUnit(deadlineMs: number): Promise<void> {
    const before = await observe();
    if (before.kind === 'missing') {
      return;
    }
    const frozen = 'pid' in before && before.pid !== undefined && (await processStat(before.pid))?.frozen;
    if (deadlineMs === 0 && before.kind === 'active') await requestKill(before.pid);
    await act('stop', ['stop', '--no-block', '--no-ask-password', withoutDependents, name]);
    if (deadlineMs > 0 && frozen !== true && (await goneWithin(deadlineMs))) {
      return;
    }
    await kill(() => goneWithin(killGraceMs));
    // systemd records the kill as a failure, although this stop was requested.
    if (before.kind === 'active') await resetFailed();
  }

  /** Killing etcd before the stop job exists would trigger an automatic restart, so the unit's stop hook does it. */
  async function requestKill(pid: number): Promise<void> {
    if (markers === undefined) return;
    // A full run directory must not prevent the stop.
    await files
      .writeAtomic(killRequestFile(markers.diskVerifiedFile), `${pid}\n`, { mode: 0o644, volatile: true })
      .catch(ignoreErrors(FileError));
  }

  /** Clears a failed state and the start limit counter. Ignores errors, because it fails if the unit has never run. */
  async function resetFailed(): Promise<void> {
    await systemctl.call(['reset-failed', '--no-ask-password', name], systemctlTimeoutMs);
  }

  async function restart(): Promise<void> {
    const before = await observe();
    const pid = 'pid' in before ? before.pid : undefined;
    if (pid === undefined) return;
    const observedProcess = await processIdentity(pid);
    if (observedProcess.kind === 'gone') return;
    // Reset systemd's start limit counter, so that earlier failures cannot block this deliberate restart.
    await resetFailed();
    const gone = () => exitsWithin(observedProcess.identity, killGraceMs);
    const shown = await systemctl.show(stopPropagationProperties);
    if (typeof shown === 'string' || relatedUnits(shown).length === 0)
      return kill(gone).finally(forgetObservation);
    // The automatic restart after a kill would restart the dependent units too, but a pending job takes its place.
    await act('restart', ['restart', '--no-block', '--no-ask-password', withoutDependents, name]);
    if (await exitsWithin(observedProcess.identity, stopHooksMsMax)) return;
    await kill(gone, '--kill-who=main').finally(forgetObservation);
  }

  /** Sends SIGKILL, then calls `gone` to confirm that etcd has exited. */
  async function kill(gone: () => Promise<boolean>, ...options: string[]): Promise<void> {
    // Do not rely on the exit code: `systemctl kill` fails ("not loaded", "no main process") if the unit has just
    // exited.
    const args = ['kill', '--no-ask-password', '--signal=SIGKILL', ...options, name];
    const killed = await systemctl.call(args, systemctlTimeoutMs);
    if (await gone()) {
      return;
    }
    const killError =
      killed.kind === 'exited' && killed.code === 0
        ? ''
        : `; ${describeProgramResult(`systemctl ${args.join(' ')}`, killed)}`;
    throw new ServiceError(
      'stop',
      `the process did not exit within ${killGraceMs} ms of SIGKILL${killError}`,
      true,
    );
  }

  async function exitsWithin(process: ProcessIdentity, limitMs: number): Promise<boolean> {
    return observeUntil(
      async () => !(await isSameProcess(process)),
      (isGone) => isGone,
      { clock, everyMs: pollMs / 10, untilMs: clock.monotonicMs() + limitMs },
    );
  }

  async function goneWithin(limitMs: number): Promise<boolean> {
    const restingKinds = ['inactive', 'failed', 'conditionFailed', 'missing'];
    return observeUntil(
      async () => restingKinds.includes((await observeUnit()).kind),
      (isGone) => isGone,
      { clock, everyMs: pollMs, untilMs: clock.monotonicMs() + limitMs },
    );
  }

  async function exits(): Promise<ServiceExit[]> {
    if (markers === undefined) return [];
    return files.readText(exitLogFile(markers.diskVerifiedFile)).then(parseExitLog, () => []);
  }

  async function logTail(bytesMax: number): Promise<string> {
    try {
      return await journal.lastRuns(bytesMax);
    } catch (error) {
      throw new ServiceError('read the log of', (error as Error).message, true, error);
    }
  }

  return {
    kind: 'systemd',
    describe: () => ({ manager: 'systemd', name, logCommand: `journalctl -u ${name}` }),
    observe,
    observeCached,
    install: (unit) =>
      installUnit(unit, { name, unitDirectory, files, systemctl }).finally(forgetObservation),
    start,
    stop,
    restart,
    enable,
    disable,
    logTail,
    exits,
    onChange: (listener) => (blockedFile === undefined ? () => {} : watchFile(blockedFile, listener)),
    close: async () => undefined,
    readUnit: () => readUnitConfig(systemctl),
    mask: () => act('mask', ['mask', '--no-ask-password', name], reloadTimeoutMs),
    unmask: () => act('unmask', ['unmask', '--no-ask-password', name], reloadTimeoutMs),
  };
}
