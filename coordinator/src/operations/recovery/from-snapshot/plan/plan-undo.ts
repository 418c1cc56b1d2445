/**
 * Plans how to undo a restore. A quorum of nodes must still have their pre-restore data. Nodes with an unfinished
 * repair do not count toward that quorum.
 */

import { compareRaftPositions, quorum, type RaftPosition } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { immovableDataRefusals, nodeUnreachableAdvice, otherFileSystemAdvice } from './advice.js';
import { combineRefusals, type RestoreRefusal } from './plan-restore.js';

/** A node's state before a restore is undone. For an unreachable node, the `why` message includes the node name. */
export type RestoreUndoNode = { readonly name: string } & (
  | { readonly kind: 'silent'; readonly why: string; readonly isSlow?: boolean }
  | {
      readonly kind: 'linked';
      /** The cluster ID of the data that the restore quarantined, or null if no WAL was quarantined. */
      readonly quarantined: string | null;
      /** The position of the last raft entry in the quarantined data, or undefined if its WAL is unreadable. */
      readonly log?: RaftPosition | undefined;
      /** The cluster ID found in the current data directory, or null if no ID can be read. */
      readonly data: string | null;
      /**
       * Whether this member was being repaired when the restore began. If so, it might not have been a voter at that
       * time, even if it had data.
       */
      readonly repairing: boolean;
      readonly fileSystem: 'same' | 'other' | 'neverSeen';
      readonly dataDir?: string;
      readonly moveBlocker?: string | undefined;
      /** The revision reported by etcd, or undefined if etcd does not respond. */
      readonly revision: string | undefined;
    }
);

export interface RestoreUndoFacts {
  readonly nodes: readonly RestoreUndoNode[];
  readonly without: readonly string[];
  readonly previous: {
    readonly clusterId: string;
    readonly members: readonly string[];
    readonly unwanted: readonly string[];
  };
  /** Whether the restore, or an attempt to undo it, is unfinished. */
  readonly unfinished: boolean;
  /** Whether an earlier undo attempt has already started moving the data back. */
  readonly started: boolean;
  /** Whether the installed etcd version supports bumping the revision during a restore. */
  readonly canBump: boolean;
  /**
   * The etcd version to switch back to if the restore downgraded etcd. The downgraded etcd cannot open the pre-restore
   * data.
   */
  readonly switchesTo?: string | undefined;
  /** Whether any peer URL has changed. If so, the pre-restore data still lists members at their old addresses. */
  readonly moved?: boolean;
  /** Whether the previous data must be changed before clients see it, which needs a snapshot of it. */
  readonly editsData?: boolean;
}

export type RestoreUndoDecision =
  | { readonly kind: 'refuse'; readonly refusals: readonly RestoreRefusal[] }
  | {
      readonly kind: 'undo';
      /** The participating nodes. `dataNodes` is the subset that has data from the previous cluster. */
      readonly nodes: readonly string[];
      readonly dataNodes: readonly string[];
      /**
       * The node whose pre-restore data is used to rebuild the cluster, with a revision bump if etcd supports it.
       * Undefined if no rebuild is planned, for example because no client ever used the restored cluster. Each node
       * then moves its own pre-restore data back into place.
       */
      readonly source: string | undefined;
      /**
       * Whether undoing the restore reuses revisions that clients have already seen. If so, watchers must be stopped
       * first.
       */
      readonly goesBack: boolean;
      readonly losses: readonly string[];
      readonly steps: readonly string[];
    };

export type RestoreUndoPlan = Extract<RestoreUndoDecision, { kind: 'undo' }>;

export const undoRefusedMessage = 'cannot undo the restore';

export function requireUndoable(facts: RestoreUndoFacts): RestoreUndoPlan {
  const plan = planRestoreUndo(facts);
  if (plan.kind === 'undo') return plan;
  throw new Failure({ exit: 'refused', what: undoRefusedMessage, ...combineRefusals(plan.refusals) });
}

export function planRestoreUndo(facts: RestoreUndoFacts): RestoreUndoDecision {
  const { nodes, without, previous } = facts;
  const desired = nodes.filter(({ name }) => !without.includes(name) && !previous.unwanted.includes(name));
  const reasons: RestoreRefusal[] = desired.flatMap((node) => {
    if (node.kind === 'silent')
      return [
        {
          what: node.why,
          next: (node.isSlow ? refusalAdvice.agentSlow : nodeUnreachableAdvice)({
            node: node.name,
            exclude: '--without',
          }).next,
        },
      ];
    // Data of the previous cluster that is still in place does not move.
    if (node.moveBlocker !== undefined && node.data !== previous.clusterId)
      return immovableDataRefusals(node);
    return node.fileSystem === 'other'
      ? [
          {
            what: `${node.name}: the data directory is on a different file system than before; check for an unmounted volume`,
            ...otherFileSystemAdvice({ node: node.name }),
          },
        ]
      : [];
  });
  const dataNodes = desired.filter(
    (node) => node.kind === 'linked' && [node.quarantined, node.data].includes(previous.clusterId),
  );
  const members = previous.members.filter((name) => !previous.unwanted.includes(name));
  const needed = quorum(members.length);
  const half = dataNodes.filter((node) => node.kind === 'linked' && node.repairing).map(({ name }) => name);
  const voting = dataNodes.length - half.length;
  if (reasons.length === 0 && voting < needed)
    reasons.push({
      what: `data from the previous cluster ${previous.clusterId} exists on ${voting} of its ${members.length} nodes${half.length === 0 ? '' : ` (excluding ${half.join(', ')}, which may be non-voting after an unfinished repair)`}, but a quorum requires ${needed}`,
      next:
        facts.unfinished && !facts.started
          ? `finish the interrupted operation instead: ${coordinator()} restore --resume`
          : `the other nodes no longer have the previous data, so restore a snapshot instead (${coordinator()} snapshot list; ${coordinator()} restore FILE)`,
    });
  if (reasons.length > 0) return { kind: 'refuse', refusals: reasons };
  const names = desired.map(({ name }) => name);
  const dataNodeNames = dataNodes.map(({ name }) => name);
  const served = hasServed(desired, facts);
  const rebuilds =
    facts.moved === true || (served && !facts.started && (facts.canBump || facts.editsData === true));
  const source = rebuilds && facts.switchesTo === undefined ? furthest(dataNodes, needed) : undefined;
  if (facts.moved === true && source === undefined) {
    const what =
      "the pre-restore data still uses the members' previous addresses, and the cluster cannot be started from it";
    return {
      kind: 'refuse',
      refusals: [{ what, next: `${coordinator()} snapshot list; ${coordinator()} restore FILE` }],
    };
  }
  return {
    kind: 'undo',
    nodes: names,
    dataNodes: dataNodeNames,
    source,
    goesBack: served && (source === undefined || !facts.canBump),
    losses: desired.flatMap((node) =>
      node.kind === 'linked' && node.revision !== undefined && node.data !== previous.clusterId
        ? [
            `${node.name} is at revision ${node.revision} of the restored cluster: data written since the restore will be moved aside`,
          ]
        : [],
    ),
    steps:
      source === undefined
        ? stepsFromQuarantine(names, dataNodeNames, facts)
        : stepsFromSnapshot(names, source, facts),
  };
}

/** Whether clients might have used the restored cluster, which they can do once every node has the restored data. */
function hasServed(desired: readonly RestoreUndoNode[], { unfinished, previous }: RestoreUndoFacts): boolean {
  return (
    !unfinished ||
    desired.every((node) => node.kind === 'linked' && node.data !== null && node.data !== previous.clusterId)
  );
}

/**
 * Returns the node with the most up-to-date raft log. Returns undefined if fewer than a majority of the logs are
 * readable, because even the newest readable log could then be missing acknowledged writes.
 */
function furthest(dataNodes: readonly RestoreUndoNode[], needed: number): string | undefined {
  const logs = dataNodes.flatMap((node) =>
    node.kind === 'linked' && !node.repairing && node.log !== undefined
      ? [{ name: node.name, log: node.log }]
      : [],
  );
  if (logs.length < needed) return undefined;
  return logs.reduce((a, b) => (compareRaftPositions(b.log, a.log) > 0 ? b : a)).name;
}

function stepsFromSnapshot(
  names: readonly string[],
  source: string,
  { canBump }: RestoreUndoFacts,
): string[] {
  return [
    `take a snapshot of the data that ${source} had before the restore, and test it on ${names.join(', ')}`,
    `pause every agent; stop etcd on ${names.join(', ')} and move the restored data aside`,
    `restore that snapshot on each node as a cluster with new IDs${canBump ? '; raise the revision above any that clients have seen' : ''}`,
    'start all members, test a write through each and compare their keys',
  ];
}

function stepsFromQuarantine(
  names: readonly string[],
  dataNodeNames: readonly string[],
  { unfinished, switchesTo }: RestoreUndoFacts,
): string[] {
  return [
    `pause every agent, suspending automatic starts and repairs on ${names.join(', ')}`,
    unfinished
      ? `stop etcd and move aside any data from the unfinished restore; put the previous data back on ${dataNodeNames.join(', ')}`
      : `stop etcd and move the restored data aside; put the previous data back on ${dataNodeNames.join(', ')}`,
    ...(switchesTo === undefined ? [] : [`switch back to etcd ${switchesTo}`]),
    `start etcd on ${dataNodeNames.join(', ')} and test a write through each member`,
    ...(names.length === dataNodeNames.length
      ? []
      : [
          `${names.filter((name) => !dataNodeNames.includes(name)).join(', ')} will rejoin automatically (no previous data to put back)`,
        ]),
  ];
}
