/**
 * Plans how to undo a restore. A quorum of nodes must still have their pre-restore data. Nodes with an unfinished
 * repair do not count toward that quorum.
 */
import { comparePositions, quorum, type RaftPosition } from '@etcd-agent/etcd';
import { coordinator } from '../../../../base/advice/coordinator.js';
import { refusals } from '../../../../base/advice/refusals.js';
import { Failure } from '../../../../base/failure.js';
import { nodeSilentAdvice, otherFileSystemAdvice } from './advice.js';
import { combineRefusals, type Refusal } from './plan-restore.js';

/** A node's state before a restore is undone. For an unreachable node, the `why` message includes the node name. */
export type UndoNode = { readonly name: string } & (
  | { readonly kind: 'silent'; readonly why: string; readonly isSlow?: boolean }
  | {
      readonly kind: 'linked';
      /** The cluster ID of the data that the restore quarantined, or null if no WAL was quarantined. */
      readonly quarantined: string | null;
      /**
       * The position of the last raft entry in the quarantined data, or undefined if the agent cannot snapshot that
       * data.
       */
      readonly log?: RaftPosition | undefined;
      /** The cluster ID found in the current data directory, or null if no ID can be read. */
      readonly data: string | null;
      /**
       * Whether this member was being repaired when the restore began. If so, it might not have been a voter at that
       * time, even if it had data.
       */
      readonly repairing: boolean;
      readonly fileSystem: 'same' | 'other' | 'neverSeen';
      /** The revision reported by etcd, or undefined if etcd does not respond. */
      readonly revision: string | undefined;
    }
);

export interface UndoFacts {
  readonly nodes: readonly UndoNode[];
  readonly without: readonly string[];
  readonly former: {
    readonly clusterId: string;
    readonly members: readonly string[];
    readonly unwanted: readonly string[];
  };
  /** Whether the restore, or an attempt to undo it, is unfinished. */
  readonly unfinished: boolean;
  /** Whether an earlier undo attempt has already started moving the data back. */
  readonly begun: boolean;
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

export type UndoPlan =
  | { readonly kind: 'refuse'; readonly refusals: readonly Refusal[] }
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

export type Undo = Extract<UndoPlan, { kind: 'undo' }>;

export const undoRefused = 'cannot undo the restore';

export function requireUndoable(facts: UndoFacts): Undo {
  const plan = planUndo(facts);
  if (plan.kind === 'undo') return plan;
  throw new Failure({ exit: 'refused', what: undoRefused, ...combineRefusals(plan.refusals) });
}

export function planUndo(facts: UndoFacts): UndoPlan {
  const { nodes, without, former } = facts;
  const wanted = nodes.filter(({ name }) => !without.includes(name) && !former.unwanted.includes(name));
  const reasons: Refusal[] = wanted.flatMap((node) => {
    if (node.kind === 'silent')
      return [
        {
          what: node.why,
          next: (node.isSlow ? refusals.agentSlow : nodeSilentAdvice)({
            node: node.name,
            leaveOut: '--without',
          }).next,
        },
      ];
    return node.fileSystem === 'other'
      ? [
          {
            what: `${node.name}: the data directory is on a different file system than before; check for an unmounted volume`,
            ...otherFileSystemAdvice({ node: node.name }),
          },
        ]
      : [];
  });
  const dataNodes = wanted.filter(
    (node) => node.kind === 'linked' && [node.quarantined, node.data].includes(former.clusterId),
  );
  const members = former.members.filter((name) => !former.unwanted.includes(name));
  const needed = quorum(members.length);
  const half = dataNodes.filter((node) => node.kind === 'linked' && node.repairing).map(({ name }) => name);
  const voting = dataNodes.length - half.length;
  if (reasons.length === 0 && voting < needed)
    reasons.push({
      what: `data from the previous cluster ${former.clusterId} exists on ${voting} of its ${members.length} nodes${half.length === 0 ? '' : ` (excluding ${half.join(', ')}, which may be non-voting after an unfinished repair)`}, but a quorum requires ${needed}`,
      next: `the other nodes no longer have the previous data, so restore a snapshot instead (${coordinator()} snapshot list; ${coordinator()} restore FILE)`,
    });
  if (reasons.length > 0) return { kind: 'refuse', refusals: reasons };
  const names = wanted.map(({ name }) => name);
  const bearing = dataNodes.map(({ name }) => name);
  const served = hasServed(wanted, facts);
  const rebuilds =
    facts.moved === true || (served && !facts.begun && (facts.canBump || facts.editsData === true));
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
    dataNodes: bearing,
    source,
    goesBack: served && (source === undefined || !facts.canBump),
    losses: wanted.flatMap((node) =>
      node.kind === 'linked' && node.revision !== undefined && node.data !== former.clusterId
        ? [
            `${node.name} is at revision ${node.revision} of the restored cluster: data written since the restore will be moved aside`,
          ]
        : [],
    ),
    steps: source === undefined ? stepsBack(names, bearing, facts) : stepsAnew(names, source, facts),
  };
}

/** Whether clients might have used the restored cluster, which they can do once every node has the restored data. */
function hasServed(wanted: readonly UndoNode[], { unfinished, former }: UndoFacts): boolean {
  return (
    !unfinished ||
    wanted.every((node) => node.kind === 'linked' && node.data !== null && node.data !== former.clusterId)
  );
}

/**
 * Returns the node with the most up-to-date raft log. Returns undefined if fewer than a majority of the logs are
 * readable, because even the newest readable log could then be missing acknowledged writes.
 */
function furthest(dataNodes: readonly UndoNode[], needed: number): string | undefined {
  const logs = dataNodes.flatMap((node) =>
    node.kind === 'linked' && !node.repairing && node.log !== undefined
      ? [{ name: node.name, log: node.log }]
      : [],
  );
  if (logs.length < needed) return undefined;
  return logs.reduce((a, b) => (comparePositions(b.log, a.log) > 0 ? b : a)).name;
}

function stepsAnew(names: readonly string[], source: string, { canBump }: UndoFacts): string[] {
  return [
    `take a snapshot of the data that ${source} had before the restore, and test it on ${names.join(', ')}`,
    `pause every agent; stop etcd on ${names.join(', ')} and move the restored data aside`,
    `restore that snapshot on each node as a cluster with new IDs${canBump ? '; raise the revision above any that clients have seen' : ''}`,
    'start all members, test a write through each and compare their keys',
  ];
}

function stepsBack(
  names: readonly string[],
  bearing: readonly string[],
  { unfinished, switchesTo }: UndoFacts,
): string[] {
  return [
    `pause every agent, suspending automatic starts and repairs on ${names.join(', ')}`,
    unfinished
      ? `stop etcd and move aside any data from the unfinished restore; put the previous data back on ${bearing.join(', ')}`
      : `stop etcd and move the restored data aside; put the previous data back on ${bearing.join(', ')}`,
    ...(switchesTo === undefined ? [] : [`switch back to etcd ${switchesTo}`]),
    `start etcd on ${bearing.join(', ')} and test a write through each member`,
    ...(names.length === bearing.length
      ? []
      : [
          `${names.filter((name) => !bearing.includes(name)).join(', ')} will rejoin automatically (no previous data to put back)`,
        ]),
  ];
}
