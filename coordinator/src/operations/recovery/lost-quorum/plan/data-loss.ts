/**
 * Describes the potential data loss when recovering from one surviving member. Reports only provable bounds, never
 * estimates.
 *
 * The exact loss is unknown, because the lost members may have committed entries that never reached a survivor. There
 * are two bounds:
 * - A survivor has every write that was acknowledged before it last served a linearizable read.
 * - A survivor is missing at least the entries between its last kept index and the highest index seen on any member.
 */
import { compareRaftPositions } from '@etcd-agent/etcd';
import type { ObservedNode, ReportedDisk } from './inputs.js';
import { compareDecimalStrings, type SurvivingMember } from './survivors.js';

export interface DataLossEstimate {
  /**
   * The recovery point, according to the surviving member's clock. All writes acknowledged before that time are
   * preserved. If the recovery point is unknown, `notKnown` gives the reason.
   */
  readonly kept: { readonly before: string } | { readonly notKnown: string };
  /**
   * Raft entries that this surviving member lacks but another member is known to have applied. The actual data loss may
   * be greater.
   */
  readonly missing:
    | { readonly entries: string; readonly memberId: string; readonly index: string; readonly by: string }
    | undefined;
  /** The number of log entries past the survivor's commit index that recovery discards, as a decimal string. */
  readonly unconfirmed: string;
  /** Set if every voter's WAL is readable, and the recovery keeps the one that ends last. */
  readonly coversAllWals?: true;
}

export function estimateDataLoss(
  survivor: SurvivingMember,
  nodes: readonly ObservedNode[],
): DataLossEstimate {
  const missing = missingFrom(survivor, nodes);
  return {
    kept: keptOf(survivor),
    missing,
    unconfirmed: String(positive(BigInt(survivor.lastIndex) - BigInt(survivor.keptIndex))),
    ...(missing === undefined && coversAllWals(survivor, nodes) && { coversAllWals: true }),
  };
}

function coversAllWals(
  { members, keptIndex, lastTerm, report: { served } }: SurvivingMember,
  nodes: readonly ObservedNode[],
): boolean {
  if (served !== null && compareDecimalStrings(keptIndex, served.index) < 0) return false;
  const kept = { term: lastTerm, index: keptIndex };
  const covered = nodes.flatMap((node) => {
    // A WAL that etcd rejects, or whose last record is torn, may have had more entries.
    if (node.kind !== 'reported' || node.damage.kind === 'startsFail') return [];
    const { data } = node.report;
    if (data.kind !== 'wal' || data.end.kind !== 'read' || data.end.torn) return [];
    const end = { term: data.end.lastTerm, index: data.end.lastIndex };
    return compareRaftPositions(end, kept) <= 0 ? [data.memberId] : [];
  });
  return members.every(({ id, role }) => role !== 'voter' || covered.includes(id));
}

function keptOf({
  node,
  memberId,
  keptIndex,
  report: { served },
}: SurvivingMember): DataLossEstimate['kept'] {
  if (served === null)
    return {
      notKnown: `the agent on ${node} has never recorded a successful read from the local etcd member`,
    };
  if (served.memberId !== memberId)
    return {
      notKnown: `the last read recorded by the agent on ${node} was served by its previous member ${served.memberId}`,
    };
  // The last kept index is lower than the raft index that the member had reached when it last served a read.
  // Either the disk was rolled back, or etcd stopped before persisting its commit index.
  if (compareDecimalStrings(keptIndex, served.index) < 0)
    return {
      notKnown: `the member had reached raft index ${served.index} at ${served.at}, but can be recovered only up to ${keptIndex}`,
    };
  return { before: served.at };
}

function missingFrom(
  { keptIndex, members }: SurvivingMember,
  nodes: readonly ObservedNode[],
): DataLossEstimate['missing'] {
  let most: DataLossEstimate['missing'];
  for (const observed of nodes) {
    if (observed.kind !== 'reported') continue;
    for (const { memberId, index } of [...observed.report.remembered, ...damagedLog(observed)]) {
      // Skip members that belong to another cluster or have been removed.
      if (!members.some(({ id }) => id === memberId)) continue;
      const entries = BigInt(index) - BigInt(keptIndex);
      if (entries <= 0n || (most !== undefined && BigInt(most.entries) >= entries)) continue;
      most = { entries: String(entries), memberId, index, by: observed.name };
    }
  }
  return most;
}

/** The WAL next to a damaged database still shows what the cluster had committed. */
function damagedLog({ report: { data }, damage }: ReportedDisk): { memberId: string; index: string }[] {
  if (damage.kind === 'none' || data.kind !== 'wal' || data.end.kind !== 'read') return [];
  return [{ memberId: data.memberId, index: data.end.commit }];
}

function positive(value: bigint): bigint {
  return value > 0n ? value : 0n;
}

/** Describes the data that may be lost if the cluster is recovered from this surviving member. */
export function describeDataLoss({
  survivor,
  losses,
}: {
  readonly survivor: SurvivingMember;
  readonly losses: DataLossEstimate;
}): string[] {
  return [keptSentence(survivor.node, losses), ...furtherSentences(survivor, losses)];
}

function keptSentence(node: string, { kept, coversAllWals }: DataLossEstimate): string {
  if (coversAllWals)
    return `Every voter's WAL is readable, and none ends later than the one on ${node}, so the WALs show no sign of lost writes.`;
  return 'before' in kept
    ? `All writes acknowledged before ${kept.before} (${node}'s clock) are kept. An unknown number of later writes may be lost.`
    : `The recovery point is unknown: ${kept.notKnown}. Any acknowledged write may be lost.`;
}

function furtherSentences(
  { node, committed, keptIndex }: SurvivingMember,
  { missing, unconfirmed }: DataLossEstimate,
): string[] {
  const sentences: string[] = [];
  if (missing !== undefined)
    sentences.push(
      `At least ${entries(missing.entries)} in the raft log will be lost: the agent on ${missing.by} has a record of member ${missing.memberId} at index ${missing.index}, but ${node} can be recovered only up to ${keptIndex}.`,
    );
  if (unconfirmed !== '0')
    sentences.push(
      `${entries(unconfirmed)} at the end of the raft log on ${node} ${unconfirmed === '1' ? 'was' : 'were'} never marked as committed and will be discarded. This may include acknowledged writes.`,
    );
  if (keptIndex !== committed)
    sentences.push(
      `The whole raft log on ${node} is kept, including ${entries(String(BigInt(keptIndex) - BigInt(committed)))} not marked as committed. Writes that timed out may therefore take effect.`,
    );
  return sentences;
}

function entries(count: string): string {
  return count === '1' ? '1 entry' : `${count} entries`;
}
