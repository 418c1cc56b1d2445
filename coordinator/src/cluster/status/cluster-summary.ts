/** Derives the values that several findings, the tables or the live views share. This module has no side effects. */

import type { HealStatus, WaitReason } from '@etcd-agent/protocol';
import type { ExitCodeName } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { memberConnectivity } from '../members/probe-members.js';
import { type AlarmRow, alarmRows } from './alarms.js';
import { type LogArchiveStatus, logArchiveStatus } from './backups/archived-log.js';
import {
  agentMissedRestore,
  type SnapshotScheduleStatus,
  scheduledSnapshots,
} from './backups/scheduled-snapshots.js';
import { type UploadedSnapshots, uploadedSnapshots } from './backups/uploaded-snapshots.js';
import type { ClusterStatusInputs } from './gather.js';
import type { AgentReport, AgentStatusRow } from './gather-agents.js';
import { type LatencyRow, type SlowMember, slowMembers } from './latency.js';
import { leaderOf, type MemberRow, memberRows } from './members.js';
import { type Reachability, reachabilityRows } from './reachability.js';
import { type CertificateView, certificateRows } from './security/certificates.js';
import { diagnoseTlsTrust, type TlsTrustDiagnosis } from './security/trust.js';
import { countVoters, evaluateHealth, type VoterCounts } from './verdict.js';

export interface ClusterSummary {
  readonly facts: ClusterStatusInputs;
  readonly name: string;
  readonly record: ClusterRecord | undefined;
  /** The verdict on the members' health and the quorum. A finding can lower `ok` to `degraded`. */
  readonly availability: ExitCodeName;
  readonly quorum: VoterCounts;
  /** Whether reads time out, for the coordinator or for an agent, although the cluster still commits writes. */
  readonly readsTimeOut: boolean;
  readonly leader: string | undefined;
  readonly alarms: readonly AlarmRow[];
  readonly members: readonly MemberRow[];
  readonly agents: readonly AgentStatusRow[];
  /** Excludes the nodes that an operator has removed, as do `healing` and `latency`. */
  readonly reports: readonly AgentReport[];
  readonly healing: readonly HealStatus[];
  readonly latency: readonly LatencyRow[];
  readonly slowMembers: readonly SlowMember[];
  readonly reachability: readonly Reachability[];
  readonly snapshots: SnapshotScheduleStatus;
  /** Null if the topology has no S3 destination. */
  readonly uploads: UploadedSnapshots | null;
  /** Undefined without `snapshots.continuous`. */
  readonly archive: LogArchiveStatus | undefined;
  readonly certificates: readonly CertificateView[];
  readonly trust: TlsTrustDiagnosis;
}

export function clusterSummary(facts: ClusterStatusInputs): ClusterSummary {
  const { cluster, record, desired, observed, agents } = facts;
  const endpoints = observed?.endpoints ?? [];
  const reports = agents.reports.filter(({ node }) => isManagedNode(node, facts));
  const members = observedMembers(facts);
  // An adoption begins with no node taken.
  const quorum = countVoters(desired.length || cluster.nodeAddresses.length, members);
  const waits = agents.reports.flatMap(({ observation }) => observation.waiting);
  const alarms = observed === undefined ? [] : alarmRows(endpoints, waits, members);
  const commits = endpoints.some((each) => each.commits);
  const healing = reports
    .flatMap((report) => report.healing ?? [])
    .map((each) => withoutRefutedWaits(each, members, commits))
    .map((each) => withoutDisarmedAlarm(each, alarms));
  // The agents have a shorter timeout than the coordinator.
  const readsTimeOut = commits || healing.some(({ waiting }) => waiting.some(reportsCommits));
  const latency = reports.flatMap(({ node, latency }) => (latency ? [{ node, ...latency }] : []));
  const trust = trustOf(facts);
  const availability = evaluateHealth({
    bootstrapped: record !== undefined,
    isStale: facts.stale !== undefined,
    isPartlyAdopted: isPartlyAdopted(record),
    tlsHidesQuorum: trust.hidesQuorum,
    isOnlySlow: readsTimeOut,
    counts: quorum,
    anyResponds: endpoints.some(({ status }) => status !== undefined) || reports.length > 0,
    // Each of these is a finding with its own severity.
    allAgents: true,
    missing: 0,
    alarms: [],
    hasUrgentCertificate: false,
  });
  return {
    facts,
    name: cluster.topology.name,
    record,
    availability,
    quorum,
    readsTimeOut,
    leader: observed === undefined ? undefined : leaderOf(observed),
    alarms,
    members,
    agents: agents.rows,
    reports,
    healing,
    latency,
    slowMembers: slowMembers(latency),
    reachability: reachabilityRows(
      agents.reports.flatMap((report) => report.view ?? []),
      agents.reports.flatMap((report) => report.healing ?? []),
      members.filter(({ health }) => health === 'healthy').map(({ name }) => name),
    ),
    ...backupsOf(facts),
    certificates: certificateRows([...agents.certificates, ...facts.certificates], facts.at),
    trust,
  };
}

/** False if an operator has removed the node, or an adoption has not taken it yet. */
export function isManagedNode(node: string, { desired }: ClusterStatusInputs): boolean {
  return desired.some(({ name }) => name === node);
}

export function isPartlyAdopted(record: ClusterRecord | undefined): boolean {
  return record?.adoption?.stage === 'taking';
}

function observedMembers({ cluster, record, desired, observed }: ClusterStatusInputs): MemberRow[] {
  if (observed === undefined) return [];
  const listed = observed.members === undefined ? desired : cluster.nodeAddresses;
  return memberRows(listed, observed).map((row) =>
    isPartlyAdopted(record) && !desired.some(({ peerURL }) => row.peerURLs.includes(peerURL))
      ? { ...row, health: 'notTaken' }
      : row,
  );
}

function trustOf(facts: ClusterStatusInputs): TlsTrustDiagnosis {
  const { observed, agents } = facts;
  return diagnoseTlsTrust({
    members: memberConnectivity(observed?.endpoints ?? []),
    reported: agents.hashed.filter(({ node }) => isManagedNode(node, facts)),
    known: facts.knownCas,
    operatorRevoked: facts.operatorRevoked,
    agentCaOutdated: agents.caOutdated,
    rotation: facts.rotation,
    at: facts.at,
  });
}

function backupsOf(facts: ClusterStatusInputs): Pick<ClusterSummary, 'snapshots' | 'uploads' | 'archive'> {
  const { cluster, record, desired, agents } = facts;
  const settings = cluster.topology.snapshots;
  const views = agents.reports
    .flatMap(({ view }) => view ?? [])
    .filter((view) => !agentMissedRestore(view, record));
  const archives = new Map(
    agents.reports.flatMap(({ node, log }) => (log?.archive ? [[node, log.archive]] : [])),
  );
  return {
    snapshots: scheduledSnapshots(settings, views, facts.scheduleHistory),
    uploads: uploadedSnapshots(settings, facts.uploads),
    archive: settings?.continuous ? logArchiveStatus(desired, archives) : undefined,
  };
}

export function servingNodesOf({ members }: Pick<ClusterSummary, 'members'>): string[] {
  return members.filter(({ health }) => health === 'healthy').map(({ name }) => name);
}

/**
 * Ignores an agent's report on the quorum if the coordinator has just observed otherwise. The report can be stale, for
 * example after a restart or certificate renewal, and an older agent takes a slow cluster for one without a quorum.
 */
function withoutRefutedWaits(
  status: HealStatus,
  members: readonly MemberRow[],
  commits: boolean,
): HealStatus {
  const serves = members.some(({ name, health }) => name === status.node && health === 'healthy');
  const hasQuorum = commits || members.some(({ health }) => health === 'healthy');
  const isRefuted = (wait: WaitReason) =>
    wait.rule === 'readsTimeOut'
      ? !hasQuorum || (serves && !reportsCommits(wait))
      : wait.rule === 'quorumLost' && (serves || commits);
  return { ...status, waiting: status.waiting.filter((wait) => !isRefuted(wait)) };
}

function reportsCommits({ rule, evidence }: WaitReason): boolean {
  return rule === 'readsTimeOut' && evidence?.commits === true;
}

/** An agent reports NOSPACE until its next round, and its advice would discard history for no reason. */
function withoutDisarmedAlarm(status: HealStatus, alarms: readonly AlarmRow[]): HealStatus {
  if (alarms.some(({ type }) => type === 'NOSPACE')) return status;
  return { ...status, waiting: status.waiting.filter(({ rule }) => rule !== 'noSpace') };
}
