/** Advice for an etcd that cannot start, or that the agent refuses to start. */
import { minVersionsForUpgrade } from '@etcd-agent/etcd';
import type { WaitCause } from '@etcd-agent/protocol';
import type { AdviceContext, AdviceEntry } from '../advice-entry.js';
import {
  checkEtcdLog,
  quotedDataDir,
  recoverQuorum,
  runOnNode,
  seeExplain,
  seeStatus,
  watchEvents,
} from '../healing-steps.js';
import { shellQuote } from '../shell-quote.js';
import { coordinator } from '../suggested-commands.js';

export const startCauseAdvice = {
  masked: {
    cause: 'etcd.service is masked or disabled on this host, so the agent leaves it stopped',
    next: ({ node }) => [`to allow etcd to start, on ${node}: systemctl unmask etcd; systemctl enable etcd`],
  },
  versionSkipped: {
    cause:
      'the installed etcd is more than one minor version newer than the one that last ran, so the agent will not start it',
    next: ({ node }) => [
      `on ${node}: install an etcd release that is only one minor version newer than the one that last ran`,
    ],
  },
  noService: {
    cause: 'etcd is not installed on this host, or its service unit is missing',
    next: ({ node }) => [
      `${coordinator()} etcd install ${node}`,
      `if the topology does not set etcd.install, reinstall etcd on ${node} manually`,
    ],
  },
  stoppedByHand: {
    cause: 'etcd was stopped manually; the agent will restart it after a delay',
    next: ({ node }) => [
      `to start etcd now, on ${node}: systemctl start etcd`,
      `to keep etcd stopped: ${coordinator()} heal pause --for 2h --reason TEXT`,
    ],
  },
  dataDirUnseen: {
    cause: 'the agent cannot read the data directory; a disk or mount may have failed',
    next: runOnNode((dataDir) => `ls -la ${dataDir}; dmesg | tail`),
  },
  diskBehind: {
    cause:
      "the member's raft log is behind its last recorded position or its WAL is corrupt, so the agent will not start etcd",
    next: ({ node, evidence }) => [
      ...recoverQuorum(),
      ...(evidence?.wal === 'damaged'
        ? []
        : [
            `if no other node has newer data, back up the data directory, because etcd erases its WAL after any damage, then start etcd anyway on ${node}: echo >/run/etcd-agent/cleared && systemctl start etcd`,
          ]),
    ],
  },
  askingOthers: {
    cause: "the agent is waiting for the other agents to report this member's last known raft log position",
    next: () => [seeStatus('to see which agents are unreachable')],
  },
  diskFails: {
    cause: 'the data disk is reporting errors, so etcd cannot run',
    next: ({ node }) => [
      `identify the disk on ${node}: dmesg | grep -i error`,
      `after replacing the disk: ${coordinator()} node accept-disk ${node}`,
    ],
  },
  noInodes: {
    cause: 'the disk is running out of inodes, and etcd exits when it cannot create a file',
    next: (context) => [
      `delete unneeded files, however small, but no etcd data; check usage on ${context.node}: df -i ${quotedDataDir(context)}${context.evidence?.disk === 'WAL' ? '/member/wal/' : ''}`,
    ],
  },
  diskFull: {
    cause: 'the data disk is full, so etcd keeps exiting shortly after startup',
    next: (context) => [
      `free up disk space without deleting etcd data; check usage on ${context.node}: df -h ${quotedDataDir(context)}`,
      'etcd then restarts automatically',
    ],
  },
  diskReadOnly: {
    cause: 'the data directory is on a read-only file system, which often indicates a disk error',
    next: runOnNode((dataDir) => `dmesg | tail -50; findmnt -T ${dataDir}`),
  },
  forbidden: {
    cause:
      'the etcd user cannot write to the data directory; file ownership, permissions or attributes have changed',
    next: (context) => [
      `check ownership and attributes on ${context.node}: namei -l ${quotedDataDir(context)}; ls -la ${quotedDataDir(context)}; lsattr -d ${quotedDataDir(context)}`,
      `if etcd cannot enter a parent directory, on ${context.node}: chmod o+x ${parentDirectories(context)}`,
      `if root owns the files, on ${context.node}: chown -R etcd: ${quotedDataDir(context)}`,
      `if lsattr shows the immutable flag (i), on ${context.node}: chattr -R -i ${quotedDataDir(context)}`,
    ],
  },
  dataDirInUse: {
    cause: 'another etcd process is using the same data directory',
    next: runOnNode('ps -C etcd -o pid,user,lstart,args   # stop the extra process'),
  },
  portInUse: {
    cause: "another program is listening on one of etcd's ports",
    next: runOnNode("ss -ltnp   # stop the program that is using etcd's port"),
  },
  settings: {
    cause: 'the etcd settings are invalid or conflict with each other',
    next: ({ node }) => [
      `check for local overrides on ${node}: systemctl cat etcd; cat /etc/etcd/etcd.conf`,
      seeExplain('to see the etcd error', node),
    ],
  },
  otherMembers: {
    cause: "this node's entry in the member list does not match etcd's startup configuration",
    next: ({ node }) => [
      `to list the members: ${coordinator()} member list`,
      `to remove and re-add this member: ${coordinator()} member replace ${node}`,
    ],
  },
  noPeer: {
    cause: 'etcd cannot join because it cannot reach any other member',
    next: () => [seeStatus('to check connectivity between nodes')],
  },
  differs: {
    cause:
      "the member's data differs from that of its peers, and etcd will not start until the correct copy is identified",
    next: () => [`to see the agents' findings: ${coordinator()} heal status`],
  },
  otherVersion: {
    cause: 'the installed etcd version differs from the version that wrote the data',
    next: ({ node }) => [
      `on ${node}: install the etcd version that the other members run (see ${coordinator()} status)`,
    ],
  },
  tooManyLearners: {
    cause: "the member's database still lists voters as learners, which etcd 3.6 rejects",
    next: ({ node }) => [
      `reinstall etcd ${minVersionsForUpgrade['3.5']} or a later 3.5 release on ${node}, run two rolling restarts of all members, then upgrade`,
      { text: `to see each node's version: ${coordinator()} check`, pointsTo: 'check' },
    ],
  },
  program: {
    cause: 'the etcd binary on this host is missing or cannot be executed',
    next: ({ node }) => [
      `to install the version specified in the topology: ${coordinator()} etcd install ${node}`,
      `otherwise, reinstall etcd on ${node} manually; the agent will then start it`,
    ],
  },
  startsFail: {
    cause: 'etcd keeps exiting shortly after startup',
    next: (context) => [checkEtcdLog(context), ...watchEvents(context)],
  },
} satisfies Partial<Record<WaitCause, AdviceEntry>>;

/** The directories above the data directory, except for system directories that every user can enter. */
function parentDirectories({ dataDir = '/var/lib/etcd' }: AdviceContext): string {
  const names = dataDir.split('/').filter(Boolean);
  const parents = names.map((_, depth) => `/${names.slice(0, depth).join('/')}`);
  const specific = parents.filter((path) => !['/', '/var', '/var/lib'].includes(path));
  return (specific.length > 0 ? specific : parents.slice(-1)).map((path) => shellQuote(path)).join(' ');
}
