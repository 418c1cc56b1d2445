/**
 * Advice shown when an agent postpones self-healing, with one entry per reason. The reasons are defined in
 * packages/protocol/src/schemas/member/waits.ts.
 */

import { upgradeFloors } from '@etcd-agent/etcd';
import type { WaitCause, WaitRule } from '@etcd-agent/protocol';
import { coordinator } from './coordinator.js';
import { doubleQuota } from './double-quota.js';
import { findWritersAdvice } from './find-writers.js';
import { applyCommand } from './route.js';
import type { AdviceContext, AdviceStep, Row } from './row.js';
import { shellWord } from './shell-word.js';
import { slowAdvice } from './slow.js';

/** Suggests following the node's events. Used when the operator only needs to wait. */
export const watchCommand = (node: string) =>
  `to watch progress: ${coordinator()} events --node ${node} --follow`;
const watch = ({ node }: AdviceContext): AdviceStep[] => [{ text: watchCommand(node), pointsTo: 'events' }];
const seeStatus = (purpose: string): AdviceStep => ({
  text: `${purpose}: ${coordinator()} status`,
  pointsTo: 'status',
});
const seeExplain = (purpose: string, node: string): AdviceStep => ({
  text: `${purpose}: ${coordinator()} explain ${node}`,
  pointsTo: 'explain',
});
const onItsHost = (command: string | ((dataDir: string) => string)) => (about: AdviceContext) => [
  `on ${about.node}: ${typeof command === 'string' ? command : command(dirOf(about))}`,
];
/**
 * Suggests a command for reading the etcd log. Uses journalctl unless the agent reports a different command, as it does
 * on hosts without systemd.
 */
const etcdSays = ({ node, evidence }: AdviceContext) =>
  `check the etcd log on ${node}: ${evidence?.log ?? 'journalctl -u etcd -n 50'}`;
const dirOf = ({ dataDir = '/var/lib/etcd' }: AdviceContext) => shellWord(dataDir);
/** The directories above the data directory, except for system directories that every user can enter. */
function parentsOf({ dataDir = '/var/lib/etcd' }: AdviceContext): string {
  const names = dataDir.split('/').filter(Boolean);
  const parents = names.map((_, depth) => `/${names.slice(0, depth).join('/')}`);
  const specific = parents.filter((path) => !['/', '/var', '/var/lib'].includes(path));
  return (specific.length > 0 ? specific : parents.slice(-1)).map((path) => shellWord(path)).join(' ');
}
const movedAway = (about: AdviceContext) => `on ${about.node}: mv ${dirOf(about)} ${dirOf(about)}.old`;
const applied = (change: string) => `${change} in the topology, then ${applyCommand()}`;
const newCertificates = () => [`${coordinator()} bootstrap   # issues new certificates, and keeps the data`];
const restoreGoesOn = () => [
  `to resume the operation: ${coordinator()} restore --resume`,
  `to roll back a restore: ${coordinator()} restore undo`,
];
const lostQuorum = () => [
  'if hosts or disks are offline, bring them back online; the agents then recover the cluster automatically',
  readdressAdvice(),
  `if the data on those hosts is lost: ${coordinator()} recover --dry-run   # shows what can be recovered without making changes`,
];

/** The agents name a slow member only after 30 s. */
const slowReadsAdvice: Row = {
  cause: 'reads time out because the leader or most members are slow; repairs wait until reads succeed',
  next: () => [`to see which member is slow, and why: ${coordinator()} status --watch`],
};

/** Suggests listing each prefix that the agent has reported. Applications choose the names, so they must be quoted. */
function largestPrefixes({ evidence = {} }: AdviceContext): string[] {
  const lines = [1, 2, 3].flatMap((rank) => {
    const prefix = evidence[`prefix${rank}`];
    return prefix === undefined
      ? []
      : `to inspect ${evidence[`usage${rank}`]}, not counting history: ${coordinator()} data list ${shellWord(String(prefix))}`;
  });
  return lines.length > 0 ? lines : [`to count the keys by prefix: ${coordinator()} data list`];
}

const dns = {
  cause:
    'a DNS name in the topology does not resolve to its host; restarts and repairs are suspended until it does',
  next: () => [`to see how each host resolves the names: ${coordinator()} check`],
};

const accessCause =
  'etcd authentication is rejecting the agents, so they cannot run repairs; etcd is still serving clients';
/**
 * Returns the commands that give the agents access to etcd. Older agents have no client certificate of their own and
 * use the node's etcd certificate, so the user named in that certificate needs the root role.
 */
const giveRole = ({ evidence }: AdviceContext) => {
  const user = shellWord(String(evidence?.user ?? 'etcd'));
  // This user logs in with the password that `env` exports, so it must be recreated with that password.
  if (user.startsWith('etcd-agent-'))
    return [
      `eval "$(${coordinator()} env)"; ETCDCTL_USER=root etcdctl user add "$ETCDCTL_USER"; ETCDCTL_USER=root etcdctl user grant-role ${user} root   # asks for root's password`,
    ];
  const add =
    evidence?.passwordless === false
      ? `etcdctl user add ${user}:"$(openssl rand -hex 20)"`
      : `etcdctl user add ${user} --no-password`;
  return [
    `${coordinator()} certs renew   # issues every agent a certificate that etcd accepts`,
    `with an older etcd-agent: eval "$(${coordinator()} env)"; ${add}; etcdctl user grant-role ${user} root`,
  ];
};

/**
 * Fallback advice for each self-healing rule. Used when an agent postpones the rule's action without reporting a
 * specific cause.
 */
export const ruleAdvice: Readonly<Record<WaitRule, Row>> = {
  lowDiskSpace: {
    cause: 'disk space is low, and etcd exits when its disk is full',
    next: (about) => [
      `free up disk space without deleting etcd data; check usage on ${about.node}: df -h ${dirOf(about)}${about.evidence?.disk === 'WAL' ? '/member/wal/' : ''}`,
    ],
  },
  slowMember: slowAdvice.slowMember,
  fence: {
    cause: 'this node was unreachable when the cluster was restored or recovered',
    next: () => [`to update this node: ${coordinator()} restore --resume`],
  },
  operation: {
    cause: 'a restore or recovery has not finished',
    next: restoreGoesOn,
  },
  stopFormer: { cause: 'etcd is still running on data from before a restore', next: watch },
  dnsFailure: dns,
  wrongAddress: {
    cause: 'this host does not have the address listed in the topology; it may be a clone of another host',
    next: ({ node }) => [
      `list the addresses on ${node}: ip address`,
      `if its address has changed: ${applied('set the new address')}`,
    ],
  },
  accessDenied: { cause: accessCause, next: giveRole },
  resumeRepair: { cause: 'a repair is in progress and waiting to run its next step', next: watch },
  foreignData: {
    cause: 'the data directory contains data from another cluster',
    next: (about) => [
      `if that data is not needed, ${movedAway(about)}   # the member then rejoins`,
      seeExplain('for details', about.node),
    ],
  },
  adoptMember: {
    cause: "the member ID in the data directory does not match this node's member ID",
    next: (about) => [
      `to list the members: ${coordinator()} member list`,
      `if the data was copied from another node, ${movedAway(about)}   # the member then rejoins`,
    ],
  },
  restoreFiles: {
    cause: 'files that etcd needs are missing, and the agent has no copy of them',
    next: newCertificates,
  },
  rejoinFormer: {
    isRepair: true,
    cause: "the member's data predates a cluster restore",
    next: watch,
  },
  rejoinMisled: { isRepair: true, cause: 'etcd joined the wrong cluster when it first started', next: watch },
  rejoinReplaced: {
    isRepair: true,
    cause: 'this host replaces a member that may still be running',
    next: () => [`to see which member is using this node's name: ${coordinator()} member list`],
  },
  rejoinDataGone: { isRepair: true, cause: "the member's data is gone", next: watch },
  newDisk: {
    cause:
      'the data directory is empty and is on a different file system than before; the volume may not be mounted',
    next: ({ node }) => [
      `if the volume is missing, mount it on ${node}`,
      `if the disk was replaced intentionally: ${coordinator()} node accept-disk ${node}`,
    ],
  },
  rejoinCorrupt: {
    isRepair: true,
    cause: 'etcd exits with a data corruption error',
    next: watch,
  },
  rejoinRolledBack: {
    isRepair: true,
    cause:
      "the member's raft log is behind the position that its peers last saw; the disk was restored from a VM snapshot or a copy",
    next: lostQuorum,
  },
  rejoinRemoved: {
    isRepair: true,
    cause: "this node's member was removed from the cluster",
    next: ({ node }) => [`to re-add the member now: ${coordinator()} member replace ${node}`],
  },
  rejoinHashDiffers: {
    isRepair: true,
    cause: "this member's keys differ from those of the other members",
    next: watch,
  },
  membersDiverged: {
    cause:
      'the members have different keys, and a member that restarted during a NOSPACE alarm may be the only correct one',
    next: () => [
      `save the data of the one member that differs, and replace it: ${coordinator()} snapshot save FILE --from NODE, then ${coordinator()} member replace NODE`,
      `if that member's data was the correct one, afterward: ${coordinator()} restore FILE`,
    ],
  },
  corruptAlarm: {
    cause:
      "another member's keys differ from those of the majority; that member will be replaced automatically",
    next: () => [`to watch progress: ${coordinator()} heal status`],
  },
  replaceMember: { cause: 'an operator requested replacement of this member', next: watch },
  startEtcd: { cause: 'etcd is not running, and a precondition for starting it is not met', next: watch },
  moveSlowLeader: {
    cause: 'the leader is slow, but its agent does not move leadership now',
    next: () => [`to move leadership anyway: ${coordinator()} member move-leader`],
  },
  unhang: {
    cause: 'etcd is running but not responding',
    next: (about) => [etcdSays(about), ...watch(about)],
  },
  etcdCrashes: {
    cause: 'etcd keeps exiting shortly after startup',
    next: (about) => [etcdSays(about)],
  },
  promoteLearner: { cause: 'the member is still a learner', next: watch },
  disarmCorrupt: {
    cause: 'a CORRUPT alarm is active, and the data could not be compared across all members',
    next: () => [seeStatus('to find the unresponsive member')],
  },
  removeOrphan: {
    cause: 'the member list includes a member that never finished joining, and its node is unreachable',
    next: () => [`to identify the member: ${coordinator()} member list`],
  },
  quorumLost: {
    cause: 'too few members are responding to form a quorum, so etcd cannot accept writes',
    next: lostQuorum,
  },
  readsTimeOut: slowReadsAdvice,
  noSpace: {
    cause: 'the database has reached its quota, so etcd is rejecting writes',
    next: ({ evidence }) =>
      evidence?.automatic !== false
        ? [`for recovery steps: ${coordinator()} alarm list`]
        : [
            `${coordinator()} compact   # discards the history of all keys`,
            `${coordinator()} defrag`,
            `${coordinator()} alarm disarm NOSPACE`,
            findWritersAdvice(),
            `to let the agents reclaim space: ${applied('add "maintenance: { emergencyRetention: auto }"')}`,
          ],
  },
  compactHistory: {
    cause: 'the database is near its quota, so the agents are compacting its history',
    next: watch,
  },
  defragment: { cause: 'a member is being defragmented', next: watch },
  disarmNoSpace: {
    cause: 'the database has space again, and the NOSPACE alarm is about to be disarmed',
    next: watch,
  },
  quotaFull: {
    cause:
      'the live keys and the retained history fill the quota; the agents never delete keys or raise the quota',
    next: (about) => [
      findWritersAdvice(),
      ...largestPrefixes(about),
      `if the live keys are small, or after deleting some, discard all history: ${coordinator()} compact`,
      `if history keeps filling the quota: ${applied('set maintenance.emergencyRetention to auto')}`,
      raiseQuota(about),
    ],
  },
  hostSilent: {
    cause: 'a host is down or unreachable',
    next: () => [seeStatus('to identify the host and see next steps')],
  },
  rolledBack: {
    cause: 'etcd failed with its new configuration, so its agent restored the previous one',
    next: () => [
      `correct the topology file or restore its previous content, then: ${applyCommand('cluster.yaml')}`,
    ],
  },
  dependentUnits: {
    cause: 'a unit that depends on etcd stopped with it and did not start again',
    next: ({ node }) => [`on ${node}: systemctl list-units --state=failed,activating`],
  },
  memberRows: {
    cause:
      'the copy of the member list in the etcd database is incorrect; etcd 3.6 would fail to start or would list removed members',
    next: () => [
      `before upgrading to etcd 3.6, install etcd ${upgradeFloors['3.5']} or a later 3.5 release with ${coordinator()} upgrade; the agents then correct the stored member list, which you can confirm with ${coordinator()} check`,
    ],
  },
};

export const causeAdvice: Readonly<Record<WaitCause, Row>> = {
  slowDisk: slowAdvice.slowDisk,
  slowCpu: slowAdvice.slowCpu,
  slowNetwork: slowAdvice.slowNetwork,
  slowLoad: slowAdvice.slowLoad,
  mode: {
    cause: 'the topology configures the agents to monitor without repairing',
    next: () => [`to enable healing: ${applied('set mode: heal under healing:')}`],
  },
  notPaused: {
    cause: 'healing is paused',
    next: () => [`to resume healing now: ${coordinator()} heal resume`],
  },
  newCoordinator: {
    cause: 'only some of the nodes have moved to the new coordinator',
    next: () => [seeStatus('once every agent is re-enrolled (docs/guides/lost-coordinator.md)')],
  },
  wanted: {
    cause: 'an operator removed this node from the cluster',
    next: ({ node }) => [`to re-add the node: ${coordinator()} member replace ${node}`],
  },
  watched: { cause: 'the agent has just started and is observing the cluster before acting', next: watch },
  notFlapping: {
    cause: 'the member keeps failing after each repair',
    next: ({ node }) => [
      `to find the cause: ${coordinator()} events --node ${node} --since 24h`,
      `after fixing the cause: ${applied('lower healing.hold or raise healing.repairsPerDayMax')}; or wait 24 hours`,
    ],
  },
  coolDown: {
    cause: 'the member failed again after its last repair, so the next repair is delayed',
    next: watch,
  },
  certificate: {
    cause: "the node's certificates are missing, expired or not valid yet",
    next: newCertificates,
  },
  access: { cause: accessCause, next: giveRole },
  address: {
    cause: 'this host does not have the address listed in the topology',
    next: ({ node }) => [`list the addresses on ${node}: ip address`],
  },
  dns,
  service: {
    cause: 'etcd.service is missing or masked',
    next: ({ node }) => [
      `if the unit is masked, on ${node}: systemctl unmask etcd`,
      `if the unit is missing: ${coordinator()} etcd install ${node}`,
    ],
  },
  files: {
    cause: 'files that etcd needs are missing, and the agent has no copy of them',
    next: newCertificates,
  },
  journalRoom: {
    cause: "the disk that holds the agent's state directory is full",
    next: onItsHost('df -h /var/lib/etcd-agent'),
  },
  quorum: { cause: 'too few other members are responding to continue safely', next: lostQuorum },
  slowQuorum: slowReadsAdvice,
  room: {
    cause: 'there is not enough disk space for both the old and the new data',
    next: (about) => [
      `check disk usage on ${about.node}: df -h ${dirOf(about)}`,
      `to shrink the database before it is copied to this member: ${coordinator()} defrag --yes   # may block writes for several seconds`,
    ],
  },
  nothingInFlight: {
    cause: 'another member is joining, and only one can join at a time',
    next: () => [`to see which member is joining: ${coordinator()} member list`],
  },
  forecast: {
    cause: 'this etcd version cannot add a member while another member is down',
    next: () => [
      seeStatus('to see which member is down'),
      `if that member does not come back: ${coordinator()} member remove NODE`,
    ],
  },
  oldEntryGone: {
    cause: "this node's previous member has not been removed from the member list yet",
    next: watch,
  },
  turn: { cause: 'another member may be about to stop, and only one can stop at a time', next: watch },
  otherDisk: {
    cause:
      'the data directory is on a different file system than when the repair began; the volume may not be mounted',
    next: ({ node }) => [
      `if the volume is missing, mount it on ${node}`,
      `if the disk was replaced intentionally: ${coordinator()} node accept-disk ${node}`,
    ],
  },
  twoHosts: {
    cause: "another etcd is running at this node's address; two hosts may have the same name",
    next: () => [`to identify that member: ${coordinator()} member list`],
  },
  window: {
    cause: 'automatic defragmentation is waiting for the maintenance window',
    next: () => [`no action is needed; to defragment now: ${coordinator()} defrag`],
  },
  noWindow: {
    cause:
      'automatic defragmentation needs a valid maintenance window, because it interrupts a cluster of one or two members',
    next: () => [
      `to allow it: ${applied('set maintenance.window')}`,
      `to defragment now: ${coordinator()} defrag`,
    ],
  },
  defragBug: {
    cause:
      'this etcd version is not defragmented automatically, because a crash at that time can corrupt the member',
    next: () => [
      `install etcd 3.5.6 or later with ${coordinator()} upgrade`,
      `to accept the risk once: ${coordinator()} defrag --force`,
    ],
  },
  copySpace: {
    cause: 'there is not enough disk space for the copy of the database that defragmentation writes',
    next: (about) => [`free up disk space; check usage on ${about.node}: df -h ${dirOf(about)}`],
  },
  backoff: {
    cause: 'the last maintenance step failed or did not help, so the next one is delayed',
    next: ({ node }) => [`to see its result: ${coordinator()} events --node ${node} --since 24h`],
  },
  agents: {
    cause:
      'automatic defragmentation needs every agent to be reachable and to have the current configuration; during a NOSPACE alarm, a majority is enough',
    next: () => [
      seeStatus('to see which agents are unreachable'),
      `if an agent missed a change: ${applyCommand()}`,
    ],
  },
  members: {
    cause:
      'automatic maintenance is waiting for a member that is unhealthy or joining; during a NOSPACE alarm, the wait is limited',
    next: () => [seeStatus('to find the member')],
  },
  otherWork: { cause: "automatic maintenance is waiting for an operator's command to finish", next: watch },
  noRetention: {
    cause:
      'the database is near its quota, and the agents compact its history only if maintenance.emergencyRetention is set',
    next: (about) => [
      `to discard the history now: ${coordinator()} compact`,
      `to let the agents do so: ${applied('set maintenance.emergencyRetention to auto')}`,
      findWritersAdvice(),
      ...largestPrefixes(about),
      raiseQuota(about),
    ],
  },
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
    next: onItsHost((dataDir) => `ls -la ${dataDir}; dmesg | tail`),
  },
  diskBehind: {
    cause:
      "the member's raft log is behind its last recorded position or its WAL is corrupt, so the agent will not start etcd",
    next: ({ node }) => [
      ...lostQuorum(),
      `if no other node has newer data, back up the data directory, then start etcd anyway on ${node}: echo >/run/etcd-agent/cleared && systemctl start etcd`,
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
  diskFull: {
    cause: 'the data disk is full, so etcd keeps exiting shortly after startup',
    next: (about) => [
      `free up disk space without deleting etcd data; check usage on ${about.node}: df -h ${dirOf(about)}`,
      'etcd then restarts automatically',
    ],
  },
  diskReadOnly: {
    cause: 'the data directory is on a read-only file system, which often indicates a disk error',
    next: onItsHost((dataDir) => `dmesg | tail -50; findmnt -T ${dataDir}`),
  },
  forbidden: {
    cause:
      'the etcd user cannot write to the data directory; file ownership, permissions or attributes have changed',
    next: (about) => [
      `check ownership and attributes on ${about.node}: namei -l ${dirOf(about)}; ls -la ${dirOf(about)}; lsattr -d ${dirOf(about)}`,
      `if etcd cannot enter a parent directory, on ${about.node}: chmod o+x ${parentsOf(about)}`,
      `if root owns the files, on ${about.node}: chown -R etcd: ${dirOf(about)}`,
      `if lsattr shows the immutable flag (i), on ${about.node}: chattr -R -i ${dirOf(about)}`,
    ],
  },
  dataDirInUse: {
    cause: 'another etcd process is using the same data directory',
    next: onItsHost('ps -C etcd -o pid,user,lstart,args   # stop the extra process'),
  },
  portInUse: {
    cause: "another program is listening on one of etcd's ports",
    next: onItsHost("ss -ltnp   # stop the program that is using etcd's port"),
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
      `reinstall etcd ${upgradeFloors['3.5']} or a later 3.5 release on ${node}, run two rolling restarts of all members, then upgrade`,
      `to see each node's version: ${coordinator()} check`,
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
    next: (about) => [etcdSays(about), ...watch(about)],
  },
};

function raiseQuota({ evidence }: AdviceContext): string {
  return `if you need all the data: ${doubleQuota(Number(evidence?.quotaBytes ?? 2 * 1024 ** 3))}`;
}

export function readdressAdvice(): string {
  return `if the hosts have new addresses, update the topology file, then run: ${applyCommand()}`;
}
