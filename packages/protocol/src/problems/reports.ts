/** Problems that do not stop the reporting member, so they are listed in addition to its fault. */
import { shellQuote } from '../text/shell-quote.js';
import { type Actions, commandAction, conditional, hostCommand, taskAction, waitAction } from './action.js';
import {
  type ActionContext,
  type CatalogEntry,
  editTopology,
  erasedJournalHint,
  freeDiskSpace,
} from './catalog-entry.js';

const slowRequests = 'Requests through this member are slow, and all writes if it is the leader';
const kernelLog = 'journalctl -k -p warning';

export const slownessReports = {
  slowDisk: {
    cause: "the member's disk is busy, throttled or failing",
    consequence: slowRequests,
    actions: ({ nodes }) => [
      taskAction(nodes, 'stop the other programs that load the disk', "ps -eo state,pid,comm | grep '^D'"),
      conditional(
        'if there are none',
        taskAction([], 'raise the IOPS limit, or use another disk; see docs/guides/slow.md#disk'),
      ),
    ],
  },
  slowCpu: {
    cause: 'other processes or a CPU limit leave etcd too little CPU time',
    consequence: slowRequests,
    actions: ({ nodes }) => [
      taskAction(
        nodes,
        'stop or limit the busiest other processes',
        'ps -eo pcpu,pid,comm --sort=-pcpu | head',
      ),
      conditional(
        'if there are none',
        taskAction(nodes, "raise etcd's limit", 'systemctl show etcd -p CPUQuotaPerSecUSec -p CPUWeight'),
      ),
    ],
  },
  slowNetwork: {
    cause:
      'the network between the member and its peers is congested, lossy or too distant, or a firewall or the MTU blocks its peer traffic',
    consequence: slowRequests,
    actions: ({ nodes }) => [
      taskAction(nodes, 'repair the network; see docs/guides/slow.md#network', 'ip -s link'),
    ],
  },
  overloaded: {
    cause: 'clients send more requests or data than the member can handle',
    consequence: slowRequests,
    actions: ({ coordinator }) => [
      taskAction([], 'find and throttle the busiest clients', `${coordinator} data top`),
    ],
  },
  slowMember: {
    cause: 'the member is slow, but its disk, CPU, network and load figures do not show why',
    consequence: slowRequests,
    actions: ({ nodes }) => [
      taskAction(nodes, 'look for swapping; see docs/guides/slow.md#unknown', 'cat /proc/pressure/memory'),
    ],
  },
} satisfies Record<string, CatalogEntry>;

/** Reports that do not explain an outage. `status` shows each once, with the nodes that report it. */
export const nodeReports = {
  accessDenied: {
    cause: 'etcd authentication is rejecting the agents',
    consequence: 'They cannot run repairs, but etcd still serves clients',
    actions: grantRootRole,
  },
  lowDiskSpace: {
    cause: 'disk space or inodes are running out',
    consequence: 'etcd exits when its disk is full',
    actions: freeDiskSpace,
  },
  hostCloned: {
    cause: "another host runs from a copy of this node's disk",
    consequence: "The original needs no repair, but the clone holds this node's private keys and data",
    actions: ({ evidence }) => [
      hostCommand([String(evidence.address ?? 'the clone')], 'systemctl disable --now etcd-agent etcd'),
    ],
  },
  stateFileDamaged: {
    cause: "one of the agent's state files is damaged",
    consequence: 'The agent may not start again',
    actions: reportedRemedy,
  },
  stateDiskUnusable: {
    cause: 'the agent cannot write its own files',
    consequence: 'Repairs and changes of the member can fail',
    actions: reportedRemedy,
  },
  dependentUnitDown: {
    cause: 'a unit that depends on etcd stopped with it and did not start again',
    consequence: 'Its application is down on this host',
    actions: ({ nodes }) => [
      taskAction(nodes, 'start that unit', 'systemctl list-units --state=failed,activating'),
    ],
  },
  snapshotDirUnavailable: {
    cause: 'the snapshot directory is unusable',
    consequence: 'No backups are saved there, but healing continues',
    actions: reportedRemedy,
  },
  backupDamaged: {
    cause: 'a snapshot or log segment is damaged or has wrong data',
    consequence: 'It cannot be restored',
    actions: ({ nodes }) => [
      waitAction('the agent takes a new snapshot as soon as its member is healthy'),
      conditional(
        'if snapshots are no longer scheduled',
        taskAction(nodes, 'move that file out of its directory'),
      ),
    ],
  },
  backupReplaced: {
    cause: 'a wrong or damaged backup was replaced within the last hour',
    consequence: 'The disk or memory may be failing',
    actions: ({ nodes }) => [taskAction(nodes, 'look for hardware errors', kernelLog)],
  },
  zeroedValue: {
    cause: 'a value in the database has a block of zeros',
    consequence: 'Unless a client wrote them, the value is damaged, also in new snapshots',
    actions: ({ nodes, evidence }) => [
      taskAction([], `check the value of ${evidence.key ?? 'the key'}, and write it again`),
      conditional(
        'if it is wrong',
        taskAction(
          [],
          `restore the key from ${evidence.snapshot === undefined ? 'an earlier snapshot' : `${nodes[0]}:${evidence.snapshot}`}; see docs/guides/backup.md#zeroed-blocks`,
        ),
      ),
    ],
  },
  snapshotsLeftBehind: {
    cause: 'snapshots.dir has changed',
    consequence: 'The snapshots in the previous directory are neither listed nor pruned',
    actions: reportedRemedy,
  },
  historyNotCompacted: {
    cause: 'nothing compacts the key history',
    consequence: 'It will fill the quota',
    actions: (context) => [editTopology(context, 'set etcd.autoCompactionRetention')],
  },
  memberRecordsWrong: {
    cause: 'the copy of the member list in the etcd database is incorrect',
    consequence: 'etcd 3.6 would fail to start or would list removed members',
    actions: ({ coordinator }) => [
      taskAction(
        [],
        'before etcd 3.6, install the latest 3.5 release, on which the agents correct it',
        `${coordinator} upgrade`,
      ),
    ],
  },
  slowLeaderKept: {
    cause: 'the leader is slow, but its agent does not move leadership now',
    consequence: 'All writes are slow',
    actions: ({ coordinator, evidence }) => [
      evidence.isFutile
        ? taskAction(
            [],
            'fix the cause of the slowness, because another leader would be as slow; see docs/guides/slow.md',
          )
        : commandAction(`${coordinator} member move-leader`),
    ],
  },
  maintenancePending: {
    cause: 'automatic compaction or defragmentation is due or running',
    consequence: 'The database file is larger than necessary',
    actions: allowMaintenance,
  },
  unknownCondition: {
    cause: 'the agent reports a condition that this release does not know',
    consequence: 'Healing may be blocked',
    actions: () => [taskAction([], "upgrade the coordinator to the agents' release")],
  },
} satisfies Record<string, CatalogEntry>;

/**
 * `coordinator status` never shows an agent's report from this group, because it observes these itself and has better steps. A
 * problem that only the agents detect belongs in `nodeReports`, even if it concerns the whole cluster.
 */
export const clusterReports = {
  quorumLost: {
    cause: 'too few members are running, or reach each other, to form a quorum',
    consequence: 'Clients cannot read or write through this member',
    actions: () => [taskAction([], 'bring the other members back, or open the peer ports between them')],
  },
  quotaExceeded: {
    cause: 'the database has reached its quota, so a NOSPACE alarm is active',
    consequence: 'etcd rejects all writes except deletions',
    isBrief: true,
    actions: ({ coordinator }) => [
      commandAction(
        `${coordinator} compact && ${coordinator} defrag && ${coordinator} alarm disarm NOSPACE`,
        'discards the history of all keys',
      ),
    ],
  },
  corruptAlarm: {
    cause: "a member's data may differ from that of the others",
    consequence: 'etcd rejects requests while a CORRUPT alarm is active',
    actions: () => [
      waitAction(
        'once all members respond, the agents compare them, replace one that differs and disarm the alarm',
      ),
    ],
  },
  readsTimeOut: {
    cause: 'reads time out because the leader or most members are slow',
    consequence: 'The cluster still has a quorum, but repairs wait until reads succeed',
    actions: () => [waitAction('the agents identify the slow member within a minute')],
  },
  hostDown: {
    cause: 'another host is down or unreachable',
    consequence: 'The cluster tolerates fewer failures',
    actions: () => [taskAction([], 'bring that host or its network back')],
  },
  linkDown: {
    cause: 'the network between two hosts is failing, although both are running',
    consequence: 'Another failure may cause an outage',
    actions: ({ nodes, evidence }) => [
      taskAction(nodes, `repair the routes and firewalls to and from ${evidence.nodes ?? 'its peers'}`),
    ],
  },
  repeatedOutages: {
    cause: 'a host keeps disconnecting, because its link is flapping or it freezes or reboots',
    consequence: 'The cluster tolerates fewer failures each time',
    actions: ({ nodes, evidence }) => [
      taskAction(
        String(evidence.nodes ?? nodes).split(','),
        `repair the link or the host (${erasedJournalHint})`,
        // `journalctl -k` would show only the current boot.
        'ip -s link; uptime; journalctl _TRANSPORT=kernel --since -1h',
      ),
    ],
  },
  unknownMember: {
    cause: 'the member list includes a member that never finished joining',
    consequence: 'No other member can join or be repaired',
    actions: () => [waitAction('the agents remove it after the time shown')],
  },
  quotaNearlyFull: {
    cause: 'the database is near its quota',
    consequence: 'etcd rejects writes when it is full',
    actions: ({ coordinator }) => [
      commandAction(`${coordinator} compact`, 'discards the history of all keys'),
    ],
  },
} satisfies Record<string, CatalogEntry>;

function reportedRemedy({ hosts, evidence }: ActionContext): Actions {
  return [
    evidence.remedy === undefined
      ? taskAction(hosts, 'repair the path above')
      : hostCommand(hosts, String(evidence.remedy)),
  ];
}

function allowMaintenance(context: ActionContext): Actions {
  const { coordinator, blocker, healing } = context;
  if (blocker === 'noWindow') return [editTopology(context, 'set maintenance.window')];
  if (blocker === 'defragBug')
    return [taskAction([], 'install etcd 3.5.6 or later', `${coordinator} upgrade`)];
  return [
    healing === 'on'
      ? waitAction('the agents continue as soon as they can')
      : commandAction(`${coordinator} defrag`),
  ];
}

function grantRootRole({ coordinator, evidence }: ActionContext): Actions {
  const user = shellQuote(String(evidence.user ?? 'etcd'));
  const env = `eval "$(${coordinator} env)"`;
  // This user logs in with the password that `env` exports, so it must be recreated with that password.
  if (user.startsWith('etcd-agent-'))
    return [
      commandAction(
        `${env}; ETCDCTL_USER=root etcdctl user add "$ETCDCTL_USER"; ETCDCTL_USER=root etcdctl user grant-role ${user} root`,
        "asks for root's password",
      ),
    ];
  return [commandAction(`${coordinator} certs renew`, 'issues every agent a certificate that etcd accepts')];
}
