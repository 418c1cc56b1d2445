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
/** Manual starts count toward the limit. A start by the agent resets the counter. */
const startLimitBurst = 3;
/** Cleared so that inherited hooks, root directories or unset variables cannot prevent etcd from starting. */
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
/** These paths exist on both Debian and Red Hat systems. */
const removeProgram = '/bin/rm';
const shell = '/bin/sh';
/** SERVICE_RESULT values that indicate a failure rather than a requested stop (systemd.exec(5)). */
const failures = 'signal|exit-code|core-dump|oom-kill|watchdog';

/**
 * Renders the drop-in. It clears the flags and conditions of the distribution's unit (unit-sandbox.ts clears the
 * variables). etcd 3.4 and later reject a setting given as both a flag and a variable, and an inherited triggering
 * condition could let etcd start on an empty data directory. Throws a ServiceError for an unsafe path or name.
 */
export function renderDropIn(unit: EtcdUnit): string {
  return [
    unitFileHead,
    '[Unit]',
    '# An etcd that ends three times within a minute is not mended by a fourth try: it stays "failed" until the agent, which',
    '# knows its data and its peers, starts it again, more and more slowly. Should the agent be gone as well: systemd restarts',
    '# that one for ever (etcd-agent.service), so it is back within seconds.',
    `StartLimitIntervalSec=${startLimitSeconds}`,
    `StartLimitBurst=${startLimitBurst}`,
    '# The first line clears all others.',
    'ConditionPathExists=',
    ...diskVerifiedCondition(unit),
    '# Either a write-ahead log or a permit: never on an empty directory by itself.',
    `ConditionPathExistsGlob=|${path('walDir', walDirectory(unit))}/*.wal`,
    `ConditionPathExists=|${path('permitFile', unit.firstStartPermitFile)}`,
    '',
    '[Service]',
    'Type=notify',
    '# What a unit of the distribution, or of a former administrator, would have done around etcd, and where.',
    ...resetSettings.map((name) => `${name}=`),
    '# Wherever they are set, systemd.conf included: etcd dials its peers itself, and reads one configuration.',
    `UnsetEnvironment=${proxyVariables.join(' ')}`,
    `UnsetEnvironment=${[...conflictingVariables, ...(unit.walDir === undefined ? ['ETCD_WAL_DIR'] : [])].join(' ')}`,
    'DynamicUser=no',
    ...startChecks(unit),
    ...startRecord(unit),
    'ExecStart=',
    `ExecStart=${quoted(path('binary', unit.binary))}`,
    '# Wins over Environment=, which a drop-in of an operator may have (GOMAXPROCS, GODEBUG, more settings of etcd).',
    'EnvironmentFile=',
    `EnvironmentFile=${path('environmentFile', unit.environmentFile)}`,
    // The base unit may specify a missing directory, which would fail the start. etcd does not write to its working
    // directory.
    `WorkingDirectory=${path('workingDirectory', unit.workingDirectory ?? '/')}`,
    ...optional('User', unit.user, account),
    // An empty value selects the user's primary group instead of the group in the distribution's unit.
    ...(unit.user !== undefined && unit.group === undefined
      ? ['Group=']
      : optional('Group', unit.group, account)),
    '# The permit is for one start: it ends with it, even where the agent has died meanwhile.',
    `ExecStartPost=-+${removeProgram} -f ${quoted(path('permitFile', unit.firstStartPermitFile))}`,
    ...endVerificationAtStop(unit),
    'Restart=always',
    'RestartSec=100ms',
    '# etcd says READY only when it has joined, which may need other hosts: no deadline for that.',
    'TimeoutStartSec=0',
    `LimitNOFILE=${openFilesMax}`,
    '',
  ].join('\n');
}

/**
 * systemd rechecks unit conditions on automatic restarts only up to version 253, and supports ExecCondition from 243. A
 * failed check leaves the unit "inactive" with result "exec-condition" and no automatic restart. The disk verification
 * check comes last, because removing the agent package deletes it.
 */
function startChecks(unit: EtcdUnit): string[] {
  const walDir = plainPath('walDir', walDirectory(unit));
  const firstStartPermitFile = plainPath('permitFile', unit.firstStartPermitFile);
  return [
    '# The same, for a systemd that does not ask the conditions of a unit again when it restarts it.',
    `ExecCondition=+${run(walOrPermitScript({ walDir, firstStartPermitFile }))}`,
    ...(unit.diskVerifiedFile === undefined
      ? []
      : [
          '# And the log must be the one that the agent has seen, with all that it had then.',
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
    '# What etcd reads only now: whatever differs later waits for the next start.',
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
 * This is a regular condition, so it must always hold. In contrast, systemd requires only one of the triggering
 * conditions (`|`).
 */
function diskVerifiedCondition({ diskVerifiedFile }: EtcdUnit): string[] {
  return diskVerifiedFile === undefined
    ? []
    : [
        '# The agent makes this when it has seen that the disk is not an older one than the peers remember; a boot ends it.',
        `ConditionPathExists=${path('clearanceFile', diskVerifiedFile)}`,
      ];
}

/**
 * Invalidates the disk verification when etcd stops, unless etcd crashed and the disk is unchanged, in which case
 * systemd restarts it immediately. The disk is checked here too for systemd versions without ExecCondition. Versions
 * before 232 do not report how etcd exited, so the agent handles the restart.
 */
function endVerificationAtStop(unit: EtcdUnit): string[] {
  if (unit.diskVerifiedFile === undefined) return [];
  const place = verifiedDiskOf(unit, unit.diskVerifiedFile);
  const stays = `case "$SERVICE_RESULT" in ${failures}) (${diskVerifiedScript(place)}) ;; *) false ;; esac`;
  return [
    '# Whoever stops etcd may put another disk in its place: the next start waits until the agent has looked.',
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
      `${name} ${JSON.stringify(value)} is not a plain absolute path`,
      false,
    );
  }
  return value;
}

function account(name: string, value: string): string {
  if (!/^[a-z_][a-z0-9_-]{0,31}$/i.test(value)) {
    throw new ServiceError('configure', `${name} ${JSON.stringify(value)} is not an account name`, false);
  }
  return value;
}

/** Quotes a command argument that contains spaces. `path` rejects all other special characters. */
export function quoted(word: string): string {
  return word.includes(' ') ? `"${word}"` : word;
}
