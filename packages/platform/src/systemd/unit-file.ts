/**
 * Renders the systemd files for etcd.service: a drop-in that overrides the distribution's unit, and a base unit for
 * hosts without one. install-unit.ts writes the files and reloads systemd.
 */
import { conflictingVariables, proxyVariables } from '../services/excluded-variables.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';
import { walDirectory } from '../services/wal-directory.js';
import { diskVerifiedScript, recordStartScript, walOrPermitScript } from './start-scripts.js';

/** The first line of our generated unit files. A unit file without it must not be overwritten. */
export const unitFileHead =
  '# Written by etcd-agent, which replaces it. Put your own settings into a drop-in that sorts before it.';

export const openFilesMax = 65_536;
const startLimitSeconds = 60;
/**
 * Maximum number of starts within `startLimitSeconds`. Manual starts count too. The agent resets the counter whenever
 * it starts etcd.
 */
const startLimitBurst = 3;
/** Settings that the drop-in clears, because values inherited from other unit files could prevent etcd from starting. */
const resetSettings = [
  ...['ExecCondition', 'ExecStartPre', 'ExecStartPost', 'ExecReload', 'ExecStop', 'ExecStopPost'],
  ...[
    'PassEnvironment',
    'UnsetEnvironment',
    'RootDirectory',
    'RestartPreventExitStatus',
    'RestartForceExitStatus',
  ],
] as const;
/** Programs that the unit runs. These paths exist on both Debian and Red Hat systems. */
const removeProgram = '/bin/rm';
const shell = '/bin/sh';
/** SERVICE_RESULT values that indicate a failure rather than a requested stop (systemd.exec(5)). */
const failures = 'signal|exit-code|core-dump|oom-kill|watchdog';

/**
 * Renders the drop-in for etcd.service. It clears the flags from the distribution's unit, because etcd 3.4 and later
 * reject a setting given as both a flag and a variable. It also clears inherited conditions, which could let etcd start
 * on an empty data directory. Inherited variables are cleared in unit-sandbox.ts. Throws a ServiceError for an unsafe
 * path or name.
 */
export function renderDropIn(unit: EtcdUnit): string {
  return [
    unitFileHead,
    '[Unit]',
    '# If etcd exits three times within a minute, systemd stops restarting it and the unit stays "failed".',
    '# etcd-agent then checks the data and the other members, and restarts etcd with an increasing delay.',
    '# If the agent also exits, systemd always restarts it within seconds (see etcd-agent.service).',
    `StartLimitIntervalSec=${startLimitSeconds}`,
    `StartLimitBurst=${startLimitBurst}`,
    '# The empty assignment clears all inherited conditions.',
    'ConditionPathExists=',
    ...diskVerifiedCondition(unit),
    '# Start only if a write-ahead log exists or the agent has authorized starting with an empty data directory.',
    `ConditionPathExistsGlob=|${path('walDir', walDirectory(unit))}/*.wal`,
    `ConditionPathExists=|${path('permitFile', unit.firstStartPermitFile)}`,
    '',
    '[Service]',
    'Type=notify',
    '# Clear hooks and execution settings inherited from the base unit or earlier drop-ins.',
    ...resetSettings.map((name) => `${name}=`),
    '# Unset proxy variables and variables that conflict with etcd.conf, even if they are set system-wide.',
    `UnsetEnvironment=${proxyVariables.join(' ')}`,
    `UnsetEnvironment=${[...conflictingVariables, ...(unit.walDir === undefined ? ['ETCD_WAL_DIR'] : [])].join(' ')}`,
    'DynamicUser=no',
    ...startChecks(unit),
    ...startRecord(unit),
    'ExecStart=',
    `ExecStart=${quoted(path('binary', unit.binary))}`,
    '# Variables in the environment file override those set with Environment= in other drop-ins.',
    'EnvironmentFile=',
    `EnvironmentFile=${path('environmentFile', unit.environmentFile)}`,
    // Override the working directory, because etcd would fail to start if the base unit specified one that does not
    // exist. The default of / is safe because etcd never writes there.
    `WorkingDirectory=${path('workingDirectory', unit.workingDirectory ?? '/')}`,
    ...optional('User', unit.user, account),
    // An empty value selects the user's primary group instead of the group in the distribution's unit.
    ...(unit.user !== undefined && unit.group === undefined
      ? ['Group=']
      : optional('Group', unit.group, account)),
    '# Delete the file that authorizes starting with an empty data directory, so it cannot be reused if the agent crashes.',
    `ExecStartPost=-+${removeProgram} -f ${quoted(path('permitFile', unit.firstStartPermitFile))}`,
    ...endVerificationAtStop(unit),
    'Restart=always',
    'RestartSec=100ms',
    '# Disable the start timeout: etcd reports READY only after it joins the cluster, which may depend on other hosts.',
    'TimeoutStartSec=0',
    `LimitNOFILE=${openFilesMax}`,
    '',
  ].join('\n');
}

/**
 * Renders the ExecCondition checks (systemd 243 and later). They duplicate the unit conditions, because systemd 254 and
 * later skip those on automatic restarts. If a check fails, the unit becomes "inactive" with result "exec-condition"
 * and is not restarted. The disk verification check must come last, because it is removed from the drop-in when the
 * agent package is uninstalled.
 */
function startChecks(unit: EtcdUnit): string[] {
  const walDir = plainPath('walDir', walDirectory(unit));
  const firstStartPermitFile = plainPath('permitFile', unit.firstStartPermitFile);
  return [
    '# Repeat the empty data directory check, because newer systemd versions skip unit conditions on automatic restarts.',
    `ExecCondition=+${run(walOrPermitScript({ walDir, firstStartPermitFile }))}`,
    ...(unit.diskVerifiedFile === undefined
      ? []
      : [
          '# Check that the write-ahead log has not been replaced or truncated since the agent verified it.',
          `ExecCondition=+${run(diskVerifiedScript(verifiedDiskOf(unit, unit.diskVerifiedFile)))}`,
        ]),
  ];
}

function startRecord(unit: EtcdUnit): string[] {
  if (unit.startedWithFile === undefined) return [];
  const script = recordStartScript({
    startedWithFile: plainPath('startedWithFile', unit.startedWithFile),
    binary: plainPath('binary', unit.binary),
    environmentFile: plainPath('environmentFile', unit.environmentFile),
    trustFiles: (unit.trustFiles ?? []).map((each) => plainPath('trustFiles', each)),
  });
  return [
    '# Record the binary, CAs and settings that etcd starts with, so the agent can detect changes that require a restart.',
    `ExecStartPre=-+${run(script)}`,
  ];
}

function verifiedDiskOf(unit: EtcdUnit, diskVerifiedFile: string) {
  return {
    diskVerifiedFile: plainPath('clearanceFile', diskVerifiedFile),
    dataDir: plainPath('dataDir', unit.dataDir),
    walDir: plainPath('walDir', walDirectory(unit)),
  };
}

/** Wraps a script in a systemd command line, escaping `$` and `%`. The script must not contain single quotes. */
function run(script: string): string {
  return `${shell} -c '${script.replaceAll('$', '$$$$').replaceAll('%', '%%')}'`;
}

/**
 * Renders the condition that requires the disk verification file to exist. The condition is mandatory because it has no
 * `|` prefix. Conditions with that prefix are ORed together.
 */
function diskVerifiedCondition({ diskVerifiedFile }: EtcdUnit): string[] {
  return diskVerifiedFile === undefined
    ? []
    : [
        '# The agent creates this file after verifying that the disk was not rolled back. The file does not survive a reboot.',
        `ConditionPathExists=${path('clearanceFile', diskVerifiedFile)}`,
      ];
}

/**
 * Renders the hook that deletes the disk verification file when etcd stops. If etcd crashed and its data is intact, the
 * file is kept so that systemd can restart etcd immediately. The data check is repeated in the hook because older
 * systemd versions lack ExecCondition. Before systemd 232, the hook cannot detect a crash and always deletes the file,
 * so the agent has to restart etcd.
 */
function endVerificationAtStop(unit: EtcdUnit): string[] {
  if (unit.diskVerifiedFile === undefined) return [];
  const place = verifiedDiskOf(unit, unit.diskVerifiedFile);
  const stays = `case "$SERVICE_RESULT" in ${failures}) (${diskVerifiedScript(place)}) ;; *) false ;; esac`;
  return [
    '# The disk could be replaced while etcd is stopped, so require the agent to verify it again before the next start.',
    `ExecStopPost=-+${run(`${stays} || ${removeProgram} -f "${place.diskVerifiedFile}"`)}`,
  ];
}

/** Renders a minimal unit for hosts without one. All runtime settings are in the drop-in, which is always installed. */
export function renderBaseUnit(unit: EtcdUnit): string {
  return [
    unitFileHead,
    '[Unit]',
    'Description=etcd key-value store',
    'Documentation=https://etcd.io/docs/',
    'Wants=network-online.target',
    'After=network-online.target',
    '',
    '[Service]',
    'Type=notify',
    `ExecStart=${quoted(path('binary', unit.binary))}`,
    '',
    '[Install]',
    'WantedBy=multi-user.target',
    '',
  ].join('\n');
}

function optional(
  name: string,
  value: string | undefined,
  check: (name: string, value: string) => string,
): string[] {
  return value === undefined ? [] : [`${name}=${check(name, value)}`];
}

/**
 * Escapes a path for a unit file by doubling `%`, which starts a specifier. Glob characters, quotes, `$`, backslashes,
 * control characters and relative components are rejected, because escaping rules differ between settings.
 */
export function path(name: string, value: string): string {
  return plainPath(name, value).replaceAll('%', '%%');
}

function plainPath(name: string, value: string): string {
  const tame = /^\/[A-Za-z0-9/._+@:=,~% -]*$/.test(value) && !value.endsWith(' ');
  if (!tame || value.split('/').some((part) => part === '..' || part === '.')) {
    throw new ServiceError(
      'configure',
      `${name} ${JSON.stringify(value)} must be a normalized absolute path without special characters`,
      false,
    );
  }
  return value;
}

function account(name: string, value: string): string {
  if (!/^[a-z_][a-z0-9_-]{0,31}$/i.test(value)) {
    throw new ServiceError(
      'configure',
      `${name} ${JSON.stringify(value)} is not a valid account name`,
      false,
    );
  }
  return value;
}

/** Quotes a command argument that contains spaces. `path` rejects all other special characters. */
export function quoted(word: string): string {
  return word.includes(' ') ? `"${word}"` : word;
}
