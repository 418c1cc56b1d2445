/**
 * Finds the nodes that still have cluster data and ranks them by how up to date they are.
 *
 * A member learns of a commit after the client does, and stores its commit index lazily. Acknowledged writes can
 * therefore be anywhere in its log, so a recovery keeps the whole log, and ranks the logs as a raft election does.
 */
import { compareRaftPositions, isWalBehind, type WalPosition } from '@etcd-agent/etcd';
import type { DiskReport, ReportedMember } from '@etcd-agent/protocol';
import type { ObservedNode, RecoveryInputs } from './inputs.js';

export interface SurvivingMember extends MemberData {
  /** The last log index that a recovery from this member keeps. */
  readonly keptIndex: string;
  /**
   * Why the agent cannot replay the WAL with a temporary etcd, or null if it can. Without a replay, only the member's
   * own etcd can apply entries, and it stops at the commit index.
   */
  readonly replayBlocker: 'learner' | null;
  /** The error with which etcd keeps rejecting this data. Such a member is the last choice. */
  readonly startError?: string | undefined;
}

interface MemberData {
  readonly node: string;
  readonly memberId: string;
  /**
   * The state of etcd on this node. `runs` means that etcd is responding. `silent` means that etcd started without
   * quorum: it is not serving requests, and may still be loading its data. If etcd is not responding, the other
   * fields are read from disk.
   */
  readonly etcd: 'runs' | 'silent' | 'stopped';
  /**
   * The store revision. If etcd is not responding, the revision is read from the database file and may lag behind the
   * WAL.
   */
  readonly revision: string;
  /** The highest log index known to be committed on this member. */
  readonly committed: string;
  /** The term and index of the last log entry. */
  readonly lastTerm: string;
  readonly lastIndex: string;
  /** The WAL's modification time, or undefined if unavailable. */
  readonly changedAt: string | undefined;
  readonly members: readonly ReportedMember[];
  /**
   * Set if an agent previously saw the member at a higher log index, which means that the member's disk was rolled
   * back.
   */
  readonly behind: { readonly by: string; readonly index: string } | undefined;
  readonly report: DiskReport;
}

/** Returns the survivors, most up to date first. */
export function rankSurvivors({ cluster, nodes }: RecoveryInputs): SurvivingMember[] {
  const found = nodes.flatMap((node) => {
    if (node.kind !== 'reported' || node.damage.kind === 'database') return [];
    const data = memberDataIn(node.report, cluster.clusterId, nodes);
    const startError = node.damage.kind === 'startsFail' ? node.damage.reason : undefined;
    return data === undefined ? [] : [{ ...asSurvivor(data), startError }];
  });
  const [furthest] = found.sort(mostUpToDateFirst);
  if (furthest === undefined) return [];
  // Ignore data from members that have since been removed from the cluster.
  const current = found.filter(({ memberId }) => furthest.members.some(({ id }) => id === memberId));
  current.sort((a, b) => compareRecoverableLogs(b, a, furthest.committed));
  const failing = current.filter(({ startError }) => startError !== undefined);
  return [...current.filter((each) => !failing.includes(each)), ...failing];
}

function asSurvivor(data: MemberData): SurvivingMember {
  const { members, memberId, committed, lastIndex } = data;
  // A learner cannot elect itself, so a temporary etcd would never serve its data.
  if (members.some(({ id, role }) => id === memberId && role === 'learner'))
    return { ...data, keptIndex: committed, replayBlocker: 'learner' };
  return { ...data, keptIndex: maxDecimalString(lastIndex, committed), replayBlocker: null };
}

/**
 * Positive if a recovery from `a` keeps more than one from `b`. The entries up to `committed`, the highest known commit
 * index, take precedence over any that may never have been acknowledged.
 */
export function compareRecoverableLogs(a: SurvivingMember, b: SurvivingMember, committed: string): number {
  const byIndex = compareDecimalStrings(a.keptIndex, b.keptIndex);
  if ([a, b].some(({ keptIndex }) => compareDecimalStrings(keptIndex, committed) < 0)) return byIndex;
  return compareDecimalStrings(a.lastTerm, b.lastTerm) || byIndex;
}

/** The last log index that is known to be in the database. etcd does not record it on disk for every kind of entry. */
export function appliedIndexIn({ etcd, data }: DiskReport): string {
  if (etcd.kind === 'answers') return etcd.appliedIndex;
  return data.kind === 'wal' && data.database.kind === 'read' ? data.database.consistentIndex : '0';
}

/** How the entries up to `keptIndex` get into the survivor's snapshot. */
export function logCatchUpMethod({
  report,
  keptIndex,
  replayBlocker,
}: SurvivingMember): 'none' | 'replay' | 'ownEtcd' {
  if (compareDecimalStrings(appliedIndexIn(report), keptIndex) >= 0) return 'none';
  return replayBlocker === null ? 'replay' : 'ownEtcd';
}

/** Includes the WALs of members that are not survivors. */
export function readableWalEnds({ nodes, cluster }: RecoveryInputs): WalPosition[] {
  return nodes.flatMap((node) => {
    const data = node.kind === 'reported' ? node.report.data : undefined;
    return data?.kind === 'wal' && data.clusterId === cluster.clusterId && data.end.kind === 'read'
      ? [data.end]
      : [];
  });
}

/** Explains why a reachable node has no usable data. */
export function noUsableDataReason(report: DiskReport, clusterId: string): string {
  const { data, etcd } = report;
  if (etcd.kind === 'answers' && etcd.clusterId !== clusterId)
    return `its etcd belongs to another cluster (${etcd.clusterId})`;
  switch (data.kind) {
    case 'none':
    case 'unknown':
      return data.why;
    case 'wal':
      if (data.clusterId !== clusterId) return `its data belongs to another cluster (${data.clusterId})`;
      if (data.end.kind === 'unreadable') return `its WAL cannot be read: ${data.end.why}`;
      if (data.database.kind === 'notRead' && etcd.kind !== 'answers')
        return `its database cannot be read: ${data.database.why}`;
      return `its member ${data.memberId} was removed from the cluster`;
  }
}

function memberDataIn(
  report: DiskReport,
  clusterId: string,
  nodes: readonly ObservedNode[],
): MemberData | undefined {
  const { node, etcd, data } = report;
  const end =
    data.kind === 'wal' && data.clusterId === clusterId && data.end.kind === 'read' ? data.end : undefined;
  if (etcd.kind === 'answers') {
    if (etcd.clusterId !== clusterId) return undefined;
    const wal = end ?? {
      term: etcd.term,
      commit: etcd.appliedIndex,
      lastTerm: etcd.term,
      lastIndex: etcd.appliedIndex,
    };
    return {
      node,
      memberId: etcd.memberId,
      etcd: 'runs',
      revision: etcd.revision,
      committed: maxDecimalString(wal.commit, etcd.appliedIndex),
      lastTerm: wal.lastTerm,
      lastIndex: maxDecimalString(wal.lastIndex, etcd.appliedIndex),
      changedAt: end?.changedAt,
      members: etcd.members,
      behind: behindOf(etcd.memberId, wal, nodes),
      report,
    };
  }
  if (data.kind !== 'wal' || end === undefined) return undefined;
  const { database, memberId } = data;
  if (database.kind === 'notRead') return undefined;
  return {
    node,
    memberId,
    etcd: etcd.kind === 'silent' ? 'silent' : 'stopped',
    revision: database.revision,
    committed: maxDecimalString(end.commit, database.consistentIndex),
    lastTerm: end.lastTerm,
    lastIndex: end.lastIndex,
    changedAt: end.changedAt,
    members: membersIn(database),
    behind: behindOf(memberId, end, nodes),
    report,
  };
}

/**
 * Returns the member list. Unless the list came from the raft log, every member is treated as a voter, because the
 * learner flags in the database are unreliable and members are learners only briefly. Overcounting voters is the safer
 * mistake: wrongly assuming that a majority survived only causes a failed start, whereas an unnecessary rebuild can
 * lose data.
 */
function membersIn({
  members,
  membersFrom,
}: {
  readonly members: readonly ReportedMember[];
  readonly membersFrom?: 'log' | undefined;
}): readonly ReportedMember[] {
  return membersFrom === 'log' ? members : members.map((each) => ({ ...each, role: 'voter' as const }));
}

function behindOf(
  memberId: string,
  wal: WalPosition,
  nodes: readonly ObservedNode[],
): SurvivingMember['behind'] {
  for (const observed of nodes) {
    if (observed.kind !== 'reported') continue;
    const known = observed.report.remembered.find((each) => each.memberId === memberId);
    if (known !== undefined && isWalBehind(wal, known)) return { by: observed.name, index: known.index };
  }
  return undefined;
}

function mostUpToDateFirst(a: SurvivingMember, b: SurvivingMember): number {
  const byCommitted = compareDecimalStrings(b.committed, a.committed);
  if (byCommitted !== 0) return byCommitted;
  const byLog = compareRaftPositions(logEnd(b), logEnd(a));
  if (byLog !== 0) return byLog;
  const byRevision = compareDecimalStrings(b.revision, a.revision);
  if (byRevision !== 0) return byRevision;
  // Prefer a running member, which does not need to be started first.
  return readiness.indexOf(a.etcd) - readiness.indexOf(b.etcd) || (a.node < b.node ? -1 : 1);
}

/** etcd states, ordered by how easily a snapshot can be taken (easiest first). */
const readiness: readonly SurvivingMember['etcd'][] = ['runs', 'silent', 'stopped'];

/** Explains to the operator why `first` is recommended over `second`. */
export function recommendationReason(first: SurvivingMember, second: SurvivingMember | undefined): string {
  if (second === undefined) return 'it is the only node that has data';
  if (first.startError === undefined && second.startError !== undefined)
    return 'it is the only node whose data etcd accepts';
  if (first.keptIndex !== first.committed && compareRaftPositions(logEnd(first), logEnd(second)) > 0)
    return `it has the most up-to-date log (index ${first.lastIndex} in term ${first.lastTerm}, compared with ${second.lastIndex} in term ${second.lastTerm} on ${second.node})`;
  if (compareDecimalStrings(first.committed, second.committed) > 0)
    return `it has the highest commit index (${first.committed}, compared with ${second.committed} on ${second.node}), so it has every write committed on the other surviving members`;
  if (compareDecimalStrings(first.keptIndex, second.keptIndex) > 0)
    return `more of its log can be recovered (up to index ${first.keptIndex}, compared with ${second.keptIndex} on ${second.node})`;
  if (compareRaftPositions(logEnd(first), logEnd(second)) !== 0)
    return `it is tied for the highest commit index and has the most up-to-date log (index ${first.lastIndex}, term ${first.lastTerm})`;
  if (first.revision !== second.revision)
    return 'it is tied for the highest commit index and has the highest revision';
  if (first.etcd !== second.etcd)
    return `it is as up to date as any other surviving member, and its etcd is ${first.etcd === 'runs' ? 'responding' : 'running'}`;
  return 'it is as up to date as any other surviving member';
}

function logEnd({ lastTerm: term, lastIndex: index }: SurvivingMember) {
  return { term, index };
}

export function compareDecimalStrings(a: string, b: string): number {
  const left = BigInt(a);
  const right = BigInt(b);
  return left === right ? 0 : left < right ? -1 : 1;
}

export function maxDecimalString(a: string, b: string): string {
  return compareDecimalStrings(a, b) >= 0 ? a : b;
}
