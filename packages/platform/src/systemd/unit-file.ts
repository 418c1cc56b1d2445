/**
 * The text of the systemd files that make etcd.service ours: a drop-in over the distribution's unit, or a whole unit
 * where there is none. Pure. Where the files go and who reloads systemd is in install-unit.ts.
 */
import { conflictingVariables, proxyVariables } from '../services/excluded-variables.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';
import { walDirectory } from '../services/wal-directory.js';
import { dataOrFirstStartPermit, isDiskVerified, recordOfStart } from './start-scripts.js';

/** First line of every file we write; a file with another first line is not ours to replace. */
export const unitFileHead =
  '# Written by etcd-agent, which replaces it. Put your own settings into a drop-in that sorts before it.';

export const openFilesMax = 65_536;
const startLimitSeconds = 60;
/** Starts by hand count too; the agent's own begin the count anew. */
const startLimitBurst = 3;
/** Reset, so that neither a check of theirs nor another root, nor a variable that they take away, keeps our etcd from starting. */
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
/** Where both families of distributions have them. */
const removeProgram = '/bin/rm';
const shell = '/bin/sh';
/** How systemd says that a service failed by itself, and did not end because it was told to (systemd.exec(5), SERVICE_RESULT). */
const failures = 'signal|exit-code|core-dump|oom-kill|watchdog';

/**
 * The drop-in. It resets what a distribution's unit passes to etcd (flags, conditions; variables: unit-sandbox.ts), because etcd
 * 3.4 and later refuse a setting given both as a flag and as a variable, and because a foreign triggering condition would
 * undo rule one. Throws a ServiceError for a path or name that cannot be written safely.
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
    // A unit may name one that nobody has made, and then systemd starts nothing. etcd writes nothing there.
    `WorkingDirectory=${path('workingDirectory', unit.workingDirectory ?? '/')}`,
    ...optional('User', unit.user, account),
    // Empty: the account's own group, whatever its name, and not the one of a distribution's unit.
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
 * systemd asks the conditions above again at an automatic restart up to 253, and these from 243 on. Whoever fails one is "inactive",
 * result "exec-condition", and is not started again by itself. The clearance is the last: it goes where the agent's package is removed.
 */
function startChecks(unit: EtcdUnit): string[] {
  const walDir = plainPath('walDir', walDirectory(unit));
  const firstStartPermitFile = plainPath('permitFile', unit.firstStartPermitFile);
  return [
    '# The same, for a systemd that does not ask the conditions of a unit again when it restarts it.',
    `ExecCondition=+${run(dataOrFirstStartPermit({ walDir, firstStartPermitFile }))}`,
    ...(unit.diskVerifiedFile === undefined
      ? []
      : [
          '# And the log must be the one that the agent has seen, with all that it had then.',
          `ExecCondition=+${run(isDiskVerified(verifiedDiskOf(unit, unit.diskVerifiedFile)))}`,
        ]),
  ];
}

function startRecord(unit: EtcdUnit): string[] {
  if (unit.startedWithFile === undefined) return [];
  const script = recordOfStart({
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

/** A command line of systemd, which reads `$` and `%` itself. The script has no single quotes. */
function run(script: string): string {
  return `${shell} -c '${script.replaceAll('$', '$$$$').replaceAll('%', '%%')}'`;
}

/** Must hold beside the triggering conditions (`|`), of which one is enough: systemd wants all of the former, any of the latter. */
function diskVerifiedCondition({ diskVerifiedFile }: EtcdUnit): string[] {
  return diskVerifiedFile === undefined
    ? []
    : [
        '# The agent makes this when it has seen that the disk is not an older one than the peers remember; a boot ends it.',
        `ConditionPathExists=${path('clearanceFile', diskVerifiedFile)}`,
      ];
}

/**
 * One that failed by itself is started again by systemd at once, on the disk that it ran on: that is looked at here too, for a systemd
 * without ExecCondition. One older than 232 does not say how etcd ended: the agent starts it again there.
 */
function endVerificationAtStop(unit: EtcdUnit): string[] {
  if (unit.diskVerifiedFile === undefined) return [];
  const place = verifiedDiskOf(unit, unit.diskVerifiedFile);
  const stays = `case "$SERVICE_RESULT" in ${failures}) (${isDiskVerified(place)}) ;; *) false ;; esac`;
  return [
    '# Whoever stops etcd may put another disk in its place: the next start waits until the agent has looked.',
    `ExecStopPost=-+${run(`${stays} || ${removeProgram} -f "${place.diskVerifiedFile}"`)}`,
  ];
}

/** The unit for a host that has none. Everything about how etcd runs is in the drop-in, which is always there too. */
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
 * A path as systemd reads it back: `%` starts a specifier and is doubled. Glob characters, quotes, `$`, backslashes,
 * control characters and relative parts are refused rather than escaped in five different ways.
 */
export function path(name: string, value: string): string {
  return plainPath(name, value).replaceAll('%', '%%');
}

function plainPath(name: string, value: string): string {
  const tame = /^\/[A-Za-z0-9/._+@:=,~% -]*$/.test(value) && !value.endsWith(' ');
  if (!tame || value.split('/').some((part) => part === '..' || part === '.')) {
    throw new ServiceError(
      'describe',
      `${name} ${JSON.stringify(value)} is not a plain absolute path`,
      false,
    );
  }
  return value;
}

function account(name: string, value: string): string {
  if (!/^[a-z_][a-z0-9_-]{0,31}$/i.test(value)) {
    throw new ServiceError('describe', `${name} ${JSON.stringify(value)} is not an account name`, false);
  }
  return value;
}

/** A command word; only spaces need the quotes, since `path` refuses the rest. */
export function quoted(word: string): string {
  return word.includes(' ') ? `"${word}"` : word;
}
