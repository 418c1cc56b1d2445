/**
 * A throwaway etcd with the limits and the sandbox of etcd.service. It gets a unit file under /run rather than a transient unit, because
 * systemd-run rejects settings that an old systemd ignores in a file. Loading a new unit file needs no daemon-reload.
 */
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { linuxFiles as files } from '../files/linux-files.js';
import { describeResult } from '../host/run-program.js';
import { conflictingVariables, proxyVariables } from '../services/excluded-variables.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';
import type { Throwaway, ThrowawayUnit } from '../services/throwaway.js';
import { callSystemctl, reloadTimeoutMs, Systemctl } from './systemctl.js';
import { openFilesMax, path, quoted } from './unit-file.js';
import { readUnit } from './unit-reading.js';
import { renderSandbox, sandboxFileName } from './unit-sandbox.js';

/** systemd stops the unit after this long, in case the agent has died and does not return. */
const lifetimeSeconds = 120;
const stopAgainMs = 200;

/** Identity, limits and sandbox. Commands, dependencies and managed directories are left out, because they act on the real member. */
const inherited =
  /^(User|Group|SupplementaryGroups|Environment|UMask|NoNewPrivileges|LockPersonality|KeyringMode|ProcSubset|TasksMax|CapabilityBoundingSet|AmbientCapabilities|(Limit|Memory|Protect|Private|Restrict|SystemCall)\w+|(ReadOnly|Inaccessible|NoExec|Exec)Paths)\s*=/;

type RealUnit = Pick<EtcdUnit, 'user' | 'dataDir'>;

/** The unit has a private /var/tmp, which systemd removes with it. */
export async function startThrowawayUnit(unit: ThrowawayUnit, real: RealUnit): Promise<Throwaway> {
  const service = `${unit.name}.service`;
  const text = renderThrowawayUnit(unit, real.user, await realUnitTexts(real), Object.keys(process.env));
  await files.writeAtomic(unitFileOf(unit.name), text, { mode: 0o644, volatile: true });
  // Starting a oneshot unit blocks until its process exits.
  const exited = callSystemctl(['start', '--no-ask-password', service], lifetimeSeconds * 1000).then(
    (result) => describeResult('systemctl start', result),
  );
  return {
    exited,
    async pid() {
      const shown = await new Systemctl(service, callSystemctl).show(['MainPID']);
      return typeof shown === 'string' ? undefined : Number(shown.get('MainPID'));
    },
    async stop() {
      // The stop request can overtake the start request.
      do await removeThrowawayUnit(unit.name);
      while ((await Promise.race([exited, sleep(stopAgainMs)])) === undefined);
    },
  };
}

/** Idempotent. */
export async function removeThrowawayUnit(name: string): Promise<void> {
  await callSystemctl(['stop', '--no-ask-password', `${name}.service`], reloadTimeoutMs);
  await files.remove(unitFileOf(name));
}

/** @param managerVariables the names of the variables that systemd gives to every service */
export function renderThrowawayUnit(
  unit: ThrowawayUnit,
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
  // etcd settings from outside the environment file may name real paths and addresses.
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
    `UnsetEnvironment=${[...new Set([...proxyVariables, ...conflictingVariables, ...foreign])].join(' ')}`,
    `EnvironmentFile=${path('environmentFile', unit.environmentFile)}`,
    'Type=oneshot',
    `ExecStart=${quoted(path('binary', unit.binary))}`,
    `ExecStopPost=-+/bin/rm -rf ${unitFileOf(unit.name)} ${quoted(path('directory', unit.directory))}`,
    `StandardOutput=file:${path('logFile', unit.logFile)}`,
    'StandardError=inherit',
    `TimeoutStartSec=${lifetimeSeconds}`,
    'KillSignal=SIGKILL',
    'SuccessExitStatus=SIGKILL',
    '',
  ].join('\n');
}

/** The files of etcd.service in systemd's order. The sandbox is rendered, because it is not installed before a bootstrap. */
async function realUnitTexts(real: RealUnit): Promise<string[]> {
  const unit = await readUnit(new Systemctl('etcd.service', callSystemctl));
  if (unit.kind === 'unknown') throw new ServiceError('rehearse', unit.why, true);
  const dropIns = unit.kind === 'loaded' ? unit.dropInPaths : await pendingDropIns();
  const fragment = unit.kind === 'loaded' ? [unit.fragmentPath] : [];
  const before = dropIns.filter((file) => basename(file) < sandboxFileName);
  const after = dropIns.filter((file) => basename(file) > sandboxFileName);
  // systemd lists a deleted drop-in until the next reload.
  const read = (file: string) => files.readText(file).catch(() => '');
  return Promise.all([...fragment.map(read), ...before.map(read), renderSandbox(real), ...after.map(read)]);
}

/** systemd does not list the drop-ins of a unit that the bootstrap has yet to create. */
async function pendingDropIns(): Promise<string[]> {
  const directory = '/etc/systemd/system/etcd.service.d';
  const names = await files.list(directory).catch(() => []);
  return names.filter((name) => name.endsWith('.conf')).map((name) => join(directory, name));
}

function unitFileOf(name: string): string {
  return join('/run/systemd/system', `${name}.service`);
}
