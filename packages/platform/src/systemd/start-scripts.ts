/**
 * Renders the shell script that etcd.service runs: this host's settings, followed by static/etcd-unit.sh. unit-file.ts
 * defines when each command runs. Paths are single-quoted, so the caller must reject quotes.
 */
import { dirname, join } from 'node:path';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import { agentGraceSeconds, agentUnresponsiveSeconds, bootFilePaths } from '../services/boot-files.js';
import {
  damageOverrideFile,
  databaseCheckKillSeconds,
  databaseCheckPaths,
} from '../services/database-check.js';
import { exitLogFile, serviceExitsMax } from '../services/exit-log.js';
import { startBlockedFile } from '../services/start-condition.js';
import { stopMarkPaths } from '../services/stop-mark.js';
import { unitScriptSource } from './unit-script-source.js';

/** The script's first argument. */
export type StartScriptCommand =
  'wait' | 'check' | 'check-data' | 'record' | 'fallback' | 'stopping' | 'stopped';

/** The paths that the script uses. An empty path disables the checks that need it. */
export interface StartScriptPaths {
  /** The account that runs etcd, or empty for root. */
  readonly user: string;
  readonly dataDir: string;
  readonly walDir: string;
  readonly binary: string;
  readonly environmentFile: string;
  readonly trustFiles: readonly string[];
  readonly firstStartPermitFile: string;
  readonly diskVerifiedFile: string;
  readonly bootPermitFile: string;
  readonly startedWithFile: string;
  readonly databaseCheckCommand: readonly string[];
}

export function renderStartScript(paths: StartScriptPaths): string {
  return `${variables(paths)}\n${unitScriptSource()}`;
}

/** The file with the PID of an etcd that the next stop kills, before systemd can send SIGTERM. */
export function killRequestFile(diskVerifiedFile: string): string {
  return join(dirname(diskVerifiedFile), 'kill-request');
}

function variables(paths: StartScriptPaths): string {
  const { mark, suspended } = stopMarkPaths(paths.diskVerifiedFile);
  const { firstAttempt, verdict, unverified } = bootFilePaths(paths.diskVerifiedFile);
  const databaseCheck = databaseCheckPaths(paths.diskVerifiedFile);
  const values = {
    etcd_user: paths.user,
    data_dir: paths.dataDir,
    wal_dir: paths.walDir,
    binary: paths.binary,
    etcd_conf: paths.environmentFile,
    first_start_permit: paths.firstStartPermitFile,
    boot_permit: paths.bootPermitFile,
    started_with: paths.startedWithFile,
    blocked: startBlockedFile(paths.firstStartPermitFile),
    verified: paths.diskVerifiedFile,
    stop_mark: mark,
    suspended,
    kill_request: killRequestFile(paths.diskVerifiedFile),
    exit_log: exitLogFile(paths.diskVerifiedFile),
    exits_max: serviceExitsMax,
    first_attempt: firstAttempt,
    verdict_file: verdict,
    unverified,
    database_unchecked: databaseCheck.due,
    database_verdict: databaseCheck.verdict,
    ignore_damage: damageOverrideFile(paths.dataDir),
    hashed: join(dirname(paths.diskVerifiedFile), 'wal-hashed'),
    reserve: join(dirname(paths.diskVerifiedFile), 'reserve'),
    agent_grace_seconds: agentGraceSeconds,
    agent_silent_seconds: agentUnresponsiveSeconds,
    database_check_seconds: databaseCheckKillSeconds,
  };
  const checker = paths.databaseCheckCommand.map(shellQuote).join(' ') || '/bin/true';
  const trusted = paths.trustFiles.map((path) => `'${path}'`).join(' ') || '/dev/null';
  return [
    ...Object.entries(values).map(([name, value]) => `${name}='${value}'`),
    // A POSIX shell has no arrays, so the two lists become functions.
    `print_trusted_cas() { cat ${trusted}; }`,
    `run_database_check() { "$@" ${checker}; }`,
    '',
  ].join('\n');
}
