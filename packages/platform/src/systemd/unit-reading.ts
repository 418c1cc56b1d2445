/** Reads a unit's configuration from systemd for the preflight checks. */
import type { Systemctl } from './systemctl.js';

/** A unit's configuration as loaded by systemd, with values in `systemctl show` format. */
export type UnitReading =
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

const readingProperties = [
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
export async function readUnit(systemctl: Systemctl): Promise<UnitReading> {
  const shown = await systemctl.show(readingProperties);
  if (typeof shown === 'string') {
    return { kind: 'unknown', why: shown };
  }
  const value = (key: (typeof readingProperties)[number]) => shown.get(key) ?? '';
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
