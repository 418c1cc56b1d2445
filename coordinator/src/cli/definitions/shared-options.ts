/** Options and value parsers that several commands use. */
import { InvalidArgumentError } from 'commander';
import { parseDuration } from '../../base/durations.js';
import { logPositionToPointInTime, parseLogPosition } from '../../base/log-position.js';
import { type PointInTime, parsePointInTime } from '../../base/point-in-time.js';
import type { OutputFormat } from '../../base/view.js';
import { type CliParameter, flagOption, hiddenOption, parsedOption, stringOption } from './parameters.js';

export function parseWholeNumber(value: string): number {
  if (!/^\d{1,9}$/.test(value)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(value);
}

/** Parses a duration such as `90s`, `30m` or `24h` into milliseconds. */
export function parseDurationOption(value: string): number {
  const ms = parseDuration(value);
  if (ms === undefined || ms === 0)
    throw new InvalidArgumentError('Expected a duration such as 90s, 30m or 24h.');
  return ms;
}

export function parsePointInTimeOption(value: string): PointInTime {
  const position = parseLogPosition(value);
  if (position !== undefined) return logPositionToPointInTime(position);
  try {
    return parsePointInTime(value, Date.now());
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

export const untilOption = parsedOption(
  '--until <point>',
  'use the state at a time ("2026-12-26 10:04", or 10m for ten minutes ago), at a revision, or at the end of the archived log (end)',
  parsePointInTimeOption,
);

/** The global `--output` option, for a handler that prints by itself. */
export const outputFormatOption: CliParameter<OutputFormat> = {
  declares: [],
  read: (command) => command.optsWithGlobals().output,
};

export const dryRunFlag = (help: string) => flagOption('--dry-run', help);
export const yesFlag = flagOption('-y, --yes', 'skip the confirmation prompt');
export const disconnectClientsFlag = flagOption(
  '--disconnect-clients',
  'continue even if an application may lose etcd, or Patroni may demote its primary',
);
export const confirmOption = stringOption('--confirm <name>', 'cluster name, to confirm without a prompt');
export const yesWithConfirmFlag = flagOption('-y, --yes', 'skip the confirmation prompt; requires --confirm');

export const timeoutOption = (help: string, defaultMs: number) =>
  parsedOption('--timeout <duration>', help, parseDurationOption).default(defaultMs);

/** Startup can take minutes, because etcd reads its entire database. */
export const startTimeoutOption = timeoutOption('how long to wait for the members to start', 5 * 60_000);

export function canaryOptions(verb: 'restart' | 'upgrade') {
  const after =
    verb === 'restart' ? 'restarting the canary, such as 10m' : 'upgrading the canary, such as 1h';
  return {
    canary: stringOption(
      '--canary <node>',
      `${verb} this member first, then monitor the cluster before continuing`,
    ),
    soakMs: parsedOption(
      '--soak <duration>',
      `how long to monitor the cluster after ${after}`,
      parseDurationOption,
    ).default(10 * 60_000),
  };
}

export const snapshotPathOption = stringOption(
  '--snapshot <file>',
  'snapshot path (default: a new file in the state directory)',
);

/** For commands that read from the backup bucket. */
export const bucketOptions = {
  recoveryFile: stringOption(
    '--recovery-file <file>',
    'recovery file or age identity file for decryption',
  ).env('COORDINATOR_RECOVERY_FILE'),
  credentialsFile: stringOption(
    '--credentials-file <file>',
    "S3 credentials that can read the bucket, instead of the topology's",
  ).env('COORDINATOR_CREDENTIALS_FILE'),
};

/** etcdctl's connection options, for a cluster that this coordinator does not manage. Pass them to `foreignConnectionFromFlags`. */
export const foreignClusterOptions = {
  endpoints: stringOption(
    '--endpoints <urls>',
    'comma-separated client URLs of the existing cluster (env: ETCDCTL_ENDPOINTS)',
  ),
  cacert: stringOption(
    '--cacert <file>',
    "CA bundle that verifies the members' certificates (env: ETCDCTL_CACERT)",
  ),
  cert: stringOption('--cert <file>', 'client certificate (env: ETCDCTL_CERT)'),
  key: stringOption('--key <file>', 'key of the client certificate (env: ETCDCTL_KEY)'),
  user: stringOption(
    '--user <name>',
    'etcd user; prompts for the password if none is set (env: ETCDCTL_USER)',
  ),
  passwordFile: stringOption(
    '--password-file <file>',
    'read the password from the first line of this file (or set ETCDCTL_PASSWORD)',
  ),
  password: hiddenOption(stringOption('--password <password>', '')),
};
