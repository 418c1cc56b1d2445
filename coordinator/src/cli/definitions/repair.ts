/** The commands that control automatic repair, replace members and recover a cluster. */

import { nextStep } from '../../base/advice/next-step.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { exactFlag } from './backup.js';
import { defineCommand, defineParentCommand, defineSubcommand } from './define.js';
import {
  flagOption,
  givenOptionNames,
  listOption,
  mergeListOptions,
  parsedOption,
  positionalArgument,
  stringOption,
} from './parameters.js';
import { packageOptionHelp, sshOptions } from './setup.js';
import {
  bucketOptions,
  confirmOption,
  disconnectClientsFlag,
  dryRunFlag,
  parseDurationOption,
  startTimeoutOption,
  timeoutOption,
  untilOption,
  yesFlag,
  yesWithConfirmFlag,
} from './shared-options.js';

const fromBackup = {
  ...bucketOptions,
  packages: listOption('--package <files...>', packageOptionHelp),
  file: stringOption('-f, --file <file>', 'topology of the new hosts (default: that of the lost cluster)'),
  from: stringOption(
    '--from <snapshot>',
    'start from the snapshot s3:NAME, and follow its history (default: s3:latest)',
  ),
  until: untilOption,
  exact: exactFlag,
  ...sshOptions(),
  timeoutMs: startTimeoutOption,
};

export const repairCommands = {
  heal: defineParentCommand({ group: 'Repair', summary: 'show, pause and resume automatic repair' }),
  'heal status': defineSubcommand({
    summary: 'show the repair state of every node',
    options: {},
    examples: ['heal status', 'heal status -o json'],
  }),
  'heal pause': defineSubcommand({
    summary: 'pause repairs on all nodes for a limited time',
    options: {
      forMs: parsedOption('--for <duration>', 'duration, such as 30m or 2h', parseDurationOption).required(),
      reason: stringOption('--reason <text>', 'reason, shown by status and explain').required(),
    },
    examples: ['heal pause --for 2h --reason "switch replaced"', 'heal pause --for 30m --reason tests'],
  }),
  'heal resume': defineSubcommand({
    summary: 'resume repairs on all nodes',
    options: {},
    examples: ['heal resume', 'heal resume -o json'],
  }),
  member: defineParentCommand({
    group: 'Repair',
    summary: 'list, remove and replace members, or move the leader',
  }),
  'member list': defineSubcommand({
    summary: "print etcd's member list",
    options: {},
    examples: ['member list', 'member list -o json'],
  }),
  'member remove': defineSubcommand({
    summary: 'remove a member whose host is permanently gone, and revoke its certificates',
    options: {
      node: positionalArgument('<node>'),
      dryRun: dryRunFlag('print the safety checks without making changes'),
      disconnectClients: disconnectClientsFlag,
      yes: yesFlag,
    },
    examples: ['member remove etcd2 --dry-run', 'member remove etcd2 --yes'],
  }),
  'member replace': defineSubcommand({
    summary: "replace a node's member with a new copy from the rest of the cluster",
    isRecovery: true,
    options: {
      node: positionalArgument('<node>'),
      disconnectClients: disconnectClientsFlag,
      dryRun: dryRunFlag('print the safety checks and steps without making changes'),
      yes: yesFlag,
      // Copying a large database to the new member can take several minutes.
      timeoutMs: timeoutOption('stop watching after this time; the agent continues the repair', 10 * 60_000),
    },
    examples: ['member replace etcd2 --dry-run', 'member replace etcd2 --timeout 30m'],
    // A rerun would replace the new member again.
    interruptMessage: () =>
      `interrupted; if the repair has started, the agent finishes it\n${nextStep(`${coordinator()} status`)}`,
  }),
  'member move-leader': defineSubcommand({
    summary: "transfer leadership to a node's member",
    options: {
      node: positionalArgument('[node]', 'the new leader (default: a follower that is not slow)'),
      dryRun: dryRunFlag('check the transfer without making changes'),
    },
    examples: ['member move-leader etcd1 --dry-run', 'member move-leader etcd1'],
  }),
  node: defineParentCommand({ group: 'Repair', summary: 'confirm changes to a host, such as a new disk' }),
  'node accept-disk': defineSubcommand({
    summary: 'confirm that the data directory is intentionally on a new, empty disk',
    options: { node: positionalArgument('<node>') },
    examples: ['node accept-disk etcd1', 'node accept-disk etcd1 -o json'],
  }),
  recover: defineCommand({
    group: 'Repair',
    summary: 'recover from quorum loss with the data that survives on the hosts',
    isRecovery: true,
    resumesOutage: true,
    options: {
      giveUp: mergeListOptions(
        listOption('--without <node...>', 'continue without these unreachable nodes'),
        listOption('--give-up <node...>', 'alias for --without'),
      ),
      from: stringOption('--from <node>', "recover from this node's data (default: the most complete data)"),
      exact: exactFlag,
      resume: flagOption('--resume', 'resume an interrupted recovery, or update nodes that missed it', {
        conflicts: ['dryRun'],
      }),
      dryRun: dryRunFlag("show each node's data and the potential data loss without making changes"),
      yes: yesWithConfirmFlag,
      confirm: confirmOption,
      timeoutMs: startTimeoutOption,
    },
    examples: ['recover --dry-run', 'recover --without etcd1 etcd2'],
  }),
  rebuild: defineCommand({
    group: 'Repair',
    summary: 'restore a completely lost cluster on new hosts from its S3 backups',
    createsState: true,
    isRecovery: true,
    resumesOutage: true,
    options: {
      ...fromBackup,
      // Environment variables alone never turn a plain `rebuild` into a restore.
      backupOptions: givenOptionNames(...Object.values(fromBackup)),
      dryRun: dryRunFlag('print the plan without making changes'),
      yes: flagOption('-y, --yes', 'do not prompt; requires --confirm'),
      confirm: stringOption('--confirm <name>', 'the cluster name, to confirm without a prompt'),
    },
    details: `
With --recovery-file, this installs the agents and restores the newest data. To resume, run the same command again.
With no options other than --dry-run, --yes and --confirm, it only forgets the lost hosts and prints the remaining steps.`,
    examples: [
      'rebuild --recovery-file recovery.txt --credentials-file s3.ini',
      'rebuild --yes --confirm prod',
    ],
  }),
};
