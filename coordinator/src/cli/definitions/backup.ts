/** The commands that back up and restore the cluster's data and the coordinator's state. */
import { InvalidArgumentError } from 'commander';
import { monthsWarning } from '../../base/durations.js';
import { defineCommand, defineParentCommand, defineSubcommand } from './define.js';
import {
  flagOption,
  givenOptionNames,
  listOption,
  parsedOption,
  positionalArgument,
  requiresFlag,
  stringOption,
} from './parameters.js';
import {
  bucketOptions,
  confirmOption,
  dryRunFlag,
  foreignClusterOptions,
  parseDurationOption,
  parseWholeNumber,
  startTimeoutOption,
  untilOption,
  yesFlag,
  yesWithConfirmFlag,
} from './shared-options.js';

/** Patroni and Kubernetes leader election write at least this often. */
const settleMsDefault = 10_000;
/** The largest value of `--bump-revision` that an agent accepts. */
const bumpMax = 1_000_000_000_000;

const without = listOption('--without <node...>', 'skip these unreachable nodes; they rejoin later');
const bumpRevision = parsedOption(
  '--bump-revision <n>',
  'raise the revision by N; by default, it is raised above any revision that clients have seen',
  revisions,
);
const restoreUsers = flagOption(
  '--restore-users',
  'also roll back users, passwords and permissions; authentication stays enabled',
);
const force = flagOption('--force', 'proceed despite the risks to applications that a refusal lists');
export const exactFlag = flagOption(
  '--exact',
  "restore Patroni's keys unchanged, which can promote a replica",
);
const moveAside = stringOption(
  '--move-aside <cluster-id>',
  'agree to move aside data with this cluster ID that was restored or copied manually',
);
const skipHashCheck = flagOption(
  '--skip-hash-check',
  "accept a damaged database, or a copy of a member's database, which has no checksum",
);
const passphraseFile = stringOption(
  '--passphrase-file <file>',
  'read the passphrase from the first line of this file',
);

const discardLocal = flagOption(
  '--discard-local',
  "in a conflict, take the copy's configuration instead of this directory's",
);

export const backupCommands = {
  snapshot: defineParentCommand({
    group: 'Back up and restore',
    summary: 'save, fetch, upload, list, verify and prune snapshots',
  }),
  'snapshot save': defineSubcommand({
    summary: 'save a snapshot, from a follower if possible, or salvage one from damaged data directories',
    options: {
      file: positionalArgument('[file]'),
      from: stringOption(
        '--from <node>',
        'take the snapshot from this node, even if it has lost contact with the cluster',
      ),
      verify: flagOption('--verify', 'verify the snapshot with a test restore'),
      dataDirs: listOption(
        '--data-dir <dir>',
        "salvage a stopped etcd's data directory, WAL directory or database file; repeat it for each member",
        { conflicts: ['from', 'verify'] },
      ),
      base: requiresFlag(
        'data-dir',
        stringOption('--base <snapshot>', 'an older snapshot of the same cluster'),
      ),
      until: requiresFlag(
        'data-dir',
        parsedOption('--until <revision>', 'stop at this revision', parseRevision),
      ),
      etcd: requiresFlag(
        'data-dir',
        stringOption(
          '--etcd <path>',
          "the etcd binary; by default, ETCD_BIN, etcd on the PATH or the cluster's own",
        ),
      ),
    },
    details: `
With --data-dir, the command needs no state directory, agent, root or network, and never changes its inputs.
It exits with code 3 if the result is incomplete.`,
    examples: ['snapshot save --verify', 'snapshot save out.db --data-dir etcd-copy --base backup.db'],
    renewsCertificates: ({ dataDirs }) => dataDirs.length === 0,
  }),
  'snapshot fetch': defineSubcommand({
    summary: 'copy the newest scheduled snapshot from the agents to a directory',
    options: {
      to: stringOption('--to <dir>', 'existing directory to copy the snapshot to').required(),
      keep: parsedOption(
        '--keep <count>',
        'number of fetched snapshots to keep; the directory remembers it (initially, as many as it holds and at least 8)',
        atLeastOne,
      ),
    },
    examples: ['snapshot fetch --to /srv/backup', 'snapshot fetch --to /srv/backup --keep 30'],
  }),
  'snapshot upload': defineSubcommand({
    summary: 'take a snapshot now and upload it to the S3 destination',
    options: { from: stringOption('--from <node>', 'take the snapshot on this node') },
    examples: ['snapshot upload', 'snapshot upload --from etcd2'],
  }),
  'snapshot list': defineSubcommand({
    summary: 'list snapshots saved locally, on agents and in the bucket, and the recoverable time ranges',
    options: {
      all: flagOption('--all', 'list every snapshot in the bucket instead of the newest 20'),
      credentialsFile: bucketOptions.credentialsFile,
    },
    examples: ['snapshot list', 'snapshot list -o json'],
  }),
  'snapshot verify': defineSubcommand({
    summary: 'check a snapshot (a file, [NODE:|s3:]NAME or [s3:]latest) with a test restore',
    options: {
      argument: positionalArgument('[snapshot]'),
      until: untilOption,
      on: stringOption('--on <node>', 'node for the test restore'),
      etcd: stringOption(
        '--etcd <path>',
        'test a file with this etcd binary instead of an agent (without a state directory: ETCD_BIN, or etcd on the PATH)',
      ),
      ...bucketOptions,
    },
    examples: ['snapshot verify backup.db', 'snapshot verify --until 1h --on etcd1'],
  }),
  'snapshot prune': defineSubcommand({
    summary: 'delete old snapshots that were saved on this host; scheduled ones follow snapshots.keep',
    options: {
      keep: parsedOption('--keep <count>', 'number of snapshots to keep in each directory', atLeastOne),
      maxAgeMs: parsedOption(
        '--max-age <duration>',
        "delete snapshots older than this, except each directory's newest verified one",
        parseMaxAge,
      ),
      dryRun: dryRunFlag('list the snapshots to prune without deleting them'),
      yes: yesFlag,
    },
    examples: ['snapshot prune --keep 20 --dry-run', 'snapshot prune --max-age 90d --yes'],
  }),
  backup: defineParentCommand({
    group: 'Back up and restore',
    summary:
      "manage the recovery file and the S3 backup of the coordinator's state; to back up etcd, use snapshot",
  }),
  'backup init': defineSubcommand({
    summary: 'create the recovery file, which decrypts the backups on the agents and in S3',
    options: {
      recoveryFile: stringOption(
        '--recovery-file <file>',
        'file to create (default: in a private directory beside the default state), or the existing file',
      ),
      file: stringOption('-f, --file <file>', 'topology file with snapshots.s3, if that is not applied yet'),
      rotate: flagOption(
        '--rotate',
        'replace the key; existing backups still need the previous recovery file',
      ),
    },
    examples: ['backup init', 'backup init --rotate --recovery-file prod-2.recovery'],
  }),
  'backup state': defineSubcommand({
    summary: 'back up the state directory now; commands that change it do this automatically',
    options: {
      discardNewer: flagOption(
        '--discard-newer',
        'also replace the copies that have other changes, after merging their certificates',
      ),
      yes: yesFlag,
    },
    examples: ['backup state', 'backup state -o json'],
    skipsStateBackup: true,
  }),
  'backup verify': defineSubcommand({
    summary: 'check that a recovery file opens the newest backups, without changing anything',
    options: bucketOptions,
    examples: [
      'backup verify --recovery-file prod.recovery',
      'backup verify --recovery-file prod.recovery --credentials-file s3.ini',
    ],
  }),
  restore: defineCommand({
    group: 'Back up and restore',
    summary:
      'replace all cluster data with a snapshot (a file, [NODE:|s3:]NAME or [s3:]latest) or an earlier state',
    isRecovery: true,
    resumesOutage: true,
    options: {
      snapshot: positionalArgument('[file]'),
      until: untilOption,
      ...bucketOptions,
      without,
      bumpRevision,
      skipHashCheck,
      moveAside,
      exact: exactFlag,
      restoreUsers,
      force,
      resume: flagOption('--resume', 'resume an interrupted restore, or update nodes that missed it', {
        conflicts: ['dryRun', 'until'],
      }),
      dryRun: dryRunFlag('test the snapshot on the nodes and print the plan without changing the cluster'),
      yes: yesWithConfirmFlag,
      confirm: confirmOption,
      timeoutMs: startTimeoutOption,
    },
    details: `
etcd keeps running until the snapshot has been uploaded and tested on every node. The existing data is moved aside, not
deleted. To roll back, run coordinator restore undo. To resume after an interruption, run coordinator restore --resume.`,
    examples: ['restore --until 10m --dry-run', 'restore backup.db --yes --confirm prod'],
  }),
  'restore undo': defineSubcommand({
    summary: 'undo the latest restore and return every node to its previous data',
    isRecovery: true,
    inheritsOptions: true,
    resumesOutage: true,
    options: {
      dryRun: dryRunFlag('print the plan without changing the cluster'),
      resume: flagOption('--resume', 'resume an interrupted undo; never start one'),
      exact: exactFlag,
      restoreUsers,
      force,
      without,
      yes: yesWithConfirmFlag,
      confirm: confirmOption,
      timeoutMs: startTimeoutOption,
      // Commander accepts every option of `restore` here, so the handler rejects these.
      unsupported: givenOptionNames(
        ...Object.values(bucketOptions),
        untilOption,
        bumpRevision,
        skipHashCheck,
        moveAside,
      ),
    },
    examples: ['restore undo --dry-run', 'restore undo --yes --confirm prod'],
  }),
  migrate: defineCommand({
    group: 'Back up and restore',
    summary: 'copy all data from another etcd cluster into this one',
    resumesOutage: true,
    options: {
      ...foreignClusterOptions,
      replace: flagOption('--replace', 'proceed even if this cluster has keys; they are moved aside'),
      discardV2: flagOption('--discard-v2', 'proceed even if the source has v2 keys; they are not copied'),
      force,
      settleMs: parsedOption(
        '--settle <duration>',
        'how long the source must be free of writes',
        parseDurationOption,
      ).default(settleMsDefault),
      dryRun: dryRunFlag('test a snapshot of the source and print the plan without changing the cluster'),
      yes: yesWithConfirmFlag,
      confirm: stringOption('--confirm <name>', 'name of this cluster; required with --yes'),
      timeoutMs: startTimeoutOption,
    },
    details: `
The connection options name the source, which is only read. Stop its writers first. To resume after an interruption, run
the same command again. To roll back, run coordinator restore undo.`,
    examples: [
      'migrate --endpoints http://10.0.0.5:2379 --dry-run',
      'migrate --endpoints https://10.0.0.5:2379 --cacert ca.pem --cert etcd.pem --key etcd-key.pem',
    ],
  }),
  state: defineParentCommand({
    group: 'Back up and restore',
    summary: "export, import or refresh the coordinator's state directory; exports include the CA keys",
    // `state import` may need a new directory.
    ignoresStateFlag: true,
  }),
  'state export': defineSubcommand({
    summary: 'export the state directory to an encrypted file',
    options: { file: positionalArgument('<file>'), passphraseFile },
    examples: ['state export coordinator.state', 'state export coordinator.state --passphrase-file pass'],
  }),
  'state import': defineSubcommand({
    summary:
      "import an export, an agent's copy, or the backup s3:latest or s3:NAME into a new or outdated state directory",
    createsState: true,
    skipsStateBackup: true,
    options: {
      file: positionalArgument('<file>'),
      passphraseFile,
      ...bucketOptions,
      discardLocal,
      yes: yesFlag,
    },
    examples: [
      'state import /var/lib/etcd-agent/coordinator.state --recovery-file prod.recovery',
      'state import s3:latest --recovery-file prod.recovery --credentials-file s3.ini',
    ],
  }),
  'state refresh': defineSubcommand({
    summary: 'update a stale state directory from the agents without changing the cluster',
    skipsStateBackup: true,
    options: {
      file: stringOption(
        '-f, --file <file>',
        "topology file with the current addresses; needed if every agent's address has changed",
      ),
      discardLocal,
      dryRun: dryRunFlag('print the differences without making changes'),
      yes: yesFlag,
    },
    examples: ['state refresh --dry-run', 'state refresh'],
  }),
};

function atLeastOne(value: string): number {
  const count = parseWholeNumber(value);
  if (count === 0) throw new InvalidArgumentError('Expected 1 or more.');
  return count;
}

function parseRevision(value: string): number {
  if (!/^[1-9]\d{0,14}$/.test(value))
    throw new InvalidArgumentError('Expected a revision, because a WAL records no times.');
  return Number(value);
}

function revisions(value: string): number {
  const number = /^\d{1,13}$/.test(value) ? Number(value) : Number.NaN;
  if (!(number <= bumpMax)) throw new InvalidArgumentError(`Expected a number from 0 to ${bumpMax}.`);
  return number;
}

/** Refuses `3m`, because an operator who means months would delete nearly every snapshot. */
function parseMaxAge(value: string): number {
  const ms = parseDurationOption(value);
  const months = monthsWarning(value);
  if (months === undefined) return ms;
  throw new InvalidArgumentError(`That ${months}. If you mean minutes, use ${ms / 1_000}s.`);
}
