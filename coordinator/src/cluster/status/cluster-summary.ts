/** Derives the values that several findings, the tables or the live views share. This module has no side effects. */

import { countVoters, type EtcdErrorKind, evaluateHealth, type VoterCounts } from '@etcd-agent/etcd';
import type { HealStatus } from '@etcd-agent/protocol';
import { mergeOutages, type Outage } from '@etcd-agent/protocol';
import type { ExitCodeName } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { type EndpointView, memberConnectivity } from '../members/probe-members.js';
import { type AlarmRow, alarmRows } from './alarms.js';
import { type LogArchiveStatus, logArchiveStatus } from './backups/archived-log.js';
import type { DiskBudgetRow } from './backups/disk-budgets.js';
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
import {
  degradingConditions,
  mayBeRunning,
  type NodeState,
  nodeStates,
  reportsCommits,
} from './node-states.js';
import { type Reachability, reachabilityRows } from './reachability.js';
import { type CertificateView, certificateRows } from './security/certificates.js';
import { type HardeningItem, hardeningItems } from './security/hardening.js';
import { diagnoseTlsTrust, type TlsTrustDiagnosis } from './security/trust.js';

interface FailedWrite {
  readonly node: string;
  readonly kind: EtcdErrorKind;
  readonly reason: string;
}

export interface ClusterSummary {
  readonly facts: ClusterStatusInputs;
  readonly name: string;
  readonly record: ClusterRecord | undefined;
  /** The verdict on the members' health and the quorum. A problem can lower `ok` to `degraded`. */
  readonly availability: ExitCodeName;
  readonly quorum: VoterCounts;
  /** False if the quorum is lost, and also if it is unknown. */
  readonly hasQuorum: boolean;
  /** Whether every read from this host timed out, although an agent's read succeeded. */
  readonly isQuorumDisputed: boolean;
  /** Whether every node has a serving voter and a connected agent. */
  readonly isWhole: boolean;
  readonly rejectsWrites: boolean;
  readonly failedWrites: readonly FailedWrite[];
  /** Whether reads time out, for the coordinator or for an agent, although the cluster still commits writes. */
  readonly readsTimeOut: boolean;
  readonly leader: string | undefined;
  readonly alarms: readonly AlarmRow[];
  readonly members: readonly MemberRow[];
  readonly nodes: readonly NodeState[];
  readonly agents: readonly AgentStatusRow[];
  /** Excludes the nodes that an operator has removed, as do `healing` and `latency`. */
  readonly reports: readonly AgentReport[];
  readonly healing: readonly HealStatus[];
  readonly conditions: ReturnType<typeof degradingConditions>;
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
  readonly diskBudgets: readonly DiskBudgetRow[];
  /** The last 24 hours, oldest first. */
  readonly outages: readonly Outage[];
  /** The node whose host may be down on purpose. */
  readonly drain: { readonly node: string; readonly until: string } | null;
  readonly hardening: readonly HardeningItem[];
}

export function clusterSummary(facts: ClusterStatusInputs): ClusterSummary {
  const { cluster, record, desired, observed, agents } = facts;
  const endpoints = observed?.endpoints ?? [];
  const reports = agents.reports.filter(({ node }) => isManagedNode(node, facts));
  const members = observedMembers(facts);
  const serving = members.filter(({ health }) => health === 'healthy' || health === 'unreachable');
  // An adoption begins with no node taken.
  const quorum = countVoters(
    desired.length || cluster.nodeAddresses.length,
    members.map((row) => (serving.includes(row) ? { ...row, health: 'healthy' } : row)),
  );
  const waits = agents.reports.flatMap(({ observation }) => observation.waiting);
  const alarms = observed === undefined ? [] : alarmRows(endpoints, waits, members);
  const nodes = nodeStates(
    facts,
    alarms.some(({ type }) => type === 'NOSPACE'),
  );
  // The agents have a shorter timeout than the coordinator.
  const readsTimeOut =
    endpoints.some(({ commits }) => commits) || nodes.some((node) => node.waits.some(reportsCommits));
  const latency = reports.flatMap(({ node, latency }) => (latency ? [{ node, ...latency }] : []));
  const trust = trustOf(facts, nodes);
  const healthy = endpoints.filter(({ health }) => health.kind === 'healthy');
  const hasQuorum = serving.length > 0 || readsTimeOut;
  const isQuorumDisputed = !hasQuorum && (facts.disputedReads?.length ?? 0) > 0;
  const health = evaluateHealth({
    bootstrapped: record !== undefined,
    isStale: facts.stale !== undefined,
    isPartlyAdopted: isPartlyAdopted(record),
    tlsHidesQuorum: trust.hidesQuorum,
    isOnlySlow: readsTimeOut,
    counts: quorum,
    // A retired host knows nothing about the quorum.
    anyResponds:
      !(facts.stale !== undefined && 'retired' in facts.stale) &&
      (endpoints.some(({ status }) => status !== undefined) || reports.length > 0),
    allAgents: reports.length === nodes.length,
    missing: nodes.filter(({ isVoter }) => !isVoter).length,
    alarms,
    hasUrgentCertificate: false,
  });
  return {
    facts,
    name: cluster.topology.name,
    record,
    availability: isQuorumDisputed ? 'degraded' : health,
    quorum,
    hasQuorum,
    isQuorumDisputed,
    isWhole: nodes.every(({ serves, isVoter, report }) => serves && isVoter && report !== undefined),
    rejectsWrites:
      alarms.length > 0 ||
      (healthy.length > 0 && healthy.every(({ writeError }) => writeError !== undefined)),
    failedWrites: failedWrites(endpoints, serving, alarms),
    readsTimeOut,
    leader: observed === undefined ? undefined : leaderOf(observed),
    alarms,
    members,
    nodes,
    agents: agents.rows,
    reports,
    healing: nodes.flatMap(({ report, waits }) =>
      report?.healing ? { ...report.healing, waiting: [...waits] } : [],
    ),
    conditions: record === undefined ? [] : nodes.flatMap(degradingConditions),
    latency,
    slowMembers: slowMembers(latency),
    reachability: reachabilityRows(
      agents.reports.flatMap((report) => report.view ?? []),
      agents.reports.flatMap((report) => report.healing ?? []),
      namesOf(serving),
    ),
    ...backupsOf(facts),
    diskBudgets: agents.reports.flatMap(({ node, diskBudget }) =>
      diskBudget ? [{ node, ...diskBudget }] : [],
    ),
    certificates: certificateRows([...agents.certificates, ...facts.certificates], facts.at),
    trust,
    outages: mergeOutages(agents.reports),
    drain: drainOf(reports, facts.at),
    hardening: isPartlyAdopted(record) ? [] : hardeningOf(facts),
  };
}

export function namesOf(nodes: readonly { readonly name: string }[]): string[] {
  return nodes.map(({ name }) => name);
}

/** A node's own agent knows first when its drain has ended. */
function drainOf(reports: readonly AgentReport[], at: Date): ClusterSummary['drain'] {
  const [drain] = reports
    .flatMap((report) => report.drain ?? [])
    .filter(({ node }) => !reports.some((report) => report.node === node && report.drain === null));
  if (drain === undefined) return null;
  const untilMs = Math.round((at.getTime() + drain.remainingMs) / 1_000) * 1_000;
  return { node: drain.node, until: new Date(untilMs).toISOString() };
}

/** The manual's paging rule reads this list, so it covers every case in which a cluster with a quorum accepts no writes. */
function failedWrites(
  endpoints: readonly EndpointView[],
  serving: readonly MemberRow[],
  [alarm]: readonly AlarmRow[],
): FailedWrite[] {
  const onAll = (kind: FailedWrite['kind'], reason: string) =>
    serving.map(({ name }) => ({ node: name, kind, reason }));
  if (alarm !== undefined) return onAll('alarmed', `a ${alarm.type} alarm is active`);
  if (serving.every(({ health }) => health === 'unreachable'))
    return onAll('unreachable', 'this host cannot reach the client port');
  return endpoints.flatMap(({ name, writeError }) =>
    writeError === undefined ? [] : { node: name, ...writeError },
  );
}

/** False if an operator has removed the node, or an adoption has not taken it yet. */
function isManagedNode(node: string, { desired }: ClusterStatusInputs): boolean {
  return desired.some(({ name }) => name === node);
}

export function isPartlyAdopted(record: ClusterRecord | undefined): boolean {
  return record?.adoption?.stage === 'taking';
}

function observedMembers({
  cluster,
  record,
  desired,
  observed,
  agentReads,
}: ClusterStatusInputs): MemberRow[] {
  if (observed === undefined) return [];
  const listed = observed.members === undefined ? desired : cluster.nodeAddresses;
  return memberRows(listed, observed).map((row) => {
    if (agentReads?.includes(row.name)) return { ...row, health: 'unreachable' };
    const isTaken = !isPartlyAdopted(record) || desired.some(({ peerURL }) => row.peerURLs.includes(peerURL));
    return isTaken ? row : { ...row, health: 'notTaken' };
  });
}

function trustOf(facts: ClusterStatusInputs, nodes: readonly NodeState[]): TlsTrustDiagnosis {
  const { observed, agents } = facts;
  const stopped = namesOf(nodes.filter((node) => !mayBeRunning(node)));
  return diagnoseTlsTrust({
    members: memberConnectivity(observed?.endpoints ?? []).map((member) =>
      stopped.includes(member.node) ? { ...member, tlsError: undefined } : member,
    ),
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

function hardeningOf({ cluster, agents, v2 }: ClusterStatusInputs): readonly HardeningItem[] {
  const caKeyFiles = agents.reports.map(({ node, caKeyFiles }) => ({ node, paths: caKeyFiles ?? [] }));
  return hardeningItems({ cluster, adopted: agents.adopted, certificates: agents.hashed, caKeyFiles, v2 });
}
