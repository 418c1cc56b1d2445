/** Faults of a host that keep etcd from running or from being repaired. Only an operator can fix them. */
import { shellQuote } from '../text/shell-quote.js';
import { type Actions, commandAction, conditional, hostCommand, taskAction } from './action.js';
import {
  type ActionContext,
  acceptDisk,
  type CatalogEntry,
  editTopology,
  freeDiskSpace,
  freeMemory,
  restorePreviousDisk,
} from './catalog-entry.js';

export const hostFaults = {
  diskStalled: {
    cause: 'the storage has stopped responding, or a backup tool has frozen the file system',
    consequence: 'The member cannot store writes',
    actions: ({ hosts, evidence }) => [
      hostCommand(hosts, `fsfreeze --unfreeze ${shellQuote(String(evidence.mountPoint ?? 'MOUNTPOINT'))}`),
      conditional('if it is not frozen', taskAction(hosts, 'repair the storage', 'journalctl -k -p warning')),
    ],
  },
  filesHidden: {
    cause: 'a disk was mounted or unmounted, or a directory was replaced, while etcd was running',
    consequence: 'etcd would restart without its latest writes',
    actions: handleHiddenFiles,
  },
  wrongAddress: {
    cause: 'the host does not have the address listed in the topology; it may be a clone of another host',
    isBrief: true,
    actions: (context) => [
      taskAction(
        context.nodes,
        'unless another host has that address, assign it again; to list the current ones',
        'ip address',
      ),
      conditional('if the address has changed', editTopology(context, 'set the new address')),
      conditional('if this host is a clone', taskAction([], 'follow docs/guides/nodes.md#add-a-clone')),
    ],
  },
  dnsFailure: {
    cause: 'a DNS name in the topology does not resolve to its host',
    consequence: 'Restarts and repairs are suspended until it does',
    actions: ({ nodes }) => [taskAction(nodes, 'correct the DNS record, the resolver or /etc/hosts')],
  },
  diskChanged: {
    cause:
      'the data directory or WAL is on a different file system than before; the volume may not be mounted',
    isBrief: true,
    actions: (context) => [taskAction(context.nodes, 'mount the volume', 'mount -a'), acceptDisk(context)],
  },
  diskReadOnly: {
    cause: 'the data directory is on a read-only file system, which often indicates a disk error',
    actions: ({ hosts, dataDir }) => [
      taskAction(
        hosts,
        'rule out disk errors in dmesg, then run',
        `mount -o remount,rw "$(findmnt -fno TARGET -T ${dataDir})"`,
      ),
    ],
  },
  diskErrors: {
    cause: 'the data directory cannot be read or written; a disk or mount may have failed',
    actions: ({ hosts, dataDir, hasQuorum, recovery }) => [
      taskAction(
        hosts,
        hasQuorum
          ? 'repair or replace the disk or its mount'
          : 'repair the disk or its mount, and keep its data, which may be the last copy',
        `ls -la ${dataDir}; dmesg | tail`,
      ),
      ...(recovery === undefined ? [] : [conditional('if the errors persist', recovery)]),
    ],
  },
  outOfMemory: {
    cause: 'the kernel has killed etcd, because the host or etcd.service ran out of memory',
    actions: ({ nodes }) => [freeMemory(nodes)],
  },
  diskFull: { cause: 'the data disk is too full for etcd', actions: freeDiskSpace },
  noSpaceForRepair: {
    cause: 'the member needs a repair, but there is not enough disk space for both the old and the new data',
    actions: (context) => [
      ...freeDiskSpace(context),
      conditional(
        'to shrink the database before it is copied',
        commandAction(
          `${context.coordinator} defrag --yes --allow-downtime`,
          'may block writes for several seconds',
        ),
      ),
    ],
  },
  stateDiskFull: {
    cause: "the member needs a repair, but the disk that holds the agent's state directory is full",
    actions: ({ nodes }) => [taskAction(nodes, 'free up disk space', 'df -h /var/lib/etcd-agent')],
  },
  dataDirForbidden: {
    cause:
      'the etcd user cannot write to the data directory; file ownership, permissions or attributes have changed',
    actions: ({ hosts, dataDir, path, evidence }) => [
      hostCommand(
        hosts,
        `chown ${etcdUserOf(evidence)}: ${dataDir} && chown -R ${etcdUserOf(evidence)}: ${dataDir}/member && chmod u+rwx ${dataDir} && chmod -R u+rwX ${dataDir}/member`,
      ),
      conditional('if that is not permitted', hostCommand(hosts, `chattr -R -i ${dataDir}`)),
      conditional(
        'if etcd cannot enter a parent directory',
        hostCommand(hosts, `chmod o+x ${parentDirectories(path)}`),
      ),
    ],
  },
  dataImmovable: {
    cause:
      'the member needs a repair, but its data cannot be moved aside, because it is read-only, immutable or a mount point',
    actions: ({ hosts, dataDir }) => [
      taskAction(
        hosts,
        'mount the volume read-write, at or above the data directory',
        `findmnt -T ${dataDir}/member`,
      ),
      conditional(
        'if it is immutable',
        taskAction(hosts, 'remove the i flag with chattr -i', `lsattr -a ${dataDir}`),
      ),
    ],
  },
  secondEtcd: {
    cause: "an etcd process outside the agent's service is using the member's data directory or address",
    consequence: 'The agent cannot manage the member',
    actions: ({ nodes }) => [taskAction(nodes, 'stop that process', 'ps -C etcd -o pid,user,lstart,args')],
  },
  databaseLocked: {
    cause: 'another process has locked the database, and etcd is waiting for it',
    actions: ({ nodes, evidence }) => [
      taskAction(nodes, 'stop that process, or let it finish', `ps -fp ${Number(evidence.pid)}`),
    ],
  },
  portInUse: {
    cause: "another program is listening on one of etcd's ports",
    actions: ({ nodes, ports }) => [
      taskAction(
        nodes,
        "stop the program that is using etcd's port (etcd then starts within a minute)",
        `ss -ltnp ${ports.map((port) => `sport = :${port}`).join(' or ')}`.trimEnd(),
      ),
    ],
  },
  etcdMasked: {
    cause: 'etcd.service is masked or disabled, so the agent leaves it stopped',
    actions: ({ nodes }) => [
      hostCommand(nodes, 'systemctl unmask etcd && systemctl enable --now --no-block etcd'),
    ],
  },
  etcdNotInstalled: {
    cause: 'the etcd binary or its service unit is missing or cannot be executed',
    actions: ({ coordinator, nodes, canInstall }) => [
      canInstall
        ? commandAction(`${coordinator} etcd install ${nodes.join(' ')}`)
        : taskAction(nodes, 'reinstall the same etcd version; the agent then starts it'),
    ],
  },
  wrongEtcdVersion: {
    cause: "the installed etcd version cannot use the member's data",
    actions: ({ nodes, blocker }) => [
      blocker === 'tooManyLearners'
        ? taskAction(
            nodes,
            'reinstall the latest etcd 3.5 release; restart all members twice before upgrading again',
          )
        : taskAction(nodes, 'install the etcd version that the member last ran; the agent then starts it'),
    ],
  },
  settingsRolledBack: {
    cause: 'etcd failed with its new configuration, so its agent restored the previous one',
    consequence: 'The member does not use the settings in the topology',
    actions: (context) => [editTopology(context, 'correct or undo the change')],
  },
  invalidSettings: {
    cause: 'the etcd settings are invalid or conflict with each other',
    actions: (context) => [
      taskAction(context.nodes, 'remove the local override', 'systemctl cat etcd'),
      conditional('if there is none', editTopology(context, 'correct the setting')),
    ],
  },
  filesLost: {
    cause: 'files that etcd needs are missing or damaged, and the agent has no intact copy',
    actions: reissueCertificates,
  },
  certificateUnusable: {
    cause: "the node's certificates are missing, expired or not valid yet",
    actions: (context) => [
      ...reissueCertificates(context),
      conditional("if the host's clock is wrong", hostCommand(context.nodes, 'timedatectl set-ntp true')),
    ],
  },
} satisfies Record<string, CatalogEntry>;

/** Each `member replace` waits until its member votes again, so the members are replaced one at a time. */
function handleHiddenFiles(context: ActionContext): Actions {
  const { coordinator, hosts, evidence, healing, hasQuorum, recovery } = context;
  const uncover = restorePreviousDisk(context);
  const resume = healing === 'paused' ? [`${coordinator} heal resume`] : [];
  const replace = hosts.map((node) => `${coordinator} member replace ${node}`);
  if (evidence.remedy === 'replace')
    return [
      commandAction(
        [...resume, ...replace].join(' && '),
        "copies the others' data to the new location, one member at a time",
      ),
      conditional('to keep the previous location', uncover),
    ];
  if (evidence.remedy === 'acceptDisk')
    return [uncover, acceptDisk({ ...context, nodes: hosts.slice(0, 1) })];
  // A cluster that is too small for a replacement can still save the data of its running etcd.
  if (hasQuorum && recovery !== undefined)
    return [uncover, conditional('if those files were deleted', recovery)];
  return [uncover];
}

function etcdUserOf({ etcdUser = 'etcd' }: ActionContext['evidence']): string {
  return shellQuote(String(etcdUser));
}

function reissueCertificates({ coordinator }: ActionContext): Actions {
  return [commandAction(`${coordinator} bootstrap`, 'issues new certificates, and keeps the data')];
}

/** The directories above the data directory, except for system directories that every user can enter. */
function parentDirectories(dataDir: string): string {
  const names = dataDir.split('/').filter(Boolean);
  const parents = names.map((_, depth) => `/${names.slice(0, depth).join('/')}`);
  const specific = parents.filter((path) => !['/', '/var', '/var/lib'].includes(path));
  return (specific.length > 0 ? specific : parents.slice(-1)).map(shellQuote).join(' ');
}
