/**
 * Runs a temporary etcd with the resource limits and sandbox of etcd.service. Uses a unit file under /run rather than a
 * transient unit, because systemd ignores unsupported settings in a unit file, whereas systemd-run rejects them. No
 * daemon-reload is needed, because systemd loads a new unit file on demand.
 */
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { linuxFiles as files } from '../files/linux-files.js';
import { describeProgramResult } from '../process/run-program.js';
import { conflictingVariables, proxyVariables } from '../services/excluded-variables.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';
import {
  oomScoreAdjust,
  type TemporaryEtcdProcess,
  type TemporaryEtcdUnit,
} from '../services/temporary-unit.js';
import { callSystemctl, reloadTimeoutMs, Systemctl } from './systemctl.js';
import { readUnitConfig } from './unit-config.js';
import { escapeUnitPath, openFilesMax, quoteUnitArgument } from './unit-file.js';
import { renderSandbox, sandboxFileName } from './unit-sandbox.js';

/** Maximum lifetime of the temporary unit. systemd stops the unit after this time, even if the agent has died. */
const lifetimeSeconds = 120;
const stopRetryMs = 200;

/**
 * Matches the settings that the temporary unit copies from etcd.service: the user, resource limits and sandbox.
 * Commands, dependencies and systemd-managed directories are not copied, because they would affect the real etcd
 * member.
 */
const inherited =
  /^(User|Group|SupplementaryGroups|Environment|UMask|NoNewPrivileges|LockPersonality|KeyringMode|ProcSubset|TasksMax|CapabilityBoundingSet|AmbientCapabilities|(Limit|Memory|Protect|Private|Restrict|SystemCall)\w+|(ReadOnly|Inaccessible|NoExec|Exec)Paths)\s*=/;

type RealUnit = Pick<EtcdUnit, 'user' | 'dataDir'>;

/** Starts a temporary etcd in its own unit. The unit has a private /var/tmp, which systemd removes when the unit stops. */
export async function startTemporaryEtcdUnit(
  unit: TemporaryEtcdUnit,
  real: RealUnit,
): Promise<TemporaryEtcdProcess> {
  const service = `${unit.name}.service`;
  const text = renderTemporaryEtcdUnit(unit, real.user, await realUnitTexts(real), Object.keys(process.env));
  await files.writeAtomic(runtimeUnitPath(unit.name), text, { mode: 0o644, volatile: true });
  // For a oneshot unit, `systemctl start` blocks until the process exits, so this promise tracks etcd's exit.
  const exited = callSystemctl(['start', '--no-ask-password', service], lifetimeSeconds * 1000).then(
    (result) => describeProgramResult('systemctl start', result),
  );
  return {
    exited,
    async pid() {
      const shown = await new Systemctl(service, callSystemctl).show(['MainPID']);
      return typeof shown === 'string' ? undefined : Number(shown.get('MainPID'));
    },
    async stop() {
      // Keep sending stop requests until etcd exits. A stop request has no effect if it reaches systemd before the
      // start request.
      do await removeRuntimeUnit(unit.name);
      while ((await Promise.race([exited, sleep(stopRetryMs)])) === undefined);
    },
  };
}

/** Stops the temporary unit and removes its unit file. Safe to call more than once. */
export async function removeRuntimeUnit(name: string): Promise<void> {
  await callSystemctl(['stop', '--no-ask-password', `${name}.service`], reloadTimeoutMs);
  await files.remove(runtimeUnitPath(name));
}

/**
 * Renders the unit file for a temporary etcd.
 * @param managerVariables the names of the environment variables that systemd passes to every service
 */
export function renderTemporaryEtcdUnit(
  unit: TemporaryEtcdUnit,
  user: string | undefined,
  realTexts: readonly string[],
  managerVariables: readonly string[],
): string {
  const settings = realTexts
    .flatMap((text) =>
      text
        .replace(/^\s*[#;].*\n/gm, '')
        .replace(/\\\r?\n/g, ' ')
        .split('\n'),
    )
    .map((line) => line.trim())
    .filter((line) => inherited.test(line));
  // Unset any inherited ETCD_ variables, because they may refer to the real member's paths and addresses.
  const mentioned = [...settings, ...managerVariables].join(' ').match(/\bETCD_\w+/g) ?? [];
  const foreign = mentioned.filter((name) => unit.environment[name] === undefined);
  return [
    '[Unit]',
    'Description=Throwaway etcd for a rehearsal',
    'CollectMode=inactive-or-failed',
    '[Service]',
    ...settings,
    ...(user === undefined ? [] : [`User=${user}`, 'Group=']),
    `LimitNOFILE=${openFilesMax}`,
    'PrivateTmp=yes',
    `OOMScoreAdjust=${oomScoreAdjust}`,
    `UnsetEnvironment=${[...new Set([...proxyVariables, ...conflictingVariables, ...foreign])].join(' ')}`,
    `EnvironmentFile=${escapeUnitPath('environmentFile', unit.environmentFile)}`,
    'Type=oneshot',
    `ExecStart=${quoteUnitArgument(escapeUnitPath('binary', unit.binary))}`,
    `ExecStopPost=-+/bin/rm -rf ${runtimeUnitPath(unit.name)} ${quoteUnitArgument(escapeUnitPath('directory', unit.directory))}`,
    `StandardOutput=file:${escapeUnitPath('logFile', unit.logFile)}`,
    'StandardError=inherit',
    `TimeoutStartSec=${lifetimeSeconds}`,
    'KillSignal=SIGKILL',
    'SuccessExitStatus=SIGKILL',
    '',
  ].join('\n');
}

/**
 * Returns the contents of etcd.service and its drop-ins, in the order that systemd applies them. The sandbox drop-in is
 * rendered in memory, because it is not written to disk until the cluster is bootstrapped.
 */
async function realUnitTexts(real: RealUnit): Promise<string[]> {
  const unit = await readUnitConfig(new Systemctl('etcd.service', callSystemctl));
  if (unit.kind === 'unknown') throw new ServiceError('rehearse', unit.why, true);
  const dropIns = unit.kind === 'loaded' ? unit.dropInPaths : await pendingDropIns();
  const fragment = unit.kind === 'loaded' ? [unit.fragmentPath] : [];
  const before = dropIns.filter((file) => basename(file) < sandboxFileName);
  const after = dropIns.filter((file) => basename(file) > sandboxFileName);
  // Treat an unreadable file as empty, because systemd keeps listing a deleted drop-in until the next reload.
  const read = (file: string) => files.readText(file).catch(() => '');
  return Promise.all([...fragment.map(read), ...before.map(read), renderSandbox(real), ...after.map(read)]);
}

/** Scans etcd.service.d for drop-ins, because systemd does not report them until the unit exists. */
async function pendingDropIns(): Promise<string[]> {
  const directory = '/etc/systemd/system/etcd.service.d';
  const names = await files.list(directory).catch(() => []);
  return names.filter((name) => name.endsWith('.conf')).map((name) => join(directory, name));
}

export function runtimeUnitPath(name: string): string {
  return join('/run/systemd/system', `${name}.service`);
}
