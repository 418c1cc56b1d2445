/** Advice for an unmet precondition of a member repair. */
import type { WaitCause } from '@etcd-agent/protocol';
import type { AdviceEntry } from '../advice-entry.js';
import {
  accessCause,
  dnsAdvice,
  editTopology,
  grantRootRole,
  quotedDataDir,
  recoverQuorum,
  reissueCertificates,
  runOnNode,
  seeStatus,
  slowReadsAdvice,
  watchEvents,
} from '../healing-steps.js';
import { coordinator } from '../suggested-commands.js';

export const repairCauseAdvice = {
  mode: {
    cause: 'the topology configures the agents to monitor without repairing',
    next: () => [`to enable healing: ${editTopology('set mode: heal under healing:')}`],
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
  watched: {
    cause: 'the agent has just started and is observing the cluster before acting',
    next: watchEvents,
  },
  notFlapping: {
    cause: 'the member keeps failing after each repair',
    next: ({ node }) => [
      `to find the cause: ${coordinator()} events --node ${node} --since 24h`,
      `to allow more automatic repairs: ${editTopology('lower healing.hold or raise healing.repairsPerDayMax')}; or wait for the next repair, at most 24 hours`,
    ],
  },
  // Only older agents report this cause.
  coolDown: {
    cause: 'the member failed again after its last repair, so the next repair is delayed',
    next: watchEvents,
  },
  lastCopy: {
    cause: 'the member may have writes that the cluster lacks, and no other agent responds to rule that out',
    next: ({ node }) => [
      'on the other nodes: systemctl start etcd-agent',
      `to replace the member anyway, and keep its data: ${coordinator()} member replace ${node}`,
    ],
  },
  certificate: {
    cause: "the node's certificates are missing, expired or not valid yet",
    next: reissueCertificates,
  },
  access: { cause: accessCause, next: grantRootRole },
  address: {
    cause: 'this host does not have the address listed in the topology',
    next: ({ node }) => [`list the addresses on ${node}: ip address`],
  },
  dns: dnsAdvice,
  service: {
    cause: 'etcd.service is missing or masked',
    next: ({ node }) => [
      `if the unit is masked, on ${node}: systemctl unmask etcd`,
      `if the unit is missing: ${coordinator()} etcd install ${node}`,
    ],
  },
  files: {
    cause: 'files that etcd needs are missing, and the agent has no copy of them',
    next: reissueCertificates,
  },
  dataImmovable: {
    cause: 'the data cannot be moved aside, because it is read-only, immutable or a mount point',
    next: (context) => [
      `on ${context.node}: findmnt -T ${quotedDataDir(context)}/member   # must be rw, and mounted at or above the data directory`,
      `on ${context.node}: lsattr -a ${quotedDataDir(context)}   # remove an i flag with chattr -i`,
    ],
  },
  journalRoom: {
    cause: "the disk that holds the agent's state directory is full",
    next: runOnNode('df -h /var/lib/etcd-agent'),
  },
  quorum: { cause: 'too few other members are responding to continue safely', next: recoverQuorum },
  slowQuorum: slowReadsAdvice,
  room: {
    cause: 'there is not enough disk space for both the old and the new data',
    next: (context) => [
      `check disk usage on ${context.node}: df -h ${quotedDataDir(context)}`,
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
    next: watchEvents,
  },
  turn: { cause: 'another member may be about to stop, and only one can stop at a time', next: watchEvents },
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
} satisfies Partial<Record<WaitCause, AdviceEntry>>;
