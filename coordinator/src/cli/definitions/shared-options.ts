/** Options and value parsers that several commands use. */
import { InvalidArgumentError } from 'commander';
import { parseDuration } from '../../base/durations.js';
import { parseLogPosition, positionMoment } from '../../base/log-position.js';
import { type Moment, parseMoment } from '../../base/moments.js';
import type { OutputFormat } from '../../base/view.js';
import { flag, hidden, type Parameter, parsed, text } from './parameters.js';

export function wholeNumber(value: string): number {
  if (!/^\d{1,9}$/.test(value)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(value);
}

/** Parses a duration such as `90s`, `30m` or `24h` into milliseconds. */
export function duration(value: string): number {
  const ms = parseDuration(value);
  if (ms === undefined || ms === 0)
    throw new InvalidArgumentError('Expected a duration such as 90s, 30m or 24h.');
  return ms;
}

export function moment(value: string): Moment {
  const position = parseLogPosition(value);
  if (position !== undefined) return positionMoment(position);
  try {
    return parseMoment(value, Date.now());
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

export const until = parsed(
  '--until <point>',
  'use the state at a time ("2026-12-26 10:04", or 10m for ten minutes ago), at a revision, or at the end of the archived log (end)',
  moment,
);

/** The global `--output` option, for a handler that prints by itself. */
export const format: Parameter<OutputFormat> = {
  declares: [],
  read: (command) => command.optsWithGlobals().output,
};

export const dryRun = (help: string) => flag('--dry-run', help);
export const yes = flag('-y, --yes', 'skip the confirmation prompt');
export const confirm = text('--confirm <name>', 'cluster name; required with --yes');
export const yesWithConfirm = flag('-y, --yes', 'skip the confirmation prompt; requires --confirm');

export const timeout = (help: string, defaultMs: number) =>
  parsed('--timeout <duration>', help, duration).default(defaultMs);

/** Startup can take minutes, because etcd reads its entire database. */
export const startTimeout = timeout('how long to wait for the members to start', 5 * 60_000);

export function canaryOptions(verb: 'restart' | 'upgrade') {
  const after =
    verb === 'restart' ? 'restarting the canary, such as 10m' : 'upgrading the canary, such as 1h';
  return {
    canary: text('--canary <node>', `${verb} this member first, then monitor the cluster before continuing`),
    soakMs: parsed('--soak <duration>', `how long to monitor the cluster after ${after}`, duration).default(
      10 * 60_000,
    ),
  };
}

export const snapshotPath = text(
  '--snapshot <file>',
  'snapshot path (default: a new file in the current directory)',
);

/** For commands that read from the backup bucket. */
export const bucketOptions = {
  recoveryFile: text('--recovery-file <file>', 'recovery file or age identity file for decryption').env(
    'COORDINATOR_RECOVERY_FILE',
  ),
  credentialsFile: text(
    '--credentials-file <file>',
    "S3 credentials that can read the bucket, instead of the topology's",
  ).env('COORDINATOR_CREDENTIALS_FILE'),
};

/** etcdctl's connection options, for a cluster that this coordinator does not manage. Pass them to `foreignConnection`. */
export const foreignOptions = {
  endpoints: text(
    '--endpoints <urls>',
    'comma-separated client URLs of the existing cluster (env: ETCDCTL_ENDPOINTS)',
  ),
  cacert: text('--cacert <file>', "CA bundle that verifies the members' certificates (env: ETCDCTL_CACERT)"),
  cert: text('--cert <file>', 'client certificate (env: ETCDCTL_CERT)'),
  key: text('--key <file>', 'key of the client certificate (env: ETCDCTL_KEY)'),
  user: text('--user <name>', 'etcd user; prompts for the password if none is set (env: ETCDCTL_USER)'),
  passwordFile: text(
    '--password-file <file>',
    'read the password from the first line of this file (or set ETCDCTL_PASSWORD)',
  ),
  password: hidden(text('--password <password>', '')),
};
