/** Advice for everything that healing waits for: a row for each name in packages/protocol/src/schemas/waits.ts. */
import { upgradeFloors } from '@etcd-agent/etcd';
import type { WaitCause, WaitRule } from '@etcd-agent/protocol';
import { coordinator } from './coordinator.js';
import { readdressAdvice } from './refusals/recovery.js';
import type { About, Row } from './row.js';
import { shellWord } from './shell-word.js';

/** Where nobody needs to do anything. */
export const watchCommand = (node: string) => `to watch it: ${coordinator()} events --node ${node} --follow`;
const watch = ({ node }: About) => [watchCommand(node)];
const onItsHost = (command: string | ((dataDir: string) => string)) => (about: About) => [
  `on ${about.node}: ${typeof command === 'string' ? command : command(dirOf(about))}`,
];
/** Agents tell the command where it is another one: an etcd without systemd writes to a file. */
const etcdSays = ({ node, evidence }: About) =>
  `what etcd says: on ${node}: ${evidence?.log ?? 'journalctl -u etcd -n 50'}`;
const dirOf = ({ dataDir = '/var/lib/etcd' }: About) => shellWord(dataDir);
const movedAway = (about: About) => `on ${about.node}: mv ${dirOf(about)} ${dirOf(about)}.old`;
const applied = (change: string) => `${change} in the topology, then ${coordinator()} apply -f FILE`;
const newCertificates = () => [`${coordinator()} bootstrap   # issues new certificates, and keeps the data`];
const restoreGoesOn = () => [
  `to go on with the operation: ${coordinator()} restore --resume`,
  `to take a restore back: ${coordinator()} restore undo`,
];
const lostQuorum = () => [
  'where hosts or disks are missing: bring them back; the agents do the rest',
  readdressAdvice(),
  `where their data is lost: ${coordinator()} recover --dry-run   # shows what can be saved, and changes nothing`,
];

const accessCause =
  "etcd's access control is on and does not know the agents, so they repair nothing; etcd itself serves";
/** An agent without a client certificate of its own shows that of its node's etcd, with the name that the topology gives it. */
const giveRole = ({ evidence }: About) => {
  const user = shellWord(String(evidence?.user ?? 'etcd'));
  const add =
    evidence?.passwordless === false
      ? `etcdctl user add ${user}:"$(openssl rand -hex 20)"`
      : `etcdctl user add ${user} --no-password`;
  return [
    `${coordinator()} certs renew   # gives every agent a certificate that etcd knows`,
    `with an older etcd-agent: eval "$(${coordinator()} env)"; ${add}; etcdctl user grant-role ${user} root`,
  ];
};

/** For a reason whose rule says enough, and for agents that tell no cause. */
export const ruleAdvice: Readonly<Record<WaitRule, Row>> = {
  fence: {
    cause: 'the other nodes were told of a newer cluster, and this one was not reached then',
    next: () => [`to tell it what the others were told: ${coordinator()} restore --resume`],
  },
  operation: {
    cause: 'a restore or a recovery has begun and has not ended',
    next: restoreGoesOn,
  },
  stopFormer: { cause: 'etcd still runs on data that a restore has replaced', next: watch },
  wrongAddress: {
    cause:
      'this host does not have the address that the topology gives it: it may be a clone of another host',
    next: ({ node }) => [
      `which addresses it has: on ${node}: ip address`,
      `where its address has changed: ${applied('the new one')}`,
    ],
  },
  accessDenied: { cause: accessCause, next: giveRole },
  resumeRepair: { cause: 'a repair is under way and waits for its next step', next: watch },
  foreignData: {
    cause: 'the data directory holds the data of another cluster',
    next: (about) => [
      `where nobody needs it there: ${movedAway(about)}   # the member then joins anew`,
      `what the agent sees: ${coordinator()} explain ${about.node}`,
    ],
  },
  adoptMember: {
    cause: 'the data directory holds the data of another member than this node is known by',
    next: (about) => [
      `which members there are: ${coordinator()} member list`,
      `where it is a copy of another node's data: ${movedAway(about)}   # the member then joins anew`,
    ],
  },
  restoreFiles: {
    cause: 'files that etcd needs are lost, and the agent has no copy of them',
    next: newCertificates,
  },
  rejoinFormer: {
    cause: 'its data is from before a restore',
    next: watch,
  },
  rejoinMisled: { cause: 'its etcd joined the wrong cluster when it first started', next: watch },
  rejoinReplaced: {
    cause: 'this host takes the place of a member that may still be alive',
    next: () => [`who answers under its name: ${coordinator()} member list`],
  },
  rejoinDataGone: { cause: 'its data is gone', next: watch },
  newDisk: {
    cause:
      'the data directory is on another file system than before, and empty: its volume may not be mounted',
    next: ({ node }) => [
      `where the volume is missing: mount it on ${node}`,
      `if the new disk is the right one: ${coordinator()} node accept-disk ${node}`,
    ],
  },
  rejoinCorrupt: {
    cause: 'etcd ends with a message of damaged data',
    next: watch,
  },
  rejoinRolledBack: {
    cause:
      'its disk is older than what the other members remember: a snapshot of the machine or a copy was put back',
    next: lostQuorum,
  },
  rejoinRemoved: {
    cause: 'its member was removed from the cluster',
    next: ({ node }) => [`to bring it back now: ${coordinator()} member replace ${node}`],
  },
  rejoinHashDiffers: { cause: 'its keys differ from those of the other members', next: watch },
  corruptAlarm: {
    cause: "another member's keys differ from those of the majority; that member's own agent replaces it",
    next: () => [`to watch it: ${coordinator()} heal status`],
  },
  replaceMember: { cause: 'an operator has asked for a new member on this node', next: watch },
  startEtcd: { cause: 'etcd does not run, and something must be so before it is started', next: watch },
  unhang: {
    cause: 'etcd runs and does not answer',
    next: (about) => [etcdSays(about), ...watch(about)],
  },
  etcdCrashes: {
    cause: 'etcd ends soon after each start',
    next: (about) => [etcdSays(about)],
  },
  promoteLearner: { cause: 'its member does not vote yet', next: watch },
  disarmCorrupt: {
    cause: 'a CORRUPT alarm is active, and not all members could be compared',
    next: () => [`which member does not answer: ${coordinator()} status`],
  },
  removeOrphan: {
    cause: 'the member list has an entry of an unreachable node',
    next: () => [`whose it is: ${coordinator()} member list`],
  },
  quorumLost: { cause: 'fewer members answer than a majority, so etcd takes no writes', next: lostQuorum },
  noSpace: {
    cause: 'the database has reached its quota, so etcd takes no writes',
    next: () => [`the way out, step by step: ${coordinator()} alarm list`],
  },
  hostSilent: {
    cause: 'a host is off, or cut off from the network',
    next: () => [`which one, and what to do: ${coordinator()} status`],
  },
  rolledBack: {
    cause: 'etcd failed with its new configuration, so its agent restored the previous one',
    next: () => [
      `correct the topology file or restore its previous content, then: ${coordinator()} apply -f cluster.yaml`,
    ],
  },
  memberRows: {
    cause:
      'etcd keeps a second member list in its database, and this etcd keeps it wrongly; etcd 3.6 would not start on it, or list members that are gone',
    next: () => [
      `before an upgrade to etcd 3.6: install etcd ${upgradeFloors['3.5']} or newer of 3.5 with ${coordinator()} upgrade; the agents then correct the list, and ${coordinator()} check says when`,
    ],
  },
};

export const causeAdvice: Readonly<Record<WaitCause, Row>> = {
  mode: {
    cause: 'the topology tells agents to watch only',
    next: () => [`to let it heal: ${applied('set mode: heal under healing:')}`],
  },
  notPaused: {
    cause: 'healing is paused',
    next: () => [`to end the pause now: ${coordinator()} heal resume`],
  },
  wanted: {
    cause: 'an operator has taken this node out of the cluster',
    next: ({ node }) => [`to bring it back: ${coordinator()} member replace ${node}`],
  },
  watched: { cause: 'its agent has just started, and watches for a moment before it acts', next: watch },
  notFlapping: {
    cause: 'its repairs do not hold: something breaks it again each time',
    next: ({ node }) => [
      `what breaks it: ${coordinator()} events --node ${node} --since 24h`,
      `when that is mended: ${applied('shorten hold, or raise repairsPerDayMax, under healing:')}; or wait until a day has passed`,
    ],
  },
  coolDown: { cause: 'its last repair did not hold; the next one waits a little', next: watch },
  certificate: { cause: 'its certificates are missing, expired or not valid yet', next: newCertificates },
  access: { cause: accessCause, next: giveRole },
  address: {
    cause: 'this host does not have the address that the topology gives it',
    next: ({ node }) => [`which addresses it has: on ${node}: ip address`],
  },
  service: {
    cause: 'etcd.service is missing or masked',
    next: ({ node }) => [
      `where it is masked: on ${node}: systemctl unmask etcd`,
      `where it is missing: ${coordinator()} etcd install ${node}`,
    ],
  },
  files: {
    cause: 'files that etcd needs are lost, and the agent has no copy of them',
    next: newCertificates,
  },
  journalRoom: {
    cause: "the disk with the agent's own state is full",
    next: onItsHost('df -h /var/lib/etcd-agent'),
  },
  quorum: { cause: 'too few other members answer to go on safely', next: lostQuorum },
  room: {
    cause: 'the disk has no room for the new data beside the old',
    next: (about) => [
      `what fills it: on ${about.node}: df -h ${dirOf(about)}`,
      `to make the database that it receives smaller: ${coordinator()} defrag --yes   # etcd may take no writes for seconds`,
    ],
  },
  nothingInFlight: {
    cause: 'another member is joining; one joins at a time',
    next: () => [`which one: ${coordinator()} member list`],
  },
  forecast: {
    cause: 'this version of etcd takes no new member while another one is away',
    next: () => [
      `which one is away: ${coordinator()} status`,
      `if it does not come back: ${coordinator()} member remove NODE`,
    ],
  },
  oldEntryGone: { cause: 'its former entry is still in the member list', next: watch },
  turn: { cause: 'another member may be about to stop; one stops at a time', next: watch },
  otherDisk: {
    cause:
      'the data directory is on another file system than when the repair began: its volume may not be mounted',
    next: ({ node }) => [
      `where the volume is missing: mount it on ${node}`,
      `if the new disk is the right one: ${coordinator()} node accept-disk ${node}`,
    ],
  },
  twoHosts: {
    cause: 'another etcd runs under the address of this node: there may be two hosts with one name',
    next: () => [`who answers: ${coordinator()} member list`],
  },
  masked: {
    cause: 'etcd.service is masked or disabled on this host, so the agent leaves it stopped',
    next: ({ node }) => [`to let it run: on ${node}: systemctl unmask etcd; systemctl enable etcd`],
  },
  versionSkipped: {
    cause: 'the etcd that is installed skips a minor version, so the agent leaves it stopped',
    next: ({ node }) => [`on ${node}: install the next minor version after the one that ran here`],
  },
  noService: {
    cause: 'etcd is not installed on this host, or its service is gone',
    next: ({ node }) => [
      `${coordinator()} etcd install ${node}`,
      `where the topology has no etcd.install: install etcd on ${node} as you did before`,
    ],
  },
  stoppedByHand: {
    cause: 'etcd was stopped by hand; its agent starts it again after a while',
    next: ({ node }) => [
      `to start it now: on ${node}: systemctl start etcd`,
      `to keep it stopped: ${coordinator()} heal pause --for 2h --reason TEXT`,
    ],
  },
  dataDirUnseen: {
    cause: 'the agent cannot look into the data directory: a disk or a mount may have failed',
    next: onItsHost((dataDir) => `ls -la ${dataDir}; dmesg | tail`),
  },
  diskBehind: {
    cause:
      'its disk is older than what is remembered of it, or its log is damaged, so its etcd is not started',
    next: ({ node }) => [
      ...lostQuorum(),
      `where nobody else has more: keep a copy of its data directory, then start etcd on what is left: on ${node}: echo >/run/etcd-agent/cleared && systemctl start etcd`,
    ],
  },
  askingOthers: {
    cause: 'its agent first asks the others how far this member was, and they do not answer yet',
    next: () => [`which agents are silent: ${coordinator()} status`],
  },
  diskFails: {
    cause: 'the disk under the data directory reports errors, so etcd cannot run on it',
    next: ({ node }) => [
      `which disk: on ${node}: dmesg | grep -i error`,
      `with a new disk in its place: ${coordinator()} node accept-disk ${node}`,
    ],
  },
  diskFull: {
    cause: 'the disk under the data directory is full, so etcd ends soon after each start',
    next: (about) => [
      `make room there, outside of etcd's data; how full it is: on ${about.node}: df -h ${dirOf(about)}`,
      'etcd is started again by itself then',
    ],
  },
  diskReadOnly: {
    cause: 'the file system under the data directory is read-only, often after a disk error',
    next: onItsHost((dataDir) => `dmesg | tail -50; findmnt -T ${dataDir}`),
  },
  forbidden: {
    cause:
      "etcd's account may not write its data directory: owner, mode or an attribute of the files has changed",
    next: (about) => [
      `whose it is: on ${about.node}: ls -la ${dirOf(about)}; lsattr -d ${dirOf(about)}`,
      `where it is root's: on ${about.node}: chown -R etcd: ${dirOf(about)}`,
      `where lsattr shows an i: on ${about.node}: chattr -R -i ${dirOf(about)}`,
    ],
  },
  dataDirInUse: {
    cause: 'another etcd runs on the same data directory',
    next: onItsHost('ps -C etcd -o pid,user,lstart,args   # stop the one that you did not want'),
  },
  portInUse: {
    cause: "another program listens on one of etcd's ports",
    next: onItsHost('ss -ltnp   # stop the program that has a port of etcd and is not etcd'),
  },
  settings: {
    cause: 'etcd does not understand its settings, or they contradict each other',
    next: ({ node }) => [
      `what somebody has added: on ${node}: systemctl cat etcd; cat /etc/etcd/etcd.conf`,
      `what it says of them: ${coordinator()} explain ${node}`,
    ],
  },
  otherMembers: {
    cause: 'the cluster knows this node by another entry than etcd was started with',
    next: ({ node }) => [
      `which entries there are: ${coordinator()} member list`,
      `to take this node out and in again: ${coordinator()} member replace ${node}`,
    ],
  },
  noPeer: {
    cause: 'etcd reaches no other member, and needs one to join',
    next: () => [`who can reach whom: ${coordinator()} status`],
  },
  differs: {
    cause:
      'its data differs from that of its peers, and etcd does not start before it is known whose is right',
    next: () => [`what the agents have found: ${coordinator()} heal status`],
  },
  otherVersion: {
    cause: 'its data was written by another version of etcd than the one that is installed now',
    next: ({ node }) => [
      `install the etcd that the other members run, which ${coordinator()} status shows, on ${node}`,
    ],
  },
  tooManyLearners: {
    cause: 'its database still lists voters as learners, and etcd 3.6 refuses that',
    next: ({ node }) => [
      `install etcd ${upgradeFloors['3.5']} or newer of 3.5 on ${node} again, restart all members one after the other, twice, and upgrade then`,
      `which versions run where: ${coordinator()} check`,
    ],
  },
  program: {
    cause: "etcd's program is missing on this host, or cannot be run there",
    next: ({ node }) => [
      `to install the one that the topology names: ${coordinator()} etcd install ${node}`,
      `else install etcd on ${node} as you did before; its agent starts it then`,
    ],
  },
  startsFail: {
    cause: 'etcd ends soon after each start',
    next: (about) => [etcdSays(about), ...watch(about)],
  },
};
