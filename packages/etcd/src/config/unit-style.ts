/**
 * Detects whether a distribution's etcd.service configures etcd through environment variables, flags or a YAML file.
 * Our etcd.conf uses environment variables, so the other two methods can conflict with it. With `--config-file`, etcd
 * ignores all variables. In 3.4 and later, etcd exits if an option is set as both a flag and a variable.
 *
 * These functions are pure. Other modules read the unit from systemd and override ExecStart with a drop-in.
 */
import { parseEnvFile } from './env-file.js';
import { splitUnitCommand } from './unit-command.js';

/** The unit settings that affect etcd's configuration. */
export interface EtcdUnit {
  /**
   * The `ExecStart=` command lines, either as written in the unit file or as printed by `systemctl show` (`{ path=… ;
   * argv[]=… ; … }`).
   */
  readonly execStart: readonly string[];
  /** Variables set with `Environment=`. */
  readonly environment: Readonly<Record<string, string>>;
  /** Files listed with `EnvironmentFile=`, in order. A file is `optional` if its path has a leading "-". */
  readonly environmentFiles: readonly { readonly path: string; readonly optional: boolean }[];
}

/**
 * How the unit starts etcd. `flags` lists flag names in order, without leading dashes. `conflicts` lists options that
 * are set by both a flag and an environment variable.
 */
export interface UnitStyle {
  readonly style: 'environment' | 'flags' | 'configFile';
  readonly flags: readonly string[];
  readonly conflicts: readonly { readonly flag: string; readonly variable: string }[];
}

/**
 * Determines how a systemd unit configures etcd. `environmentText` is the concatenated contents of the unit's
 * environment files, or an empty string if there are none. To check whether a new etcd.conf would conflict with the
 * unit's flags, pass that file's contents as `environmentText`. No flags are reported if the unit's command does not
 * run etcd.
 */
export function classifyUnit(unit: EtcdUnit, environmentText: string): UnitStyle {
  const environment = new Map([...Object.entries(unit.environment), ...parseEnvFile(environmentText).values]);
  const flags = unit.execStart.flatMap((command) => flagsOf(command, environment));
  const variables = new Set([...environment].filter(([, value]) => value !== '').map(([name]) => name));
  const conflicts = flags
    .map((flag) => ({ flag, variable: variableOf(flag) }))
    .filter(({ variable }) => variables.has(variable));
  return { style: styleOf(flags, variables), flags, conflicts };
}

function styleOf(flags: readonly string[], variables: ReadonlySet<string>): UnitStyle['style'] {
  if (flags.includes('config-file') || variables.has('ETCD_CONFIG_FILE')) return 'configFile';
  return flags.length > 0 ? 'flags' : 'environment';
}

/** Maps "listen-client-urls" to ETCD_LISTEN_CLIENT_URLS, as etcd does. */
function variableOf(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** Extracts the flags passed to etcd, whether it is started directly, through `env` or through `sh -c`. */
function flagsOf(command: string, environment: ReadonlyMap<string, string>): string[] {
  const words = splitUnitCommand(command, environment);
  const etcd = words.findIndex((word) => /(^|\/)etcd$/.test(word));
  if (etcd < 0) return [];
  const flags = words
    .slice(etcd + 1)
    .flatMap((word) => /^--?([a-z0-9][a-z0-9-]*)(=|$)/.exec(word)?.[1] ?? []);
  return [...new Set(flags)];
}

/**
 * Parses a unit file, or `systemctl cat` output including drop-ins. Later assignments add to earlier ones, and an empty
 * assignment resets the list. Only the [Service] settings in {@link EtcdUnit} are read.
 */
export function parseUnit(text: string): EtcdUnit {
  const execStart: string[] = [];
  const environment: Record<string, string> = {};
  const environmentFiles: EtcdUnit['environmentFiles'][number][] = [];
  for (const [name, value] of settingsOf(text)) {
    switch (name) {
      case 'ExecStart':
        if (value === '') execStart.length = 0;
        else execStart.push(value);
        break;
      case 'Environment':
        if (value === '') for (const key of Object.keys(environment)) delete environment[key];
        for (const word of splitUnitCommand(value, new Map())) {
          const at = word.indexOf('=');
          if (at > 0) environment[word.slice(0, at)] = word.slice(at + 1);
        }
        break;
      case 'EnvironmentFile':
        if (value === '') environmentFiles.length = 0;
        else environmentFiles.push({ path: value.replace(/^-/, ''), optional: value.startsWith('-') });
        break;
    }
  }
  return { execStart, environment, environmentFiles };
}

function settingsOf(text: string): [string, string][] {
  let section = '';
  return text
    .replace(/\\\r?\n/g, ' ')
    .split(/\r?\n/)
    .flatMap((line): [string, string][] => {
      const header = /^\[([^\]]+)\]\s*$/.exec(line.trim());
      if (header !== null) section = header[1]!;
      const setting = /^\s*([A-Za-z]+)\s*=\s*(.*?)\s*$/.exec(line);
      return setting !== null && section === 'Service' ? [[setting[1]!, setting[2]!]] : [];
    });
}
