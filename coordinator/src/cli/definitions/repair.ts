/** The commands that control automatic repair, replace members and recover a cluster. */

import { exact } from './backup.js';
import { command, parent, subcommand } from './define.js';
import { argument, flag, joined, list, namesOfGiven, parsed, text } from './parameters.js';
import { packageHelp, sshOptions } from './setup.js';
import {
  bucketOptions,
  confirm,
  dryRun,
  duration,
  startTimeout,
  timeout,
  until,
  yes,
  yesWithConfirm,
} from './shared-options.js';

const fromBackup = {
  ...bucketOptions,
  packages: list('--package <files...>', packageHelp),
  file: text('-f, --file <file>', 'topology of the new hosts (default: that of the lost cluster)'),
  from: text(
    '--from <snapshot>',
    'start from the snapshot s3:NAME, and follow its history (default: s3:latest)',
  ),
  until,
  exact,
  ...sshOptions(),
  timeoutMs: startTimeout,
};

export const repairCommands = {
  heal: parent({ group: 'Repair', summary: 'show, pause and resume automatic repair' }),
  'heal status': subcommand({
    summary: 'show the repair state of every node',
    options: {},
    examples: ['heal status', 'heal status -o json'],
  }),
  'heal pause': subcommand({
    summary: 'pause repairs on all nodes for a limited time',
    options: {
      forMs: parsed('--for <duration>', 'duration, such as 30m or 2h', duration).required(),
      reason: text('--reason <text>', 'reason, shown by status and explain').required(),
    },
    examples: ['heal pause --for 2h --reason "switch replaced"', 'heal pause --for 30m --reason tests'],
  }),
  'heal resume': subcommand({
    summary: 'resume repairs on all nodes',
    options: {},
    examples: ['heal resume', 'heal resume -o json'],
  }),
  member: parent({ group: 'Repair', summary: 'list, remove and replace members, or move the leader' }),
  'member list': subcommand({
    summary: "print etcd's member list",
    options: {},
    examples: ['member list', 'member list -o json'],
  }),
  'member remove': subcommand({
    summary: 'remove a member whose host is permanently gone',
    options: {
      node: argument('<node>'),
      dryRun: dryRun('print the safety checks without making changes'),
      yes,
    },
    examples: ['member remove etcd2 --dry-run', 'member remove etcd2 --yes'],
  }),
  'member replace': subcommand({
    summary: "replace a node's member with a new copy from the rest of the cluster",
    options: {
      node: argument('<node>'),
      dryRun: dryRun('print the safety checks and steps without making changes'),
      yes,
      // Copying a large database to the new member can take several minutes.
      timeoutMs: timeout('stop watching after this time; the agent continues the repair', 10 * 60_000),
    },
    examples: ['member replace etcd2 --dry-run', 'member replace etcd2 --timeout 30m'],
  }),
  'member move-leader': subcommand({
    summary: "transfer leadership to a node's member",
    options: {
      node: argument('[node]', 'the new leader (default: a follower that is not slow)'),
      dryRun: dryRun('check the transfer without making changes'),
    },
    examples: ['member move-leader etcd1 --dry-run', 'member move-leader etcd1'],
  }),
  node: parent({ group: 'Repair', summary: 'confirm changes to a host, such as a new disk' }),
  'node accept-disk': subcommand({
    summary: 'confirm that the data directory is intentionally on a new, empty disk',
    options: { node: argument('<node>') },
    examples: ['node accept-disk etcd1', 'node accept-disk etcd1 -o json'],
  }),
  recover: command({
    group: 'Repair',
    summary: 'recover from quorum loss by restarting the cluster from one member',
    options: {
      giveUp: joined(
        list('--without <node...>', 'continue without these unreachable nodes'),
        list('--give-up <node...>', 'alias for --without'),
      ),
      from: text('--from <node>', "recover from this node's data (default: the most up-to-date node)"),
      resume: flag('--resume', 'resume an interrupted recovery, or update nodes that missed it', {
        conflicts: ['dryRun'],
      }),
      dryRun: dryRun("show each node's data and the potential data loss without making changes"),
      yes: yesWithConfirm,
      confirm,
      timeoutMs: startTimeout,
    },
    examples: ['recover --dry-run', 'recover --without etcd1 etcd2'],
  }),
  rebuild: command({
    group: 'Repair',
    summary: 'restore a completely lost cluster on new hosts from its S3 backups',
    options: {
      ...fromBackup,
      // Environment variables alone never turn a plain `rebuild` into a restore.
      backupOptions: namesOfGiven(...Object.values(fromBackup)),
      dryRun: dryRun('print the plan without making changes'),
      yes: flag('-y, --yes', 'do not prompt; requires --confirm'),
      confirm: text('--confirm <name>', 'the cluster name, to confirm without a prompt'),
    },
    details: `
With --recovery-file, this installs the agents and restores the newest data. To resume, run the same command again.
With no options other than --dry-run, --yes and --confirm, it only forgets the lost hosts and prints the remaining steps.`,
    examples: [
      'rebuild --recovery-file recovery.txt --credentials-file s3.ini --package FILE',
      'rebuild --yes --confirm prod',
    ],
  }),
};
