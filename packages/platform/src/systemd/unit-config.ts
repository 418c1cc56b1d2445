/** Reads a unit's configuration, source files and dependents from systemd, and makes systemd reload them. */
import { callSystemctl, reloadTimeoutMs, Systemctl } from './systemctl.js';
import { relatedUnits, stopPropagationProperties } from './systemctl-show.js';

/** A unit's configuration as loaded by systemd, with values in `systemctl show` format. */
export type LoadedUnitConfig =
  | { readonly kind: 'missing' }
  | { readonly kind: 'masked' }
  | {
      readonly kind: 'loaded';
      readonly fragmentPath: string;
      readonly dropInPaths: readonly string[];
      readonly type: string;
      readonly user: string;
      readonly group: string;
      /** The start command, in the form `{ path=… ; argv[]=… ; … }`. */
      readonly execStart: string;
      /** The environment variables, in the form `A=1 B=2`. */
      readonly environment: string;
      /** The environment files, one per line, such as `/etc/etcd/etcd.conf (ignore_errors=yes)`. */
      readonly environmentFiles: string;
      /** The unit's enablement state, such as `enabled`, `disabled` or `static`. */
      readonly unitFileState: string;
    }
  | { readonly kind: 'unknown'; readonly why: string };

const configProperties = [
  'LoadState',
  'FragmentPath',
  'DropInPaths',
  'Type',
  'User',
  'Group',
  'ExecStart',
  'Environment',
  'EnvironmentFiles',
  'UnitFileState',
] as const;

/** Reads the unit's configuration from systemd. Returns `unknown` instead of throwing if that fails. */
export async function readUnitConfig(systemctl: Systemctl): Promise<LoadedUnitConfig> {
  const shown = await systemctl.show(configProperties);
  if (typeof shown === 'string') {
    return { kind: 'unknown', why: shown };
  }
  const value = (key: (typeof configProperties)[number]) => shown.get(key) ?? '';
  switch (value('LoadState')) {
    case 'not-found':
      return { kind: 'missing' };
    case 'masked':
      return { kind: 'masked' };
    case 'loaded':
      return {
        kind: 'loaded',
        fragmentPath: value('FragmentPath'),
        dropInPaths: value('DropInPaths').split(' ').filter(Boolean),
        type: value('Type'),
        user: value('User'),
        group: value('Group'),
        execStart: value('ExecStart'),
        environment: value('Environment'),
        environmentFiles: value('EnvironmentFiles'),
        unitFileState: value('UnitFileState'),
      };
    default:
      return { kind: 'unknown', why: `systemd reports LoadState=${value('LoadState')}` };
  }
}

export interface UnitSources {
  /** The unit file and its drop-ins. */
  readonly files: readonly string[];
  /** The `Environment=` assignments as quoted words. */
  readonly environment: string;
  /** In the order that systemd reads them. They override `environment`. */
  readonly environmentFiles: readonly { readonly path: string; readonly isOptional: boolean }[];
  readonly workingDirectory: string;
}

/** Returns undefined if systemd does not know the unit or does not respond. */
export async function unitSources(unit: string): Promise<UnitSources | undefined> {
  const shown = await new Systemctl(unit, callSystemctl).show([
    'FragmentPath',
    'DropInPaths',
    'Environment',
    'EnvironmentFiles',
    'WorkingDirectory',
  ]);
  if (typeof shown === 'string' || !shown.get('FragmentPath')) return undefined;
  const value = (name: string) => shown.get(name) ?? '';
  return {
    files: [value('FragmentPath'), ...value('DropInPaths').split(' ')].filter((path) => path !== ''),
    environment: value('Environment'),
    environmentFiles: [...value('EnvironmentFiles').matchAll(/^(.+) \(ignore_errors=(yes|no)\)$/gm)].map(
      ([, path, ignore]) => ({ path: path!, isOptional: ignore === 'yes' }),
    ),
    workingDirectory: value('WorkingDirectory').replace(/^[!-]/, '') || '/',
  };
}

export interface UnitRelations {
  readonly mainPid: number;
  /** The services that systemd stops together with the unit. It does not start them again with the unit. */
  readonly dependents: readonly string[];
}

/** Returns undefined if systemd does not respond. */
export async function unitRelations(unit: string): Promise<UnitRelations | undefined> {
  const shown = await new Systemctl(unit, callSystemctl).show(['MainPID', ...stopPropagationProperties]);
  if (typeof shown === 'string') return undefined;
  return {
    mainPid: Number(shown.get('MainPID') ?? 0),
    dependents: [...new Set(relatedUnits(shown))].filter((name) => name.endsWith('.service')),
  };
}

export function reloadSystemd(): Promise<void> {
  const args = ['daemon-reload', '--no-ask-password'];
  return new Systemctl('', callSystemctl).act('configure', args, reloadTimeoutMs);
}
