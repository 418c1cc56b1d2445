/**
 * Implements the checks in start-condition.ts as shell scripts for systemd. Unit conditions are not enough: they cannot
 * verify a WAL, and a start that they skip counts as a success. The scripts need a POSIX shell, coreutils and grep.
 * unit-file.ts defines when they run.
 *
 * Paths are double-quoted, so the caller must reject characters that are special inside double quotes. The scripts must
 * not contain single quotes or backslashes.
 */
import { dirname } from 'node:path';
import { startBlockedFile } from '../services/start-condition.js';
import { stopFiles } from '../services/stop-mark.js';

/**
 * How long a start waits for the agent to verify the disk. systemd 239 retries a refused start, so four waits must fit
 * into the interval of the start limit.
 */
const agentWaitSeconds = 15;

/** SERVICE_RESULT values that indicate a failure rather than a clean exit. See systemd.exec(5). */
const failures = 'signal|exit-code|core-dump|oom-kill|watchdog';

const agentRuns =
  'systemctl show -p ActiveState -p Job etcd-agent.service | grep -qE "^(ActiveState=activ|Job=[1-9])"';
const uptimeSeconds = 'cut -d . -f 1 /proc/uptime';

interface Guarded {
  readonly walDir: string;
  readonly firstStartPermitFile: string;
}

/** Builds a script that succeeds if there is either a write-ahead log or the marker file that permits a first start. */
export function walOrPermitScript({ walDir, firstStartPermitFile }: Guarded): string {
  return [
    `rm -f "${startBlockedFile(firstStartPermitFile)}"`,
    `set -- "${walDir}"/*.wal`,
    `test -e "$1" || test -e "${firstStartPermitFile}" && exit 0`,
    `why="there is no write-ahead log in ${walDir}, and a member that starts without its data can lose acknowledged writes"`,
    'next="next: check that the data volume is mounted; if the data is lost, the agent replaces the member: systemctl start etcd-agent"',
    refuse(firstStartPermitFile),
  ].join('; ');
}

/**
 * Fails the start with the reason in `$why` and the advice in `$next`. The start limit is reset, so that it hides
 * neither this message nor the next attempt. That is safe only if systemd has cleared the previous exit status
 * (240 and later), because it would otherwise retry forever.
 */
function refuse(firstStartPermitFile: string): string {
  return [
    block(firstStartPermitFile, '$why'),
    'echo "refusing to start etcd: $why"',
    'echo "$next"',
    'test "$(systemctl show --value -p ExecMainCode etcd.service)" = 0 && systemctl reset-failed etcd.service',
    'exit 1',
  ].join('; ');
}

function block(firstStartPermitFile: string, why: string): string {
  const file = startBlockedFile(firstStartPermitFile);
  return `mkdir -p -m 755 "${dirname(file)}"; echo "${why}" >"${file}"`;
}

interface RecordedStart {
  readonly startedWithFile: string;
  readonly binary: string;
  readonly environmentFile: string;
  readonly trustFiles: readonly string[];
}

/**
 * Builds a script that saves etcd's startup configuration to a file (see started-with.ts). If the write fails, the
 * script removes the old file, which is now stale.
 */
export function recordStartScript(start: RecordedStart): string {
  const { startedWithFile } = start;
  const next = `"${startedWithFile}.new"`;
  return `${configuration(start)} >${next} && mv ${next} "${startedWithFile}" || rm -f "${startedWithFile}"`;
}

function configuration({ binary, environmentFile, trustFiles }: RecordedStart): string {
  const trusted = trustFiles.map((path) => `"${path}"`).join(' ');
  return `{ stat -Lc %d:%i "${binary}" && cat ${trusted || '/dev/null'} | sha256sum && cat "${environmentFile}"; }`;
}

interface VerifiedDisk extends Guarded {
  readonly diskVerifiedFile: string;
  readonly dataDir: string;
}

/**
 * Builds the script that skips the start at boot, which the agent repeats once it has verified the disk. A failure would
 * mark every boot as degraded, and waiting would delay it. Later attempts find the file that this one writes.
 */
export function skipAtBootScript({ diskVerifiedFile, firstStartPermitFile }: VerifiedDisk): string {
  const files = [diskVerifiedFile, stopFiles(diskVerifiedFile).mark, startBlockedFile(firstStartPermitFile)];
  return [
    `${files.map((file) => `test -e "${file}"`).join(' || ')} && exit 0`,
    'systemctl is-system-running | grep -qE "^(initializing|starting)" || exit 0',
    block(firstStartPermitFile, 'the agent has not verified the data directory since the host booted'),
    'echo "etcd-agent starts etcd after it has verified the data directory"',
    'exit 1',
  ].join('; ');
}

/**
 * Builds a script that restores `diskVerifiedFile` if the WAL matches the stop mark (see stop-mark.ts), and
 * otherwise waits for the agent. It does not decide whether etcd starts; `requireVerifiedScript` does.
 *
 * If the binary, CAs or settings have changed, a running agent decides instead, because it checks the etcd version and
 * reverts foreign changes. The agent ends the wait by deleting the start-blocked file.
 */
export function obtainVerificationScript(disk: VerifiedDisk, start: RecordedStart | undefined): string {
  const { diskVerifiedFile: verified, dataDir, walDir, firstStartPermitFile } = disk;
  const { mark, suspended } = stopFiles(verified);
  const blocked = startBlockedFile(firstStartPermitFile);
  const effective = 'grep -v ^ETCD_INITIAL_CLUSTER';
  const isUnchanged =
    start === undefined
      ? 'true'
      : `test "$(${configuration(start)} | ${effective})" = "$(${effective} "${start.startedWithFile}")"`;
  const isResumable = [
    `test -e "${suspended}"`,
    `test "$ETCD_DATA_DIR" = "${dataDir}"`,
    `test "\${ETCD_WAL_DIR:-$ETCD_DATA_DIR/member/wal}" -ef "${walDir}"`,
    `{ ${isUnchanged} || ! ${agentRuns}; }`,
    `sum=$(${fingerprint(disk)})`,
    `test "$sum" = "$(cat "${mark}")"`,
  ].join(' && ');
  // A file with a WAL position cannot be newer than the stop mark. A file without one is an approval of the current data.
  const isApproved = `test -e "${verified}" && ! grep -q "[.]wal " "${verified}"`;
  return [
    `if test -e "${mark}" && ! { ${isApproved}; }`,
    `then rm -f "${verified}"`,
    `${isResumable} && mv "${suspended}" "${verified}"`,
    'fi',
    `test -e "${verified}" || ! ${agentRuns} && exit 0`,
    block(firstStartPermitFile, 'the start is waiting for the agent to verify the data directory'),
    `test -e "${verified}" && exit 0`,
    'echo "waiting for etcd-agent to verify the data directory"',
    `end=$(($(${uptimeSeconds}) + ${agentWaitSeconds}))`,
    `while test -e "${blocked}" && test "$(${uptimeSeconds})" -lt "$end"`,
    'do sleep 0.1',
    'done',
  ].join('; ');
}

/**
 * Builds the script that refuses a start on an unverified disk, including one that a rewritten etcd.conf names. A start
 * that it allows consumes the stop mark.
 */
export function requireVerifiedScript(disk: VerifiedDisk): string {
  const { diskVerifiedFile: verified, dataDir, firstStartPermitFile } = disk;
  const { mark, suspended } = stopFiles(verified);
  return [
    `test "$ETCD_DATA_DIR" = "${dataDir}" && (${matchesWalMark(disk)}) && exec rm -f "${suspended}" "${mark}" "${startBlockedFile(firstStartPermitFile)}"`,
    `why="the agent has not verified ${dataDir} since the host booted or etcd stopped"`,
    `test -e "${verified}" || test -e "${mark}" && why="the data in ${dataDir} or the etcd configuration has changed since etcd last ran, and the agent has not verified the change"`,
    'next="next: systemctl start etcd-agent"',
    `${agentRuns} && next="next: coordinator status (the agent reports: $(systemctl show --value -p StatusText etcd-agent.service))"`,
    refuse(firstStartPermitFile),
  ].join('; ');
}

/** Builds an `ExecCondition=` script that runs the start checks if a later drop-in has cleared `ExecStartPre=`. */
export function fallbackChecksScript(disk: VerifiedDisk, start: RecordedStart | undefined): string {
  return [
    `systemctl show -p ExecStartPre etcd.service | grep -qF "${disk.diskVerifiedFile}" && exit 0`,
    // Unlike other exit codes, 255 fails the start instead of skipping it.
    `(${walOrPermitScript(disk)}) || exit 255`,
    `(${obtainVerificationScript(disk, start)})`,
    `(${requireVerifiedScript(disk)}) || exit 255`,
  ].join('; ');
}

/**
 * Builds the script that runs before a requested stop. It ends the verification unless etcd has the newest WAL segment
 * open: a copy that replaced the WAL of a running etcd can be recent enough to contain the WAL mark.
 */
export function beforeStopScript({ diskVerifiedFile, walDir }: VerifiedDisk): string {
  return [
    `test -n "$MAINPID" && test -e "${diskVerifiedFile}" || exit 0`,
    `for newest in "${walDir}"/*.wal; do true; done`,
    'for fd in /proc/"$MAINPID"/fd/*; do test "$fd" -ef "$newest" && exit 0; done',
    `rm -f "${diskVerifiedFile}"`,
  ].join('; ');
}

/**
 * Builds the script that runs after etcd has exited or a start has failed. It keeps `diskVerifiedFile` only after a
 * crash that left the WAL intact. After a requested stop, it writes the stop mark. The agent deletes the
 * file before its own stops, so they leave no mark. EXIT_CODE is unset if etcd did not run.
 */
export function afterStopScript(disk: VerifiedDisk): string {
  const { diskVerifiedFile: verified } = disk;
  const { mark, suspended } = stopFiles(verified);
  return [
    `if test -n "$EXIT_CODE" && (${matchesWalMark(disk)})`,
    'then if systemctl list-jobs --no-legend etcd.service | grep -qE " (stop|restart) "',
    `then sum=$(${fingerprint(disk)}) && echo "$sum" >"${mark}.new" && mv "${mark}.new" "${mark}" && mv "${verified}" "${suspended}"`,
    `else case "$SERVICE_RESULT" in ${failures}) exit 0 ;; esac`,
    'fi',
    'fi',
    `rm -f "${verified}"`,
  ].join('; ');
}

/** Prints the stop mark for the current WAL. */
function fingerprint({ dataDir, walDir }: VerifiedDisk): string {
  return [
    `dir=$(stat -Lc %d:%i "${dataDir}")`,
    `cd "${walDir}"`,
    'for newest in *.wal; do true; done',
    'sum=$(sha1sum "$newest")',
    'echo $(cat /proc/sys/kernel/random/boot_id) $dir $sum *.wal',
  ].join(' && ');
}

/**
 * Fails unless `diskVerifiedFile` exists. If that file records a WAL position or checksum (see wal-mark.ts), the script
 * also checks the WAL against it. This is cheap: hashing a full segment takes about 0.1 s, and etcd is about to read the
 * segment anyway.
 */
function matchesWalMark({ diskVerifiedFile, dataDir, walDir }: VerifiedDisk): string {
  return [
    `test -e "${diskVerifiedFile}" || exit 1`,
    `{ read -r boot; read -r member dir segment at bytes; read -r sum; } <"${diskVerifiedFile}"`,
    `test -n "$bytes" && cd "${walDir}" || exit 0`,
    `test "$dir" = "$(stat -Lc %d:%i "${dataDir}")" || exit 1`,
    'set -- *.wal',
    'test "$segment" "<" "$1" && exit 0',
    'test "$bytes" = "$(echo $(od -An -v -tx1 -j "$at" -N 16 "$segment"))" || exit 1',
    'test -z "$sum" || test "$sum" = "$(head -c "$at" "$segment" | sha1sum | head -c 40)"',
  ].join('; ');
}
