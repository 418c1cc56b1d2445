/** The commands that restart and upgrade members, and maintain the keys and the database. */
import { InvalidArgumentError } from 'commander';
import { parseDuration } from '../../base/durations.js';
import { invalidSizeReason, parseSize } from '../../base/sizes.js';
import { defineCommand, defineParentCommand, defineSubcommand, manualStagesHelpGroup } from './define.js';
import {
  flagOption,
  listOption,
  parsedArgument,
  parsedOption,
  positionalArgument,
  stringOption,
} from './parameters.js';
import {
  bucketOptions,
  canaryOptions,
  confirmOption,
  disconnectClientsFlag,
  dryRunFlag,
  outputFormatOption,
  parseDurationOption,
  parsePointInTimeOption,
  parseWholeNumber,
  snapshotPathOption,
  untilOption,
  yesFlag,
} from './shared-options.js';

const printOrder = dryRunFlag('print the order in which members would be processed, without making changes');

const withSiblingsFlag = flagOption(
  '--with-siblings',
  'let a prefix without a final slash match other paths, such as /db10/ for /db1',
);

export const maintenanceCommands = {
  restart: defineCommand({
    group: 'Maintain',
    summary: 'restart members one at a time, leader last (default: all)',
    options: {
      nodes: positionalArgument('[nodes...]'),
      pending: flagOption('--pending', 'restart only members with a pending restart, as shown by status'),
      reboot: flagOption('--reboot', 'reboot the hosts, for example to apply OS updates'),
      allowDowntime: flagOption(
        '--allow-downtime',
        "with --reboot, accept Patroni's failover, or an outage of fewer than three members",
      ),
      disconnectClients: disconnectClientsFlag,
      ...canaryOptions('restart'),
      dryRun: printOrder,
      yes: yesFlag,
    },
    examples: ['restart --pending', 'restart --canary etcd2 --soak 30m'],
    renewsCertificates: (options) => !options.dryRun,
  }),
  upgrade: defineCommand({
    group: manualStagesHelpGroup,
    summary: 'take a verified snapshot, then upgrade etcd one member at a time',
    options: {
      ...canaryOptions('upgrade'),
      snapshot: snapshotPathOption,
      disconnectClients: disconnectClientsFlag,
      dryRun: dryRunFlag('print the upgrade order and any blockers without restarting members'),
      exitCode: flagOption('--exit-code', 'with --dry-run, exit with code 8 if any member needs upgrading'),
      yes: yesFlag,
    },
    examples: ['upgrade --dry-run', 'upgrade --canary etcd2 --soak 1h'],
    renewsCertificates: (options) => !options.dryRun,
  }),
  data: defineParentCommand({
    group: 'Maintain',
    summary: 'list, read, delete and restore keys, and find the busiest',
  }),
  'data list': defineSubcommand({
    summary: 'count keys by path, without reading values',
    options: {
      prefix: positionalArgument('[prefix]'),
      depth: parsedOption('--depth <n>', 'number of path segments to group by', parseWholeNumber),
      keys: flagOption('--keys', 'print key names instead of counts, one per line'),
      format: outputFormatOption,
    },
    examples: ['data list', 'data list /registry --depth 2'],
  }),
  'data get': defineSubcommand({
    summary: "print a key's value; -o json includes its revisions",
    options: {
      key: positionalArgument('<key>'),
      until: untilOption,
      from: stringOption(
        '--from <snapshot>',
        'read the key from this snapshot: a file, [NODE:|s3:]NAME or [s3:]latest',
      ),
      ...bucketOptions,
      revision: parsedOption(
        '--revision <n>',
        "read the key from the cluster's history at this revision",
        revisionNumber,
      ),
      format: outputFormatOption,
    },
    examples: ['data get /registry/namespaces/default', 'data get mykey --until 10m'],
  }),
  'data top': defineSubcommand({
    summary: 'show the busiest keys, prefixes and users, and the slow or large reads',
    options: {
      sampleMs: parsedOption(
        '--sample <duration>',
        'how long to measure write rates, from 1s to 5m',
        sampleDuration,
      ).default(5_000),
      periodMs: parsedOption(
        '--since <duration>',
        "how far back to search etcd's logs for reads",
        parseDurationOption,
      ).default(10 * 60_000),
      limit: parsedOption(
        '--limit <n>',
        'number of rows per table, and per node for reads; at most 50',
        rowCount,
      ).default(10),
    },
    examples: ['data top', 'data top --sample 30s --limit 20 -o json'],
    interruptMessage: () => 'interrupted',
  }),
  'data log': defineSubcommand({
    summary: 'list the changes to the keys under a prefix, and the commands that undo deletes',
    options: {
      prefix: positionalArgument('<prefix>'),
      since: parsedOption(
        '--since <point>',
        'start at this time, age or revision; otherwise only the recent part of the archive is searched',
        parsePointInTimeOption,
      ),
      until: parsedOption('--until <point>', 'stop at this time, age or revision', parsePointInTimeOption),
      from: stringOption(
        '--from <snapshot>',
        'list only the history of this scheduled snapshot, such as one from before a restore',
      ),
      limit: parsedOption(
        '--limit <n>',
        'number of the newest entries to list; at most 1000',
        changeCount,
      ).default(50),
      values: flagOption('--values', 'also print the values, which may be secret'),
    },
    examples: ['data log /app/', 'data log /app/config --since 2h --values'],
    interruptMessage: () => 'interrupted',
  }),
  'data delete': defineSubcommand({
    summary: 'take a verified snapshot, then delete all keys with the given prefixes',
    options: {
      prefixes: positionalArgument('[prefixes...]'),
      preset: stringOption('--preset <name>', 'use the predefined prefixes for this platform').choices([
        'openshift',
        'kubernetes',
      ]),
      withSiblings: withSiblingsFlag,
      force: flagOption('--force', 'proceed although a running Patroni or Kubernetes uses the keys'),
      snapshot: snapshotPathOption,
      dryRun: dryRunFlag('count the keys without deleting them'),
      yes: yesFlag,
      confirm: confirmOption,
    },
    examples: ['data delete /registry/events/ --dry-run', 'data delete --preset openshift'],
  }),
  'data restore': defineSubcommand({
    summary: 'restore the keys under a prefix from an earlier time or revision, or from a snapshot',
    isRecovery: true,
    options: {
      prefix: positionalArgument('[prefix]'),
      exact: flagOption('--exact', 'treat the argument as one key instead of a prefix'),
      all: flagOption('--all', 'restore all keys instead of those under a prefix'),
      objects: flagOption(
        '--objects',
        'undo a Kubernetes deletion: the one that --deleted names, or else the latest one of --only',
      ),
      only: listOption(
        '--only <object>',
        'with --objects, restore only this KIND/[NAMESPACE/]NAME and its dependents; repeatable',
      ),
      namespace: parsedOption(
        '--namespace <name>',
        'restore a deleted Kubernetes namespace and its objects',
        singleName,
      ),
      crd: parsedOption(
        '--crd <name>',
        'restore a deleted CustomResourceDefinition, its objects and their dependents',
        singleName,
      ),
      until: untilOption,
      deleted: parsedOption(
        '--deleted <revisions>',
        'restore only the keys that were deleted at revision N or FIRST-LAST, as listed by data log',
        revisionRange,
      ),
      from: stringOption(
        '--from <snapshot>',
        'read the keys from this snapshot: a file, [NODE:|s3:]NAME or [s3:]latest',
      ),
      ...bucketOptions,
      revision: parsedOption(
        '--revision <n>',
        "read the keys from the cluster's history at this revision",
        revisionNumber,
      ),
      overwrite: flagOption('--overwrite', 'also restore keys that exist with a different value'),
      withSiblings: withSiblingsFlag,
      force: flagOption('--force', 'write Kubernetes objects although an API server is running'),
      dryRun: dryRunFlag('show the difference without restoring any keys'),
      keys: flagOption('--keys', 'list every key in the difference instead of a sample'),
      yes: yesFlag,
      confirm: stringOption(
        '--confirm <name>',
        'cluster name; required with --yes to overwrite keys or accept a risk',
      ),
    },
    examples: [
      'data restore /app/ --until 10m --dry-run',

      'data restore --objects --only deployment/blog/web',
    ],
  }),
  compact: defineCommand({
    group: 'Maintain',
    summary: 'compact the key history; current values are kept',
    options: {
      revision: parsedOption('--revision <n>', 'compact at this revision instead of the latest', revision),
      keep: parsedOption('--keep <n>', 'number of past revisions to keep', parseWholeNumber).default(0),
      yes: yesFlag,
    },
    examples: ['compact', 'compact --keep 10000 --yes'],
  }),
  defrag: defineCommand({
    group: 'Maintain',
    summary: 'defragment members one at a time, leader last',
    options: {
      nodes: positionalArgument('[nodes...]'),
      dryRun: printOrder,
      force: flagOption('--force', 'proceed despite a known bug in this etcd version, or without an agent'),
      allowDowntime: flagOption(
        '--allow-downtime',
        'accept that the clients of a member that cannot be stopped pause',
      ),
      disconnectClients: disconnectClientsFlag,
      yes: flagOption('-y, --yes', 'skip members that are down'),
    },
    examples: ['defrag --dry-run', 'defrag etcd1'],
  }),
  quota: defineCommand({
    group: 'Maintain',
    summary: 'show or set the database size quota',
    options: {},
    examples: ['quota', 'quota -o json'],
  }),
  'quota set': defineSubcommand({
    summary: 'set the quota with a rolling restart, leader last',
    options: {
      bytes: parsedArgument('<size>', 'size, such as 4GiB, 512MiB or 4294967296', bytesOf),
      disconnectClients: disconnectClientsFlag,
      yes: yesFlag,
    },
    examples: ['quota set 8GiB', 'quota set 4GiB --yes'],
  }),
  alarm: defineParentCommand({ group: 'Maintain', summary: 'list and disarm etcd alarms' }),
  'alarm list': defineSubcommand({
    summary: 'list active alarms and how to clear them',
    options: {},
    examples: ['alarm list', 'alarm list -o json'],
  }),
  'alarm disarm': defineSubcommand({
    summary: 'disarm an alarm once its cause is fixed, then test a write on every healthy member',
    isRecovery: true,
    options: {
      type: positionalArgument('[type]'),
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
  if (bytes === undefined)
    throw new InvalidArgumentError(`It ${invalidSizeReason(value, '512MiB or 4GiB')}.`);
  return bytes;
}

function sampleDuration(value: string): number {
  const ms = parseDuration(value) ?? 0;
  if (ms < 1_000 || ms > 5 * 60_000) throw new InvalidArgumentError('Expected a duration from 1s to 5m.');
  return ms;
}

function rowCount(value: string): number {
  const count = parseWholeNumber(value);
  if (count < 1 || count > 50) throw new InvalidArgumentError('Expected a number from 1 to 50.');
  return count;
}

function changeCount(value: string): number {
  const count = parseWholeNumber(value);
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
