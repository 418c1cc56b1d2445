/**
 * Plans a restore: checks the preconditions, then lists the steps and the expected data loss. The plan is printed
 * before the confirmation prompt.
 */

import { quorum } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import type { Remedy } from '../../../../base/failure.js';
import { Failure } from '../../../../base/failure.js';
import type { ExcludeNodeOption } from './advice.js';
import {
  excludeNodeHint,
  immovableDataRefusals,
  nodeUnreachableAdvice,
  otherFileSystemAdvice,
} from './advice.js';
import { diskSpaceRefusals, type NodeSpace, type SnapshotSpace } from './disk-space.js';
import {
  countChangesSinceSnapshot,
  type RevisionHistory,
  requiredRevisionBump,
  watchingClientsText,
} from './revisions.js';
import { describeUnmanagedData, type UnmanagedData } from './unmanaged-data.js';

/** A node's state before a restore. If the node is unreachable, `why` is an error message that names the node. */
export type RestoreNodeFacts = { readonly name: string } & (
  | { readonly kind: 'silent'; readonly why: string; readonly isSlow?: boolean }
  | {
      readonly kind: 'linked';
      /** The agent's configuration generation, or 0 if it is enrolled but has never received a member spec. */
      readonly generation: number;
      readonly dataDir: string;
      readonly data:
        | { readonly kind: 'none' | 'ours' }
        | { readonly kind: 'foreign' | 'unknown'; readonly why: string };
      readonly fileSystem: 'same' | 'other' | 'neverSeen';
      readonly moveBlocker?: string | undefined;
      readonly freeBytes: number;
      readonly work?: NodeSpace['work'];
      /** The revision reported by etcd, or undefined if etcd does not respond. */
      readonly revision: string | undefined;
    }
);

export interface RestoreFacts {
  readonly nodes: readonly RestoreNodeFacts[];
  /** Nodes that the operator excluded from the restore. */
  readonly without: readonly string[];
  /** The command-line option for excluding nodes. */
  readonly leaveOut: ExcludeNodeOption;
  /** Nodes that the operator has removed from the cluster. */
  readonly removed: readonly string[];
  readonly snapshot: SnapshotSpace & {
    readonly seal: 'right' | 'none';
    readonly isKubernetes: boolean;
    /** The result of the test restore, or undefined if it has not run yet. */
    readonly content: { readonly revision: string; readonly keys: number } | undefined;
  };
  /** Whether the snapshot appears to be from another cluster or history, whose revisions are not comparable. */
  readonly isSnapshotForeign?: boolean;
  /** If true, accept a raw copy of the database file even though it has no checksum. */
  readonly allowNoChecksum: boolean;
  /**
   * The amount to add to the revision. By default, the revision is bumped past the highest one that any member has
   * reached.
   */
  readonly bumpRevision: number | undefined;
  readonly revisions: RevisionHistory;
  /** Whether the cluster's etcd version supports bumping the revision during a restore. */
  readonly canBump: boolean;
  /** Whether the restore follows `rebuild`. The hosts then have no data to lose or to roll back to. */
  readonly isOnNewHosts?: boolean;
  /** The etcd version to switch to, if any. */
  readonly switchesTo?: string | undefined;
  /** Whether the plan also refuses if etcd would lack its reserve of disk space. */
  readonly keepsReserve?: boolean;
  /** The backend quota that the snapshot must fit within. Omitted when restoring the members' own data. */
  readonly quotaBytes?: number;
  /** The data on participating nodes that needs a separate confirmation. Other foreign data prevents the restore. */
  readonly unmanaged?: readonly UnmanagedData[];
}

export interface RestoreRefusal {
  readonly what: string;
  readonly next: string;
}

/** Merges refusals into one message and removes duplicate advice. */
export function combineRefusals(reasons: readonly RestoreRefusal[]) {
  return {
    where: reasons.map(({ what }) => what),
    next: [...new Set(reasons.map(({ next }) => next))].join('\n'),
  };
}

/** Plans the restore. If any preconditions are not met, throws a Failure that lists them under the heading `what`. */
export function requireRestorable(facts: RestoreFacts, what: string): RestorePlan {
  const plan = planRestore(facts);
  if (plan.kind === 'restore') return plan;
  throw new Failure({ exit: 'refused', what, ...combineRefusals(plan.refusals) });
}

export interface RestorePlan {
  readonly nodes: readonly string[];
  readonly bumpRevision: number;
  /** Whether the restore reuses revisions that clients have already seen. If so, watchers must be stopped first. */
  readonly goesBack: boolean;
  /** False if so much of the cluster's data is gone, or replaced by foreign data, that the rest cannot form a quorum. */
  readonly isReversible: boolean;
  /** Messages describing the data that will be lost. */
  readonly losses: readonly string[];
  readonly warnings: readonly Warning[];
  readonly steps: readonly string[];
  /** A sentence on the disk space that will remain. */
  readonly remaining?: string | undefined;
}

export function planRestore(
  facts: RestoreFacts,
):
  | { readonly kind: 'refuse'; readonly refusals: readonly RestoreRefusal[] }
  | ({ readonly kind: 'restore' } & RestorePlan) {
  const left = [...facts.without, ...facts.removed];
  const desired = facts.nodes.filter(({ name }) => !left.includes(name));
  const linked = desired.filter((node) => node.kind === 'linked');
  const reasons = [
    ...desired.flatMap((node) => refusalsOf(node, facts)),
    ...diskSpaceRefusals(linked, { ...facts.snapshot, keepsReserve: facts.keepsReserve }),
    ...refusalsOfAll(desired, facts),
  ];
  const overQuota = quotaProblems(facts);
  // Enforce the quota only if all members are up. The quota cannot be raised while a member is down, so enforcing it
  // could make a damaged cluster impossible to restore.
  if (
    desired.every((node) => node.kind === 'linked' && node.revision !== undefined) &&
    facts.without.length === 0
  )
    reasons.push(...overQuota);
  if (reasons.length > 0) return { kind: 'refuse', refusals: reasons };
  const nodes = desired.map(({ name }) => name);
  const { highest } = facts.revisions;
  const revision = facts.snapshot.content?.revision ?? highest;
  const bumpRevision = facts.bumpRevision ?? (facts.canBump ? requiredRevisionBump(highest, revision) : 0);
  const revisionDecreases = BigInt(revision) + BigInt(bumpRevision) <= BigInt(highest);
  // Omit the computed revision bump from the step description. The bump grows with every write, and the plan must not
  // change while it awaits confirmation.
  const raised =
    facts.bumpRevision === undefined ? 'above any revision that clients have seen' : `by ${bumpRevision}`;
  const { unmanaged = [] } = facts;
  const members = facts.nodes.filter(({ name }) => !facts.removed.includes(name));
  const withoutData = new Set([
    ...unmanaged.filter(({ isForeign }) => isForeign).map(({ node }) => node),
    ...members.filter((node) => node.kind === 'linked' && node.data.kind === 'none').map(({ name }) => name),
  ]);
  const isReversible = members.length - withoutData.size >= quorum(members.length);
  return {
    kind: 'restore',
    nodes,
    bumpRevision,
    goesBack: revisionDecreases,
    isReversible,
    losses: [...lossesOf(facts), ...unmanaged.map(describeUnmanagedData)],
    warnings: [
      ...(revisionDecreases ? [revisionDecreaseWarning(facts, revision, bumpRevision)] : []),
      ...warningsOf(facts, nodes),
      ...overQuota.map(({ what, next }) => warning('emergency', `${what}; after the restore, run: ${next}`)),
    ],
    steps: [
      `pause every agent, suspending automatic starts and repairs on ${nodes.join(', ')}`,
      ...(facts.isOnNewHosts
        ? []
        : [
            `stop etcd on ${nodes.join(', ')} and move its data aside${isReversible ? `, keeping it for ${coordinator()} restore undo` : '; this restore cannot be undone'}`,
          ]),
      ...unmanaged.map(
        ({ node, clusterId }) =>
          `keep the data of cluster ${clusterId} on ${node} in a quarantine that is never pruned`,
      ),
      ...(facts.switchesTo === undefined
        ? []
        : [`switch to etcd ${facts.switchesTo}, as specified in the topology`]),
      `restore the snapshot on each node as a ${nodes.length}-member cluster with new IDs${bumpRevision === 0 ? '' : `; raise the revision ${raised} and mark it as compacted`}`,
      'start all members, test a write through each and compare their keys',
      ...facts.without.map((name) => `${name} rejoins once it is back online and you run restore --resume`),
    ],
  };
}

function quotaProblems({ snapshot: { bytes }, quotaBytes = Infinity }: RestoreFacts): RestoreRefusal[] {
  if (bytes < quotaBytes) return [];
  const what = `the snapshot (${formatBytes(bytes)}) exceeds the quota of ${formatBytes(quotaBytes)}, so the cluster would reject writes`;
  return [{ what, ...refusalAdvice.snapshotOverQuota({ bytes }) }];
}

function refusalsOf(node: RestoreNodeFacts, { leaveOut, unmanaged }: RestoreFacts): RestoreRefusal[] {
  const { name } = node;
  const blockingNode = { node: name, exclude: leaveOut };
  if (node.kind === 'silent')
    return [
      {
        what: node.why,
        next: node.isSlow
          ? refusalAdvice.agentSlow(blockingNode).next
          : nodeUnreachableAdvice(blockingNode).next,
      },
    ];
  const reasons: RestoreRefusal[] = [];
  if (node.generation === 0)
    reasons.push({
      what: `${name} was enrolled but never configured`,
      next: `${coordinator()} bootstrap${excludeNodeHint({ node: blockingNode.node, leaveOut: blockingNode.exclude })}`,
    });
  const found = unmanaged?.find((each) => each.node === name);
  if (found?.isStopped && node.revision !== undefined)
    reasons.push({
      what: `${name}: etcd is running outside the agent's service, so the restore cannot stop it`,
      next: `stop that etcd on ${name}, then run the same command again`,
    });
  if ((node.data.kind === 'foreign' && found === undefined) || node.data.kind === 'unknown')
    reasons.push({
      what: `${name} ${node.dataDir}: ${node.data.why}`,
      ...foreignDataAdvice({ ...blockingNode, dataDir: node.dataDir }),
    });
  if (node.fileSystem === 'other')
    reasons.push({
      what: `${name}: ${node.dataDir} is on a different file system than before; check for an unmounted volume`,
      ...otherFileSystemAdvice(blockingNode),
    });
  reasons.push(...immovableDataRefusals(node));
  return reasons;
}

function refusalsOfAll(desired: readonly RestoreNodeFacts[], facts: RestoreFacts): RestoreRefusal[] {
  const { without, leaveOut, removed, nodes, snapshot, allowNoChecksum, bumpRevision, canBump } = facts;
  const reasons: RestoreRefusal[] = [];
  const unknown = without.filter((name) => !nodes.some((node) => node.name === name));
  if (unknown.length > 0)
    reasons.push({
      what: `there is no node ${unknown.join(', ')} in this cluster`,
      next: `specify one of ${nodes.map(({ name }) => name).join(', ')}`,
    });
  if (desired.length === 0)
    reasons.push({
      what: 'all nodes are excluded from the restore',
      next: `exclude fewer nodes with ${leaveOut}${removed.length > 0 ? `; removed by an operator: ${removed.join(', ')}` : ''}`,
    });
  if (snapshot.seal === 'none' && !allowNoChecksum)
    reasons.push({
      what: 'the file has no SHA-256 checksum, so it cannot be verified: it is a raw database copy, not a snapshot',
      next: 'use a snapshot; if this file is your only copy, pass --skip-hash-check',
    });
  if ((bumpRevision ?? 0) > 0 && !canBump)
    reasons.push({
      what: 'this etcd version cannot raise the revision of a snapshot (requires 3.4.27+, 3.5.10+ or 3.6+)',
      next: 'omit --bump-revision',
    });
  return reasons;
}

/**
 * Describes the data that the restore will discard, based on each member's current revision. This cannot be determined
 * for unresponsive members.
 */
function lossesOf({ nodes, snapshot, revisions, isOnNewHosts, isSnapshotForeign }: RestoreFacts): string[] {
  const { content } = snapshot;
  if (content === undefined) return [];
  const reported = nodes.flatMap((node) =>
    node.kind === 'linked' && node.revision !== undefined
      ? [{ name: node.name, revision: BigInt(node.revision) }]
      : [],
  );
  const lines = [`the snapshot has ${content.keys} keys at revision ${content.revision}`];
  for (const { name, revision } of reported) {
    if (isSnapshotForeign) {
      lines.push(
        `${name} is at revision ${revision}: all of its data will be replaced, whatever the snapshot's revision`,
      );
      continue;
    }
    const behind = countChangesSinceSnapshot(String(revision), content.revision, revisions);
    lines.push(
      behind > 0n
        ? `${name} is at revision ${revision}: the ${behind === 1n ? 'newest revision' : `${behind} newest revisions`} will be lost`
        : `${name} is at revision ${revision}: it has no changes newer than the snapshot`,
    );
  }
  const unreachable = nodes
    .filter(({ name }) => !reported.some((each) => each.name === name))
    .map(({ name }) => name);
  if (unreachable.length > 0 && !isOnNewHosts)
    lines.push(
      `etcd is not responding on ${unreachable.join(', ')}: any changes there that are newer than the snapshot will be lost`,
    );
  return lines;
}

function revisionDecreaseWarning(
  { canBump, revisions: { highest }, snapshot }: RestoreFacts,
  revision: string,
  bumpRevision: number,
): Warning {
  const restored = String(BigInt(revision) + BigInt(bumpRevision));
  let to = `goes back from ${highest} to ${restored}`;
  if (snapshot.content === undefined) to = `may drop below ${highest}`;
  else if (restored === highest) to = `stays at ${highest}, so clients will not notice if any keys differ`;
  const why = canBump
    ? 'omit --bump-revision to avoid this'
    : 'raising the revision requires etcd 3.4.27+, 3.5.10+ or 3.6+';
  const kubernetesNote = snapshot.isKubernetes ? 'the snapshot appears to contain Kubernetes data; ' : '';
  // Open watches on a working cluster are refused, but a client that only caches keys cannot be detected.
  return warning(
    canBump ? 'requested' : 'unknown',
    `the revision ${to} (${why}): ${kubernetesNote}stop ${watchingClientsText} before the restore, and restart them afterward`,
  );
}

function warningsOf(
  { nodes, without, removed, unmanaged = [] }: RestoreFacts,
  participants: readonly string[],
): Warning[] {
  const warnings: Warning[] = [];
  const desired = nodes.filter(({ name }) => !removed.includes(name));
  const members = desired.length;
  const down = desired
    .filter(isDownWithData)
    .map(({ name }) => name)
    .filter((name) => !unmanaged.some(({ node }) => node === name));
  const responding = desired.filter((node) => node.kind === 'linked' && node.revision !== undefined).length;
  if (members > 0 && responding < quorum(members) && responding + down.length >= quorum(members))
    warnings.push(
      warning(
        'emergency',
        `${down.join(', ')}: etcd is not responding, but its data still exists; starting etcd may restore quorum without data loss; check with ${coordinator()} recover --dry-run`,
      ),
    );
  if (without.length > members / 2)
    warnings.push(
      warning(
        'requested',
        `${without.join(', ')} form a majority: if they can reach each other, they may keep acknowledging writes until they are notified of the restore; those writes will be lost when they rejoin`,
      ),
    );
  if (participants.length < 3)
    warnings.push(
      warning(
        'requested',
        `a ${participants.length}-member cluster cannot tolerate a member failure until the other nodes rejoin`,
      ),
    );
  return warnings;
}

function isDownWithData(node: RestoreNodeFacts): boolean {
  return node.kind === 'linked' && node.revision === undefined && node.data.kind === 'ours';
}

function foreignDataAdvice({
  node,
  dataDir,
  exclude,
}: { readonly node: string; readonly exclude: ExcludeNodeOption } & { dataDir: string }): Remedy {
  return {
    next: `${refusalAdvice.foreignData({ node, dataDir }).next}${excludeNodeHint({ node, leaveOut: exclude })}`,
  };
}
