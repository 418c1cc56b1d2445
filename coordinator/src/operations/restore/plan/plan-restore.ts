/**
 * Whether a restore may begin, what would be lost by it, and what would be done. Pure: the same facts give the same plan, which
 * is printed before anybody is asked.
 */
import { quorum } from '@etcd-agent/etcd';
import { sizeText } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/coordinator.js';
import type { LeaveOut } from '../../../base/advice/refusals/restore.js';
import { refusals as advice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';

import { changesSince, type Revisions, raiseAbove, watchingClients } from './revisions.js';

/** A node as it was found before a restore. `why` it is silent names it, too. */
export type NodeFacts = { readonly name: string } & (
  | { readonly kind: 'silent'; readonly why: string }
  | {
      readonly kind: 'linked';
      /** 0: its agent was enrolled and has never been told what to run. */
      readonly generation: number;
      readonly dataDir: string;
      readonly data:
        | { readonly kind: 'none' | 'ours' }
        | { readonly kind: 'foreign' | 'unknown'; readonly why: string };
      readonly fileSystem: 'same' | 'other' | 'neverSeen';
      readonly freeBytes: number;
      /** The revision that its etcd tells; undefined: it does not answer. */
      readonly revision: string | undefined;
    }
);

export interface RestoreFacts {
  readonly nodes: readonly NodeFacts[];
  /** Nodes that the operator names as not taking part. */
  readonly without: readonly string[];
  /** The option that names them. */
  readonly leaveOut: LeaveOut;
  /** Nodes whose member was removed on purpose. */
  readonly unwanted: readonly string[];
  readonly snapshot: {
    readonly bytes: number;
    readonly seal: 'right' | 'none';
    readonly isKubernetes: boolean;
    /** What a test restore of it served; undefined: it was not tried yet. */
    readonly content: { readonly revision: string; readonly keys: number } | undefined;
  };
  /** A copy of a database that nothing vouches for is taken all the same. */
  readonly allowNoChecksum: boolean;
  /** How far the operator wants the revision raised; undefined: above all that any member has had. */
  readonly bumpRevision: number | undefined;
  readonly revisions: Revisions;
  /** The etcd of the cluster can raise it. */
  readonly canBump: boolean;
  /** The etcd version to which the nodes switch, if any. */
  readonly switchesTo?: string | undefined;
  /** Omitted if the data comes from the members themselves. */
  readonly quotaBytes?: number;
}

export interface Refusal {
  readonly what: string;
  readonly next: string;
}

/** Of all of them at once: what is to be done about several is told once. */
export function combineRefusals(refusals: readonly Refusal[]) {
  return {
    where: refusals.map(({ what }) => what),
    next: [...new Set(refusals.map(({ next }) => next))].join('\n'),
  };
}

/** Plans the restore, or throws Failure with the headline `what` and every reason against it. */
export function requireRestorable(facts: RestoreFacts, what: string): RestorePlan {
  const plan = planRestore(facts);
  if (plan.kind === 'restore') return plan;
  throw new Failure({ exit: 'refused', what, ...combineRefusals(plan.refusals) });
}

export interface RestorePlan {
  readonly nodes: readonly string[];
  readonly bumpRevision: number;
  /** The data goes on at or below a revision that clients have seen: what watches keys has to be stopped before. */
  readonly goesBack: boolean;
  /** What the cluster has now against what it will have, a sentence each. */
  readonly losses: readonly string[];
  readonly warnings: readonly string[];
  readonly steps: readonly string[];
}

/** The data dir, the first file of its WAL, and what else is on that disk. */
const reserveBytes = 128 * 1024 ** 2;

export function planRestore(
  facts: RestoreFacts,
):
  | { readonly kind: 'refuse'; readonly refusals: readonly Refusal[] }
  | ({ readonly kind: 'restore' } & RestorePlan) {
  const left = [...facts.without, ...facts.unwanted];
  const wanted = facts.nodes.filter(({ name }) => !left.includes(name));
  const refusals = [...wanted.flatMap((node) => refusalsOf(node, facts)), ...refusalsOfAll(wanted, facts)];
  const overQuota = quotaProblems(facts);
  // `quota set` needs every member, so a damaged cluster is restored first.
  if (
    wanted.every((node) => node.kind === 'linked' && node.revision !== undefined) &&
    facts.without.length === 0
  )
    refusals.push(...overQuota);
  if (refusals.length > 0) return { kind: 'refuse', refusals };
  const nodes = wanted.map(({ name }) => name);
  const { highest } = facts.revisions;
  const revision = facts.snapshot.content?.revision ?? highest;
  const bumpRevision = facts.bumpRevision ?? (facts.canBump ? raiseAbove(highest, revision) : 0);
  const goesBack = BigInt(revision) + BigInt(bumpRevision) <= BigInt(highest);
  // The computed amount grows with every write, and the steps must not change while the operator reads them.
  const raised = facts.bumpRevision === undefined ? 'above all that clients have seen' : `by ${bumpRevision}`;
  return {
    kind: 'restore',
    nodes,
    bumpRevision,
    goesBack,
    losses: lossesOf(facts),
    warnings: [
      ...(goesBack ? [goesBackWarning(facts, revision, bumpRevision)] : []),
      ...warningsOf(facts, nodes),
      ...overQuota.map(({ what, next }) => `${what}; afterwards run: ${next}`),
    ],
    steps: [
      `pause every agent: nothing is started or repaired on ${nodes.join(', ')} but by this restore`,
      `stop etcd on ${nodes.join(', ')} and move its data aside, where ${coordinator()} restore undo finds it`,
      ...(facts.switchesTo === undefined
        ? []
        : [`switch to etcd ${facts.switchesTo}, which the topology names`]),
      `restore the snapshot on each, as a cluster of ${nodes.length} with new ids${bumpRevision === 0 ? '' : `, its revision raised ${raised} and marked as compacted`}`,
      'start all, write through each and compare their keys',
      ...facts.without.map((name) => `${name} rejoins by itself when it is back`),
    ],
  };
}

function quotaProblems({ snapshot: { bytes }, quotaBytes = Infinity }: RestoreFacts): Refusal[] {
  if (bytes < quotaBytes) return [];
  const what = `the snapshot (${sizeText(bytes)}) exceeds the quota of ${sizeText(quotaBytes)}, so the cluster would reject writes`;
  return [{ what, ...advice.snapshotOverQuota({ bytes }) }];
}

function refusalsOf(node: NodeFacts, { snapshot, leaveOut }: RestoreFacts): Refusal[] {
  const { name } = node;
  const inTheWay = { node: name, leaveOut };
  if (node.kind === 'silent')
    return [
      {
        what: node.why,
        ...advice.nodeSilent(inTheWay),
      },
    ];
  const refusals: Refusal[] = [];
  if (node.generation === 0)
    refusals.push({
      what: `${name} has no member spec yet: it was enrolled and never configured`,
      ...advice.nodeNotConfigured(inTheWay),
    });
  if (node.data.kind === 'foreign' || node.data.kind === 'unknown')
    refusals.push({
      what: `${name} ${node.dataDir}: ${node.data.why}`,
      ...advice.dataOfAnother({ ...inTheWay, dataDir: node.dataDir }),
    });
  if (node.fileSystem === 'other')
    refusals.push({
      what: `${name}: another file system than before is under ${node.dataDir}: it may be an unmounted volume`,
      ...advice.otherFileSystem(inTheWay),
    });
  if (node.freeBytes < snapshot.bytes + reserveBytes)
    refusals.push({
      what: `${name} has ${sizeText(node.freeBytes)} free under ${node.dataDir}, and the restore takes ${sizeText(snapshot.bytes + reserveBytes)} beside the data that is there`,
      ...advice.noSpaceToRestore(inTheWay),
    });
  return refusals;
}

function refusalsOfAll(wanted: readonly NodeFacts[], facts: RestoreFacts): Refusal[] {
  const { without, leaveOut, unwanted, nodes, snapshot, allowNoChecksum, bumpRevision, canBump } = facts;
  const refusals: Refusal[] = [];
  const unknown = without.filter((name) => !nodes.some((node) => node.name === name));
  if (unknown.length > 0)
    refusals.push({
      what: `there is no node ${unknown.join(', ')} in this cluster`,
      ...advice.noSuchNodeToLeaveOut({ nodes: nodes.map(({ name }) => name) }),
    });
  if (wanted.length === 0)
    refusals.push({
      what: 'no node is left to restore on',
      ...advice.noNodeLeft({ leaveOut, unwanted }),
    });
  if (snapshot.seal === 'none' && !allowNoChecksum)
    refusals.push({
      what: 'the file has no SHA-256 at its end: it is a copy of a database and no snapshot, and nothing vouches for it',
      ...advice.noChecksum(),
    });
  if ((bumpRevision ?? 0) > 0 && !canBump)
    refusals.push({
      what: 'the etcd of this cluster cannot raise the revision of a snapshot: 3.4.27, 3.5.10 and 3.6 can',
      ...advice.revisionNotRaised(),
    });
  return refusals;
}

/** By what each member tells now. What a member that does not answer has, nobody knows. */
function lossesOf({ nodes, snapshot, revisions }: RestoreFacts): string[] {
  const { content } = snapshot;
  if (content === undefined) return [];
  const told = nodes.flatMap((node) =>
    node.kind === 'linked' && node.revision !== undefined
      ? [{ name: node.name, revision: BigInt(node.revision) }]
      : [],
  );
  const lines = [`the snapshot has ${content.keys} keys at revision ${content.revision}`];
  for (const { name, revision } of told) {
    const behind = changesSince(String(revision), content.revision, revisions);
    lines.push(
      behind > 0n
        ? `${name} is at revision ${revision}: the ${behind} newest revisions are lost`
        : `${name} is at revision ${revision}: nothing of it is newer than the snapshot`,
    );
  }
  const silent = nodes.filter(({ name }) => !told.some((each) => each.name === name)).map(({ name }) => name);
  if (silent.length > 0)
    lines.push(
      `etcd of ${silent.join(', ')} does not answer: what it has beyond the snapshot is not known, and is lost`,
    );
  return lines;
}

function goesBackWarning(
  { canBump, revisions: { highest }, snapshot }: RestoreFacts,
  revision: string,
  bumpRevision: number,
): string {
  const to =
    snapshot.content === undefined
      ? `may go back below ${highest}`
      : `goes back from ${highest} to ${BigInt(revision) + BigInt(bumpRevision)}`;
  const why = canBump
    ? 'leave --bump-revision out, and it is raised above that'
    : 'this etcd cannot raise it: 3.4.27, 3.5.10 and 3.6 can';
  const whose = snapshot.isKubernetes ? 'these look like the keys of Kubernetes; ' : '';
  return `the revision ${to} (${why}): ${whose}stop ${watchingClients} before, and start them after`;
}

function warningsOf({ nodes, without, unwanted }: RestoreFacts, taking: readonly string[]): string[] {
  const warnings: string[] = [];
  const wanted = nodes.filter(({ name }) => !unwanted.includes(name));
  const members = wanted.length;
  const down = wanted.filter(isDownWithData).map(({ name }) => name);
  const answering = wanted.filter((node) => node.kind === 'linked' && node.revision !== undefined).length;
  if (members > 0 && answering < quorum(members) && answering + down.length >= quorum(members))
    warnings.push(
      `${down.join(', ')}: the data is there, and etcd does not answer; once it is started there may be a quorum again, and nothing is lost: ${coordinator()} recover --dry-run says so`,
    );
  if (without.length > members / 2)
    warnings.push(
      `${without.join(', ')} are a majority: while they see each other and nobody has told them, they may go on acknowledging writes, which are lost when they rejoin`,
    );
  if (taking.length < 3)
    warnings.push(`a cluster of ${taking.length} cannot lose a member until the others are back`);
  return warnings;
}

function isDownWithData(node: NodeFacts): boolean {
  return node.kind === 'linked' && node.revision === undefined && node.data.kind === 'ours';
}
