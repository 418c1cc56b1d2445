/** Determines which problems need an operator at this moment. `plan-notices.ts` decides when to report them. */
import {
  type ArchiveStatus,
  conditionOf,
  formatDuration,
  formatSlowness,
  isArchiveDegraded,
  isArchiveUnrestorable,
  isWaitRule,
  needsOperator,
  nodesWithRepeatedOutages,
  type ProblemType,
  problemTypes,
  thresholds,
  type WaitReason,
  webhookPolicy,
} from '@etcd-agent/protocol';
import {
  areUploadsOverdue,
  assessSnapshots,
  type LocalSnapshotFacts,
} from '../../../backup/snapshots/plan/overdue-backups.js';
import { isReachedByOthers, quorumLostRule } from '../../../heal/plan/maintenance/cluster-rules.js';
import type { ObservedState } from '../../../heal/plan/observed-state.js';

export interface ClusterProblem {
  /** The affected node. Omitted if the problem concerns the whole cluster. */
  readonly node?: string;
  readonly alarm?: string;
  readonly summary: string;
  readonly detail: string;
  /** Unless there is only one remedy, a read-only command that explains the problem. */
  readonly next: string;
  /** Extends the configured delay. */
  readonly delayMsMin?: number;
}

/** The current problems of one type. `unknown` neither reports nor resolves any. */
type Check = readonly ClusterProblem[] | 'unknown';

export interface ProblemInputs extends BackupFacts {
  /** The waits of the healing loop and of the reconciler. */
  readonly waiting: readonly WaitReason[];
  /** This host's addresses. Set only if the node's address is not among them. */
  readonly otherAddresses?: readonly string[];
  /** The age of the repair in progress, if any. */
  readonly repairMs: number | undefined;
  /** Whether a coordinator command is changing the cluster. */
  readonly isChanging: boolean;
  /** This node's certificates and CAs that `coordinator certs check` reports as urgent or expired. */
  readonly expiring: readonly { readonly name: string; readonly notAfter: string }[];
}

type WaitInputs = Pick<ProblemInputs, 'observed' | 'waiting'>;

export type ProblemChecks = Readonly<Record<ProblemType, Check>>;

/** A running member that serves no reads may be slow, and that verdict takes time. */
const slowVerdictMsMax = 90_000;
/** An ordinary start, as after a drain, first checks the WAL and the database. */
const startMsMax = 30_000;

const stalledDisk = fromWaits('diskStalled', (node) => `a disk on ${node} is stalled`);

const checks: Readonly<Record<ProblemType, (facts: ProblemInputs) => Check>> = {
  quorumLost: lostQuorum,
  nodeUnreachable: ({ observed }) => unreachableNodes(observed),
  repeatedOutages,
  repairBlocked: (facts) => unlessOutage(facts, blockedRepair(facts)),
  slowMember: (facts) => unlessOutage(facts, slowMember(facts.observed)),
  alarmActive: ({ observed }) => activeAlarms(observed),
  quotaFull: fullQuota,
  lowDiskSpace: fromWaits('lowDiskSpace', (node) => `${node} is running out of disk space`),
  diskStalled: stalledDisk,
  hostCloned: fromWaits('hostCloned', (node) => `a clone of ${node} is running on another host`),
  dataAtRisk: fromWaits('dataAtRisk', (node) => `${node} reports damaged or conflicting data`),
  backupDamaged: fromWaits('backupDamaged', (node) => `a backup on ${node} is damaged or has wrong data`),
  fileDamaged: fromWaits('fileDamaged', (node) => `the agent on ${node} has a damaged file`),
  snapshotDirUnavailable: fromWaits(
    'snapshotDirUnavailable',
    (node) => `${node} cannot use its snapshot directory`,
  ),
  restoreUnfinished: unfinishedRestore,
  rolledBack: fromWaits(
    'rolledBack',
    (node) => `${node} runs with its previous configuration`,
    (node) => `coordinator events --node ${node} --since 24h`,
  ),
  snapshotsOverdue,
  uploadsFailing,
  archiveDegraded,
  certificateExpiring: expiringCertificates,
};

export function findClusterProblems(facts: ProblemInputs): ProblemChecks {
  return Object.fromEntries(problemTypes.map((type) => [type, findProblems(type, facts)])) as ProblemChecks;
}

/** The other checks need the disk or a recent observation, so their problems keep their state. */
export function findProblemsDuringStall(facts: WaitInputs): ProblemChecks {
  const unknown = Object.fromEntries(problemTypes.map((type): [ProblemType, Check] => [type, 'unknown']));
  return { ...(unknown as ProblemChecks), diskStalled: stalledDisk(facts) };
}

function findProblems(type: ProblemType, facts: ProblemInputs): Check {
  const { localNode, pause } = facts.observed;
  // A removed node resolves its problems, because it can no longer observe their end.
  if (localNode.removedBy !== undefined) return [];
  const planned = { change: facts.isChanging, pause: pause !== undefined };
  if (webhookPolicy(type).mutedBy.some((work) => planned[work])) return 'unknown';
  return withReportingHost(checks[type](facts), facts);
}

/** The node's name alone would point to the original if this host is a clone that cannot reach it. */
function withReportingHost(check: Check, { observed, otherAddresses }: ProblemInputs): Check {
  if (check === 'unknown' || otherAddresses === undefined) return check;
  const address = otherAddresses.find((each) => !/^(127\.|::1$|fe80:)/.test(each)) ?? 'another address';
  const host = `the host at ${address} may be a clone of ${observed.localNode.node}`;
  return check.map((problem) => ({ ...problem, summary: `${host}, and reports: ${problem.summary}` }));
}

/** The members that are down are part of the outage. They are reported if they stay down after it. */
function unlessOutage(facts: ProblemInputs, check: Check): Check {
  const outage = lostQuorum(facts);
  return outage !== 'unknown' && outage.length > 0 ? 'unknown' : check;
}

function waitsOfType(type: ProblemType, waiting: readonly WaitReason[]): WaitReason[] {
  return waiting.filter((wait) => isWaitRule(wait.rule) && conditionOf(wait).webhook === type);
}

/** Returns a check that reports this node's waits of one type as a single problem. */
function fromWaits(
  type: ProblemType,
  summary: (node: string) => string,
  next = (node: string) => `coordinator explain ${node}`,
): (facts: WaitInputs) => Check {
  return ({ observed, waiting }) => {
    const { node } = observed.localNode;
    const reasons = waitsOfType(type, waiting)
      .filter(needsOperator)
      .map(({ reason }) => reason);
    if (reasons.length === 0) return [];
    return [{ node, summary: summary(node), detail: reasons.join('; '), next: next(node) }];
  };
}

/** An agent that cannot reach etcd still knows that there is a quorum if another agent's member serves reads. */
function hasQuorum({ cluster, peers }: ObservedState): boolean {
  return cluster.kind === 'known' || peers.some((peer) => peer.kind === 'up' && peer.view.etcd === 'healthy');
}

function lostQuorum({ observed, isChanging }: ProblemInputs): Check {
  const { cluster, localNode, peers } = observed;
  if (hasQuorum(observed)) return [];
  if (cluster.kind === 'unknown' && cluster.quorum !== undefined)
    return cluster.quorum === 'undecided' ? 'unknown' : [];
  const isPlannedOutage = isChanging && (localNode.underOperation !== undefined || peers.length < 2);
  // The rule is evaluated directly, because an earlier rule can keep it out of the healing plan.
  if (isPlannedOutage || quorumLostRule(observed).kind === 'nothing') return 'unknown';
  const unreachable = peers
    .filter(({ kind, node }) => kind === 'silent' && !localNode.removed.includes(node))
    .map(({ node }) => node);
  return [
    {
      // An agent that reaches no other agent cannot tell an outage from a partition that isolates only its own host.
      summary:
        unreachable.length > 0 && !peers.some(({ kind }) => kind === 'up')
          ? `etcd has no quorum, or ${localNode.node} is cut off from it`
          : 'etcd has no quorum and cannot accept writes',
      detail:
        unreachable.length === 0
          ? 'every agent responds, but too few etcd members do'
          : `${localNode.node} cannot reach the agents on ${unreachable.join(', ')}`,
      next: 'coordinator status',
    },
  ];
}

/** An agent without a quorum may be the one that is cut off, so it does not blame the others. */
function unreachableNodes({ cluster, peers, localNode, drain }: ObservedState): Check {
  if (cluster.kind === 'unknown') return 'unknown';
  return peers
    .filter(({ node }) => !localNode.removed.includes(node) && node !== drain?.node)
    .flatMap((peer): ClusterProblem[] => {
      const { node } = peer;
      const members = cluster.members.filter((member) => member.node === node);
      const isServing = members.some(({ id }) => cluster.healthy.includes(id));
      const problem = (summary: string, detail: string) => [
        { node, summary, detail, next: 'coordinator status' },
      ];
      if (isReachedByOthers(peer, peers))
        return problem(
          `${node} is unreachable from ${localNode.node}`,
          'another agent reaches it, so check the network between the two hosts',
        );
      if (peer.kind === 'silent')
        return problem(
          `${node} is unreachable`,
          isServing
            ? 'its etcd member is serving, but its agent does not respond'
            : 'neither its agent nor its etcd member responds',
        );
      // An agent without a spec responds, but it neither monitors its member nor knows the webhook.
      if (peer.view.generation > 0 || members.length === 0) return [];
      return problem(
        isServing ? `the member on ${node} is not managed` : `the member on ${node} is down`,
        'its agent responds, but has no usable configuration',
      );
    });
}

function repeatedOutages({ waiting }: ProblemInputs): Check {
  return waiting.flatMap((wait) =>
    nodesWithRepeatedOutages([wait]).map((node) => ({
      node,
      summary: `${node} has repeated outages`,
      detail: wait.reason,
      next: `coordinator explain ${node}`,
    })),
  );
}

function blockedRepair({ observed, waiting, repairMs }: ProblemInputs): Check {
  const { localNode, own, latency, service, peers } = observed;
  const problem = (detail: string, delayMsMin = 0): ClusterProblem[] => [
    {
      node: localNode.node,
      summary: `the agent on ${localNode.node} cannot repair its member without help`,
      detail,
      next: `coordinator explain ${localNode.node}`,
      delayMsMin,
    },
  ];
  const waits = waitsOfType('repairBlocked', waiting);
  const blocked = waits.find(needsOperator);
  const isDrained = observed.drain?.node === localNode.node;
  const stop = waits.find(
    ({ rule, cause }) => rule === 'startEtcd' && (cause === 'stoppedByHand' || cause === 'mode'),
  );
  if (stop !== undefined && service.stoppedCleanly && !isDrained && (blocked ?? stop) === stop)
    return [
      {
        node: localNode.node,
        summary: `etcd was stopped on ${localNode.node}`,
        detail: stop.reason,
        next: `coordinator restart ${localNode.node}`,
      },
    ];
  if (blocked !== undefined) return problem(blocked.reason);
  if (!hasQuorum(observed) || localNode.underOperation !== undefined) return 'unknown';
  if (repairMs !== undefined)
    return repairMs > thresholds.repair.overdueMs
      ? problem(`the repair began ${formatDuration(repairMs)} ago`)
      : 'unknown';
  if ('healthy' in own && own.healthy) return [];
  if (isDrained) return 'unknown';
  const isRunning = service.kind === 'active';
  // Reads also time out on a member that is slow. A slow leader has the same effect, but on all of its followers.
  const slowLeader = latency.peers.find((peer) => peer.latency.isLeader && peer.latency.slow !== null);
  const isLeaderAtFault =
    slowLeader !== undefined &&
    !peers.some(
      (peer) => peer.node !== slowLeader.node && peer.kind === 'up' && peer.view.etcd === 'healthy',
    );
  if (isRunning && (latency.own.slow !== null || isLeaderAtFault)) return 'unknown';
  // A member that stays down needs an operator even if the agent keeps trying.
  return problem(
    waits[0]?.reason ?? 'etcd is not serving requests',
    isRunning ? slowVerdictMsMax : startMsMax,
  );
}

function slowMember({ localNode, latency }: ObservedState): Check {
  const { slow, delayMs, isLeader } = latency.own;
  // A restart of the agent or of etcd must not resolve the problem before there is a new verdict.
  if (slow === null) return delayMs === null ? 'unknown' : [];
  return [
    {
      node: localNode.node,
      summary: formatSlowness(localNode.node, slow),
      detail: isLeader ? 'it is the leader, so it can delay every write' : 'it is not the leader',
      next: `coordinator explain ${localNode.node}`,
    },
  ];
}

function activeAlarms({ cluster }: ObservedState): Check {
  if (cluster.kind === 'unknown') return 'unknown';
  return [...new Set(cluster.alarms.map(({ type }) => type))].map((alarm) => ({
    alarm,
    summary: `the ${alarm} alarm is active`,
    detail: 'etcd rejects writes until the alarm is disarmed',
    next: 'coordinator alarm list',
  }));
}

/** The wait's own reason is not quoted, because it names the applications' key prefixes. */
function fullQuota({ observed, waiting }: ProblemInputs): Check {
  if (waitsOfType('quotaFull', waiting).length === 0)
    return observed.cluster.kind === 'unknown' ? 'unknown' : [];
  const summary = 'the database is near its quota';
  return [{ summary, detail: 'the agents cannot free enough space', next: 'coordinator status' }];
}

function unfinishedRestore({ observed }: ProblemInputs): Check {
  if (observed.localNode.underOperation === undefined) return [];
  const summary = 'a restore or recovery has not finished';
  return [{ summary, detail: 'healing is suspended', next: 'coordinator status' }];
}

function expiringCertificates({ observed: { localNode }, expiring }: ProblemInputs): Check {
  if (expiring.length === 0) return [];
  return [
    {
      node: localNode.node,
      summary: `certificates on ${localNode.node} expire soon or have expired`,
      detail: expiring.map(({ name, notAfter }) => `${name}: ${notAfter}`).join(', '),
      next: 'coordinator certs check',
    },
  ];
}

interface BackupFacts {
  readonly observed: ObservedState;
  /** Undefined without `snapshots.continuous`. */
  readonly archive?: Pick<ArchiveStatus, 'lagMs' | 'problem'> | undefined;
  /** Undefined without a snapshot schedule. */
  readonly backups:
    | (Omit<LocalSnapshotFacts, 'isFailing'> & {
        /** The error of this agent's latest snapshot, if that failed. */
        readonly failure: string | undefined;
        /** Undefined without an S3 destination. */
        readonly uploads:
          | {
              readonly isConfigured: boolean;
              readonly failure: { readonly forMs: number; readonly message: string } | null;
            }
          | undefined;
      })
    | undefined;
}

function snapshotsOverdue({ observed, backups }: BackupFacts): Check {
  if (backups === undefined) return [];
  const { failure } = backups;
  const { newestMs, isRecent, isOverdue } = assessSnapshots(observed, {
    ...backups,
    isFailing: failure !== undefined,
  });
  // Only a new snapshot resolves the problem. Without a quorum, missing snapshots are only a symptom.
  if (isRecent) return [];
  if (!isOverdue || observed.cluster.kind === 'unknown') return 'unknown';
  const newest = Number.isFinite(newestMs)
    ? `the newest is ${formatDuration(newestMs)} old`
    : 'none has succeeded';
  return [
    { summary: 'scheduled snapshots are overdue', detail: failure ?? newest, next: 'coordinator status' },
  ];
}

function uploadsFailing({ observed: { localNode }, backups }: BackupFacts): Check {
  if (backups?.uploads === undefined) return [];
  const failure = backups.uploads.isConfigured
    ? backups.uploads.failure
    : { forMs: backups.unchangedMs, message: 'it has no S3 credentials' };
  if (failure === null) return [];
  if (!areUploadsOverdue(backups.everyMs, failure.forMs)) return 'unknown';
  const summary = `${localNode.node} cannot upload snapshots`;
  return [{ node: localNode.node, summary, detail: failure.message, next: 'coordinator status' }];
}

function archiveDegraded({ observed: { localNode }, archive }: BackupFacts): Check {
  if (archive === undefined) return [];
  const { lagMs, problem } = archive;
  // A restarted agent measures the lag from zero, which must not resolve a failure that continues.
  if (!isArchiveDegraded(archive)) return problem === null ? [] : 'unknown';
  const state = isArchiveUnrestorable(problem) ? 'cannot be restored' : `is ${formatDuration(lagMs)} behind`;
  const detail = problem?.text ?? 'archiving is not keeping up with the writes';
  return [
    {
      node: localNode.node,
      summary: `the log archive on ${localNode.node} ${state}`,
      detail,
      next: 'coordinator status',
    },
  ];
}
