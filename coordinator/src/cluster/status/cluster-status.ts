/** Computes the cluster status independently of the output format. This module has no side effects. */

import { type EtcdErrorKind, effectiveQuota, type Member } from '@etcd-agent/etcd';
import type { HealStatus, Waiting } from '@etcd-agent/protocol';
import type { ExitName } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { adviceOnNodes, forClusterWithQuorum, withoutHangWait } from '../agents/node-advice.js';
import { findMemberEntry } from '../members/plan/member-states.js';
import { contactsOf } from '../members/probe-members.js';
import { type AlarmRow, alarmRows } from './alarms.js';
import { type ArchivedLog, archivedLog } from './backups/archived-log.js';
import type { DiskBudgetRow } from './backups/disk-budgets.js';
import { missedRestore, scheduledSnapshots } from './backups/scheduled-snapshots.js';
import { type UploadedSnapshots, uploadedSnapshots } from './backups/uploaded-snapshots.js';
import type { AgentRow, RewrittenFileRow, StatusFacts } from './gather.js';
import { type LatencyRow, type SlowMember, slowMembers } from './latency.js';
import { leaderOf, type MemberRow, memberRows } from './members.js';
import { type NearQuota, nearQuota } from './near-quota.js';
import { reachabilityRows } from './reachability.js';
import { type CertificateView, certificateExit, certificateRows } from './security/certificates.js';
import { type HardeningItem, hardeningItems } from './security/hardening.js';
import type { Trust } from './security/trust.js';
import { diagnoseTrust, remedyFor } from './security/trust.js';
import { isPartlyApplied } from './unfinished-change.js';
import { countVoters, type VoterCounts, verdictOf } from './verdict.js';

type NodeFinding = { readonly node: string; readonly reason: string };

export interface ClusterStatus {
  readonly name: string;
  readonly record: ClusterRecord | undefined;
  /** The overall result, which also determines the exit code. */
  readonly verdict: ExitName;
  readonly quorum: VoterCounts;
  /** Whether reads time out, for the coordinator or for an agent, although the cluster still commits writes. */
  readonly readsTimeOut: boolean;
  readonly leader: string | undefined;
  readonly alarms: readonly AlarmRow[];
  readonly members: readonly MemberRow[];
  readonly agents: readonly AgentRow[];
  /** Nodes that should be voting members but are not. */
  readonly withoutVoter: readonly string[];
  /** The first node that has a problem. */
  readonly unwell: string | undefined;
  readonly healing: readonly HealStatus[];
  /** Does not affect the verdict. */
  readonly rewrittenFiles: readonly RewrittenFileRow[];
  readonly advice: ReturnType<typeof adviceOnNodes>;
  readonly reachability: ReturnType<typeof reachabilityRows>;
  readonly snapshots: ReturnType<typeof scheduledSnapshots>;
  /** Null if the topology has no S3 destination. */
  readonly uploads: UploadedSnapshots | null;
  /** Undefined without `snapshots.continuous`. */
  readonly archive?: ArchivedLog | undefined;
  readonly diskBudgets: readonly DiskBudgetRow[];
  /** Undefined if the topology has no webhook. Does not affect the verdict. */
  readonly webhook: StatusFacts['webhook'];
  readonly certificates: readonly CertificateView[];
  readonly trust: Trust;
  readonly hardening: readonly HardeningItem[];
  readonly rotation: StatusFacts['rotation'];
  readonly authDrift: StatusFacts['authDrift'];
  readonly stale: StatusFacts['stale'];
  readonly unfinished: StatusFacts['unfinished'];
  /** Set if these nodes were down when the quota was raised to `bytes`. They would raise NOSPACE too early. */
  readonly missedQuota?: { readonly nodes: readonly string[]; readonly bytes: number } | undefined;
  readonly latency: readonly LatencyRow[];
  readonly slowMembers: readonly SlowMember[];
  /** Does not affect the verdict. */
  readonly nearQuota?: NearQuota | undefined;
  readonly lowDisks: readonly NodeFinding[];
  /** Does not affect the verdict, because each member may have recovered. */
  readonly recentCrashes: readonly NodeFinding[];
  /** Members that can serve reads but failed the test write. */
  readonly failedWrites: readonly {
    readonly node: string;
    readonly kind: EtcdErrorKind;
    readonly reason: string;
  }[];
}

export function clusterStatus(facts: StatusFacts): ClusterStatus {
  const { cluster, record, wanted, observed, agents, stale, unfinished } = facts;
  const { topology, nodeAddresses } = cluster;
  const listed = observed?.members === undefined ? wanted : nodeAddresses;
  const isTaking = record?.adoption?.stage === 'taking';
  const members = (observed === undefined ? [] : memberRows(listed, observed)).map((row) =>
    isTaking && !wanted.some(({ peerURL }) => row.peerURLs.includes(peerURL))
      ? { ...row, health: 'notTaken' as const }
      : row,
  );
  const quorum = countVoters(wanted.length, members);
  const alarms = observed === undefined ? [] : alarmRows(observed.endpoints, agents.waiting, members);
  const isWanted = (name: string) => wanted.some((each) => each.name === name);
  const missing = wanted.filter(
    (each) => observed?.members !== undefined && !isVoter(each, observed.members),
  );
  const wantedAgents = agents.rows.filter(({ name }) => isWanted(name));
  const commits = observed?.endpoints.some((each) => each.commits) === true;
  const healing = agents.healing
    .filter(({ node }) => isWanted(node))
    .map((each) => withoutRefutedWaits(each, members, commits))
    .map((each) => withoutDisarmedAlarm(each, alarms));
  // The agents have a shorter timeout than the coordinator.
  const readsTimeOut = commits || healing.some(({ waiting }) => waiting.some(reportsCommits));
  const serving = members.filter(({ health }) => health === 'healthy').map(({ name }) => name);
  const certificates = certificateRows([...agents.certificates, ...facts.certificates], facts.at);
  const failedWrites = (observed?.endpoints ?? []).flatMap(({ name, writeError }) =>
    writeError === undefined ? [] : [{ node: name, kind: writeError.kind, reason: writeError.reason }],
  );
  const trust = diagnoseTrust({
    members: contactsOf(observed?.endpoints ?? []),
    reported: agents.hashed.filter(({ node }) => isWanted(node)),
    known: facts.knownCas,
    operatorRevoked: facts.operatorRevoked,
    agentCaOutdated: agents.caOutdated,
    rotation: facts.rotation,
    at: facts.at,
  });
  const currentViews = agents.views.filter((view) => !missedRestore(view, record));
  const snapshots = scheduledSnapshots(topology.snapshots, currentViews, facts.scheduleHistory);
  const uploads = uploadedSnapshots(topology.snapshots, facts.uploads);
  const archive = agents.archives && archivedLog(wanted, agents.archives);
  const lowDisks = healing.flatMap(({ node, waiting }) =>
    waiting.filter(({ rule }) => rule === 'lowDiskSpace').map(({ reason }) => ({ node, reason })),
  );
  const latency = (agents.latency ?? []).filter(({ node }) => isWanted(node));
  const slow = slowMembers(latency);
  const advised = healing.map((each) =>
    slow.some(({ node }) => node === each.node) ? withoutHangWait(each) : each,
  );
  const missedQuota = missedQuotaChange(facts);
  const unwell = [
    ...missing,
    ...members.filter(({ health }) => health !== 'healthy'),
    ...wantedAgents.filter(({ connected }) => !connected),
  ].find(({ name }) => nodeAddresses.some((each) => each.name === name));
  return {
    name: topology.name,
    record,
    verdict: verdictOf({
      bootstrapped: record !== undefined,
      isStale: stale !== undefined,
      isTaking,
      isUnfinished:
        (unfinished !== undefined && isPartlyApplied(unfinished, record)) ||
        missedQuota !== undefined ||
        healing.some((each) => missedEndOfRestore(each, record)),
      tlsHidesQuorum: trust.hidesQuorum,
      trustDiffers: trust.next.length > 0,
      writesFail: failedWrites.length > 0,
      authChanged: facts.authDrift !== undefined,
      snapshotsOverdue: snapshots.overdue || uploads?.overdue === true,
      archiveDegraded: archive?.degraded === true,
      diskSpaceLow: lowDisks.length > 0,
      anySlow: slow.length > 0,
      isOnlySlow: readsTimeOut,
      counts: quorum,
      anyAnswers:
        observed?.endpoints.some((view) => view.status !== undefined) === true ||
        wantedAgents.some(({ connected }) => connected),
      allAgents: wantedAgents.every(({ connected }) => connected),
      missing: missing.length,
      alarms,
      // Also report the cluster as degraded while it may still trust a compromised CA.
      certificateEnds: certificateExit(certificates) !== 'ok' || facts.rotation?.stolen === true,
    }),
    quorum,
    readsTimeOut,
    leader: observed === undefined ? undefined : leaderOf(observed),
    alarms,
    members,
    agents: agents.rows,
    withoutVoter: missing.map(({ name }) => name),
    unwell: unwell?.name ?? failedWrites[0]?.node ?? slow[0]?.node ?? lowDisks[0]?.node,
    healing,
    rewrittenFiles: agents.rewrittenFiles.filter(({ node }) => isWanted(node)),
    advice:
      record === undefined || stale !== undefined
        ? []
        : adviceOnNodes(advised, nodeAddresses, (node) => remedyFor(node, trust))
            // The agents only watch because of the adoption, not because of the topology.
            .filter(({ situation }) => !isTaking || situation !== 'mode')
            // That advice would discard history, or suggest a quota that is based on the previous one.
            .filter(({ situation }) => missedQuota === undefined || !aboutQuota.includes(situation))
            .map((each) => (quorum.healthy > 0 ? forClusterWithQuorum(each) : each)),
    reachability: reachabilityRows(agents.views, agents.healing, serving),
    snapshots,
    uploads,
    archive,
    diskBudgets: agents.diskBudgets ?? [],
    webhook: facts.webhook,
    certificates,
    trust,
    hardening: isTaking
      ? []
      : hardeningItems({
          cluster,
          adopted: agents.adopted,
          certificates: agents.hashed,
          caKeyFiles: agents.caKeyFiles ?? [],
          v2: facts.v2,
        }),
    rotation: facts.rotation,
    authDrift: facts.authDrift,
    stale,
    unfinished,
    failedWrites,
    missedQuota,
    nearQuota: nearQuota(observed?.endpoints ?? [], effectiveQuota(topology.etcd)),
    latency,
    slowMembers: slow,
    lowDisks,
    recentCrashes: healing.flatMap(({ node, seen }) =>
      seen.filter(({ what }) => what === 'crashes').map(({ text }) => ({ node, reason: text })),
    ),
  };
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
  const isRefuted = (wait: Waiting) =>
    wait.rule === 'readsTimeOut'
      ? !hasQuorum || (serves && !reportsCommits(wait))
      : wait.rule === 'quorumLost' && (serves || commits);
  return { ...status, waiting: status.waiting.filter((wait) => !isRefuted(wait)) };
}

function reportsCommits({ rule, evidence }: Waiting): boolean {
  return rule === 'readsTimeOut' && evidence?.commits === true;
}

const aboutQuota: readonly string[] = ['noSpace', 'quotaFull', 'noRetention'];

function missedQuotaChange({ cluster, record, wanted, agents }: StatusFacts): ClusterStatus['missedQuota'] {
  const bytes = effectiveQuota(cluster.topology.etcd);
  const nodes = (agents.olderSpecs ?? [])
    .filter(
      ({ etcd, cluster }) => cluster.bootstrapId === record?.bootstrapId && effectiveQuota(etcd) < bytes,
    )
    .map(({ node }) => node)
    .filter((node) => wanted.some(({ name }) => name === node));
  return nodes.length === 0 || record?.rollout !== undefined ? undefined : { nodes: nodes.sort(), bytes };
}

/** An agent reports NOSPACE until its next round, and its advice would discard history for no reason. */
function withoutDisarmedAlarm(status: HealStatus, alarms: readonly AlarmRow[]): HealStatus {
  if (alarms.some(({ type }) => type === 'NOSPACE')) return status;
  return { ...status, waiting: status.waiting.filter(({ rule }) => rule !== 'noSpace') };
}

/** Such an agent still suspends healing, even if its member is healthy. */
function missedEndOfRestore({ view, waiting }: HealStatus, record: ClusterRecord | undefined): boolean {
  const isOutdated =
    record !== undefined && record.underWay === undefined && view.generation < record.generation;
  return isOutdated && waiting.some(({ rule }) => rule === 'operation');
}

function isVoter(nodeAddress: NodeAddress, members: readonly Member[]): boolean {
  return findMemberEntry(nodeAddress, members)?.role === 'voter';
}
