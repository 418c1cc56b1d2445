/** The commands that restart and upgrade members, and maintain the keys and the database. */
import { InvalidArgumentError } from 'commander';
import { parseDuration } from '../../base/durations.js';
import { parseSize, whyNotSize } from '../../base/sizes.js';
import { command, manualStages, parent, subcommand } from './define.js';
import { argument, flag, hidden, parsed, parsedArgument, text } from './parameters.js';
import {
  bucketOptions,
  canaryOptions,
  confirm,
  dryRun,
  duration,
  format,
  moment,
  snapshotPath,
  until,
  wholeNumber,
  yes,
} from './shared-options.js';

const printOrder = dryRun('print the order in which members would be processed, without making changes');

export const maintenanceCommands = {
  restart: command({
    group: 'Maintain',
    summary: 'restart members one at a time, leader last (default: all)',
    options: {
      nodes: argument('[nodes...]'),
      pending: flag('--pending', 'restart only members with a pending restart, as shown by status'),
      reboot: flag('--reboot', 'reboot the hosts, for example to apply OS updates'),
      ...canaryOptions('restart'),
      dryRun: printOrder,
      yes,
    },
    examples: ['restart --pending', 'restart --canary etcd2 --soak 30m'],
    renewsCertificates: (options) => !options.dryRun,
  }),
  upgrade: command({
    group: manualStages,
    summary: 'take a verified snapshot, then upgrade etcd one member at a time',
    options: {
      ...canaryOptions('upgrade'),
      snapshot: snapshotPath,
      dryRun: dryRun('print the upgrade order and any blockers without restarting members'),
      exitCode: flag('--exit-code', 'with --dry-run, exit with code 8 if any member needs upgrading'),
      yes,
    },
    examples: ['upgrade --dry-run', 'upgrade --canary etcd2 --soak 1h'],
    renewsCertificates: (options) => !options.dryRun,
  }),
  data: parent({ group: 'Maintain', summary: 'list, read, delete and restore keys, and find the busiest' }),
  'data list': subcommand({
    summary: 'count keys by path, without reading values',
    options: {
      prefix: argument('[prefix]'),
      depth: parsed('--depth <n>', 'number of path segments to group by', wholeNumber),
      keys: flag('--keys', 'print key names instead of counts, one per line'),
      format,
    },
    examples: ['data list', 'data list /registry --depth 2'],
  }),
  'data get': subcommand({
    summary: "print a key's value; -o json includes its revisions",
    options: { key: argument('<key>'), format },
    examples: ['data get /registry/namespaces/default', 'data get mykey -o json'],
  }),
  'data top': subcommand({
    summary: 'show the busiest keys, prefixes and users, and the slow or large reads',
    options: {
      sampleMs: parsed(
        '--sample <duration>',
        'how long to measure write rates, from 1s to 5m',
        sampleDuration,
      ).default(5_000),
      periodMs: parsed(
        '--since <duration>',
        "how far back to search etcd's logs for reads",
        duration,
      ).default(10 * 60_000),
      limit: parsed(
        '--limit <n>',
        'number of rows per table, and per node for reads; at most 50',
        rowCount,
      ).default(10),
    },
    examples: ['data top', 'data top --sample 30s --limit 20 -o json'],
    hasNothingToResume: true,
  }),
  'data log': subcommand({
    summary: 'list the changes to the keys under a prefix, and the commands that undo deletes',
    options: {
      prefix: argument('<prefix>'),
      since: parsed(
        '--since <point>',
        'start at this time, age or revision; otherwise only the recent part of the archive is searched',
        moment,
      ),
      until: parsed('--until <point>', 'stop at this time, age or revision', moment),
      from: text(
        '--from <snapshot>',
        'list only the history of this scheduled snapshot, such as one from before a restore',
      ),
      limit: parsed('--limit <n>', 'number of the newest entries to list; at most 1000', changeCount).default(
        50,
      ),
      values: flag('--values', 'also print the values, which may be secret'),
    },
    examples: ['data log /app/', 'data log /app/config --since 2h --values'],
    hasNothingToResume: true,
  }),
  'data delete': subcommand({
    summary: 'take a verified snapshot, then delete all keys with the given prefixes',
    options: {
      prefixes: argument('[prefixes...]'),
      preset: text('--preset <name>', 'use the predefined prefixes for this platform').choices([
        'openshift',
        'kubernetes',
      ]),
      snapshot: snapshotPath,
      dryRun: dryRun('count the keys without deleting them'),
      yes,
      confirm,
    },
    examples: ['data delete /registry/events/ --dry-run', 'data delete --preset openshift'],
  }),
  'data restore': subcommand({
    summary: 'restore the keys under a prefix from an earlier time or revision, or from a snapshot',
    options: {
      prefix: argument('[prefix]'),
      all: flag('--all', 'restore all keys instead of those under a prefix'),
      namespace: parsed(
        '--namespace <name>',
        'restore a deleted Kubernetes namespace and its objects',
        singleName,
      ),
      crd: parsed(
        '--crd <name>',
        'restore a deleted CustomResourceDefinition, its objects and their dependents',
        singleName,
      ),
      until,
      deleted: parsed(
        '--deleted <revisions>',
        'restore only the keys that were deleted at revision N or FIRST-LAST, as listed by data log',
        revisionRange,
      ),
      from: text(
        '--from <snapshot>',
        'read the keys from this snapshot: a file, [NODE:|s3:]NAME or [s3:]latest',
      ),
      ...bucketOptions,
      revision: parsed(
        '--revision <n>',
        "read the keys from the cluster's history at this revision",
        revisionNumber,
      ),
      overwrite: flag('--overwrite', 'also restore keys that exist with a different value'),
      dryRun: dryRun('show the difference without restoring any keys'),
      keys: flag('--keys', 'list every key in the difference instead of a sample'),
      yes,
      confirm: text(
        '--confirm <name>',
        'cluster name; required with --yes to overwrite keys or accept a risk',
      ),
    },
    examples: [
      'data restore /app/ --until 10m --dry-run',

      'data restore --namespace shop',
    ],
  }),
  compact: command({
    group: 'Maintain',
    summary: 'compact the key history; current values are kept',
    options: {
      revision: parsed('--revision <n>', 'compact at this revision instead of the latest', revision),
      keep: parsed('--keep <n>', 'number of past revisions to keep', wholeNumber).default(0),
      yes,
    },
    examples: ['compact', 'compact --keep 10000 --yes'],
  }),
  defrag: command({
    group: 'Maintain',
    summary: 'defragment members one at a time, leader last',
    options: {
      nodes: argument('[nodes...]'),
      dryRun: printOrder,
      force: flag('--force', 'proceed despite a known bug in this etcd version'),
      yes: flag('-y, --yes', 'skip members that are down; may block writes for several seconds'),
    },
    examples: ['defrag --dry-run', 'defrag etcd1'],
  }),
  quota: command({
    group: 'Maintain',
    summary: 'show or set the database size quota',
    options: {},
    examples: ['quota', 'quota -o json'],
  }),
  'quota set': subcommand({
    summary: 'set the quota with a rolling restart, leader last',
    options: { bytes: parsedArgument('<size>', 'size, such as 4GiB, 512MiB or 4294967296', bytesOf), yes },
    examples: ['quota set 8GiB', 'quota set 4GiB --yes'],
  }),
  alarm: parent({ group: 'Maintain', summary: 'list and disarm etcd alarms' }),
  'alarm list': subcommand({
    summary: 'list active alarms and how to clear them',
    options: {},
    examples: ['alarm list', 'alarm list -o json'],
  }),
  'alarm disarm': subcommand({
    summary: 'disarm an alarm once its cause is fixed, then test a write on every healthy member',
    options: {
      type: argument('[type]'),
      // This command never prompts, but scripts pass --yes to every step of the NOSPACE procedure.
      yes: hidden(flag('-y, --yes', '')),
    },
    examples: ['alarm disarm', 'alarm disarm nospace'],
  }),
};

/** Revisions are 64-bit numbers, and etcd would interpret 0 as the current revision. */
function revisionNumber(value: string): string {
  if (!/^[1-9]\d{0,17}$/.test(value)) throw new InvalidArgumentError('Expected a revision of 1 or more.');
  return value;
}

function revision(value: string): string {
  if (!/^[1-9]\d{0,18}$/.test(value)) throw new InvalidArgumentError('Expected a positive revision number.');
  return value;
}

function bytesOf(value: string): number {
  const bytes = parseSize(value);
  if (bytes === undefined) throw new InvalidArgumentError(`It ${whyNotSize(value, '512MiB or 4GiB')}.`);
  return bytes;
}

function sampleDuration(value: string): number {
  const ms = parseDuration(value) ?? 0;
  if (ms < 1_000 || ms > 5 * 60_000) throw new InvalidArgumentError('Expected a duration from 1s to 5m.');
  return ms;
}

function rowCount(value: string): number {
  const count = wholeNumber(value);
  if (count < 1 || count > 50) throw new InvalidArgumentError('Expected a number from 1 to 50.');
  return count;
}

function changeCount(value: string): number {
  const count = wholeNumber(value);
  if (count < 1 || count > 1_000) throw new InvalidArgumentError('Expected a number from 1 to 1000.');
  return count;
}

function singleName(value: string, previous?: string): string {
  if (previous !== undefined) throw new InvalidArgumentError('Restore one at a time.');
  return value;
}

function revisionRange(value: string): { revision: string; lastRevision: string } {
  const [, first = '0', last = first] = /^([1-9]\d{0,14})(?:-([1-9]\d{0,14}))?$/.exec(value) ?? [];
  // Revision 1 is the empty database.
  if (Number(first) < 2 || Number(last) < Number(first))
    throw new InvalidArgumentError('Expected a revision above 1, or an ascending range such as 71-90.');
  return { revision: first, lastRevision: last };
}
